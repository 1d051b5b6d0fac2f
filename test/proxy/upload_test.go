package proxy_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// The end of a body is sent in a time of its own, however long it was waited for. A client may pause for
// longer than timeouts.idle only while the endpoint keeps responding.
func TestTheEndOfAnUploadMayComeLate(t *testing.T) {
	const idle = time.Minute
	for pause, responds := range map[time.Duration]bool{idle - time.Second: false, 2 * idle: true} {
		synctest.Test(t, func(t *testing.T) {
			g := startVirtual(t, dataplane.Config{}, withIdle(nobodyListens, idle), func(w http.ResponseWriter, r *http.Request) {
				control := http.NewResponseController(w)
				control.EnableFullDuplex()
				io.CopyN(io.Discard, r.Body, 1)
				for began := time.Now(); responds && time.Since(began) < pause; time.Sleep(idle / 4) {
					io.WriteString(w, ".")
					control.Flush()
				}
				if _, err := io.Copy(io.Discard, r.Body); err == nil {
					io.WriteString(w, "complete")
				}
			})
			conn := g.ln.connect()
			defer conn.Close()
			c := &client{Conn: conn, t: t, r: bufio.NewReader(conn)}
			c.send("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
			conn.SetDeadline(time.Now().Add(2 * pause))
			time.AfterFunc(pause, func() { io.WriteString(conn, "0\r\n\r\n") })
			if a, body, err := c.answer("POST"); a.StatusCode != 200 || !strings.HasSuffix(body, "complete") || err != nil {
				t.Errorf("after %s: got %d, %q and %v", pause, a.StatusCode, body, err)
			}
		})
	}
}

// An endpoint that stops to read the body, and says nothing, has as long for an
// answer as one that has read it.
func TestAnEndpointThatReadsNoMoreOfTheBodyTimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newVirtualNet(t)
		release := make(chan struct{})
		defer close(release)
		spec := toUpstream(n.startRecorder(func(string, net.Conn, *bufio.Reader) bool { <-release; return false }).addr)
		short := routetable.Duration(50 * time.Millisecond)
		spec.Upstreams[0].Timeouts = &routetable.Timeouts{Response: &short, Idle: &short}
		g := n.startGateway(dataplane.Config{}, spec)
		a, _ := n.connect(overHTTP2(t)).ask("POST", "http://"+g.addr+"/", io.MultiReader(strings.NewReader(strings.Repeat("x", 9<<20))))
		if a.StatusCode != 504 {
			t.Errorf("%d %v", a.StatusCode, a.Header)
		}
	})
}
