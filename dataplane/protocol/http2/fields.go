package http2

import (
	"iter"

	"golang.org/x/net/http2/hpack"
)

// ParseFields builds the head of a request, or its trailers, from decoded fields. It applies the rules that HTTP/2 and
// HTTP/3 have in common, and reports whether the fields are well-formed. limit is the largest size in bytes.
func ParseFields(fields iter.Seq2[string, string], limit int, isHead bool) (head Head, isValid bool) {
	d := headDecoder{limit: limit}
	for name, value := range fields {
		d.add(hpack.HeaderField{Name: name, Value: value})
	}
	if isHead {
		return d.head, d.checkRequest() == ""
	}
	return d.head, d.malformed == "" && d.pseudoFields == 0
}
