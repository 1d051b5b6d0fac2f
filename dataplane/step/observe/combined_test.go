package observe_test

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/proxytest"
)

// lineWriter passes on each line that is written.
type lineWriter chan string

func (w lineWriter) Write(line []byte) (int, error) {
	w <- string(line)
	return len(line), nil
}

func TestCombinedLines(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	lines := make(lineWriter, 10)
	proxytest.Start(t, proxytest.Config{
		Routes:   `routes: [{name: all, respond: {status: 200, body: hello}}, {name: home, match: [{path: /home}], gather: [{name: a, path: /a}]}]`,
		Plane:    dataplane.Config{AccessLog: dataplane.AccessLog{Combined: lines}},
		Listener: ln,
	})
	const begin = `^127\.0\.0\.1 - - \[\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d [+-]\d{4}\] `
	for _, test := range []struct{ name, head, want string }{
		{
			"all fields",
			"GET /a?b=c HTTP/1.1\r\nHost: h\r\nReferer: https://example.com/\r\nUser-Agent: curl/8 (x)",
			regexp.QuoteMeta(`"GET /a?b=c HTTP/1.1" 200 5 "https://example.com/" "curl/8 (x)"`),
		},
		{"missing headers", "HEAD / HTTP/1.0", `"HEAD / HTTP/1.0" 200 0 "-" "-"`},
		{
			"quotes and other bytes are escaped",
			"GET /a%0Ab%20c?q=\" HTTP/1.1\r\nHost: h\r\nUser-Agent: a\" \"b\\\t\xff",
			regexp.QuoteMeta(`"GET /a%0Ab%20c?q=\x22 HTTP/1.1" 200 5 "-" "a\x22 \x22b\x5C\x09\xFF"`),
		},
		{"dot segments are kept", "GET /a/%2e%2e//b HTTP/1.0", `"GET /a/%2e%2e//b HTTP/1.0" 200 5 "-" "-"`},
		{"a malformed target", "GET /../etc/passwd HTTP/1.0", `"GET /\.\./etc/passwd HTTP/1.0" 400 \d+ "-" "-"`},
		{"a request for a tunnel", "CONNECT example.com:443 HTTP/1.0", `"CONNECT example.com:443 HTTP/1.0" 405 \d+ "-" "-"`},
		{"subrequests are left out", "GET /home HTTP/1.0", `"GET /home HTTP/1.0" 200 \d+ "-" "-"`},
		{"a request that cannot be parsed", "nonsense", `"-" 400 \d+ "-" "-"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			conn, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprint(conn, test.head, "\r\nConnection: close\r\n\r\n")
			io.Copy(io.Discard, conn)
			if got := <-lines; !regexp.MustCompile(begin + test.want + "\n$").MatchString(got) {
				t.Errorf("got %q, want it to end with %s", got, test.want)
			}
		})
	}
}
