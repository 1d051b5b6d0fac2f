package proxy_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable/routefile"
)

const gathering = `
upstreams:
  - {name: up, endpoints: [{url: "http://%s"}]}
  - {name: dead, endpoints: [{url: "http://%s"}]}
routes:
  - {name: up, match: [{path_prefix: /up}], upstream: up}
  - {name: dead, match: [{path_prefix: /dead}], upstream: dead}
  - {name: closed, match: [{path_prefix: /closed}], upstream: up, deny: {cidrs: [127.0.0.0/8]}}
  - {name: home, match: [{path: /home}], gather: [{name: me, path: /up/json, required: true}, {name: text, path: "/up/text?own=1"}, {name: gone, path: /dead}]}
  - {name: strict, match: [{path: /strict}], gather: [{name: me, path: /up/json}, {name: closed, path: /closed, required: true}]}
  - {name: nested, match: [{path: /nested}], gather: [{name: home, path: /home}]}
  - {name: large, match: [{path: /large}], gather: [{name: all, path: /up/large}, {name: image, path: /up/image}]}
`

func answerParts(head string, c net.Conn, r *bufio.Reader) bool {
	kind, body := "text/plain", "hello"
	switch path := strings.Fields(head)[1]; {
	case strings.HasPrefix(path, "/up/json"):
		kind, body = "application/json", `{"id": 7}`
	case strings.HasPrefix(path, "/up/large"):
		body = strings.Repeat("x", 1<<20+1)
	case strings.HasPrefix(path, "/up/image"):
		body = "\xff\xd8"
	}
	return always(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s", kind, len(body), body))(head, c, r)
}

func TestOneResponseHasThoseOfSeveralPaths(t *testing.T) {
	t.Parallel()
	up := startRecorder(t, answerParts)
	file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: fmt.Appendf(nil, gathering, up.addr, nobodyListens)})
	if err != nil {
		t.Fatal(err)
	}
	ring := telemetry.NewRing(100, 1<<20)
	g := startGateway(t, dataplane.Config{Requests: ring}, file.Spec)
	for _, protocol := range bothProtocols() {
		client, id := clientOf(t, protocol), "gathered-"+strings.ReplaceAll(protocol, "/", "-")
		for _, tt := range []struct {
			method, path string
			status       int
			want         []string
		}{
			{"GET", "/home?q=1", 200, []string{`{"me":{"status":200,"body":{"id": 7}},"text":{"status":200,"body":"hello"},"gone":{"status":502,`, `"error":"connect_failure"`}},
			{"HEAD", "/home", 200, []string{""}},
			{"POST", "/home", 405, []string{"only GET and HEAD"}},
			{"GET", "/strict", 502, []string{"The required part closed of the response failed with status 403."}},
			{"GET", "/nested", 200, []string{`"status":508`}},
			{"GET", "/large", 200, []string{"more than 1 MiB", "no text in UTF-8"}},
		} {
			before := len(up.seen())
			req, err := http.NewRequest(tt.method, "http://"+g.addr+tt.path, http.NoBody)
			if err != nil {
				t.Fatal(err)
			}
			req.Header = http.Header{"Cookie": {"a=b"}, "Range": {"bytes=0-1"}, "X-Request-Id": {id}}
			a, body := client.do(req)
			if a.StatusCode != tt.status {
				t.Errorf("%s %s %s: status %d, want %d", protocol, tt.method, tt.path, a.StatusCode, tt.status)
			}
			for _, part := range tt.want {
				if !strings.Contains(body, part) {
					t.Errorf("%s %s: %s\nwithout %s", protocol, tt.path, body[:min(len(body), 500)], part)
				}
			}
			if tt.status == 405 && strings.Join(a.Header["Allow"], "|") != "GET, HEAD" {
				t.Errorf("allows %q", a.Header["Allow"])
			}
			if tt.path != "/home?q=1" {
				continue
			}
			heads := strings.Join(up.seen()[before:], "")
			for _, line := range []string{"/up/json?q=1 ", "/up/text?own=1 ", "cookie: a=b\r\n", "x-request-id: " + id + "\r\n"} {
				if !strings.Contains(strings.ToLower(heads), strings.ToLower(line)) {
					t.Errorf("parts have no %q:\n%s", line, heads)
				}
			}
			if strings.Contains(strings.ToLower(heads), "range:") {
				t.Errorf("parts have a range: %s", heads)
			}
			if found := ring.Find(id); len(found) < 3 {
				t.Errorf("remembered are %d requests", len(found))
			}
		}
	}
}
