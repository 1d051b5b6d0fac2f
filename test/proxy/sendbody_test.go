package proxy_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/proxytest"
)

// checkedRoutes returns a route file whose auth service is check. forward has further keys of the method. Its upstream
// responds with a description of the body.
func checkedRoutes(t *testing.T, forward string, check http.HandlerFunc) string {
	t.Helper()
	auth := httptest.NewServer(check)
	t.Cleanup(auth.Close)
	service := httptest.NewServer(http.HandlerFunc(describesBody))
	t.Cleanup(service.Close)
	return fmt.Sprintf(`routes: [{name: app, upstream: %q, auth: [{forward: {url: "%s/check", client_headers: [x-saw], %s}}]}]`, service.URL, auth.URL, forward)
}

func TestTheAuthServiceAndTheEndpointGetTheSameBody(t *testing.T) {
	t.Parallel()
	routes := checkedRoutes(t, "send_body: 5MiB", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("X-Saw", describeBody(r.ContentLength, body))
	})
	overAllProtocols(t, routes, func(t *testing.T, s *protocolSite) {
		t.Helper()
		for _, size := range []int{0, 1 << 10, 5 << 20} {
			body := randomBody(size)
			want := describeBody(int64(size), body)
			for _, sent := range []io.Reader{bytes.NewReader(body), io.MultiReader(bytes.NewReader(body))} {
				response, err := s.transport.RoundTrip(s.request(t.Context(), http.MethodPost, "/", sent))
				s.check(err)
				atEndpoint, _ := io.ReadAll(response.Body)
				response.Body.Close()
				if atService := response.Header.Get("X-Saw"); atService != want || string(atEndpoint) != want {
					t.Errorf("the auth service saw %q and the endpoint %q, want %q", atService, atEndpoint, want)
				}
			}
		}
	})
}

func TestTheAuthServiceLearnsHowToReadTheBodyAndHowTheTargetWasSpelled(t *testing.T) {
	t.Parallel()
	describe := func(w http.ResponseWriter, r *http.Request) {
		h := r.Header
		w.Header().Set("X-Saw", fmt.Sprint(r.Method, " ", r.RequestURI, h["X-Original-Target"], h["Content-Length"], h["Content-Type"], h["Content-Encoding"], h["Expect"], r.TransferEncoding))
	}
	const put = "PUT /a/./%7eb?c=%7e HTTP/1.1\r\nHost: h\r\nX-Original-Target: /forged\r\nContent-Type: a/b\r\nContent-Encoding: br\r\n" +
		"Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n"
	for _, c := range []struct{ forward, request, want string }{
		{"send_body: 2", put, "POST /check[/a/./%7eb?c=%7e] [2] [a/b] [br] [] []"},
		{"send_body: 2, protocol: ext_authz", put, "PUT /check/a/~b?c=%7e[/a/./%7eb?c=%7e] [2] [a/b] [br] [] []"},
		{"send_body: 2", "GET http://h/%7e? HTTP/1.1\r\nHost: h\r\n\r\n", "POST /check[/%7e?] [0] [] [] [] []"},
		{"", put, "GET /check[] [] [] [] [] []"},
	} {
		client := dialRaw(t, proxytest.Start(t, proxytest.Config{Routes: checkedRoutes(t, c.forward, describe)}))
		io.WriteString(client, c.request)
		if got := client.response().Header.Get("X-Saw"); got != c.want {
			t.Errorf("with %q, the service saw %q, want %q", c.forward, got, c.want)
		}
	}
}

func TestOnlyAnAuthServiceThatGetsTheBodyGetsTheHeadersAboutIt(t *testing.T) {
	t.Parallel()
	describe := func(w http.ResponseWriter, r *http.Request) {
		h := r.Header
		w.Header().Set("X-Saw", fmt.Sprint(h["Content-Digest"], h["Content-Range"], h["If-Match"], h["If-None-Match"]))
	}
	for forward, want := range map[string]string{"send_body: 2": `[md5=:a:] [bytes 0-1/4] ["1"] []`, "": "[] [] [] []"} {
		client := dialRaw(t, proxytest.Start(t, proxytest.Config{Routes: checkedRoutes(t, forward, describe)}))
		io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nContent-Digest: md5=:a:\r\nContent-Range: bytes 0-1/4\r\n"+
			"If-Match: \"1\"\r\nIf-None-Match: \"2\"\r\nContent-Length: 2\r\n\r\nab")
		if got := client.response().Header.Get("X-Saw"); got != want {
			t.Errorf("with %q, the service saw %q, want %q", forward, got, want)
		}
	}
}

func TestARequestThatTheAuthServiceCannotSeeWholeIsRejectedWithoutACall(t *testing.T) {
	t.Parallel()
	routes := checkedRoutes(t, "send_body: 4", func(http.ResponseWriter, *http.Request) { t.Error("the auth service was called") })
	g := proxytest.Start(t, proxytest.Config{Routes: routes})
	for rest, want := range map[string]int{
		"Content-Length: 5\r\n\r\nabcde":                            413,
		"Content-Length: 5\r\nExpect: 100-continue\r\n\r\n":         413,
		"Transfer-Encoding: chunked\r\n\r\n5\r\nabcde\r\n0\r\n\r\n": 413,
		"Transfer-Encoding: chunked\r\n\r\nzz\r\n":                  400,
		"Content-Type: application/grpc\r\n\r\n":                    415,
		"Content-Type: application/grpc-web-text\r\n\r\n":           415,
		"Connection: upgrade\r\nUpgrade: tcp\r\n\r\n":               403,
	} {
		client := dialRaw(t, g)
		io.WriteString(client, "POST / HTTP/1.1\r\nHost: h\r\n"+rest)
		if got := client.response(); got.Status != want {
			t.Errorf("%q got %d, want %d", rest, got.Status, want)
		}
	}
	routes = strings.Replace(routes, "send_body: 4", "send_body: 8MiB", 1)
	g = proxytest.Start(t, proxytest.Config{Routes: routes, Plane: dataplane.Config{MemoryBudget: 4 << 20}})
	if got := dialRaw(t, g).upload(http.MethodPut, 6<<20); got.Status != http.StatusServiceUnavailable {
		t.Errorf("without memory: got %d, want 503", got.Status)
	}
}

func TestAnotherMethodGetsAnUncheckedBodyThroughOnlyIfItIsIntact(t *testing.T) {
	t.Parallel()
	open := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(open.Close)
	g := proxytest.Start(t, proxytest.Config{
		Service: http.HandlerFunc(describesBody),
		Routes: fmt.Sprintf(`routes: [{name: app, upstream: "${SERVICE}", satisfy: any,
			auth: [{forward: {url: %[1]q, send_body: 2}}, {forward: {url: %[1]q}}]}]`, open.URL),
	})
	for chunks, want := range map[string]string{"5\r\nabcde\r\n0\r\n\r\n": describeBody(5, []byte("abcde")), "zz\r\n0\r\n\r\n": "malformed"} {
		client := dialRaw(t, g)
		io.WriteString(client, "PUT / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"+chunks)
		if got := client.response(); !strings.Contains(got.Body, want) {
			t.Errorf("%q got %d %q, want %q", chunks, got.Status, got.Body, want)
		}
	}
}

func TestARejectionBeforeTheEndOfTheBodyIsRelayed(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	g := proxytest.Start(t, proxytest.Config{Routes: checkedRoutes(t, "send_body: 10MiB", func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		http.Error(w, "unsigned", http.StatusUnprocessableEntity)
	})})
	for i, size := range []int{10 << 20, 64 << 10, 10 << 20} {
		if got := dialRaw(t, g).upload(http.MethodPost, size); got.Status != 422 || got.Body != "unsigned\n" || int(calls.Load()) != i+1 {
			t.Errorf("%d bytes got %d %q after %d calls", size, got.Status, got.Body, calls.Load())
		}
	}
}

//test:long
func TestTheTimeOfTheAuthServiceBeginsWhenTheBodyHasEnded(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for longer than the timeout of auth services")
	}
	g := proxytest.Start(t, proxytest.Config{Routes: checkedRoutes(t, "send_body: 1KiB", func(http.ResponseWriter, *http.Request) {})})
	body := io.MultiReader(strings.NewReader("a"), pause(5500*time.Millisecond), strings.NewReader("b"))
	if got := mustDo(t, g, g.NewRequest(http.MethodPost, "/", body)); got.Body != describeBody(2, []byte("ab")) {
		t.Errorf("got %d %q", got.Status, got.Body)
	}
}

func TestAWrongSendBodyIsAnErrorWithItsLine(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"send_body: 0}}]":                                 "64MiB",
		"send_body: 65MiB}}]":                             "64MiB",
		"send_body: 1MiB}}, {api_key: {}}]":               "satisfy",
		"send_body: 64MiB}}, {mtls: {}}]\n  satisfy: all": "",
	} {
		text := "routes:\n- name: a\n  upstream: http://a.test\n  auth: [{forward: {url: 'http://b.test', " + keys
		file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(file.Validate())
		if isReported := strings.Contains(got, "routes.yaml:4") && strings.Contains(got, "send_body"); isReported != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %q", keys, got, want)
		}
	}
}
