package proxy_test

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// unbuffered makes the first route of spec stream every body, and returns spec.
func unbuffered(spec *routetable.Spec) *routetable.Spec {
	spec.Routes[0].BufferBody = new(routetable.Bytes(0))
	return spec
}

func describeBody(length int64, body []byte) string {
	return fmt.Sprintf("length %d, hash %x", length, sha256.Sum256(body))
}

func describesBody(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	io.WriteString(w, describeBody(r.ContentLength, body))
}

// pause is a reader that ends after a time.
type pause time.Duration

func (p pause) Read([]byte) (int, error) {
	time.Sleep(time.Duration(p))
	return 0, io.EOF
}

// rawClient sends bytes as they are over one HTTP/1.1 connection.
type rawClient struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func dialRaw(t *testing.T, g *proxytest.Gateway) *rawClient {
	t.Helper()
	conn, err := net.Dial("tcp", g.Addr)
	if err != nil {
		t.Fatal(err)
	}
	conn.SetDeadline(time.Now().Add(poll.Patience))
	t.Cleanup(func() { conn.Close() })
	return &rawClient{conn, t, bufio.NewReader(conn)}
}

// upload sends a chunked request with size bytes, and returns the response, which may arrive before the body has ended.
func (c *rawClient) upload(method string, size int) proxytest.Response {
	c.t.Helper()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer c.Close()
	sending.Go(func() {
		chunk := fmt.Appendf(nil, "10000\r\n%s\r\n", make([]byte, 1<<16))
		_, err := io.WriteString(c, method+" / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
		for ; size > 0 && err == nil; size -= 1 << 16 {
			_, err = c.Write(chunk)
		}
		io.WriteString(c, "0\r\n\r\n")
	})
	return c.response()
}

func (c *rawClient) response() proxytest.Response {
	c.t.Helper()
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		c.t.Error(err)
		return proxytest.Response{}
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return proxytest.Response{Status: response.StatusCode, Header: response.Header, Body: string(body)}
}

func mustDo(t *testing.T, g *proxytest.Gateway, r *http.Request) proxytest.Response {
	t.Helper()
	got, err := g.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestByDefaultAChunkedDocumentArrivesWithItsLength(t *testing.T) {
	t.Parallel()
	g := startBuffering(t, dataplane.Config{}, "", describesBody)
	for _, size := range []int{0, 20, 8 << 10, 3 << 20, 10 << 20} {
		body := randomBody(size)
		got := mustDo(t, g, g.NewRequest(http.MethodPut, "/", io.MultiReader(bytes.NewReader(body)), "Expect: 100-continue"))
		if want := describeBody(int64(size), body); got.Body != want {
			t.Errorf("got %d %q, want %q", got.Status, got.Body, want)
		}
	}
	if got := dialRaw(t, g).upload(http.MethodPut, 11<<20); got.Status != http.StatusRequestEntityTooLarge {
		t.Errorf("11 MiB got %d, want 413", got.Status)
	}
}

func TestOnlyADocumentIsHeldThroughAPause(t *testing.T) {
	t.Parallel()
	const long = 3 * time.Second // the gateway holds other bodies for a second
	var all sync.WaitGroup
	defer all.Wait()
	for _, c := range []struct {
		keys, method, header string
		pause                time.Duration
		length               int64
	}{
		{"", "PATCH", "Content-Type: application/x-ndjson", long, 8},
		{"", "POST", "Content-Type: Application/JSON ; charset=utf-8", long, 8},
		{"", "POST", "Content-Type: multipart/form-data; boundary=a", long, 8},
		{"", "POST", "Content-Type: text/plain", 0, 8},
		{"", "POST", "Content-Type: text/plain", long, -1},
		{"", "POST", "X-Untyped: 1", long, -1},
		{"", "PUT", "Incremental: ?1", 0, -1},
		{"", "PUT", "Incremental: ?0", 0, 8},
		{"", "POST", "Content-Type: application/grpc-web+proto", 0, -1},
		{"buffer_body: 0", "PUT", "Content-Type: application/json", 0, -1},
		{"buffer_body: 1KiB", "POST", "Content-Type: text/plain", long, 8},
	} {
		g := startBuffering(t, dataplane.Config{}, c.keys, describesBody)
		all.Go(func() {
			body := io.MultiReader(strings.NewReader("new "), pause(c.pause), strings.NewReader("text"))
			got, err := g.Do(g.NewRequest(c.method, "/", body, c.header))
			if want := describeBody(c.length, []byte("new text")); err != nil || got.Body != want {
				t.Errorf("%+v: got %d %q and %v, want %q", c, got.Status, got.Body, err, want)
			}
		})
	}
}

func TestABodyIsReleasedIntactWhereverItsFramingPauses(t *testing.T) {
	t.Parallel()
	const framed = "3;a=b\r\nnew\r\n5\r\n text\r\n0\r\n\r\n"
	clients := make([]*rawClient, len(framed))
	var begun atomic.Int32
	g := startBuffering(t, dataplane.Config{}, "", func(w http.ResponseWriter, r *http.Request) {
		begun.Add(1)
		describesBody(w, r)
	})
	for i := range clients {
		clients[i] = dialRaw(t, g)
		io.WriteString(clients[i], "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"+framed[:i])
	}
	poll.True(t, func() bool { return int(begun.Load()) == len(clients) })
	for i, c := range clients {
		io.WriteString(c, framed[i:])
		if got, want := c.response(), describeBody(-1, []byte("new text")); got.Body != want {
			t.Errorf("after a pause behind %q: got %d %q, want %q", framed[:i], got.Status, got.Body, want)
		}
	}
}

func TestAHeldBodyThatIsBrokenNeverReachesTheService(t *testing.T) {
	t.Parallel()
	g := startBuffering(t, dataplane.Config{}, "timeouts: {idle: 300ms}", func(http.ResponseWriter, *http.Request) {
		t.Error("the service was called")
	})
	for request, status := range map[string]int{
		"PUT 2\r\nab\r\nzz\r\n":  http.StatusBadRequest,
		"POST 2\r\nab\r\nzz\r\n": http.StatusBadRequest,
		"POST 2\r\nab\n":         http.StatusBadRequest,
		"PUT 2\r\nab\r\n":        http.StatusRequestTimeout,
	} {
		method, chunks, _ := strings.Cut(request, " ")
		c := dialRaw(t, g)
		io.WriteString(c, method+" / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"+chunks)
		if got := c.response(); got.Status != status {
			t.Errorf("%q got %d, want %d", request, got.Status, status)
		}
	}
}

func TestASuccessBeforeTheEndOfAReleasedBodyIsAnError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		keys         string
		status, want int
	}{
		{"max_body: 0", http.StatusOK, http.StatusBadGateway},
		{"max_body: 0, buffer_body: 1KiB", http.StatusNoContent, http.StatusBadGateway},
		{"max_body: 0", http.StatusForbidden, http.StatusForbidden},
		{"max_body: 0, buffer_body: 0", http.StatusOK, http.StatusOK},
	} {
		var log safeBuffer
		var calls atomic.Int32
		g := proxytest.Start(t, proxytest.Config{
			Routes: `{upstreams: [{name: app, endpoints: ["${SERVICE}"], circuit_breaker: {consecutive_failures: 1}}],
				routes: [{name: app, upstream: app, retries: {on: [reset, 502, 503]}, ` + c.keys + `}]}`,
			Log: zerolog.New(&log),
			Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				calls.Add(1)
				http.NewResponseController(w).EnableFullDuplex()
				w.WriteHeader(c.status)
			}),
		})
		got := dialRaw(t, g).upload(http.MethodPut, 64<<20)
		isAlarm := c.want == http.StatusBadGateway
		if got.Status != c.want || calls.Load() != 1 || strings.Contains(got.Body, "buffer_body") != isAlarm {
			t.Errorf("%+v: got %d %q after %d calls", c, got.Status, got.Body, calls.Load())
		}
		if strings.Contains(log.String(), "buffer_body") != isAlarm {
			t.Errorf("%+v: the log is %q", c, log.String())
		}
		if got := g.Get("/"); got.Status != c.status {
			t.Errorf("%+v: the next request got %d", c, got.Status)
		}
	}
}

func TestLargeUploadsPassANodeThatCannotHoldThem(t *testing.T) {
	t.Parallel()
	const uploads, size = 8, 12 << 20
	g := startBuffering(t, dataplane.Config{MemoryBudget: 40 << 20}, "max_body: 0", func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, n)
	})
	var all sync.WaitGroup
	for range uploads {
		c := dialRaw(t, g)
		all.Go(func() {
			if got := c.upload(http.MethodPatch, size); got.Body != fmt.Sprint(size) {
				t.Errorf("got %d %q, want that the service has read everything", got.Status, got.Body)
			}
		})
	}
	all.Wait()
}

func TestADocumentWithoutRoomIsRefusedUnlessTheRouteTakesLargeBodies(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]int{"": http.StatusServiceUnavailable, "max_body: 11MiB": http.StatusOK} {
		g := startBuffering(t, dataplane.Config{MemoryBudget: 8 << 20}, keys, describesBody)
		if got := dialRaw(t, g).upload(http.MethodPut, 9<<20); got.Status != want {
			t.Errorf("with %q: got %d, want %d", keys, got.Status, want)
		}
	}
}

func TestAFullDuplexClientIsAnsweredBeforeItsBodyEnds(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		control.EnableFullDuplex()
		for lines := bufio.NewScanner(r.Body); lines.Scan(); control.Flush() {
			fmt.Fprintln(w, lines.Text())
		}
	}))
	t.Cleanup(service.Close)
	overAllProtocols(t, `routes: [{name: app, upstream: "`+service.URL+`"}]`, func(t *testing.T, s *protocolSite) {
		t.Helper()
		body, w := io.Pipe()
		defer w.Close()
		go io.WriteString(w, "first\n")
		r := s.request(t.Context(), http.MethodPost, "/", body)
		r.Header.Set("Content-Type", "application/x-ndjson")
		response, err := s.transport.RoundTrip(r)
		s.check(err)
		defer response.Body.Close()
		answers := bufio.NewReader(response.Body)
		first, _ := answers.ReadString('\n')
		io.WriteString(w, "second\n")
		second, _ := answers.ReadString('\n')
		if first+second != "first\nsecond\n" {
			t.Errorf("got the answers %q and %q", first, second)
		}
	})
}

// overAllProtocols runs a subtest for each version of HTTP, with a gateway that serves the routes.
func overAllProtocols(t *testing.T, routes string, test func(*testing.T, *protocolSite)) {
	t.Helper()
	for _, protocol := range allProtocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			test(t, startProtocolSiteWith(t, protocol, "json", dataplane.Config{}, func(string) string { return routes }))
		})
	}
}

func TestAWhollyHeldBodyIsSentAgainIfItsRequestMayBeRepeated(t *testing.T) {
	t.Parallel()
	body := randomBody(5 << 20)
	for _, c := range []struct {
		protocol, method string
		calls            int32
	}{{"http1", "PUT", 3}, {"h2c", "PUT", 3}, {"http1", "POST", 1}, {"h2c", "POST", 1}} {
		var calls atomic.Int32
		service := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch calls.Add(1) {
			case 1: // in the middle of the upload
				io.CopyN(io.Discard, r.Body, 100_000)
				w.WriteHeader(http.StatusServiceUnavailable)
			case 2:
				io.Copy(io.Discard, r.Body)
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				describesBody(w, r)
			}
		}))
		service.Config.Protocols = new(http.Protocols)
		service.Config.Protocols.SetHTTP1(true)
		service.Config.Protocols.SetUnencryptedHTTP2(true)
		service.Start()
		t.Cleanup(service.Close)
		var log safeBuffer
		var plane dataplane.Config
		plane.MemoryBudget = 64 << 20
		plane.AccessLog.Log = new(zerolog.New(&log))
		g := proxytest.Start(t, proxytest.Config{Plane: plane, Routes: fmt.Sprintf(`{
			upstreams: [{name: app, protocol: %s, endpoints: [%q]}],
			routes: [{name: app, upstream: app, buffer_body: 5MiB, retries: {on: [503], attempts: 3}}]}`,
			c.protocol, service.URL)})
		got := mustDo(t, g, g.NewRequest(c.method, "/", io.MultiReader(bytes.NewReader(body))))
		if isWhole := got.Body == describeBody(5<<20, body); calls.Load() != c.calls || isWhole != (c.calls > 1) {
			t.Errorf("%+v: got %d %q after %d calls", c, got.Status, got.Body, calls.Load())
		}
		poll.Until(t, "the body is logged once, and its memory is free", func() bool {
			used, _ := g.Server.Memory()
			return used < 2<<20 && strings.Contains(log.String(), fmt.Sprintf(`"bytes_in":%d,`, len(body)))
		})
	}
}

func TestAMirrorGetsAHeldBodyOnceDespiteARetry(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	var copies safeBuffer
	mirror := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		io.WriteString(&copies, describeBody(r.ContentLength, body))
	}))
	t.Cleanup(mirror.Close)
	g := proxytest.Start(t, proxytest.Config{
		Routes: `{upstreams: [{name: copy, endpoints: ["` + mirror.URL + `"]}], routes: [{name: app, upstream: "${SERVICE}",
			mirror: {upstream: copy, percent: 100}, retries: {on: [503]}}]}`,
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if calls.Add(1) == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			describesBody(w, r)
		}),
	})
	body := randomBody(30_000)
	want := describeBody(30_000, body)
	if got := mustDo(t, g, g.NewRequest(http.MethodPut, "/", io.MultiReader(bytes.NewReader(body)))); got.Status != http.StatusOK || got.Body != want {
		t.Errorf("got %d %q, want 200 %q", got.Status, got.Body, want)
	}
	poll.Until(t, "the mirror has one copy", func() bool { return copies.String() == want })
}
