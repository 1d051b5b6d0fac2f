package replica

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/meshgw/meshgw/routetable"
)

// objectReader parses objects with one shared decoder, because creating a decoder costs
// more than parsing a typical object. The zero value is ready to use.
type objectReader struct {
	data    bytes.Reader
	decoder *json.Decoder // nil before the first object and after an error
}

// read parses an object in its stored form. An unknown key is an error.
func (r *objectReader) read(kind string, data []byte) (routetable.Object, error) {
	o := routetable.NewObject(kind)
	if o == nil {
		return nil, errUnknownKind
	}
	r.data.Reset(routetable.PlainJSON(kind, data))
	if r.decoder == nil {
		r.decoder = json.NewDecoder(&r.data)
		r.decoder.DisallowUnknownFields()
	}
	err := r.decoder.Decode(o)
	if err == nil {
		if _, end := r.decoder.Token(); end != io.EOF {
			err = errors.New("more follows the object")
		}
	}
	if err != nil {
		r.decoder = nil // it may have unread data
		return nil, err
	}
	return o, nil
}
