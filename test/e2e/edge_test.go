package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// full asks for the figures as they stand in docs, which take minutes.
func full() bool { return os.Getenv("MESHGW_FULL") != "" }

// sized returns large with MESHGW_FULL=1, and usual otherwise.
func sized[T any](usual, large T) T {
	if full() {
		return large
	}
	return usual
}

// scaled is n where the full figures are asked for, else a quarter, which shows
// the same; a tenth where everything is slower and larger.
func scaled(n int) int {
	switch {
	case raced:
		return n / 10
	case full():
		return n
	}
	return n / 4
}

// resident is the memory that a process holds, in KiB.
func (p *process) resident() int {
	p.w.t.Helper()
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if err != nil {
		p.w.t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		if rest, ok := strings.CutPrefix(line, "VmRSS:"); ok {
			kib, err := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(rest), " kB"))
			if err != nil {
				p.w.t.Fatal(err)
			}
			return kib
		}
	}
	p.w.t.Fatal("no VmRSS")
	return 0
}

// A load balancer asks for /readyz every 50 ms, as real ones do more slowly. What it
// sends by a look that is older than nodes accept while they drain is its own mistake.
//
//test:http2
func TestARollingRestartLosesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	e := startEndpoint(t, 20*time.Millisecond)
	const acceptFor = time.Second
	settings := w.save("rolling.yaml", fmt.Appendf(nil, "drain: {accept_for: %v, finish_in: 10s}\n", acceptFor))
	file := w.routeFile("routes.yaml", "/", "http://"+e.addr)
	nodes := []*process{w.start("a", "--config", settings, "--http", freePort(t), "--routes", file)}
	for _, name := range []string{"b", "c"} {
		nodes = append(nodes, w.start(name, "--config", settings, "--http", freePort(t), "--join", nodes[0].listen.Gossip))
	}
	serve(t, nodes...)
	var mu sync.Mutex // guards ready, looked and all
	ready, looked := slices.Clone(nodes), time.Now()
	stop := make(chan struct{})
	var wg sync.WaitGroup
	var all []*process
	all = append(all, nodes...)
	look := func() {
		began := time.Now()
		mu.Lock()
		now := slices.Clone(all)
		mu.Unlock()
		var fit []*process
		for _, p := range now {
			if resp, err := http.Get("http://" + p.listen.Admin + "/readyz"); err == nil {
				resp.Body.Close()
				if resp.StatusCode == 200 {
					fit = append(fit, p)
				}
			}
		}
		mu.Lock()
		ready, looked = fit, began
		mu.Unlock()
	}
	wg.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(50 * time.Millisecond):
				look()
			}
		}
	})
	var served, lost, late atomic.Int64
	transport := clientTransport(16)
	defer transport.CloseIdleConnections()
	for i := range 8 {
		wg.Go(func() {
			for n := i; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				mu.Lock()
				if len(ready) == 0 {
					mu.Unlock()
					time.Sleep(10 * time.Millisecond)
					continue
				}
				p, by := ready[n%len(ready)], looked
				mu.Unlock()
				resp, err := (&http.Client{Transport: transport}).Post("http://"+p.listen.HTTP+"/", "text/plain", strings.NewReader("x"))
				served.Add(1)
				switch age := time.Since(by); {
				case err == nil && resp.StatusCode == 200:
				case err != nil && age > acceptFor:
					late.Add(1)
				default:
					lost.Add(1)
					t.Logf("%s, by a look %v ago: %v", p.name, age, err)
				}
				if err == nil {
					_, _ = io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
			}
		})
	}
	for i, p := range nodes {
		p.terminate()
		if code := p.end(); code != 0 {
			t.Errorf("%s ended with %d", p.name, code)
		}
		again := w.start(p.name, "--config", settings, "--http", p.listen.HTTP, "--join", nodes[(i+1)%3].listen.Gossip, "--join", nodes[(i+2)%3].listen.Gossip)
		serve(t, again)
		nodes[i] = again
		mu.Lock()
		all[i] = again
		mu.Unlock()
		eventually(t, "the load balancer uses "+again.name, func() error {
			mu.Lock()
			defer mu.Unlock()
			if !slices.Contains(ready, again) {
				return errors.New("it has not found the node ready")
			}
			return nil
		})
		before := served.Load()
		eventually(t, "50 more requests have ended", func() error {
			if more := served.Load() - before; more < 50 {
				return fmt.Errorf("only %d have ended", more)
			}
			return nil
		})
	}
	close(stop)
	wg.Wait()
	t.Logf("rolling restart of 3: %d of %d lost, %d sent by a look too old", lost.Load(), served.Load(), late.Load())
	if lost.Load() > 0 {
		t.Errorf("%d of %d requests lost", lost.Load(), served.Load())
	}
}

func TestSlowHeaderClientsHurtNobody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	e := startEndpoint(t, 0)
	a := w.start("a", "--access-log", "off", "--routes", w.routeFile("routes.yaml", "/", "http://"+e.addr))
	serve(t, a)
	crowd := scaled(5000)
	var conns []net.Conn
	defer func() {
		for _, c := range conns {
			c.Close()
		}
	}()
	for range crowd {
		c, err := net.Dial("tcp", a.listen.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		conns = append(conns, c)
		_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: slow\r\nX-")
	}
	l := startLoad(t, "GET", "/", 200, a)
	for range 4 {
		for _, c := range conns {
			_, _ = io.WriteString(c, "a")
		}
		time.Sleep(time.Second)
	}
	results := l.stop()
	n := count(results, failed)
	t.Logf("beside %d slow clients: %d of %d failed, p99 %v", crowd, n, len(results), p99(results).Round(10*time.Microsecond))
	if n > 0 || p99(results) > 5*time.Second { // who is held up by them is for their 10 s
		t.Errorf("%d of %d failed, p99 %v", n, len(results), p99(results))
	}
	// The first has used up its 10 s or will: it is told so, and let go.
	_ = conns[0].SetReadDeadline(time.Now().Add(20 * time.Second))
	if answer, _ := io.ReadAll(conns[0]); !strings.HasPrefix(string(answer), "HTTP/1.1 408 ") {
		t.Errorf("a slow client got %q", answer)
	}
}

func TestIdleConnectionsAreCheap(t *testing.T) {
	w := newWorld(t)
	e := startEndpoint(t, 0)
	// What a request passes decides how large the stack of its connection grows.
	routes := filepath.Join(w.dir, "routes.yaml")
	if err := os.WriteFile(routes, fmt.Appendf(nil, `
limits: [{name: client, rate: 1000000/s, key: [client_ip]}]
upstreams: [{name: up, endpoints: [{url: "http://%s"}]}]
routes:
  - name: all
    match: [{path_prefix: /}]
    limits: [client]
    rewrite: {path_prefix: /}
    request_headers: {set: {x-env: test}, remove: [x-debug]}
    compress: {encodings: [gzip]}
    upstream: up
`, e.addr), 0o600); err != nil {
		t.Fatal(err)
	}
	a := w.start("a", "--access-log", "0.01", "--routes", routes)
	serve(t, a)
	crowd := scaled(9500)
	conns := make([]net.Conn, 0, crowd)
	defer func() {
		for _, c := range conns {
			c.Close()
		}
	}()
	before := a.resident()
	for range crowd {
		c, err := net.Dial("tcp", a.listen.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		conns = append(conns, c)
		if _, err = io.WriteString(c, "GET / HTTP/1.1\r\nHost: idle\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		resp, err := http.ReadResponse(bufio.NewReaderSize(c, 512), nil)
		if err != nil || resp.StatusCode != 200 {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	time.Sleep(time.Second)
	each := float64(a.resident()-before) / float64(crowd)
	t.Logf("%d idle connections: %.1f KiB each", crowd, each)
	if bound := 9.5; (each > bound && !raced) || each > 20*bound {
		t.Errorf("%.1f KiB each, want at most %v", each, bound)
	}
}

//test:http2
func TestASlowUpstreamDoesNotSlowAFastOne(t *testing.T) {
	w := newWorld(t)
	fast, slow := startEndpoint(t, 0), startEndpoint(t, 30*time.Second)
	routes := filepath.Join(w.dir, "routes.yaml")
	if err := os.WriteFile(routes, fmt.Appendf(nil, `
upstreams:
  - {name: fast, endpoints: [{url: "http://%s"}]}
  - {name: slow, endpoints: [{url: "http://%s"}], timeouts: {response: 60s, request: 60s}}
routes:
  - {name: fast, upstream: fast}
  - {name: slow, match: [{path_prefix: /slow}], upstream: slow}
`, fast.addr, slow.addr), 0o600); err != nil {
		t.Fatal(err)
	}
	a := w.start("a", "--access-log", "off", "--routes", routes)
	serve(t, a)
	alone := startLoad(t, "GET", "/", 300, a)
	alone.awaitMore(t, 900)
	before := alone.stop()
	for range 400 {
		c, err := net.Dial("tcp", a.listen.HTTP)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, _ = io.WriteString(c, "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
	}
	eventually(t, "400 requests wait for the slow endpoint", func() error {
		state, err := a.endpointState(slow)
		if err == nil && state.Inflight < 400 {
			err = fmt.Errorf("only %d are in flight", state.Inflight)
		}
		return err
	})
	held := a.resident()
	beside := startLoad(t, "GET", "/", 300, a)
	beside.awaitMore(t, 900)
	during := beside.stop()
	t.Logf("p99 %v alone, %v beside 400 requests that wait; %d KiB more after 900 requests", p99(before).Round(10*time.Microsecond), p99(during).Round(10*time.Microsecond), a.resident()-held)
	if n := count(during, failed); n > 0 || p99(during) > 2*p99(before)+5*time.Second { // who waits for the slow one does for its 30 s
		t.Errorf("%d failed, p99 %v, %v alone", n, p99(during), p99(before))
	}
	most := 32 << 10
	if raced {
		most *= 8 // the detector's shadow of what 600 requests/s allocate
	}
	if grown := a.resident() - held; grown > most {
		t.Errorf("%d KiB more while nothing but waiting was added", grown)
	}
}

//test:http2
func TestLargeBodiesPassThroughFlatMemory(t *testing.T) {
	size := int64(scaled(1 << 30))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		if r.Method == "POST" {
			fmt.Fprint(w, n)
			return
		}
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		_, _ = io.CopyN(w, zeros{}, size)
	}))
	t.Cleanup(s.Close)
	w := newWorld(t)
	routes := filepath.Join(w.dir, "routes.yaml")
	if err := os.WriteFile(routes, fmt.Appendf(nil, `
upstreams: [{name: large, endpoints: [{url: %q}], timeouts: {request: 10m}}]
routes: [{name: large, upstream: large, max_body: 0}]
`, s.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	a := w.start("a", "--routes", routes)
	serveLarge := func(what string, do func() (int64, error)) {
		began, before := time.Now(), a.resident()
		n, err := do()
		grown := a.resident() - before
		t.Logf("%s: %d MiB in %v, %d KiB more", what, n>>20, time.Since(began).Round(time.Millisecond), grown)
		if err != nil || n != size || grown > 64<<10 {
			t.Errorf("%s: %v, %d of %d bytes, %d KiB more", what, err, n, size, grown)
		}
	}
	serveLarge("down", func() (int64, error) {
		resp, err := client.Get("http://" + a.listen.HTTP + "/")
		if err != nil {
			return 0, err
		}
		defer resp.Body.Close()
		return io.Copy(io.Discard, resp.Body)
	})
	for what, length := range map[string]int64{"up": size, "up in chunks": -1} {
		serveLarge(what, func() (int64, error) {
			req, err := http.NewRequest("POST", "http://"+a.listen.HTTP+"/", io.LimitReader(zeros{}, size))
			if err != nil {
				return 0, err
			}
			req.ContentLength = length
			resp, err := client.Do(req)
			if err != nil {
				return 0, err
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			if err != nil {
				return 0, err
			}
			return strconv.ParseInt(string(text), 10, 64)
		})
	}
}

// zeros are as many zero bytes as anybody reads.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}
