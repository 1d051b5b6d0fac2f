package dataplane_test

import (
	"bufio"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
)

// singleWorker answers one request after the other, and takes 2 s for /report. While its lock is held it is frozen:
// it accepts connections, and answers nobody.
func singleWorker(t *testing.T) (rec *recorder, worker *sync.Mutex) {
	t.Helper()
	worker = &sync.Mutex{}
	return startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		worker.Lock()
		defer worker.Unlock()
		if strings.Contains(head, "/report") {
			time.Sleep(2 * time.Second)
		}
		return okay(head, c, r)
	}), worker
}

// count returns how many requests begin with that.
func (rec *recorder) count(begin string) (n int) {
	for _, head := range rec.seen() {
		if strings.HasPrefix(head, begin) {
			n++
		}
	}
	return n
}

func TestAQuietServiceIsFrozenOrBusy(t *testing.T) {
	t.Parallel()
	a, workerA := singleWorker(t)
	b, workerB := singleWorker(t)
	g := startGateway(t, dataplane.Config{}, toUpstream(a.addr, b.addr))
	ask := func(path string) {
		t.Helper()
		if resp, _, err := g.dial(t).send("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); err != nil || resp.StatusCode != 200 {
			t.Fatalf("%v, status %d", err, resp.StatusCode)
		}
	}
	for range 20 {
		ask("/page")
	}
	ask("/report")
	if n := a.count("GET /report") + b.count("GET /report"); n != 1 {
		t.Errorf("the report was begun %d times", n)
	}
	for _, worker := range []*sync.Mutex{workerA, workerB} {
		worker.Lock()
		for range 4 { // some go to the frozen one
			ask("/page")
		}
		worker.Unlock()
		until(t, "both are in use", func() bool { return g.Upstreams()[0].State == "closed" && g.Upstreams()[1].State == "closed" })
	}
}

// A page that was never asked for may be slow, so it must not be sent again. It is not lost at a frozen endpoint either.
func TestAnUnknownPageIsNotSentToAFrozenEndpoint(t *testing.T) {
	t.Parallel()
	a, workerA := singleWorker(t)
	b, _ := singleWorker(t)
	g := startGateway(t, dataplane.Config{}, toUpstream(a.addr, b.addr))
	ask := func(path string) {
		t.Helper()
		if resp, _, err := g.dial(t).send("GET " + path + " HTTP/1.1\r\nHost: a\r\n\r\n").answer("GET"); err != nil || resp.StatusCode != 200 {
			t.Fatalf("%s: %v, status %d", path, err, resp.StatusCode)
		}
	}
	for range 20 {
		ask("/page")
	}
	workerA.Lock()
	time.Sleep(150 * time.Millisecond) // it has been quiet
	var paths []string
	for len(paths) < 4 || len(paths) < 26 && g.Upstreams()[0].State != "stalled" { // the balancer picks by chance
		paths = append(paths, "/new-"+string(rune('a'+len(paths))))
		ask(paths[len(paths)-1])
	}
	if state := g.Upstreams()[0].State; state != "stalled" {
		t.Errorf("the frozen endpoint is %s", state)
	}
	workerA.Unlock()
	until(t, "both are in use", func() bool { return g.Upstreams()[0].State == "closed" && g.Upstreams()[1].State == "closed" })
	for _, path := range paths {
		if n := a.count("GET "+path) + b.count("GET "+path); n != 1 {
			t.Errorf("%s was begun %d times", path, n)
		}
	}
}
