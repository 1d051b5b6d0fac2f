package demo

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

const (
	requestTimeout = 30 * time.Second // patient, since the machine may be busy
	maxInflight    = 256              // concurrent requests; if the mesh is slow, the load slows down
	checkInterval  = 500 * time.Millisecond
	idleTimeout    = 10 * time.Second // nodes close idle connections later than that
)

// clients send requests through a load balancer. It passes them to the nodes in turn,
// skips those that are not ready, and tries another one if a request could not be sent.
// A request that was sent is never repeated.
type clients struct {
	http    *http.Client
	total   *tally                // counts all requests except those of a flood
	current atomic.Pointer[tally] // counts the requests that end now

	shortage atomic.Pointer[shortage] // nil unless the regions are too small

	mu    sync.Mutex // guards the rest
	nodes []*target
	turn  int
}

// A target is a running node, as the load balancer knows it.
type target struct {
	name, region string
	listen       api.Listen
	admin        *api.Client
	killed       atomic.Bool
	down         atomic.Bool // the node is not ready
}

func newClients() *clients {
	c := &clients{
		total: &tally{},
		http: &http.Client{
			Timeout:   requestTimeout,
			Transport: &http.Transport{MaxIdleConnsPerHost: maxInflight, IdleConnTimeout: idleTimeout},
		},
	}
	c.count()
	return c
}

// count returns a new tally, which counts the requests that end from now on.
func (c *clients) count() *tally {
	t := &tally{within: c.total}
	c.current.Store(t)
	return t
}

// use adds a node, or replaces the one with the same name.
func (c *clients) use(t *target) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = slices.Clone(c.nodes) // all has given the others away
	if i := slices.IndexFunc(c.nodes, func(old *target) bool { return old.name == t.name }); i >= 0 {
		c.nodes[i] = t
		return
	}
	c.nodes = append(c.nodes, t)
}

// all returns the nodes in the order in which they were added.
func (c *clients) all() []*target {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

// next returns the node for a request that was tried at some nodes already, or nil.
func (c *clients) next(tried []*target) *target {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turn++
	return choose(c.nodes, c.turn, tried)
}

// choose returns the node whose turn it is, of those that are ready and were not tried. If
// none of them is ready, any will do.
func choose(nodes []*target, turn int, tried []*target) *target {
	var ready, down []*target
	for _, t := range nodes {
		switch {
		case slices.Contains(tried, t):
		case t.down.Load():
			down = append(down, t)
		default:
			ready = append(ready, t)
		}
	}
	if len(ready) == 0 {
		ready = down
	}
	if len(ready) == 0 {
		return nil
	}
	return ready[turn%len(ready)]
}

// load sends requests at a steady rate until ctx ends, and waits for the last responses.
// into returns the current tally, which counts what the clients notice.
func (c *clients) load(ctx context.Context, rate int, tenant string, into func() *tally) {
	interval := max(time.Nanosecond, time.Second/time.Duration(rate))
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, maxInflight)
	finish := context.WithoutCancel(ctx) // requests that were sent are not canceled
	for {
		waitingSince := time.Now()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		into().noteLate(time.Since(waitingSince) - interval)
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			c.ask(finish, tenant, into)
		})
	}
}

// ask sends a request and counts what the client notices, when it does.
func (c *clients) ask(ctx context.Context, tenant string, into func() *tally) {
	began := time.Now()
	var tried []*target
	for {
		t := c.next(tried)
		if t == nil {
			into().add(failed, time.Since(began), "no node accepts connections")
			return
		}
		status, sent, reason := c.send(ctx, t, tenant)
		if !sent && status == 0 {
			t.down.Store(true)
			tried = append(tried, t)
			continue
		}
		o := judge(status, t.killed.Load())
		if s := c.shortage.Load(); s != nil {
			o = s.note(t.region, status, o)
		}
		into().add(o, time.Since(began), reason)
		return
	}
}

// send sends a request to a node. status is 0 if there is no response; sent says whether
// the node may have got it.
func (c *clients) send(ctx context.Context, t *target, tenant string) (status int, sent bool, reason string) {
	var wrote atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(w httptrace.WroteRequestInfo) {
		if w.Err == nil {
			wrote.Store(true)
		}
	}})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+t.listen.HTTP+"/hello", nil)
	if err != nil {
		return 0, false, err.Error()
	}
	if tenant != "" {
		req.Header.Set(tenantHeader, tenant)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return 0, wrote.Load(), err.Error()
	}
	defer resp.Body.Close() //nolint:errcheck // read to its end
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, true, err.Error()
	}
	return resp.StatusCode, true, resp.Status + ": " + strings.TrimSpace(string(body))
}

// check asks the nodes whether they are ready, until ctx ends.
func (c *clients) check(ctx context.Context) {
	loop.Every(ctx, checkInterval, func(time.Time) {
		var wg sync.WaitGroup
		for _, t := range c.all() {
			wg.Go(func() { t.down.Store(!c.isReady(ctx, t)) })
		}
		wg.Wait()
	})
}

func (c *clients) isReady(ctx context.Context, t *target) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+t.listen.Admin+"/readyz", nil)
	if err != nil {
		return false
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// tally counts what clients notice.
type tally struct {
	within *tally // counts it all, too; may be nil

	mu  sync.Mutex // guards the rest
	sum noticed
}

func (t *tally) add(o outcome, took time.Duration, reason string) {
	one := noticed{requests: 1}
	switch o {
	case answered:
		one.slowest = took
	case limited:
		one.limited = 1
	case cut:
		one.cut = 1
	case errored:
		one.errored = 1
	case shed:
		one.shed = 1
	case failed:
		one.failed = 1
		one.reason = fmt.Sprintf("%s, after %s", reason, millis(took))
	}
	t.plus(one)
}

// noteLate notes how late this process was, which is no fault of the mesh.
func (t *tally) noteLate(by time.Duration) { t.plus(noticed{late: by}) }

func (t *tally) plus(n noticed) {
	if t.within != nil {
		t.within.plus(n)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sum = t.sum.plus(n)
}

func (t *tally) read() noticed {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sum
}
