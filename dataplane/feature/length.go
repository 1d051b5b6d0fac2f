package feature

import (
	"errors"
	"io"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

var errWrongLength = errors.New("the body from a feature does not have its declared length")

// CheckLength returns a body that fails unless body has exactly length bytes. The data plane applies it to
// the bodies that features supply or wrap. Without the check, an HTTP/1.1 client could take a part of one
// response for a part of the next response.
func CheckLength(body message.Stream, length int64) exchange.ResponseBody {
	return &checkedBody{Stream: body, left: length}
}

type checkedBody struct {
	message.Stream
	left int64 // negative once the length is known to be wrong
}

// Next implements message.Stream.
func (b *checkedBody) Next() ([]byte, error) {
	if b.left < 0 {
		return nil, errWrongLength
	}
	piece, err := b.Stream.Next()
	b.left -= int64(len(piece))
	if b.left < 0 || (b.left > 0 && errors.Is(err, io.EOF)) {
		return nil, errWrongLength
	}
	return piece, err
}

// Whole implements exchange.ResponseBody.
func (b *checkedBody) Whole() ([]byte, bool) {
	inner, ok := b.Stream.(exchange.ResponseBody)
	if !ok {
		return nil, false
	}
	body, ok := inner.Whole()
	if ok && int64(len(body)) != b.left {
		b.left = -1
		return nil, false
	}
	return body, ok
}
