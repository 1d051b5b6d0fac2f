package proxy_test

import (
	"bufio"
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

func startBuffering(t *testing.T, plane dataplane.Config, keys string, service http.HandlerFunc) *proxytest.Gateway {
	t.Helper()
	routes := `{upstreams: [{name: app, endpoints: ["${SERVICE}"]}], routes: [{name: app, upstream: app, ` + keys + `}]}`
	return proxytest.Start(t, proxytest.Config{Routes: routes, Service: service, Plane: plane})
}

func reportsLength(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	fmt.Fprint(w, r.ContentLength, crc32.ChecksumIEEE(body))
}

// postChunked sends size random bytes without a length, and returns the response and their checksum.
func postChunked(t *testing.T, g *proxytest.Gateway, size int, headers ...string) (proxytest.Response, uint32) {
	t.Helper()
	body := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(body)
	got, err := g.Do(g.NewRequest(http.MethodPost, "/", io.MultiReader(bytes.NewReader(body)), headers...))
	if err != nil {
		t.Fatal(err)
	}
	return got, crc32.ChecksumIEEE(body)
}

func TestABufferedBodyArrivesWithItsLength(t *testing.T) {
	t.Parallel()
	const limit = 256 << 10
	g := startBuffering(t, dataplane.Config{}, "buffer_body: 256KiB", reportsLength)
	for size, length := range map[int]int{0: 0, 9: 9, 8 << 10: 8 << 10, 100_000: 100_000, limit: limit, limit + 1: -1, 3 << 20: -1} {
		for _, headers := range [][]string{nil, {"Expect: 100-continue"}} {
			if got, sum := postChunked(t, g, size, headers...); got.Body != fmt.Sprint(length, sum) {
				t.Errorf("%d bytes with %q: the service reports %q, want the length %d and the checksum %d", size, headers, got.Body, length, sum)
			}
		}
	}
}

func TestABodyIsRefusedIfTheBudgetHasNoRoomForIt(t *testing.T) {
	t.Parallel()
	g := startBuffering(t, dataplane.Config{MemoryBudget: 4 << 20}, "buffer_body: 8MiB", func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength < 0 {
			t.Error("the service got a body without its length")
		}
		reportsLength(w, r)
	})
	const size = 2<<20 + 1 // optional memory ends at half of the budget
	if got, sum := postChunked(t, g, size); got.Body != fmt.Sprint(size, sum) {
		t.Errorf("got %d %q, want the whole body with its length", got.Status, got.Body)
	}
	conn, err := net.Dial("tcp", strings.TrimPrefix(g.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	var sending sync.WaitGroup
	sending.Go(func() { // the response arrives before the body has been sent
		fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", 6<<20, make([]byte, 6<<20))
	})
	if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.HasPrefix(line, "HTTP/1.1 503") {
		t.Errorf("got %q and %v, want 503", line, err)
	}
	conn.Close()
	sending.Wait()
	poll.True(t, func() bool {
		used, _ := g.Server.Memory()
		return used < 1<<20
	})
}

func TestABufferedBodyAboveMaxBodyNeverReachesTheService(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	g := startBuffering(t, dataplane.Config{}, "buffer_body: 1MiB, max_body: 1KiB", func(http.ResponseWriter, *http.Request) { calls.Add(1) })
	if got, _ := postChunked(t, g, 1025); got.Status != http.StatusRequestEntityTooLarge || calls.Load() > 0 {
		t.Errorf("got %d after %d calls of the service, want 413 and no call", got.Status, calls.Load())
	}
}

func TestBufferingDoesNotCountTowardTheRequestTimeout(t *testing.T) {
	t.Parallel()
	g := startBuffering(t, dataplane.Config{}, "buffer_body: 1MiB, timeouts: {request: 1s}", reportsLength)
	late, w := io.Pipe()
	time.AfterFunc(1200*time.Millisecond, func() { w.Close() })
	got, err := g.Do(g.NewRequest(http.MethodPost, "/", io.MultiReader(strings.NewReader("early"), late)))
	if err != nil || !strings.HasPrefix(got.Body, "5 ") {
		t.Errorf("got %d %q and %v, want the length 5", got.Status, got.Body, err)
	}
}

func TestOverHTTP2ABodyIsBufferedButAGRPCCallIsNot(t *testing.T) {
	t.Parallel()
	began := make(chan int64, 1)
	g := startBuffering(t, dataplane.Config{}, "buffer_body: 1MiB", func(_ http.ResponseWriter, r *http.Request) {
		began <- r.ContentLength
		io.Copy(io.Discard, r.Body)
	})
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	g.Client = &http.Client{Transport: transport, Timeout: time.Minute}

	postChunked(t, g, 300_000)
	if length := <-began; length != 300_000 {
		t.Errorf("the service got the length %d, want 300000", length)
	}

	stream, w := io.Pipe()
	go func() { // the call ends only after it has reached the service
		<-began
		w.Close()
	}()
	if _, err := g.Do(g.NewRequest(http.MethodPost, "/a.B/C", io.MultiReader(bytes.NewReader(make([]byte, 5)), stream), "Content-Type: application/grpc")); err != nil {
		t.Errorf("the call did not reach the service while it was open: %v", err)
	}
}
