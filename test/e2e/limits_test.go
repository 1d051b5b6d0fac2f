package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// limited starts a mesh of nodes that answer themselves and hold every request to
// limits, which is the list of the route file.
func limited(t *testing.T, nodes int, limits string) (*world, []*process) {
	t.Helper()
	return limitedTo(t, nodes, "    respond: {status: 200, body: ok}\n", limits)
}

func limitedTo(t *testing.T, nodes int, action, limits string) (*world, []*process) {
	t.Helper()
	w := newWorld(t)
	ps := []*process{w.start("a", "--access-log", "off")}
	for i := 1; i < nodes; i++ {
		ps = append(ps, w.start(string(rune('a'+i)), "--access-log", "off", "--join", ps[0].listen.Gossip))
	}
	allSee(t, ps...)
	w.limit(ps[0], action, limits)
	return w, ps
}

// limit applies a route with limits through p, and waits until all hold it.
func (w *world) limit(p *process, action, limits string) {
	w.t.Helper()
	path := filepath.Join(w.dir, "limits.yaml")
	doc := "routes:\n  - name: all\n    limits: [l]\n" + action + "limits:\n" + limits
	if err := os.WriteFile(path, []byte(doc), 0o600); err != nil {
		w.t.Fatal(err)
	}
	w.run("meshgw", "routes", "apply", path, "--wait", "all", "--admin", "http://"+p.listen.Admin)
}

// load is requests offered to nodes at a pace, counted as they are answered.
type load struct {
	allowed, refused, failed atomic.Int64

	client *http.Client
	wg     sync.WaitGroup
	stop   func()
}

func (l *load) offered() int64 { return l.allowed.Load() + l.refused.Load() + l.failed.Load() }

// offer sends perSecond requests to each node until stop is called.
func offer(t *testing.T, perSecond map[*process]int) *load {
	t.Helper()
	ctx, l := newLoad(t)
	for p, rate := range perSecond {
		l.add(ctx, rate, func() *process { return p })
	}
	return l
}

// offerHopping sends all requests to one node, another every two seconds.
func offerHopping(t *testing.T, perSecond int, ps []*process) *load {
	t.Helper()
	began := time.Now()
	ctx, l := newLoad(t)
	l.add(ctx, perSecond, func() *process { return ps[int(time.Since(began)/(2*time.Second))*7%len(ps)] })
	return l
}

func newLoad(t *testing.T) (context.Context, *load) {
	t.Helper()
	l := &load{client: &http.Client{Transport: clientTransport(64)}}
	ctx, cancel := context.WithCancel(t.Context())
	l.stop = sync.OnceFunc(func() {
		cancel()
		l.wg.Wait()
		l.client.CloseIdleConnections()
	})
	t.Cleanup(l.stop)
	return ctx, l
}

// add sends perSecond more requests to the nodes that to gives. A machine that
// cannot keep up offers less, and never makes up for it in a burst.
func (l *load) add(ctx context.Context, perSecond int, to func() *process) {
	workers := 1 + perSecond/50
	every := time.Duration(workers) * time.Second / time.Duration(perSecond)
	for i := range workers {
		l.wg.Go(func() {
			time.Sleep(every * time.Duration(i) / time.Duration(workers))
			tick := time.NewTicker(every)
			defer tick.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
					l.ask(ctx, l.client, to())
				}
			}
		})
	}
}

func (l *load) ask(ctx context.Context, client *http.Client, p *process) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.listen.HTTP+"/", nil)
	if err != nil {
		l.failed.Add(1)
		return
	}
	resp, err := client.Do(req)
	if err != nil {
		if ctx.Err() == nil {
			l.failed.Add(1)
		}
		return
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		l.allowed.Add(1)
	case http.StatusTooManyRequests:
		l.refused.Add(1)
	default:
		l.failed.Add(1)
	}
}

// course is what became of a load, looked at every tenth of a second.
type course []sample

type sample struct {
	at               time.Duration
	allowed, offered float64
}

// watch follows the load for d; act, if given, happens at a time of it.
func (l *load) watch(d time.Duration, acts ...func(at time.Duration)) (c course) {
	began := time.Now()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for at := time.Duration(0); at < d; {
		<-tick.C
		allowed, offered := float64(l.allowed.Load()), float64(l.offered()) // and not more than at the time
		at = time.Since(began)
		c = append(c, sample{at, allowed, offered})
		for _, act := range acts {
			act(at)
		}
	}
	return c
}

// between is the part of c from a time to another.
func (c course) between(from, to time.Duration) course {
	var part course
	for _, s := range c {
		if s.at >= from && s.at <= to {
			part = append(part, s)
		}
	}
	return part
}

// off is how much the worst window is above rate and burst, and how much below
// rate, in parts of it. Windows in which too little was offered to tell are not
// below.
func (c course) off(window time.Duration, rate, burst float64) (over, under float64) {
	end := 0
	for i := range c {
		for end < len(c) && c[end].at < c[i].at+window {
			end++
		}
		if end == len(c) {
			break
		}
		seconds := (c[end].at - c[i].at).Seconds()
		allowed, offered := c[end].allowed-c[i].allowed, c[end].offered-c[i].offered
		over = max(over, allowed/(rate*seconds+burst)-1)
		if offered > 1.2*rate*seconds {
			under = max(under, 1-allowed/(rate*seconds))
		}
	}
	return over, under
}

// mean is what was allowed and offered per second.
func (c course) mean() (allowed, offered float64) {
	first, last := c[0], c[len(c)-1]
	seconds := (last.at - first.at).Seconds()
	return (last.allowed - first.allowed) / seconds, (last.offered - first.offered) / seconds
}

// skewed has nine tenths of a load at the first of ps.
func skewed(total int, ps []*process) map[*process]int {
	shares := map[*process]int{}
	for _, p := range ps[1:] {
		shares[p] = total / 10 / (len(ps) - 1)
	}
	shares[ps[0]] = total * 9 / 10
	return shares
}

func equally(total int, ps []*process) map[*process]int {
	shares := map[*process]int{}
	for _, p := range ps {
		shares[p] = total / len(ps)
	}
	return shares
}

//test:http2
func TestALimitHoldsOverTheMeshHoweverTheLoadIsSpread(t *testing.T) {
	// A node that has no CPU for a second leaves what it leases unused, and others wait for
	// it: the figures are wanted of a machine that has no other work. An N-th for each node
	// would be 55 % and more below.
	nodes, length, window, most, least, mistaken := 4, 4*time.Second, 3*time.Second, 0.1, 0.5, 0.25
	if full() {
		nodes, length, window, most, least, mistaken = 10, 20*time.Second, 10*time.Second, 0.03, 0.03, 0.01
	}
	_, ps := limited(t, nodes, "  - {name: l, rate: 1000/s, burst: 100}\n")
	for name, begin := range map[string]func() *load{
		"nine tenths at one node":      func() *load { return offer(t, skewed(2000, ps)) },
		"equal":                        func() *load { return offer(t, equally(2000, ps)) },
		"hopping every other second":   func() *load { return offerHopping(t, 2000, ps) },
		"under the limit":              func() *load { return offer(t, equally(800, ps)) },
		"under the limit, at one node": func() *load { return offer(t, skewed(800, ps)) },
	} {
		if !full() && name != "nine tenths at one node" && name != "under the limit" {
			continue // scripts/bench/quotasim has the same loads in simulated time
		}
		t.Run(name, func(t *testing.T) {
			l := begin()
			l.watch(2 * time.Second) // until it runs
			refused := l.refused.Load()
			c := l.watch(length)
			refused = l.refused.Load() - refused
			l.stop()
			over, under := c.off(window, 1000, 100)
			allowed, offered := c.mean()
			t.Logf("%.0f/s of %.0f/s offered allowed; worst %v: %+.1f %% above, %.1f %% below; %d failed", allowed, offered, window, 100*over, 100*under, l.failed.Load())
			if over > most || under > least {
				t.Errorf("%.1f %% above and %.1f %% below the limit", 100*over, 100*under)
			}
			if part := float64(refused) / (offered * length.Seconds()); strings.HasPrefix(name, "under") && part > mistaken {
				t.Errorf("%.1f %% refused", 100*part)
			}
			if failed := l.failed.Load(); failed > 0 {
				t.Errorf("%d failed", failed)
			}
		})
	}
}

//test:http2
func TestATinyLimitIsOneOverTheMesh(t *testing.T) {
	t.Parallel()
	nodes, length := 3, 7*time.Second
	if full() {
		nodes, length = 10, 40*time.Second
	}
	_, ps := limited(t, nodes, "  - {name: l, rate: 10/m, burst: 10}\n")
	began := time.Now()
	var allowed []time.Duration
	for i := 0; time.Since(began) < length; i++ {
		got, err := ps[i%len(ps)].get("/")
		if err != nil {
			t.Fatal(err)
		}
		switch got.status {
		case http.StatusOK:
			allowed = append(allowed, time.Since(began))
		case http.StatusTooManyRequests:
			checkRefusal(t, got)
		default:
			t.Errorf("answered %d", got.status)
		}
		if len(allowed) >= 10 {
			time.Sleep(20 * time.Millisecond) // of the machine, for others
		}
	}
	took := time.Since(began)
	t.Logf("allowed at %v", allowed)
	const each = 6 * time.Second
	if len(allowed) < 10 || allowed[9] > each { // before one more is there
		t.Fatalf("%d allowed, want 10 at once", len(allowed))
	}
	if n, want := len(allowed)-10, int(took/each); n < want-1 || n > want {
		t.Errorf("%d more in %v, want one each %v", n, took, each)
	}
	for i, at := range allowed[10:] {
		if due := each * time.Duration(i+1); at < due-100*time.Millisecond {
			t.Errorf("one more at %v, which is there at %v", at, due)
		}
	}
}

func checkRefusal(t *testing.T, got answerOf) {
	t.Helper()
	after, err := strconv.Atoi(got.header.Get("Retry-After"))
	if err != nil || after < 1 || after > 80 {
		t.Errorf("Retry-After %q", got.header.Get("Retry-After"))
	}
	if code := got.header.Get("x-meshgw-error"); code != "quota_exceeded" {
		t.Errorf("x-meshgw-error %q", code)
	}
	if policy := got.header.Get("RateLimit-Policy"); policy != `"l";q=10;w=60` {
		t.Errorf("RateLimit-Policy %q", policy)
	}
	if left := got.header.Get("RateLimit"); len(left) < 8 || left[:8] != `"l";r=0;` {
		t.Errorf("RateLimit %q", left)
	}
}

//test:http2
func TestALimitHoldsWhenANodeIsKilled(t *testing.T) {
	nodes, rate, length, window, below := 3, 400, 7*time.Second, 4*time.Second, 0.8 // a third is gone at first, and see above
	if full() {
		nodes, rate, length, window, below = 10, 1000, 30*time.Second, 10*time.Second, 0.25
	}
	_, ps := limited(t, nodes, fmt.Sprintf("  - {name: l, rate: %d/s, burst: %d}\n", rate, rate/10))
	l := offer(t, equally(2*rate, ps))
	l.watch(2 * time.Second)
	kill := sync.OnceFunc(func() { ps[len(ps)-1].kill() })
	c := l.watch(length, func(at time.Duration) {
		if at > time.Second {
			kill()
		}
	})
	l.stop()
	over, under := c.off(window, float64(rate), float64(rate)/10)
	after, offered := c.between(length-3*time.Second, length).mean()
	t.Logf("worst %v: %.1f %% above, %.1f %% below; %.0f/s of %.0f/s in the end", window, 100*over, 100*under, after, offered)
	if over > 0.03 || under > below {
		t.Errorf("%.1f %% above and %.1f %% below the limit", 100*over, 100*under)
	}
	// A part is held back for the one that may only be out of sight.
	if least := (1 - 0.5/float64(nodes) - 0.15) * float64(rate); full() && after < least && offered > 1.2*float64(rate) {
		t.Errorf("allowed %.0f/s in the end, want %.0f/s", after, least)
	}
}

//test:http2
func TestALimitOfScopeNodeIsEveryNodesOwn(t *testing.T) {
	_, ps := limited(t, 2, "  - {name: l, rate: 1/h, burst: 5, scope: node}\n")
	for _, p := range ps {
		allowed := 0
		for range 8 {
			if got, err := p.get("/"); err == nil && got.status == http.StatusOK {
				allowed++
			}
		}
		if allowed != 5 {
			t.Errorf("%s allowed %d, want 5", p.name, allowed)
		}
	}
}

//test:http2
func TestSmokeRequestsAtOnceAreBoundedOverTheMesh(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			_, _ = w.Write([]byte("begun "))
			_ = http.NewResponseController(w).Flush()
			<-release
		}
		_, _ = w.Write([]byte("ok"))
	}))
	t.Cleanup(slow.Close)
	unblock := sync.OnceFunc(func() { close(release) })
	t.Cleanup(unblock)
	_, ps := limitedTo(t, 2, fmt.Sprintf("    upstream: slow\nupstreams:\n  - {name: slow, endpoints: [{url: %q}]}\n", slow.URL),
		"  - {name: l, concurrency: 4}\n")
	var wg sync.WaitGroup
	var streaming, refused atomic.Int64
	for i := range 8 {
		wg.Go(func() {
			resp, err := client.Get("http://" + ps[i%2].listen.HTTP + "/slow")
			if err != nil {
				t.Error(err)
				return
			}
			defer resp.Body.Close()
			if resp.StatusCode == http.StatusTooManyRequests {
				refused.Add(1)
				if code := resp.Header.Get("x-meshgw-error"); code != "concurrency_exceeded" {
					t.Errorf("x-meshgw-error %q", code)
				}
				return
			}
			streaming.Add(1)
			_, _ = io.Copy(io.Discard, resp.Body)
		})
	}
	eventually(t, "all eight are answered", func() error {
		if streaming.Load()+refused.Load() < 8 {
			return fmt.Errorf("%d stream, %d refused", streaming.Load(), refused.Load())
		}
		return nil
	})
	if n := streaming.Load(); n > 4 || n < 2 {
		t.Errorf("%d at once, want at most 4", n)
	}
	unblock()
	wg.Wait()
	eventually(t, "the slots come back", func() error {
		got, err := ps[0].get("/quick")
		if err == nil && got.status != http.StatusOK {
			err = fmt.Errorf("answered %d", got.status)
		}
		return err
	})
}

//test:http2
func TestANodeThatIsStoppedHandsItsLeasesBack(t *testing.T) {
	_, ps := limited(t, 2, "  - {name: l, rate: 200/s, burst: 100}\n")
	home, user := ps[0], ps[1]
	l := offer(t, map[*process]int{ps[0]: 20, ps[1]: 200})
	eventually(t, "one leases to the other", func() error {
		for _, p := range ps {
			other := ps[0]
			if p == ps[0] {
				other = ps[1]
			}
			if u, ok := p.leasedTo(t, other.name); ok && u.Lease > 0 {
				home, user = p, other
				return nil
			}
		}
		return fmt.Errorf("nobody leases")
	})
	for _, p := range ps {
		eventually(t, p.name+" tells of both users", func() error {
			users := p.usersOf(t, true)
			if len(users) != 2 || users[0].Node != ps[1].name || users[0].Demand < users[1].Demand || users[1].Demand == 0 {
				return fmt.Errorf("%+v", users)
			}
			return nil
		})
	}
	user.terminate()
	if code := user.end(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	eventually(t, "its lease comes back", func() error {
		if u, ok := home.leasedTo(t, user.name); ok && (u.Silent || u.Lease > 0) {
			return fmt.Errorf("%+v", u)
		}
		return nil
	})
	l.stop()
}

//test:http2
func TestSmokeALongQuotaSurvivesARestart(t *testing.T) {
	t.Parallel()
	w, ps := limited(t, 1, "  - {name: l, rate: 5/d}\n")
	use := func(p *process, n int) (allowed int) {
		for range n {
			if got, err := p.get("/"); err == nil && got.status == http.StatusOK {
				allowed++
			}
		}
		return allowed
	}
	if got := use(ps[0], 3); got != 3 {
		t.Fatalf("%d of 3 allowed", got)
	}
	ps[0].terminate()
	if code := ps[0].end(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	again := w.start("a", "--access-log", "off")
	if got := use(again, 5); got != 2 {
		t.Errorf("%d allowed after the restart, want the 2 that were left", got)
	}
}

// leasedTo is what p, as the home, knows of another node's use of the limit.
func (p *process) leasedTo(t *testing.T, name string) (api.LimitUser, bool) {
	t.Helper()
	for _, u := range p.usersOf(t, false) {
		if u.Node == name {
			return u, true
		}
	}
	return api.LimitUser{}, false
}

// usersOf is who uses the limit as p knows, or as the whole mesh tells p.
func (p *process) usersOf(t *testing.T, mesh bool) (users []api.LimitUser) {
	t.Helper()
	c, err := api.New(p.listen.Admin, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	limits, err := c.Limits(t.Context(), "l", mesh)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range limits {
		for _, k := range l.Keys {
			users = append(users, k.Users...)
		}
	}
	return users
}
