package gather

import (
	"bytes"
	"encoding/json"
	"net/http"
	"unicode/utf8"
)

// Response is one of the responses.
type Response struct {
	Name        string
	Status      int
	ContentType []byte
	Header      http.Header // only the headers about caching are used
	Body        []byte

	reserved    int  // bytes of the memory budget that Body holds
	outOfMemory bool // the response did not fit into the memory budget
}

// IsText reports whether the body can be a part of JSON.
func (r *Response) IsText() bool { return utf8.Valid(r.Body) }

// IsSuccess reports whether the response has what was asked for.
func (r *Response) IsSuccess() bool { return r.Status/100 == 2 }

// AppendObject appends an object that has the status and the body of each response under its name. A JSON
// body stays as it is, another one becomes a string, and an empty one null.
func AppendObject(dst []byte, all []Response) []byte {
	dst = append(dst, '{')
	for i := range all {
		if i > 0 {
			dst = append(dst, ',')
		}
		r := &all[i]
		dst = append(appendJSON(dst, r.Name), `:{"status":`...)
		dst = appendJSON(dst, r.Status)
		dst = append(r.appendBody(append(dst, `,"body":`...)), '}')
	}
	return append(dst, "}\n"...)
}

func (r *Response) appendBody(dst []byte) []byte {
	switch {
	case len(r.Body) == 0:
		return append(dst, "null"...)
	case bytes.Contains(bytes.ToLower(r.ContentType), []byte("json")) && json.Valid(r.Body):
		return append(dst, bytes.TrimSpace(r.Body)...)
	}
	return appendJSON(dst, string(r.Body))
}

// appendJSON appends a value that can always be encoded.
func appendJSON(dst []byte, value any) []byte {
	b := bytes.NewBuffer(dst)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	_ = e.Encode(value)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
