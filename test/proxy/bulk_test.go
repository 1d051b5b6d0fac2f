package proxy_test

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/bulk"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// These tests use real sockets, because only those get large buffers.

func randomBody(size int) []byte {
	body := make([]byte, size)
	rand.NewChaCha8([32]byte{}).Read(body)
	return body
}

// overEveryTransport runs test for HTTP/1.1 and HTTP/2, with and without TLS. Each run has its own gateway.
func overEveryTransport(t *testing.T, spec *routetable.Spec, test func(t *testing.T, g *gateway, requests *telemetry.Ring, c httpClient, url string)) {
	t.Helper()
	for _, protocol := range bothProtocols() {
		for scheme, secure := range map[string]*tls.Config{"http": nil, "https": serverTLS(t)} {
			t.Run(protocol+" "+scheme, func(t *testing.T) {
				requests := telemetry.NewRing(100, 1<<20)
				g := startSecureGateway(t, dataplane.Config{MemoryBudget: 100 << 20, Requests: requests}, spec, secure)
				var protocols http.Protocols
				protocols.SetHTTP1(protocol == "HTTP/1.1")
				protocols.SetHTTP2(protocol == "HTTP/2")
				protocols.SetUnencryptedHTTP2(protocol == "HTTP/2")
				transport := &http.Transport{Protocols: &protocols, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
				test(t, g, requests, httpClient{&http.Client{Transport: transport, Timeout: patience}, t}, scheme+"://"+g.addr)
				poll.Until(t, "all memory is given back", func() bool {
					transport.CloseIdleConnections()
					used, _ := g.Memory()
					return used == 0
				})
			})
		}
	}
}

// startEcho starts an endpoint that responds with the whole body of the request.
func startEcho(t *testing.T) *routetable.Spec {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		if r.ContentLength >= 0 {
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		}
		w.Write(body)
	}))
	t.Cleanup(up.Close)
	return toUpstream(up.Listener.Addr().String())
}

func TestFastBodiesArriveUnchangedAndAreCounted(t *testing.T) {
	t.Parallel()
	want := randomBody(3<<20 + 17)
	overEveryTransport(t, startEcho(t), func(t *testing.T, _ *gateway, requests *telemetry.Ring, c httpClient, url string) {
		t.Helper()
		for framing, body := range map[string]io.Reader{"length": bytes.NewReader(want), "chunks": io.MultiReader(bytes.NewReader(want))} {
			a, got := c.ask("POST", url, body)
			if got != string(want) {
				t.Fatalf("%s: status %d, and %d bytes that differ from the request", framing, a.StatusCode, len(got))
			}
			id := a.Header.Get("X-Request-Id")
			poll.Until(t, "the request is recorded", func() bool { return len(requests.Find(id)) > 0 })
			if r := requests.Find(id)[0]; int(r.In) != len(want) || int(r.Out) != len(want) {
				t.Errorf("%s: counted %d bytes in and %d bytes out, want %d", framing, r.In, r.Out, len(want))
			}
		}
	})
}

func TestAFastUploadDoesNotTakeThePipelinedRequestBehindIt(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, startEcho(t))
	for _, size := range []int{100_000, 3_000_000} { // the first body ends within a large buffer, and the second is mostly spliced
		body := string(randomBody(size))
		sized := fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
		chunked := fmt.Sprintf("POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
		c := g.dial(t)
		go io.WriteString(c, sized+chunked+sized)
		for i := range 3 {
			if a, got, err := c.answer("POST"); err != nil || got != body {
				t.Fatalf("request %d with %d bytes: status %d, %d bytes, %v", i, size, a.StatusCode, len(got), err)
			}
		}
	}
}

func TestAFastUploadStopsAtTheSizeLimit(t *testing.T) {
	t.Parallel()
	const limit = 50_000
	received := make(chan int64, 1)
	spec := toUpstream(serveConns(t, func(c net.Conn) {
		n, _ := io.Copy(io.Discard, c)
		received <- n
	}))
	spec.Routes[0].MaxBody = new(routetable.Bytes(limit))
	c := startGateway(t, dataplane.Config{}, unbuffered(spec)).dial(t)
	go fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", 4*limit, randomBody(4*limit))
	if a, _, err := c.answer("POST"); err != nil || a.StatusCode != 413 {
		t.Fatalf("got %d, %v", a.StatusCode, err)
	}
	if n := <-received; n > limit+1000 { // with the head and the framing
		t.Errorf("the endpoint has received %d bytes", n)
	}
}

func TestAFastUploadThatBreaksNeverLooksComplete(t *testing.T) {
	t.Parallel()
	body, received := randomBody(3<<20), make(chan []byte, 1)
	up := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		got, err := io.ReadAll(r.Body)
		if err == nil {
			t.Error("the endpoint takes the body for complete")
		}
		received <- got
	}))
	defer up.Close()
	c := startGateway(t, dataplane.Config{}, toUpstream(up.Listener.Addr().String())).dial(t)
	fmt.Fprintf(c, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", len(body)+1, body)
	c.Conn.(*net.TCPConn).CloseWrite()
	if a, _, err := c.answer("POST"); err != nil || a.StatusCode != 400 {
		t.Fatalf("got %d, %v", a.StatusCode, err)
	}
	if got := <-received; !bytes.Equal(got, body) {
		t.Errorf("the endpoint has received %d bytes that differ from the %d that were sent", len(got), len(body))
	}
}

func TestAFastDownloadThatBreaksNeverLooksComplete(t *testing.T) {
	t.Parallel()
	body := randomBody(1 << 20)
	up := startRecorder(t, once(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body)+1, body)))
	overEveryTransport(t, toUpstream(up.addr), func(t *testing.T, _ *gateway, _ *telemetry.Ring, c httpClient, url string) {
		t.Helper()
		a, err := c.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		if got, err := io.ReadAll(a.Body); err == nil || !bytes.HasPrefix(body, got) {
			t.Errorf("got %d bytes, %v", len(got), err)
		}
	})
}

// writeUntilStalled writes to c until a write makes no progress.
func writeUntilStalled(c net.Conn) {
	for block := make([]byte, 1<<20); ; {
		c.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		if n, _ := c.Write(block); n == 0 {
			return
		}
	}
}

func TestAStalledPeerHoldsNoLargeBuffer(t *testing.T) {
	t.Parallel()
	const endless = "Content-Length: 1000000000\r\n\r\n"
	for _, who := range []string{"receiving client", "receiving client with TLS", "sending client", "receiving endpoint"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			stalled := make(chan struct{})
			spec := toUpstream(serveConns(t, func(c net.Conn) {
				switch who {
				case "sending client":
					io.CopyN(io.Discard, c, 1<<20)
					close(stalled)
				case "receiving client", "receiving client with TLS":
					c.Read(make([]byte, 1))
					io.WriteString(c, "HTTP/1.1 200 OK\r\n"+endless)
					writeUntilStalled(c)
					close(stalled)
				}
				<-t.Context().Done()
			}))
			spec.Routes[0].MaxBody = new(routetable.Bytes(0))
			var secure *tls.Config
			if strings.HasSuffix(who, "TLS") {
				secure = serverTLS(t)
			}
			g := startSecureGateway(t, dataplane.Config{MemoryBudget: 100 << 20}, spec, secure)
			c := g.dial(t).Conn
			if secure != nil {
				c = tls.Client(c, &tls.Config{InsecureSkipVerify: true})
			}
			switch who {
			case "sending client":
				io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\n"+endless+string(randomBody(1<<20)))
			case "receiving endpoint":
				io.WriteString(c, "POST / HTTP/1.1\r\nHost: a\r\n"+endless)
				writeUntilStalled(c)
				close(stalled)
			default:
				io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
			}
			<-stalled
			poll.True(t, func() bool {
				used, _ := g.Memory()
				return used > 40<<10 && used < bulk.Size // the request is still in progress
			})
		})
	}
}

func TestASmallBodyMayBeLateIfTheHeaderLimitIsLow(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startVirtual(t, dataplane.Config{MaxHeader: 8 << 10}, toUpstream(nobodyListens), func(w http.ResponseWriter, r *http.Request) {
			n, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, n)
		})
		body, w := io.Pipe()
		go func() {
			w.Write(make([]byte, 10_000))
			time.Sleep(time.Second)
			w.Write(make([]byte, 2_000))
			w.Close()
		}()
		req, _ := http.NewRequest("POST", "http://app/", body)
		req.ContentLength = 12_000
		if a, got := (httpClient{g.client("HTTP/1.1"), t}).do(req); got != "12000" {
			t.Errorf("got %d %q", a.StatusCode, got)
		}
	})
}
