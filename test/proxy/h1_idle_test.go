package proxy_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// Over HTTP/1.1, too, an exchange is in use while either side sends: here the endpoint has
// begun its answer, and ends it when the body does.
func TestAnAnswerWaitsWhileTheClientStillSends(t *testing.T) {
	t.Parallel()
	for _, protocol := range bothProtocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := newVirtualNet(t)
				up := n.startRecorder(func(_ string, c net.Conn, r *bufio.Reader) bool {
					io.WriteString(c, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nbegun\r\n")
					for line := ""; line != "0\r\n"; {
						var err error
						if line, err = r.ReadString('\n'); err != nil {
							return false
						}
					}
					io.WriteString(c, "3\r\nend\r\n0\r\n\r\n")
					return false
				})
				spec := toUpstream(up.addr)
				idle := routetable.Duration(time.Second)
				spec.Upstreams[0].Timeouts = &routetable.Timeouts{Idle: &idle}
				g := n.startGateway(dataplane.Config{}, spec)
				body, w := io.Pipe()
				go func() {
					for range 25 {
						fmt.Fprint(w, "piece")
						time.Sleep(100 * time.Millisecond)
					}
					w.Close()
				}()
				if a, text := n.connect(clientOf(t, protocol)).ask("POST", "http://"+g.addr+"/", io.MultiReader(strings.NewReader("a"), body)); a.StatusCode != 200 || text != "begunend" {
					t.Errorf("%d %q", a.StatusCode, text)
				}
			})
		})
	}
}
