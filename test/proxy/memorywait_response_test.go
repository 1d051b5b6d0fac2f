package proxy_test

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
)

// startShortOfMemory starts a gateway on which a request for /ballast leaves room for small requests, but not for
// streamed responses. The endpoint responds to /page with the size and the framing in the query.
func startShortOfMemory(t *testing.T) *virtualGateway {
	t.Helper()
	ballast := feature.Feature{Name: "ballast", Intercept: func(x *exchange.Exchange) *feature.Response {
		if string(x.Path) == "/ballast" {
			time.AfterFunc(time.Millisecond, func() { x.Memory.Add(810 << 20) })
		}
		return nil
	}}
	cfg := dataplane.Config{MemoryBudget: 1000 << 20, Features: []feature.Feature{ballast}}
	return startVirtual(t, cfg, toUpstream(nobodyListens), func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ballast" {
			io.Copy(io.Discard, r.Body)
			select {
			case <-r.Context().Done():
			case <-t.Context().Done():
			}
			return
		}
		size, _ := strconv.Atoi(r.FormValue("size"))
		if r.FormValue("length") == "true" {
			w.Header().Set("Content-Length", r.FormValue("size"))
		}
		w.(http.Flusher).Flush()
		time.Sleep(time.Millisecond)
		io.WriteString(w, strings.Repeat("x", size))
	})
}

func TestAPageWaitsUntilAStalledClientIsDisconnected(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2, 20_000, 1 << 20} {
		for _, hasLength := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				g := startShortOfMemory(t)
				defer g.send("POST /ballast HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n").Close() // its body never comes
				began := time.Now()
				a, err := g.client("HTTP/1.1").Get("http://app/page?size=" + strconv.Itoa(size) + "&length=" + strconv.FormatBool(hasLength))
				if err != nil {
					t.Fatal(err)
				}
				defer a.Body.Close()
				got, _ := io.Copy(io.Discard, a.Body)
				if took := time.Since(began); a.StatusCode != 200 || got != int64(size) || took > 1500*time.Millisecond {
					t.Errorf("%d bytes, with a length: %t: got %d and %d bytes after %s", size, hasLength, a.StatusCode, got, took)
				}
				synctest.Wait()
				if latency := g.Upstreams()[0].Latency; latency > 100*time.Millisecond {
					t.Errorf("the wait counts for the endpoint, whose latency is %v", latency)
				}
			})
		}
	}
}

func TestResponsesStopWaitingOnANodeThatStaysFull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startShortOfMemory(t)
		ballast := g.send("GET /ballast HTTP/1.1\r\nHost: a\r\n\r\n")
		defer ballast.Close()
		c := g.client("HTTP/1.1")
		for _, want := range []time.Duration{3 * time.Second, 0} {
			began := time.Now()
			if status, took := statusOf(t, c, "/page?size=20000"), time.Since(began); status != 503 || took.Round(time.Second) != want {
				t.Errorf("got %d after %s, want 503 after %s", status, took, want)
			}
		}
	})
}

func TestWaitingPagesLeaveTheEndpointsConnectionsToSmallRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startShortOfMemory(t)
		defer g.send("GET /ballast HTTP/1.1\r\nHost: a\r\n\r\n").Close()
		for range 520 { // more than the default of max_connections
			c := g.ln.connect()
			t.Cleanup(func() { c.Close() })
			go io.Copy(io.Discard, c)
			io.WriteString(c, "GET /page?size=20000&length=true HTTP/1.1\r\nHost: a\r\n\r\n")
		}
		time.Sleep(10 * time.Millisecond)
		began := time.Now()
		status := statusOf(t, g.client("HTTP/1.1"), "/page?size=2&length=true")
		if took := time.Since(began); status != 200 || took > 100*time.Millisecond {
			t.Errorf("got %d after %s, want 200 at once", status, took)
		}
	})
}
