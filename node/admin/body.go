package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/meshgw/meshgw/api"
)

func body(r *request) ([]byte, error) { return readBody(r, maxBody) }

func readBody(r *request, limit int64) ([]byte, error) {
	doc, err := io.ReadAll(http.MaxBytesReader(r.Writer, r.Body, limit))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, api.NewProblem(
			http.StatusRequestEntityTooLarge,
			"the body is too large: at most %d bytes are allowed",
			tooLarge.Limit,
		)
	}
	if err != nil {
		return nil, api.NewProblem(http.StatusBadRequest, "read body: %v", err)
	}
	// The body is complete, and the response may take longer.
	_ = http.NewResponseController(r.Writer).SetReadDeadline(time.Time{})
	return doc, nil
}

// decodeStrict decodes a single JSON value and rejects unknown fields.
func decodeStrict(doc []byte, v any) error {
	if !utf8.Valid(doc) { // the decoder would silently replace the invalid bytes
		return api.NewProblem(http.StatusBadRequest, "read body: expected JSON in UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(doc))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return api.NewProblem(http.StatusBadRequest, "read body: %v", err)
	}
	if d.More() {
		return api.NewProblem(http.StatusBadRequest, "read body: more than one JSON value")
	}
	return nil
}
