package certificates

import (
	"errors"
	"io"
	"net/http"
	"sync/atomic"
)

const (
	// maxAnswers is how many bytes an authority may send for one order. A certificate with its chain
	// has some 10 KiB, and acmez asks four times a second whether it is ready.
	maxAnswers      = 8 << 20
	maxAnswerHeader = 64 << 10
)

var errLongAnswers = errors.New("the CA's response is too large")

// boundedAnswers limits what all responses have together.
type boundedAnswers struct {
	http.RoundTripper

	read atomic.Int64
}

// RoundTrip implements http.RoundTripper.
func (b *boundedAnswers) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := b.RoundTripper.RoundTrip(request)
	if err == nil {
		response.Body = boundedBody{response.Body, &b.read}
	}
	return response, err
}

type boundedBody struct {
	io.ReadCloser

	// read counts the bytes of all responses together.
	read *atomic.Int64
}

// Read implements io.Reader.
func (b boundedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.read.Add(int64(n)) > maxAnswers {
		return 0, errLongAnswers
	}
	return n, err
}
