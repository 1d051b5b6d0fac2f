package e2e

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// With 230 MiB, which is what a node allows itself in a container of 256 MiB.
//
//test:http2
func TestTenThousandClientsThatStopReadingStayWithinTheMemoryLimit(t *testing.T) {
	if os.Getenv("MESHGW_FULL") == "" || runtime.GOOS != "linux" {
		t.Skip("takes minutes, and needs Linux; MESHGW_FULL=1 runs it")
	}
	get := func(path, fields string) []byte {
		return []byte("GET " + path + " HTTP/1.1\r\nHost: app.example\r\n" + fields + "\r\n")
	}
	for _, kind := range []struct {
		name    string
		clients int
		request []byte
	}{
		{"plain", 10_000, get("/large", "")},
		{"gzip", 10_000, get("/large", "Accept-Encoding: gzip\r\n")},
		{"zstd", 10_000, get("/large", "Accept-Encoding: zstd\r\n")},
		{"gather", 10_000, get("/gathered", "")},
		{"mirror", 10_000, []byte("POST /mirrored HTTP/1.1\r\nHost: app.example\r\nContent-Length: 30000\r\n\r\n" + strings.Repeat("x", 30_000))},
		{"http2", 10_000, http2Requests("/large", 1)},
		{"http2-streams", 100, http2Requests("/large", 100)},
		{"link", 4_000, get("/large", "")}, // enough to fill the budget; each request costs a TLS handshake
		{"link-http2", 4_000, get("/over-http2", "")},
		{"link-http2-streams", 100, http2Requests("/over-http2", 100)},
		{"websocket", 10_000, get("/socket", "Connection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n")},
	} {
		t.Run(kind.name, func(t *testing.T) {
			overLink := strings.HasPrefix(kind.name, "link")
			nodes := startFloodedNodes(t, overLink)
			p := nodes[0]
			path := "/small"
			if overLink {
				// The flood can exceed the other region's CPU capacity. A share of all requests for its upstream is then rejected.
				path = "/other-upstream"
			}
			endProbe := probeSmallRequests(p, path)
			stopReading(t, p.listen.HTTP, kind.clients, kind.request)
			awaitRoom(t, p) // the clients are still there
			during := endProbe()
			endProbe = probeSmallRequests(p, "/small")
			time.Sleep(5 * time.Second) // the period that is measured
			after := endProbe()
			t.Logf("small requests until the budget has room again: %+v; afterwards: %+v", during, after)
			for _, node := range nodes {
				peak := peakMebibytes(t, node)
				t.Logf("peak of %s: %d MiB", node.name, peak)
				if peak >= 256 {
					t.Errorf("%s took %d MiB, want less than 256", node.name, peak)
				}
			}
			if len(during.Failures)+len(after.Failures) > 0 {
				t.Error("the well-behaved client was not served")
			}
		})
	}
}

// awaitRoom waits until the node has dealt with all clients that have connected, and its budget has room again.
func awaitRoom(t *testing.T, p *process) {
	t.Helper()
	fresh := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	eventuallyWithin(t, 2*time.Minute, "a client behind the others is served", func() error { return getSmall(fresh, p, "/small") })
	// Requests that were accepted may not have begun yet, so one look at the budget is not enough.
	full := time.Now()
	eventuallyWithin(t, 2*time.Minute, "the budget has room again", func() error {
		used, limit := memoryBudget(t, p)
		if used > 0.65*limit {
			full = time.Now()
		}
		if time.Since(full) < 3*time.Second {
			return fmt.Errorf("%.0f of %.0f bytes are in use", used, limit)
		}
		return nil
	})
}

// startFloodedNodes starts a node whose upstream has more to send than any client's socket holds. With
// overLink, the upstream is in the region of a second node.
func startFloodedNodes(t *testing.T, overLink bool) []*process {
	t.Helper()
	noise := make([]byte, 400<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text := []byte(`"` + hex.EncodeToString(noise) + `"`)
	endless := func(w io.Writer, piece []byte) {
		for err := error(nil); err == nil; {
			_, err = w.Write(piece)
		}
	}
	app := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/small", "/other-upstream":
			_, _ = io.WriteString(w, "{}")
		case "/part":
			_, _ = w.Write(text)
		case "/socket":
			if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
				defer c.Close()
				_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n")
				endless(c, append([]byte("\x82\x7e\x80\x00"), text[:0x8000]...))
			}
		default:
			endless(w, text)
		}
	}))
	app.Config.ConnState = func(c net.Conn, state http.ConnState) {
		if state == http.StateNew { // else the sockets of this server use up the machine's memory for TCP
			_ = c.(*net.TCPConn).SetWriteBuffer(64 << 10)
		}
	}
	app.Config.Protocols = new(http.Protocols)
	app.Config.Protocols.SetHTTP1(true)
	app.Config.Protocols.SetUnencryptedHTTP2(true)
	app.Start()
	t.Cleanup(app.Close)
	w := newWorld(t)
	routes := w.save("routes.yaml", fmt.Appendf(nil, `
upstreams:
  - {name: app, endpoints: [{url: %[1]q, region: us}], max_connections: 20000, max_pending: 20000}
  - {name: copy, endpoints: [{url: %[1]q, region: us}]}
  - {name: h2c, protocol: h2c, endpoints: [{url: %[1]q, region: us}], max_connections: 20000, max_pending: 20000}
routes:
  - {name: app, upstream: app, compress: {}}
  - {name: mirrored, match: [{path: /mirrored}], upstream: app, mirror: {upstream: copy, percent: 100}}
  - {name: other, match: [{path: /other-upstream}], upstream: copy, compress: {}}
  - {name: h2c, match: [{path: /over-http2}], upstream: h2c}
  - name: gathered
    match: [{path: /gathered}]
    gather: [{name: a, path: /part}, {name: b, path: /part}, {name: c, path: /part}, {name: d, path: /part}]
`, app.URL))
	start := func(region string, args ...string) *process {
		limit := func(p *process) { p.cmd.Env = append(os.Environ(), "GOMEMLIMIT=230MiB") }
		p := w.launchWith(region, limit, append(args, "--region", region, "--shed-cpu", "0")...)
		p.waitReady()
		return p
	}
	if !overLink {
		return []*process{start("us", "--routes", routes)}
	}
	us := start("us", append(w.secured("us"), "--routes", routes)...)
	eu := start("eu", append(w.secured("eu"), "--join", us.listen.Gossip)...)
	eventuallyWithin(t, time.Minute, "the link is in use", func() error { return getSmall(http.DefaultClient, eu, "/small") })
	return []*process{eu, us}
}

// stopReading opens n connections that send request and read nothing until the test ends.
func stopReading(t *testing.T, addr string, n int, request []byte) {
	t.Helper()
	dialer := net.Dialer{Timeout: time.Minute, Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096) })
	}}
	const dialers = 20
	var all sync.WaitGroup
	for range dialers {
		all.Go(func() {
			for range n / dialers {
				c, err := dialer.Dial("tcp", addr)
				if err != nil {
					t.Error(err)
					return
				}
				t.Cleanup(func() { c.Close() })
				_, _ = c.Write(request) // the node may have closed the connection already
			}
		})
	}
	all.Wait()
}

// http2Requests returns the beginning of an HTTP/2 connection with n requests and wide windows.
func http2Requests(path string, n uint32) []byte {
	var block bytes.Buffer
	out := bytes.NewBufferString(http2.ClientPreface)
	frames, fields := http2.NewFramer(out, nil), hpack.NewEncoder(&block)
	_ = frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	_ = frames.WriteWindowUpdate(0, 1<<30)
	for i := range n {
		block.Reset()
		for _, f := range [][2]string{{":method", "GET"}, {":scheme", "http"}, {":authority", "app.example"}, {":path", path}} {
			_ = fields.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
		}
		_ = frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 2*i + 1, BlockFragment: block.Bytes(), EndStream: true, EndHeaders: true})
	}
	return out.Bytes()
}

type probeResult struct {
	Served   int
	Failures []string
	Longest  time.Duration
}

// probeSmallRequests sends small requests until the function that it returns is called. One client keeps
// its connection, and another client opens a new connection for each request.
func probeSmallRequests(p *process, path string) (end func() probeResult) {
	var (
		mu      sync.Mutex
		result  probeResult
		clients sync.WaitGroup
	)
	stop := make(chan struct{})
	for _, reconnects := range []bool{false, true} {
		clients.Go(func() {
			c := &http.Client{Transport: &http.Transport{DisableKeepAlives: reconnects}, Timeout: time.Minute}
			defer c.CloseIdleConnections()
			for {
				began := time.Now()
				err := getSmall(c, p, path)
				mu.Lock()
				result.Longest = max(result.Longest, time.Since(began))
				if err == nil {
					result.Served++
				} else {
					result.Failures = append(result.Failures, fmt.Sprintf("%v (new connection: %t)", err, reconnects))
				}
				mu.Unlock()
				select {
				case <-stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
			}
		})
	}
	return func() probeResult {
		close(stop)
		clients.Wait()
		return result
	}
}

func getSmall(c *http.Client, p *process, path string) error {
	a, err := c.Get("http://" + p.listen.HTTP + path)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err == nil && a.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", a.StatusCode, body)
	}
	return err
}

func memoryBudget(t *testing.T, p *process) (used, limit float64) {
	t.Helper()
	a, err := http.Get("http://" + p.listen.Admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return numberAfter(t, text, "meshgw_memory_budget_used_bytes "), numberAfter(t, text, "meshgw_memory_budget_bytes ")
}

func peakMebibytes(t *testing.T, p *process) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	if err != nil {
		t.Fatal(err)
	}
	return int(numberAfter(t, status, "VmHWM:")) >> 10
}

// numberAfter returns the number in the line of text that begins with prefix.
func numberAfter(t *testing.T, text []byte, prefix string) float64 {
	t.Helper()
	_, rest, found := strings.Cut(string(text), "\n"+prefix)
	if !found {
		t.Fatalf("no line begins with %q", prefix)
	}
	n, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
