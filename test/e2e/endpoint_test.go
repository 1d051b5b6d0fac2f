package e2e

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

// An endpoint is an HTTP server in a process of its own.
type endpoint struct {
	*rig.Process
	t    *testing.T
	addr string
	hold time.Duration // for each request but checks
	seen string        // file for a line of each request; empty = none
}

func startEndpoint(t *testing.T, hold time.Duration) *endpoint {
	t.Helper()
	e := &endpoint{t: t, addr: ownAddress(endpointPort), hold: hold}
	e.start()
	t.Cleanup(e.kill)
	return e
}

// endpointPort is none that the system chooses, so no node has it: no route may reach the
// port of a node's admin API, at whatever address.
const endpointPort = 7001

// ownAddress is one of loopback that nothing else uses; port 0 = any. At 127.0.0.1 a
// connection from there might have the port of an endpoint that is down, which then could
// not come back.
func ownAddress(port int) string {
	n := endpoints.Add(1)
	return fmt.Sprintf("127.%d.%d.%d:%d", 1+os.Getpid()%200, n/250%256, 1+n%250, port)
}

var endpoints atomic.Uint32 // so far

// start starts the endpoint, again where it was.
func (e *endpoint) start() {
	e.t.Helper()
	words, err := rig.Endpoint{Addr: e.addr, Hold: e.hold, Seen: e.seen}.Command()
	if err != nil {
		e.t.Fatal(err)
	}
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stderr = os.Stderr
	said, out, err := os.Pipe()
	if err != nil {
		e.t.Fatal(err)
	}
	defer said.Close()
	cmd.Stdout = out
	e.Process, err = rig.Start(cmd)
	_ = out.Close()
	if err != nil {
		e.t.Fatal(err)
	}
	line, err := bufio.NewReader(said).ReadString('\n')
	if err != nil {
		e.t.Fatalf("endpoint did not start: %v", err)
	}
	e.addr = strings.TrimSpace(line)
}

func (e *endpoint) kill() { e.Kill() }

// A result is what became of one request.
type result struct {
	at     time.Time // when it was answered
	took   time.Duration
	node   string // that was asked
	status int    // 0 = no answer
	region string // that answered
	header http.Header
}

// sent is when it was asked for.
func (r result) sent() time.Time { return r.at.Add(-r.took) }

// traffic is requests to nodes at a steady pace, and what became of each.
type traffic struct {
	stop         func() []result
	awaitAnswers func() // waits for the requests that are in progress

	mu      sync.Mutex // guards results
	results []result
}

// startLoad sends rate requests/s of a method, spread over the nodes, each with a
// number of its own in the query.
func startLoad(t *testing.T, method, path string, rate int, nodes ...*process) *traffic {
	t.Helper()
	l := &traffic{}
	clients := &rig.Clients{
		HTTP:   &http.Client{Timeout: 20 * time.Second, Transport: clientTransport(256)},
		Method: method, Path: path, Rate: rate, Each: l.add,
	}
	var targets []rig.Target
	for _, p := range nodes {
		targets = append(targets, rig.Target{Name: p.name, URL: "http://" + p.listen.HTTP})
	}
	clients.Start(targets...)
	l.awaitAnswers = clients.AwaitAnswers
	l.stop = sync.OnceValue(func() []result {
		clients.Stop()
		return l.results
	})
	t.Cleanup(func() { l.stop() })
	return l
}

func (l *traffic) add(a rig.Answer) {
	r := result{at: a.At, took: a.Took, node: a.Target}
	if resp := a.Response; resp != nil {
		r.status, r.region, r.header = resp.StatusCode, resp.Header.Get("x-meshgw-region"), resp.Header
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.results = append(l.results, r)
}

// soFar returns the results until now.
func (l *traffic) soFar() []result {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]result(nil), l.results...)
}

// awaitMore waits until n requests that were sent after this call have ended, with or without success.
func (l *traffic) awaitMore(t *testing.T, n int) {
	t.Helper()
	began := time.Now()
	eventually(t, fmt.Sprintf("%d more requests have ended", n), func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if ended := count(l.results, func(r result) bool { return r.sent().After(began) }); ended < n {
			return fmt.Errorf("only %d have ended", ended)
		}
		return nil
	})
}

// count counts the results that fit.
func count(results []result, fits func(result) bool) (n int) {
	for _, r := range results {
		if fits(r) {
			n++
		}
	}
	return n
}

func failed(r result) bool { return r.status != 200 }
