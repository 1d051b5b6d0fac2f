package proxy_test

import (
	"bufio"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestTheTimeInAQueueIsNotThatOfTheService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		up := n.startRecorder(func(head string, c net.Conn, r *bufio.Reader) bool {
			time.Sleep(1200 * time.Millisecond)
			return okay(head, c, r)
		})
		spec, limit := toUpstream(up.addr), routetable.Duration(2*time.Second)
		spec.Limits = []routetable.Limit{{Name: "one", Concurrency: 1, Wait: "10s"}}
		spec.Routes[0].Limits, spec.Routes[0].Timeouts = []string{"one"}, &routetable.Timeouts{Request: &limit, Response: &limit}
		g := n.startGateway(dataplane.Config{Limiter: newLone()}, spec)
		var all sync.WaitGroup
		for range 2 {
			all.Go(func() {
				a, err := n.connect(clientOf(t, "HTTP/1.1")).Get("http://" + g.addr)
				if err != nil {
					t.Error(err)
					return
				}
				defer a.Body.Close()
				body, _ := io.ReadAll(a.Body)
				if a.StatusCode != 200 {
					t.Errorf("got %d %s", a.StatusCode, body)
				}
			})
		}
		all.Wait()
	})
}
