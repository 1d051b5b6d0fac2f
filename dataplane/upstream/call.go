package upstream

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

// The errors of a Call whose request was not sent. They are wrapped together with their cause.
var (
	ErrNoSlot       = errors.New("no free slot")
	ErrNoConnection = errors.New("no connection")
)

// Call is an HTTP/1.1 request that the node makes beside a client's request, such as one to a mirror or an auth service.
// The whole request is in memory, and it goes to one endpoint.
type Call struct {
	Pool       *Pool
	MaxPending int // see Pool.Acquire
	Rank       Rank
	Dial       func(by time.Time) (*Conn, error)
	Deadline   pause.Deadline // for the slot, the connection and the response head together

	Request      []byte   // the head, and the body unless that is in Body
	Body         [][]byte // is sent while the response is awaited, because the endpoint may respond without reading it
	IsHead       bool
	IsIdempotent bool // the request may be sent again even if the endpoint may have received it

	Idle    time.Duration // the longest pause in the response body; zero means no limit
	Buffers *sync.Pool    // holds *[]byte with BufferSize bytes
	Memory  *ResponseMemory

	bodySent chan error // has the result of sending Body; nil unless that has begun
}

// Lease waits for a slot of the pool. RoundTrip does that itself.
func (c *Call) Lease() (lease Lease, err error) {
	err = c.Deadline.Try(func(by time.Time) (err error) {
		lease, err = c.Pool.AwaitLease(c.MaxPending, c.Rank, by, nil)
		return err
	})
	if err != nil {
		return lease, fmt.Errorf("%w: %w", ErrNoSlot, err)
	}
	return lease, nil
}

// RoundTrip sends the request, and calls read with the final response. It sends the request again only if the endpoint
// had closed an idle connection. The connection is reused if read has consumed the body and returns true.
func (c *Call) RoundTrip(read func(*Response) (mayReuse bool, err error)) error {
	lease, err := c.Lease()
	if err != nil {
		return err
	}
	defer func() { lease.End(time.Now()) }()
	response, err := c.send(&lease)
	if err != nil {
		return err
	}
	mayReuse, err := read(&response)
	isSent := c.endBody(lease.Conn)
	mayReuse = mayReuse && isSent
	if err != nil || !mayReuse || !response.Reusable() {
		lease.Drop()
	}
	return err
}

// send returns the response once its head has arrived. After an error, lease has no connection.
func (c *Call) send(lease *Lease) (Response, error) {
	for {
		if lease.Conn == nil {
			err := c.Deadline.Try(func(by time.Time) (err error) {
				lease.Conn, err = c.Dial(by)
				return err
			})
			if err != nil {
				return Response{}, fmt.Errorf("%w: %w", ErrNoConnection, err)
			}
		}
		conn := lease.Conn
		conn.Begin(c.Buffers)
		response := NewResponse(conn, c.Idle, c.Memory)
		err := response.writeRequest(c.Request, c.Deadline.At())
		if err == nil {
			c.beginBody(conn)
			err = response.readFinalHead(c.IsHead)
		}
		if err == nil {
			return response, nil
		}
		c.endBody(conn)
		mayResend := conn.ClosedWhileIdle() &&
			(!conn.Wrote() || (c.IsIdempotent && IsClosed(err)))
		lease.Drop()
		if !mayResend {
			return Response{}, err
		}
	}
}

// beginBody begins to send Body. endBody must follow.
func (c *Call) beginBody(conn *Conn) {
	if len(c.Body) == 0 {
		return
	}
	body := c.Body
	sent := make(chan error, 1)
	c.bodySent = sent
	go func() {
		var err error
		for i := 0; i < len(body) && err == nil; i++ {
			_, err = conn.Write(body[i])
		}
		sent <- err
	}()
}

// lastWriteTimeout is how long an endpoint that has responded may take to read the end of Body.
const lastWriteTimeout = 10 * time.Millisecond

// endBody stops sending Body, and reports whether all of it was sent.
func (c *Call) endBody(conn *Conn) bool {
	if c.bodySent == nil {
		return true
	}
	_ = conn.SetWriteDeadline(time.Now().Add(lastWriteTimeout)) // it fails only if the write does too
	err := <-c.bodySent
	c.bodySent = nil
	return err == nil
}
