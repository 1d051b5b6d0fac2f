package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// Clients and endpoints are paused together with the node, as on a virtual machine that is moved, and
// they need a moment afterwards. Only that moment counts against their timeouts.
func TestAPauseOfTheNodeCountsAgainstNoTimeout(t *testing.T) {
	t.Parallel()
	var arrived sync.WaitGroup
	resume := make(chan struct{})
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/waiting" {
			arrived.Done()
		}
		switch r.URL.Path {
		case "/upload":
			_, _ = io.Copy(io.Discard, r.Body)
		case "/stream":
			_ = http.NewResponseController(w).Flush()
		case "/download":
			_, _ = w.Write(make([]byte, 16<<20))
		case "/tunnel":
			if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
				defer c.Close()
				_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n")
				<-resume
				_, _ = io.WriteString(c, "end")
			}
			return
		}
		<-resume
		_, _ = io.WriteString(w, "end")
	}))
	app.Config.Protocols = protocols
	app.Start()
	defer app.Close()
	w := newWorld(t)
	p := w.start("a", "--shed-cpu", "0", "--routes", w.save("routes.yaml", fmt.Appendf(nil, `
upstreams:
  - {name: http1, endpoints: [%[1]q], timeouts: {response: 4s, request: 4s, idle: 4s}}
  - {name: h2c, endpoints: [%[1]q], protocol: h2c, timeouts: {response: 4s, request: 4s, idle: 4s}}
  - {name: single, endpoints: [%[1]q], max_connections: 1, timeouts: {request: 4s}}
  - {name: copy, endpoints: [%[1]q], protocol: h2c, timeouts: {request: 4s}}
limits:
  - {name: single, concurrency: 1, wait: 4s}
routes:
  - {name: pool, hosts: [pool], upstream: single}
  - {name: limit, hosts: [limit], upstream: http1, limits: [single]}
  - {name: mirror, hosts: [mirror], upstream: http1, mirror: {upstream: copy, percent: 100}}
  - {name: http1, upstream: http1, buffer_body: 0}
  - {name: h2c, hosts: [h2c], upstream: h2c}
`, app.URL)))

	var ended sync.WaitGroup
	ask := func(host, path, head, rest string) {
		if path != "/waiting" {
			arrived.Add(1)
		}
		c, err := net.Dial("tcp", p.listen.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		_, _ = fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: %s\r\n%s", path, host, head)
		ended.Go(func() {
			defer c.Close()
			<-resume
			_, _ = io.WriteString(c, rest)
			in := bufio.NewReader(c)
			a, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Errorf("%s to %s: %v", path, host, err)
				return
			}
			defer a.Body.Close()
			body := io.Reader(a.Body)
			if a.StatusCode == http.StatusSwitchingProtocols {
				body = in
			}
			if got, err := io.ReadAll(body); err != nil || !strings.HasSuffix(string(got), "end") {
				t.Errorf("%s to %s: got status %d, %d bytes and %v", path, host, a.StatusCode, len(got), err)
			}
		})
	}
	for _, host := range []string{"pool", "limit"} {
		ask(host, "/response", "\r\n", "")
		arrived.Wait()
		ask(host, "/waiting", "\r\n", "") // it reaches the endpoint only after the first request has ended
	}
	arrived.Add(1) // the copy
	ask("mirror", "/response", "\r\n", "")
	for _, host := range []string{"http1", "h2c"} {
		for _, path := range []string{"/response", "/stream", "/download"} {
			ask(host, path, "\r\n", "")
		}
		ask(host, "/upload", "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n", "0\r\n\r\n")
	}
	ask("http1", "/tunnel", "Connection: upgrade\r\nUpgrade: websocket\r\n\r\n", "")
	arrived.Wait()
	if err := p.Freeze(); err != nil {
		t.Error(err)
	}
	time.Sleep(5 * time.Second) // longer than every timeout
	if err := p.Thaw(); err != nil {
		t.Error(err)
	}
	time.Sleep(time.Second)
	close(resume)
	ended.Wait()
	eventually(t, "the mirror has answered", func() error {
		if !strings.Contains(p.metrics(t), `meshgw_mirrored_requests_total{outcome="sent",upstream="copy"} 1`) {
			return errors.New("the copy does not count as sent")
		}
		return nil
	})
}
