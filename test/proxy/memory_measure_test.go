package proxy_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/poll"
)

// limitMemory lets the process use room more bytes than it does now, and returns the limit. The limit applies to the
// whole process, so the test must not be parallel.
func limitMemory(t *testing.T, room int64) int64 {
	t.Helper()
	runtime.GC()
	limit := budget.ReadHeap().Live + room
	before := debug.SetMemoryLimit(limit)
	t.Cleanup(func() { debug.SetMemoryLimit(before) })
	return limit
}

func TestAFeatureThatAllocatesWithoutTellingTheBudgetCausesRejectionsBelowTheLimit(t *testing.T) {
	limit := limitMemory(t, 200<<20)
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var kept [][]byte
		hoarder := feature.Feature{Name: "hoarder", Build: func(*routetable.CompiledRoute) (feature.Filter, error) {
			return onRequest(func() {
				mu.Lock()
				defer mu.Unlock()
				kept = append(kept, make([]byte, 1<<20))
			}), nil
		}}
		g := startVirtual(t, dataplane.Config{Features: []feature.Feature{hoarder}}, toUpstream(nobodyListens), func(http.ResponseWriter, *http.Request) {})
		client := g.client("HTTP/1.1")
		served := 0
		for ; served < 200 && statusOf(t, client, "/") == 200; served++ {
			time.Sleep(20 * time.Millisecond)
		}
		runtime.GC()
		if live := budget.ReadHeap().Live; live >= limit || served < 100 || g.tally(t, "meshgw_shed_total", "memory") != 1 {
			t.Errorf("rejections began after %d requests, at %d of %d MiB", served, live>>20, limit>>20)
		}
		mu.Lock()
		kept = nil
		mu.Unlock()
		time.Sleep(time.Second)
		if status := statusOf(t, client, "/"); status != 200 {
			t.Errorf("got %d after the memory was freed, want 200", status)
		}
	})
}

// onRequest is a filter that calls a function for each request.
type onRequest func()

func (call onRequest) Request(*exchange.Exchange) (*feature.Response, feature.Hook) {
	call()
	return nil, nil
}

func TestMemoryThatComesWithTheRouteTableCausesNoRejection(t *testing.T) {
	limitMemory(t, 64<<20)
	synctest.Test(t, func(t *testing.T) {
		spec := toUpstream(nobodyListens)
		spec.Routes[0].Priority = "low"
		g := startVirtual(t, dataplane.Config{}, spec, func(http.ResponseWriter, *http.Request) {})
		table := make([]byte, 64<<20)
		runtime.GC()
		g.publish(t, spec)
		for range 3 {
			if status := statusOf(t, g.client("HTTP/1.1"), "/"); status != 200 {
				t.Errorf("got %d, want 200", status)
			}
			runtime.GC()
			time.Sleep(time.Second)
		}
		runtime.KeepAlive(table)
	})
}

func TestASlowDownloadKeepsTheKernelsBuffersSmallAndTheBudgetCountsThem(t *testing.T) {
	t.Run("slow from the start", func(t *testing.T) { testSlowDownloads(t, 1_500_000) })
	t.Run("fast at first", func(t *testing.T) { testSlowDownloads(t, 40_000_000) })
}

// testSlowDownloads checks the memory of downloads whose clients stop reading after the given number of bytes.
func testSlowDownloads(t *testing.T, read int64) {
	t.Helper()
	needs.Linux(t) // only Linux reports the memory of a socket
	const clients = 8
	limitMemory(t, 48<<20)
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "1000000000")
		piece := make([]byte, 1<<20)
		for err := error(nil); err == nil; {
			_, err = w.Write(piece)
		}
	}))
	t.Cleanup(up.Close)
	dialed := make(chan net.Conn, clients)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		dialed <- c
		return c, err
	}
	g := startGateway(t, dataplane.Config{Dial: dial}, toUpstream(addressOf(up.URL)))
	var held int64
	var toEndpoint []net.Conn
	for range clients {
		c := g.dial(t).Conn
		c.(*net.TCPConn).SetReadBuffer(64 << 10)
		io.WriteString(c, get)
		if _, err := io.CopyN(io.Discard, c, read); err != nil {
			t.Fatal(err)
		}
		toEndpoint = append(toEndpoint, <-dialed)
	}
	poll.Until(t, "the budget counts the buffers of the sockets", func() bool {
		held = 0
		for _, c := range toEndpoint {
			held += socket.Memory(socket.Raw(c))
		}
		used, _ := g.Memory()
		return held > 0 && used > held+clients*(64<<10)
	})
	if used, _ := g.Memory(); used > clients*(3<<20) {
		t.Errorf("%d slow downloads hold %d KiB, of which %d KiB are in receive buffers", clients, used>>10, held>>10)
	}
}

func TestIdleConnectionsToEndpointsAreFreed(t *testing.T) {
	t.Parallel()
	const size = 100 << 20
	for percent, after := range map[int64]time.Duration{0: 30 * time.Second, 55: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtualNet(t)
			ln := n.listenAnywhere()
			server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				time.Sleep(time.Second)
			})}
			go server.Serve(ln)
			defer server.Close()
			var mu sync.Mutex
			var dialed []weak.Pointer[trackedConn]
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := n.dial(ctx, network, address)
				tracked := &trackedConn{c}
				mu.Lock()
				defer mu.Unlock()
				dialed = append(dialed, weak.Make(tracked))
				return tracked, err
			}
			ballast := feature.Feature{Name: "ballast", Intercept: func(x *exchange.Exchange) *feature.Response {
				if string(x.Path) == "/ballast" {
					x.Memory.Add(size / 100 * percent)
					time.Sleep(after)
					return &feature.Response{Status: 200}
				}
				return nil
			}}
			g := n.startGateway(dataplane.Config{MemoryBudget: size, Dial: dial, Features: []feature.Feature{ballast}}, toUpstream(ln.Addr().String()))
			transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return n.dial(ctx, network, g.addr)
			}}
			client := &http.Client{Transport: transport}
			var burst sync.WaitGroup
			for range 10 {
				burst.Go(func() { statusOfSending(client, http.MethodGet, "") })
			}
			burst.Wait()
			statusOf(t, client, "/ballast")
			synctest.Wait()
			for range 3 { // a sync.Pool keeps its objects for two collections
				runtime.GC()
			}
			kept := 0
			for _, c := range dialed {
				if c.Value() != nil {
					kept++
				}
			}
			if len(dialed) != 10 || kept > 0 {
				t.Errorf("at %d %%: %d of %d connections are in memory after %v", percent, kept, len(dialed), after)
			}
		})
	}
}

type trackedConn struct{ net.Conn }
