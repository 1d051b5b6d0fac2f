package dataplane

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

// bodyPace measures how fast a client sends a request body. Only the time in which the node waits for the
// client counts, and not the time in a queue or the time that the endpoint takes to read.
type bodyPace struct {
	read   int64 // bytes
	waited time.Duration
}

// lag returns how far the client is behind exchange.MinBodyRate.
func (p *bodyPace) lag() time.Duration {
	return max(0, p.waited-time.Duration(p.read/exchange.MinBodyRate)*time.Second)
}

// isTooSlow reports whether the client lags by more than one pause. If timeouts.idle is set, only that applies.
func (p *bodyPace) isTooSlow(x *exchange.Exchange) bool {
	if p.lag() <= exchange.DefaultClientPause {
		return false
	}
	_, isSet := x.IdleTimeout()
	return !isSet && !x.Link
}

// add records a read of n bytes that has waited for the given time.
func (p *bodyPace) add(n int, waited time.Duration) {
	p.read += int64(n)
	p.waited += waited
}

// readStream reads a part of the body from an HTTP/2 or HTTP/3 stream, and records the read. If the stream was reset, the
// error is io.ErrUnexpectedEOF, as for an HTTP/1 connection that was closed.
func (p *bodyPace) readStream(stream io.Reader, to []byte, pauses *pause.Detector) (int, error) {
	began := time.Now()
	n, err := stream.Read(to)
	p.add(n, pauses.Running(began))
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, os.ErrDeadlineExceeded) {
		err = errors.Join(io.ErrUnexpectedEOF, err)
	}
	return n, err
}
