package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/repo"
	"github.com/meshgw/meshgw/test/rig"
)

// function is a service that runs only between calls of /up and /down, and the scheduler that these calls go to.
type function struct {
	t         *testing.T
	addr      string        // of the service
	scheduler string        // URL
	takes     time.Duration // until it runs
	hangs     atomic.Bool   // the next start lasts until its caller dies, and comes to nothing
	starts    atomic.Int64
	stops     atomic.Int64
	now, most atomic.Int64 // requests in progress

	mu    sync.Mutex // guards the rest
	ln    net.Listener
	runs  bool
	upAt  time.Time
	ended bool
}

func newFunction(t *testing.T) *function {
	t.Helper()
	f := &function{t: t, addr: fmt.Sprint("127.0.0.1:", rig.FreePort(t)), takes: 2 * time.Second}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /thumbs/up", func(_ http.ResponseWriter, r *http.Request) {
		f.starts.Add(1)
		if f.hangs.Swap(false) {
			<-r.Context().Done()
			return
		}
		time.Sleep(f.takes)
		f.run()
	})
	mux.HandleFunc("POST /thumbs/down", func(http.ResponseWriter, *http.Request) {
		f.stops.Add(1)
		f.stop()
	})
	server := &http.Server{Handler: mux}
	all, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.scheduler = "http://" + all.Addr().String()
	go server.Serve(all)
	t.Cleanup(func() {
		server.Close()
		f.mu.Lock()
		f.ended = true
		f.mu.Unlock()
		f.stop()
	})
	return f
}

func (f *function) run() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.runs || f.ended {
		return
	}
	ln, err := rig.Listen(f.addr)
	if err != nil {
		f.t.Error(err)
		return
	}
	f.ln, f.runs, f.upAt = ln, true, time.Now()
	go http.Serve(ln, f)
}

func (f *function) stop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.runs {
		f.ln.Close()
		f.runs = false
	}
}

// ServeHTTP answers after 20 ms or the time in the query, and closes the connection so that nothing is left when the function stops.
func (f *function) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close")
	if r.URL.Path == "/healthz" {
		return
	}
	n := f.now.Add(1)
	for most := f.most.Load(); n > most && !f.most.CompareAndSwap(most, n); most = f.most.Load() {
	}
	takes, _ := time.ParseDuration(r.URL.RawQuery)
	time.Sleep(cmp.Or(takes, 20*time.Millisecond))
	f.now.Add(-1)
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"path":%q}`, r.URL.Path)
}

// crowd sends requests of n clients at once, each to one of the nodes and so many times. It returns what failed, and
// when the last response came.
func crowd(n, times int, path string, nodes ...*process) (failures []string, last time.Time) {
	client := &http.Client{Transport: clientTransport(n)}
	defer client.CloseIdleConnections()
	var mu sync.Mutex
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			for range times {
				p := nodes[i%len(nodes)]
				failure := ""
				resp, err := client.Get("http://" + p.listen.HTTP + path)
				if err != nil {
					failure = err.Error()
				} else {
					body, _ := io.ReadAll(resp.Body)
					resp.Body.Close()
					if resp.StatusCode != http.StatusOK {
						failure = resp.Status + " " + string(body)
					}
				}
				mu.Lock()
				last = time.Now()
				if failure != "" {
					failures = append(failures, p.name+": "+failure)
				}
				mu.Unlock()
			}
		})
	}
	all.Wait()
	return failures, last
}

// The route file is that of docs/scale-to-zero.md.
func TestFunctionsStartQueueAndAreGathered(t *testing.T) {
	w, f := newWorld(t), newFunction(t)
	page := repo.Read(t, "docs/scale-to-zero.md")
	_, routes, _ := strings.Cut(string(page), "```yaml\n")
	routes, _, _ = strings.Cut(routes, "```")
	routes = strings.NewReplacer("http://thumbs:8080", "http://"+f.addr, "http://scaler", f.scheduler, "idle: 10m", "idle: 3s", "concurrency: 100", "concurrency: 10").Replace(routes)
	nodes := w.functionMesh(3, routes)
	a := nodes[0]

	failures, _ := crowd(500, 1, "/home", nodes...)
	if f.starts.Load() != 1 || len(failures) > 0 {
		t.Errorf("%d starts; failed: %.500q", f.starts.Load(), failures)
	}

	for _, at := range [][]*process{nodes, nodes[:1]} {
		f.most.Store(0)
		failures, _ := crowd(60, 10, "/thumbs/a", at...)
		if f.most.Load() > 10 || len(failures) > 0 {
			t.Errorf("%d at once; failed: %.500q", f.most.Load(), failures)
		}
	}

	eventually(t, "the function is stopped", func() error {
		if f.stops.Load() == 0 {
			return fmt.Errorf("it was not")
		}
		return nil
	})
	if out := w.run("meshgw", "status", "--admin", a.listen.Admin); !strings.Contains(out, "asleep") {
		t.Errorf("status does not show that it is asleep:\n%s", out)
	}

	f.killCaller(90, nodes)
}

// functionMesh starts nodes, and waits until all know each other and have the routes.
func (w *world) functionMesh(size int, routes string) []*process {
	w.t.Helper()
	nodes := []*process{w.start("n0", "--access-log", "off", "--profile", "lan", "--routes", w.save("routes.yaml", []byte(routes)))}
	return w.growTo(size, "n", nodes)
}

// growTo adds nodes to those that run until they are so many. Their names begin with prefix.
func (w *world) growTo(size int, prefix string, nodes []*process) []*process {
	w.t.Helper()
	for len(nodes) < size {
		nodes = append(nodes, w.start(fmt.Sprint(prefix, len(nodes)), "--access-log", "off", "--profile", "lan", "--join", nodes[0].listen.Gossip))
	}
	allSee(w.t, nodes...)
	eventually(w.t, "all have the routes", func() error {
		for _, p := range nodes {
			if s, err := p.status(); err != nil || len(s.Upstreams) == 0 {
				return fmt.Errorf("%s has none: %w", p.name, err)
			}
		}
		return nil
	})
	return nodes
}

// callsOf returns how often each of the nodes has called the scheduler for a start.
func callsOf(nodes []*process) (calls []int) {
	for _, p := range nodes {
		calls = append(calls, strings.Count(p.log.String(), "starting an upstream on demand"))
	}
	return calls
}

// callerSince returns the node that has called since callsOf returned before.
func (f *function) callerSince(before []int, nodes []*process) (caller *process) {
	f.t.Helper()
	eventually(f.t, "a node calls", func() error {
		for i, calls := range callsOf(nodes) {
			if calls > before[i] {
				caller = nodes[i]
				return nil
			}
		}
		return errors.New("none has")
	})
	return caller
}

// killCaller lets clients ask for the function, which does not run, and kills the node that starts it during its call. It
// returns how long it took until the next one called.
func (f *function) killCaller(clients int, nodes []*process) time.Duration {
	f.t.Helper()
	f.hangs.Store(true)
	starts, calls, done := f.starts.Load(), callsOf(nodes), make(chan []string)
	go func() {
		failures, _ := crowd(clients, 1, "/thumbs/a", nodes...)
		done <- failures
	}()
	caller := f.callerSince(calls, nodes)
	started := func(times int64) time.Duration {
		return promised(f.t, 4*time.Second, "the scheduler is called", func() error {
			if n := f.starts.Load() - starts; n < times {
				return fmt.Errorf("%d times", n)
			}
			return nil
		})
	}
	started(1)
	caller.kill()
	took := started(2)
	for _, failure := range <-done {
		if !strings.HasPrefix(failure, caller.name+": ") {
			f.t.Errorf("a request at a node that lives failed: %s", failure)
		}
	}
	if n := f.starts.Load() - starts; n != 2 {
		f.t.Errorf("%d calls, want a second one by another node", n)
	}
	return took
}

func TestAFunctionThatDoesNotStartSaysWhy(t *testing.T) {
	t.Parallel()
	w, f := newWorld(t), newFunction(t)
	a := w.start("a")
	w.run("meshgw", "routes", "apply", "--admin", a.listen.Admin, w.save("routes.yaml", fmt.Appendf(nil, `
upstreams:
  - {name: unknown, endpoints: [{url: "http://%[1]s"}], on_demand: {start: "%[2]s/unknown/up", wait: 1s}}
  - {name: guarded, endpoints: [{url: "http://%[1]s"}], on_demand: {start: "http://%[3]s/v1/drain", wait: 0s}}
routes:
  - {name: unknown, match: [{path: /unknown}], upstream: unknown}
  - {name: guarded, match: [{path: /guarded}], upstream: guarded}
  - {name: page, match: [{path: /page}], upstream: guarded, error_pages: [{on: [503], body: "<p>One moment</p>"}]}
`, f.addr, f.scheduler, a.listen.Admin)))

	for path, says := range map[string]string{
		"/unknown": "did not start within 1s. The call that starts it failed: status 404",
		"/guarded": "address not allowed",
		"/page":    "<p>One moment</p>",
	} {
		eventually(t, path+" says "+says, func() error {
			got, err := a.get(path)
			if err == nil && (got.status != http.StatusServiceUnavailable || got.header.Get("Retry-After") == "" || !strings.Contains(got.body, says)) {
				err = fmt.Errorf("got %+v", got)
			}
			return err
		})
	}
	a.finds(t, "upstreams", []string{"a"}, "unknown", "status 404")
	if out := w.run("meshgw", "status", "--admin", a.listen.Admin); !strings.Contains(out, "the call that starts it failed: status 404") {
		t.Errorf("status does not show why it fails to start:\n%s", out)
	}
	for _, series := range []string{`meshgw_on_demand{state="failing",upstream="unknown"}`, `meshgw_on_demand_calls_total{call="start",result="failed",upstream="unknown"}`} {
		if a.metric(series) == 0 {
			t.Errorf("there is no %s", series)
		}
	}
}
