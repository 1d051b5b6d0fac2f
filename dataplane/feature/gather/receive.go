package gather

import (
	"errors"
	"io"
	"net/http"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// maxPart is the largest body of a part in bytes. All parts are held in memory.
const maxPart = 1 << 20

// receive keeps the response to the subrequest x of the request parent, or an error in its place.
func (r *Response) receive(parent, x *exchange.Exchange, from *exchange.Response) error {
	r.Status = from.Status
	r.Header = make(http.Header, len(from.Fields))
	for i := range from.Fields {
		r.Header.Add(string(from.Fields[i].Name), string(from.Fields[i].Value))
	}
	r.ContentType = []byte(r.Header.Get("Content-Type"))
	err := r.read(parent, x, from)
	switch {
	case x.Downstream.Gone():
		err = exchange.ErrClientClosed
	case r.outOfMemory:
		r.Body = nil
		err = errOutOfMemory
	case err != nil:
		_ = r.fail(x, "The response is incomplete.")
	case len(r.Body) > maxPart:
		err = r.fail(x, "The response has more than 1 MiB.")
	case !r.IsText():
		_ = r.fail(x, "The response is no text in UTF-8.")
	}
	return err
}

// read keeps the body, up to a little more than maxPart.
func (r *Response) read(parent, x *exchange.Exchange, from *exchange.Response) error {
	r.outOfMemory = x.Result.IsOutOfMemory() || !r.keep(parent, from.Body, from.Length)
	for from.Stream != nil && len(r.Body) <= maxPart && !r.outOfMemory {
		piece, err := from.Stream.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return &exchange.IncompleteError{Kind: exchange.IncompleteOutcome(err), Err: err}
		}
		r.outOfMemory = !r.keep(parent, piece, from.Length)
	}
	x.Result.BytesOut = int64(len(r.Body))
	return nil
}

// fail replaces the response by an error, which it returns.
func (r *Response) fail(x *exchange.Exchange, detail string) error {
	e := problem.Error{Code: problem.UpstreamReset, Detail: detail}
	x.Result.Problem = &e
	x.Result.Status = e.StatusCode()
	r.Status = e.StatusCode()
	r.ContentType = []byte("application/problem+json")
	r.Header.Set("Cache-Control", "no-store")
	r.Body = e.AppendBody(nil, x.RequestID)
	return errors.New(detail)
}
