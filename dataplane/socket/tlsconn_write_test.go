package socket_test

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

func TestAPauseOfTheProcessExtendsABlockedWrite(t *testing.T) {
	const timeout, paused = 3 * time.Second, 5 * time.Second
	for blocked, want := range map[time.Duration]error{timeout + paused - time.Second: nil, timeout + paused + time.Second: os.ErrDeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			pauses, began := new(pause.Detector), time.Now()
			pauses.Start(began)
			c := socket.TLSClient(near, &tls.Config{}, pauses)
			if err := c.SetWriteDeadline(began.Add(timeout)); err != nil {
				t.Fatal(err)
			}
			result := make(chan error, 1)
			go func() {
				defer near.Close()
				_, err := c.NetConn().Write([]byte("a record"))
				result <- err
			}()
			for time.Sleep(paused); time.Since(began) < blocked; time.Sleep(pause.Interval) {
				pauses.Tick(time.Now())
			}
			_, _ = far.Read(make([]byte, 100))
			if err := <-result; !errors.Is(err, want) {
				t.Errorf("a write that is blocked for %s: got %v, want %v", blocked, err, want)
			}
		})
	}
}
