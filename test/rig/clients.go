package rig

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A Target is a node that clients send requests to.
type Target struct {
	Name string
	URL  string // such as http://10.0.0.1:8080
	// Ready is the URL by which a load balancer finds out whether the node takes requests.
	// Empty = nobody asks, and each request goes to the node whose turn it is.
	Ready string
}

// An Answer is what became of one request.
type Answer struct {
	Target   string // the node that was asked last
	At       time.Time
	Took     time.Duration
	Response *http.Response // without its body; nil if there was no answer
	Err      error
}

// Clients send requests to nodes at a steady pace.
type Clients struct {
	HTTP   *http.Client
	Method string
	Path   string // each request has a number of its own in the query
	Rate   int    // requests per second, to all nodes together
	Each   func(Answer)

	targets []Target
	ready   []atomic.Bool
	ended   chan struct{}
	running sync.WaitGroup
	asking  sync.RWMutex // each request in progress holds it for reading
}

// Start begins to send, to the targets in turn. If they have Ready, it acts as a load balancer:
// it prefers nodes that are ready, and tries another one where a connection is refused.
func (c *Clients) Start(targets ...Target) {
	c.targets, c.ready, c.ended = targets, make([]atomic.Bool, len(targets)), make(chan struct{})
	for i, t := range targets {
		c.ready[i].Store(true)
		if t.Ready != "" {
			c.running.Go(func() { c.probe(i) })
		}
	}
	c.running.Go(func() {
		tick := time.NewTicker(time.Second / time.Duration(c.Rate))
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-c.ended:
				return
			case <-tick.C:
			}
			c.running.Go(func() { c.ask(i) })
		}
	})
}

// Stop ends the requests and waits for the last answers. Call it once.
func (c *Clients) Stop() {
	close(c.ended)
	c.running.Wait()
	c.HTTP.CloseIdleConnections()
}

// AwaitAnswers waits until the requests that are in progress have ended. Later requests are delayed until then.
func (c *Clients) AwaitAnswers() {
	c.asking.Lock()
	defer c.asking.Unlock()
}

// probe asks a node five times a second whether it is ready.
func (c *Clients) probe(i int) {
	client := &http.Client{Timeout: time.Second, Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	for {
		resp, err := client.Get(c.targets[i].Ready)
		if err == nil {
			_ = resp.Body.Close()
		}
		c.ready[i].Store(err == nil && resp.StatusCode == http.StatusOK)
		select {
		case <-c.ended:
			return
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// order returns the targets in the order in which request i tries them.
func (c *Clients) order(i int) []Target {
	var first, last []Target
	for k := range c.targets {
		k = (i + k) % len(c.targets)
		if c.ready[k].Load() {
			first = append(first, c.targets[k])
		} else {
			last = append(last, c.targets[k])
		}
	}
	return append(first, last...)
}

func (c *Clients) ask(i int) {
	c.asking.RLock()
	defer c.asking.RUnlock()
	a := Answer{}
	began := time.Now()
	for _, t := range c.order(i) {
		a.Target = t.Name
		req, err := http.NewRequest(c.Method, fmt.Sprintf("%s%s?n=%d", t.URL, c.Path, i), nil)
		if err != nil {
			a.Err = err
			break
		}
		resp, err := c.HTTP.Do(req)
		a.Err = err
		if err == nil {
			_ = resp.Body.Close()
			a.Response = resp
			break
		}
		if t.Ready == "" || !strings.Contains(err.Error(), "dial tcp") {
			break
		}
	}
	a.At = time.Now()
	a.Took = time.Since(began)
	c.Each(a)
}
