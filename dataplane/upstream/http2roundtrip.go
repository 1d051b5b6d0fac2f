package upstream

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// RoundTrip performs the reserved exchange for callers that use net/http: health checks
// and mirrored requests. The caller must close the response body.
func (c *HTTP2Conn) RoundTrip(req *http.Request) (*http.Response, error) {
	host := cmp.Or(req.Host, req.URL.Host)
	path := cmp.Or(req.URL.Opaque, req.URL.RequestURI())
	block := http2.AppendRequest(nil, req.Method, req.URL.Scheme, []byte(host), []byte(path), "")
	for name, values := range req.Header {
		for _, value := range values {
			block = http2.AppendField(block, []byte(name), []byte(value))
		}
	}
	ctx := req.Context()
	if ctx.Err() != nil {
		c.CancelReserve()
		return nil, ctx.Err()
	}
	s, err := c.Open(block, req.Body == nil, req.Method == http.MethodHead, http2.Limits{})
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { s.Reset(http2.Cancel) })
	resp, err := readResponse(s, req)
	if err != nil {
		stop()
		s.Close(http2.Cancel)
		return nil, cmp.Or(ctx.Err(), err)
	}
	resp.Body = &roundTripBody{stream: s, resp: resp, stop: stop}
	return resp, nil
}

// readResponse sends the body of req and returns the final response, without its Body.
func readResponse(s *http2.Stream, req *http.Request) (*http.Response, error) {
	if req.Body != nil {
		if _, err := io.Copy(s, req.Body); err != nil {
			return nil, err
		}
		if err := s.WriteLast(nil); err != nil {
			return nil, err
		}
	}
	for range MaxInterimResponses {
		h, err := s.Answer()
		if err != nil {
			return nil, err
		}
		if h.Status >= 200 {
			return &http.Response{
				StatusCode: h.Status,
				Proto:      "HTTP/2.0",
				ProtoMajor: 2,
				Header:     headerOf(h.Fields),
				Trailer:    http.Header{},
				Request:    req,
			}, nil
		}
	}
	return nil, message.ErrResponse
}

func headerOf(fields []message.Field) http.Header {
	h := make(http.Header, len(fields))
	for _, f := range fields {
		h.Add(string(f.Name), string(f.Value))
	}
	return h
}

// roundTripBody is a response body.
type roundTripBody struct {
	stream *http2.Stream
	resp   *http.Response
	stop   func() bool
}

// Read implements io.Reader. At the end of the body it sets the response's trailers.
func (b *roundTripBody) Read(p []byte) (int, error) {
	n, err := b.stream.Read(p)
	if errors.Is(err, io.EOF) {
		b.resp.Trailer = headerOf(b.stream.Trailers())
	}
	return n, err
}

// Close implements io.Closer.
func (b *roundTripBody) Close() error {
	b.stop()
	b.stream.Close(http2.Cancel)
	return nil
}
