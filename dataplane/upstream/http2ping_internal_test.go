package upstream

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	ours "github.com/meshgw/meshgw/dataplane/protocol/http2"
)

// Servers of gRPC end a connection with "too many pings" after three PINGs that come
// sooner than 5 minutes after each other, and after any two hours' number on one without
// streams.
func TestEndpointsGetFewPings(t *testing.T) {
	for name, streams := range map[string]int{"a silent stream": 1, "no stream": 0} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			var background sync.WaitGroup
			var timeout atomic.Int64
			timeout.Store(int64(time.Second))
			var registry Registry
			pool := NewHTTP2Pool(func(context.Context) (net.Conn, error) { return near, nil }, &timeout, &registry, background.Go, nil)
			var pings []time.Time
			background.Go(func() {
				f := http2.NewFramer(far, far)
				_, _ = io.ReadFull(far, make([]byte, len(http2.ClientPreface)))
				_ = f.WriteSettings()
				for {
					frame, err := f.ReadFrame()
					if err != nil {
						return
					}
					if p, ok := frame.(*http2.PingFrame); ok && !p.IsAck() {
						pings = append(pings, time.Now())
						_ = f.WritePing(true, p.Data)
					}
				}
			})
			c, err := pool.Dial(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if streams == 0 {
				c.CancelReserve()
			} else if _, err := c.Open(block(), true, false, ours.Limits{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Hour)
			if c.conn.Err() != nil {
				t.Errorf("%s: the connection has ended: %v", name, c.conn.Err())
			}
			_ = c.Close()
			far.Close()
			background.Wait()
			for i := 1; i < len(pings); i++ {
				if gap := pings[i].Sub(pings[i-1]); gap <= 5*time.Minute {
					t.Errorf("%s: PINGs %v apart", name, gap)
				}
			}
			if (len(pings) > 0 && streams == 0) || (len(pings) == 0 && streams > 0) {
				t.Errorf("%s: %d PINGs", name, len(pings))
			}
		})
	}
}
