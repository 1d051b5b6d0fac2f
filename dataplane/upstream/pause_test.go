package upstream_test

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

// Auth services, mirrors and health checks are called with RoundTrip.
func TestAPauseOfTheProcessExtendsTheDeadlineOfARoundTrip(t *testing.T) {
	const timeout, paused = 3 * time.Second, 2 * time.Second
	for takes, want := range map[time.Duration]error{timeout + paused - time.Second: nil, timeout + paused + time.Second: os.ErrDeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			pauses := new(pause.Detector)
			pauses.Start(time.Now())
			var endpoint sync.WaitGroup
			defer endpoint.Wait()
			defer near.Close()
			endpoint.Go(func() {
				began := time.Now()
				far.Read(make([]byte, 100))
				for time.Sleep(paused); time.Since(began) < takes; time.Sleep(pause.Interval) {
					pauses.Tick(time.Now())
				}
				io.WriteString(far, "HTTP/1.1 204 No Content\r\n\r\n")
			})
			c, err := upstream.NewConn(near, time.Time{}, &upstream.Registry{Pauses: pauses})
			if err != nil {
				t.Fatal(err)
			}
			c.Begin(&sync.Pool{New: func() any { return new(make([]byte, upstream.BufferSize)) }})
			r := upstream.NewResponse(c, 0, new(upstream.ResponseMemory))
			if err := r.RoundTrip([]byte("GET / HTTP/1.1\r\n\r\n"), false, time.Now().Add(timeout)); !errors.Is(err, want) {
				t.Errorf("a response after %s: got %v, want %v", takes, err, want)
			}
		})
	}
}
