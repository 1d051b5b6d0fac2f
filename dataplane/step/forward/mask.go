package forward

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

// maskCredential overwrites the endpoint's credential in the body of an error or a redirect. Some providers quote the
// key that they refuse.
func maskCredential(x *exchange.Exchange) {
	c := x.Attempt.Endpoint.Credential
	if c == nil || x.Attempt.Response.Status < http.StatusMultipleChoices {
		return
	}
	if secret := c.DistinctSecret(); secret != nil {
		x.Attempt.Body = &maskedBody{ResponseBody: x.Attempt.Body, secret: secret}
	}
}

// maskedBody is a body with an asterisk for each byte of a secret, so its length stays the same.
type maskedBody struct {
	exchange.ResponseBody
	secret []byte
	next   []byte // the result of the next call of Next
	held   []byte // the bytes after next, which may be the beginning of the secret
	err    error  // the error that has ended the body
}

// Whole implements exchange.ResponseBody.
func (b *maskedBody) Whole() ([]byte, bool) {
	body, ok := b.ResponseBody.Whole()
	return b.masked(body), ok
}

// Ready implements message.Stream. It reads what has arrived, because all of that may have to be held.
func (b *maskedBody) Ready() bool {
	for b.needsMore() && b.ResponseBody.Ready() {
		b.read()
	}
	return !b.needsMore()
}

// Next implements message.Stream.
func (b *maskedBody) Next() ([]byte, error) {
	for b.needsMore() {
		b.read()
	}
	if len(b.next) == 0 {
		return nil, b.err
	}
	piece := b.next
	b.next = nil
	return piece, nil
}

func (b *maskedBody) needsMore() bool { return len(b.next) == 0 && b.err == nil }

func (b *maskedBody) read() {
	var piece []byte
	piece, b.err = b.ResponseBody.Next()
	b.held = append(b.held, piece...)
	text := b.masked(b.held)
	end := len(text)
	if !errors.Is(b.err, io.EOF) {
		end = max(0, end-len(b.secret)+1)
		for !bytes.HasPrefix(b.secret, text[end:]) {
			end++
		}
	}
	b.next = text[:end]
	b.held = append(b.held[:0], text[end:]...)
}

// masked returns a copy of text without the secret.
func (b *maskedBody) masked(text []byte) []byte {
	return bytes.ReplaceAll(text, b.secret, bytes.Repeat([]byte("*"), len(b.secret)))
}
