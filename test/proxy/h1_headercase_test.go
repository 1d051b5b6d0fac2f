package proxy_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
)

func TestHeadersThatTheGatewayRewritesHaveTheirUsualCase(t *testing.T) {
	for name, tt := range map[string]struct{ method, status, headers, body string }{
		"a length":   {"POST", "200 OK", "Content-Length: 2\r\n", "ok"},
		"chunks":     {"POST", "200 OK", "Transfer-Encoding: chunked\r\n", "20000\r\n" + strings.Repeat("a", 0x20000) + "\r\n0\r\n\r\n"},
		"an upgrade": {"GET", "101 Switching Protocols", "Connection: upgrade\r\nUpgrade: websocket\r\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			rest := tt.headers + "\r\n" + tt.body
			up := startRecorder(t, always("HTTP/1.1 "+tt.status+"\r\n"+rest))
			g := startGateway(t, dataplane.Config{}, unbuffered(toUpstream(up.addr)))
			c := g.dial(t).send(tt.method + " / HTTP/1.1\r\nHost: a\r\n" + rest)
			if head, err := readHead(c.r); err != nil || !strings.Contains(head, tt.headers) {
				t.Fatalf("the client got %q and %v, want %q", head, err, tt.headers)
			}
			for _, want := range []string{"\r\nHost: a\r\n", tt.headers} {
				if head := up.seen()[0]; !strings.Contains(head, want) {
					t.Errorf("the endpoint got %q, want %q", head, want)
				}
			}
		})
	}
}
