package proxy_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/needs"
	"github.com/meshgw/meshgw/test/poll"
)

func statusOf(t *testing.T, c *http.Client, path string) int {
	t.Helper()
	a, err := c.Get("http://app" + path)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	io.Copy(io.Discard, a.Body)
	return a.StatusCode
}

func TestAFullBudgetFirstEndsCompressionAndThenRejectsByPriority(t *testing.T) {
	t.Parallel()
	const size = 100 << 20
	for percent, want := range map[int64]string{10: "gzip low normal high critical", 55: "low normal high critical", 80: "normal high critical", 92: "high critical", 96: "critical", 99: ""} {
		synctest.Test(t, func(t *testing.T) {
			spec, priorities := toUpstream(nobodyListens), []string{"low", "normal", "high", "critical"}
			for _, p := range priorities {
				spec.Routes = append(spec.Routes, routetable.Route{Name: p, Match: []routetable.Match{{Path: "/" + p}}, Upstream: "up", Priority: p})
			}
			spec.Routes[0].Compress = &routetable.Compress{}
			ballast := feature.Feature{Name: "ballast", Intercept: func(x *exchange.Exchange) *feature.Response {
				x.Memory.Add(size / 100 * percent)
				return nil
			}}
			g := startVirtual(t, dataplane.Config{MemoryBudget: size, Features: []feature.Feature{ballast}}, spec, func(w http.ResponseWriter, _ *http.Request) {
				io.WriteString(w, strings.Repeat("text ", 300))
			})
			c := g.client("HTTP/1.1")
			a, err := c.Get("http://app/")
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(io.Discard, a.Body)
			var got []string
			a.Body.Close()
			if a.Uncompressed {
				got = append(got, "gzip")
			}
			for _, p := range priorities {
				synctest.Wait()
				if statusOf(t, c, "/"+p) == 200 {
					got = append(got, p)
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("at %d %%: got %q, want %q", percent, got, want)
			}
			if shed := g.tally(t, "meshgw_shed_total", "memory"); (shed > 0) != (percent > 75) {
				t.Errorf("at %d %%: %v requests were counted as rejected", percent, shed)
			}
		})
	}
}

func TestEveryKindOfRequestGivesItsMemoryBack(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"http1", "h2c"} {
		synctest.Test(t, func(t *testing.T) {
			spec := toUpstream(nobodyListens)
			spec.Upstreams[0].Protocol = protocol
			spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: "copy", Endpoints: spec.Upstreams[0].Endpoints})
			spec.Routes[0].Compress, spec.Routes[0].Mirror = &routetable.Compress{}, &routetable.Mirror{Upstream: "copy", Percent: 100}
			spec.Routes = append(spec.Routes, routetable.Route{Name: "both", Match: []routetable.Match{{Path: "/both"}}, Gather: []routetable.GatheredPart{{Name: "a", Path: "/a"}, {Name: "b", Path: "/b"}}})
			g := startVirtual(t, dataplane.Config{MemoryBudget: 100 << 20}, spec, func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				w.Write(bytes.Repeat([]byte("text\n"), 100_000))
			})
			for _, protocol := range bothProtocols() {
				c := g.client(protocol)
				if status := statusOf(t, c, "/both"); status != 200 {
					t.Errorf("gather: got %d", status)
				}
				for _, size := range []int{0, 30_000, 500_000} {
					a, err := c.Post("http://app/", "text/plain", bytes.NewReader(make([]byte, size)))
					if err != nil {
						t.Fatal(err)
					}
					io.CopyN(io.Discard, a.Body, int64(size)) // some responses are abandoned
					a.Body.Close()
				}
				synctest.Wait()
				c.CloseIdleConnections()
			}
			half := g.ln.connect()
			io.WriteString(half, "GET / HTTP/1.1\r\nHo")
			half.Close()
			time.Sleep(time.Minute)
			if used, _ := g.Memory(); used != 0 {
				t.Errorf("to %s: %d bytes are still in use", protocol, used)
			}
		})
	}
}

// A silent request holds no buffers, also if it has carried much before. The tunnel keeps its two goroutines here,
// because only sockets can be parked: see TestIdleWebSocketsHoldNoGoroutinesAndLittleMemory.
func TestSilentRequestsCountForLittle(t *testing.T) {
	t.Parallel()
	burst := strings.Repeat("x", 100_000)
	for name, test := range map[string]struct {
		fields, response string
		least, most      int64 // KiB
	}{
		"long poll":    {"", "", 16, 20},
		"large header": {"Cookie: " + burst[:30_000] + "\r\n", "", 95, 110},
		"event stream": {"", "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n", 16, 20},
		"tunnel":       {"Connection: upgrade\r\nUpgrade: echo\r\n", "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n", 24, 29},
	} {
		synctest.Test(t, func(t *testing.T) {
			end := make(chan struct{})
			defer close(end)
			g := startVirtual(t, dataplane.Config{MemoryBudget: 100 << 20}, toUpstream(nobodyListens), func(w http.ResponseWriter, _ *http.Request) {
				c, _, err := http.NewResponseController(w).Hijack()
				if err != nil {
					t.Error(err)
					return
				}
				defer c.Close()
				if test.response != "" {
					io.WriteString(c, test.response+burst)
					io.WriteString(c, "the last event")
				}
				<-end
			})
			conn := g.ln.connect()
			defer conn.Close()
			go io.Copy(io.Discard, conn)
			io.WriteString(conn, "GET / HTTP/1.1\r\nHost: a\r\n"+test.fields+"\r\n")
			time.Sleep(2 * time.Second)
			if used, _ := g.Memory(); used < test.least<<10 || used > test.most<<10 {
				t.Errorf("%s: %d KiB are in use, want %d to %d", name, used>>10, test.least, test.most)
			}
		})
	}
}

func TestGatheredPartsThatDoNotFitAreRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		spec := toUpstream(nobodyListens)
		spec.Routes = append(spec.Routes, routetable.Route{Name: "both", Match: []routetable.Match{{Path: "/both"}}, Gather: []routetable.GatheredPart{{Name: "a", Path: "/a"}, {Name: "b", Path: "/b"}}})
		c := startVirtual(t, dataplane.Config{MemoryBudget: 1 << 20}, spec, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.RawQuery == "large" {
				w.Write(bytes.Repeat([]byte("x"), 600_000))
			}
		}).client("HTTP/1.1")
		if large, small := statusOf(t, c, "/both?large"), statusOf(t, c, "/both"); large != 503 || small != 200 {
			t.Errorf("got %d for large parts and %d for small parts, want 503 and 200", large, small)
		}
	})
}

// A flood of new connections must not take the room in which requests of connected clients are served.
func TestNewConnectionsWaitWhileTheBudgetIsCrowded(t *testing.T) {
	t.Parallel()
	for held, want := range map[time.Duration]time.Duration{time.Second: time.Second, time.Minute: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ballast := feature.Feature{Name: "ballast", Intercept: func(x *exchange.Exchange) *feature.Response {
				if string(x.Path) == "/large" {
					x.Memory.Add(85 << 20)
					time.Sleep(held)
				}
				return nil
			}}
			g := startVirtual(t, dataplane.Config{MemoryBudget: 100 << 20, Features: []feature.Feature{ballast}}, toUpstream(nobodyListens), func(http.ResponseWriter, *http.Request) {})
			connected := g.client("HTTP/1.1")
			statusOf(t, connected, "/")
			large := g.ln.connect()
			defer large.Close()
			io.WriteString(large, "GET /large HTTP/1.1\r\nHost: a\r\n\r\n")
			go io.Copy(io.Discard, large)
			synctest.Wait()
			began := time.Now()
			if status := statusOf(t, connected, "/"); status != 200 || time.Since(began) > 0 {
				t.Errorf("a connected client got %d after %s, want 200 at once", status, time.Since(began))
			}
			if status, took := statusOf(t, g.client("HTTP/1.1"), "/"), time.Since(began); status != 200 || took.Round(time.Second) != want {
				t.Errorf("with memory held for %s, a new client got %d after %s, want 200 after %s", held, status, took, want)
			}
			time.Sleep(held)
		})
	}
}

func TestSlowClientsGoFirstWhenMemoryIsShort(t *testing.T) {
	t.Parallel()
	needs.Linux(t) // only Linux reports what a client has acknowledged
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		if !strings.HasPrefix(head, "GET /endless") {
			return okay(head, c, r)
		}
		_, err := io.WriteString(c, "HTTP/1.1 200 OK\r\n\r\n")
		for piece := make([]byte, 32<<10); err == nil; {
			_, err = c.Write(piece)
		}
		return false
	})
	for _, protocol := range bothProtocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			g := startGateway(t, dataplane.Config{MemoryBudget: 2 << 20}, withIdle(up.addr, time.Hour))
			for asked := uint64(0); g.tally(t, "meshgw_connections_closed_total", "slow") == 0; {
				// Clients come one at a time, until they hold too much.
				if used, limit := g.Memory(); used > limit*61/100 {
					time.Sleep(10 * time.Millisecond)
				} else if protocol == "HTTP/2" {
					asked++
					dialRawHTTP2(t, g.addr, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1}).get(1, "/endless")
				} else {
					asked++
					io.WriteString(g.dialNarrow(t), "GET /endless HTTP/1.1\r\nHost: a\r\n\r\n")
				}
				poll.Until(t, "the request has arrived", func() bool { return g.Load().Requests == asked })
				if asked > 200 {
					t.Fatal("no slow client was disconnected")
				}
			}
			poll.Until(t, "a small request is served", func() bool { return g.fetch(t).StatusCode == 200 })
		})
	}
}

// Small buffers, and the pieces in which TLS is written, must not change a response.
func TestLargeHeadsAndBodiesPassWhileMemoryIsTight(t *testing.T) {
	t.Parallel()
	cookie, body := strings.Repeat("c", 40_000), strings.Repeat("0123456789", 20_000)
	up := startRecorder(t, always("HTTP/1.1 200 OK\r\nSet-Cookie: "+cookie+"\r\nContent-Length: 200000\r\n\r\n"+body))
	for _, ballast := range []int64{0, 55 << 20} {
		f := feature.Feature{Name: "ballast", Intercept: func(x *exchange.Exchange) *feature.Response {
			x.Memory.Add(ballast)
			return nil
		}}
		c := startSecureGateway(t, dataplane.Config{MemoryBudget: 100 << 20, Features: []feature.Feature{f}}, toUpstream(up.addr), serverTLS(t)).dial(t)
		c.Conn = tls.Client(c.Conn, &tls.Config{InsecureSkipVerify: true})
		c.r = bufio.NewReader(c.Conn)
		if a, got, err := c.send(get).answer("GET"); a.Header.Get("Set-Cookie") != cookie || got != body {
			t.Errorf("with %d bytes in use: got status %d, %d bytes and %v", ballast, a.StatusCode, len(got), err)
		}
	}
}
