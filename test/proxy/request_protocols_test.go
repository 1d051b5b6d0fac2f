package proxy_test

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/h3client"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
)

// The tests in this file run over every version of HTTP. Add a row to protocolRequests for whatever all versions must do.

const protocolRoutes = `
upstreams:
  - {name: up, endpoints: ["%s"]}
  - {name: dead, endpoints: ["http://%s"]}
routes:
  - {name: plain, match: [{path_prefix: /plain}], upstream: up, rewrite: {path_prefix: /seen}, response_headers: {set: {x-set: "1"}, remove: [x-own]}}
  - {name: service, match: [{path_prefix: /service}], upstream: up}
  - {name: buffered, match: [{path_prefix: /buffered}], upstream: up, buffer_body: 1MiB}
  - {name: limited, match: [{path_prefix: /limited}], upstream: up, limits: [two]}
  - {name: secret, match: [{path_prefix: /secret}], upstream: up, auth: [{basic: {file: users}}]}
  - {name: low, match: [{path_prefix: /low}], upstream: up, priority: low}
  - {name: dead, match: [{path_prefix: /dead}], upstream: dead}
  - {name: moved, match: [{path_prefix: /moved}], redirect: {host: other.test, status: 308}}
  - {name: small, match: [{path_prefix: /small}], upstream: up, max_body: 20000B}
  - {name: denied, match: [{path_prefix: /denied}], upstream: up, deny: {cidrs: [127.0.0.0/8]}}
  - {name: cors, match: [{path_prefix: /cors}], upstream: up, cors: {origins: ["https://a.test"]}}
  - {name: text, match: [{path_prefix: /text}], respond: {status: 200, body: "%s", headers: {content-type: text/plain}}, compress: {encodings: [gzip]}}
limits:
  - {name: two, rate: 2/h, burst: 2, key: [none], scope: node}
`

type protocolRequest struct {
	method, target, header string
	size                   int  // of the body
	isStreamed             bool // the body has trailers instead of a length
	status                 int
}

func protocolRequests() []protocolRequest {
	return []protocolRequest{
		{method: "GET", target: "/plain/../plain/x?y=z", header: "Referer: https://a.test/", status: 200},
		{method: "HEAD", target: "/plain", status: 200},
		{method: "POST", target: "/plain", size: 10, status: 200},
		{method: "POST", target: "/plain", size: 20_000, status: 200},
		{method: "POST", target: "/plain", size: 20_000, header: "Expect: 100-continue", status: 200},
		{method: "POST", target: "/plain", size: 100_000, isStreamed: true, status: 200},
		{method: "GET", target: "/service/trailers", status: 200},
		{method: "GET", target: "/service/large", status: 200},
		{method: "GET", target: "/service/empty", status: 204},
		{method: "POST", target: "/service/dies", size: 10, status: 200},
		{method: "GET", target: "/nowhere", status: 404},
		{method: "GET", target: "/limited", status: 200},
		{method: "GET", target: "/limited", status: 200},
		{method: "GET", target: "/limited", status: 429},
		{method: "GET", target: "/secret", status: 401},
		{method: "GET", target: "/secret", header: "Authorization: Basic YW5uOmFwcGxl", status: 200},
		{method: "GET", target: "/secret", header: "Authorization: Basic YW5uOnBlYXI=", status: 401},
		{method: "GET", target: "/low", status: 503},
		{method: "GET", target: "/dead", status: 502},
		{method: "GET", target: "/moved/a?b", status: 308},
		{method: "POST", target: "/small", size: 20_001, status: 413}, // a shorter body is read and counted if it arrives soon enough
		{method: "GET", target: "/denied", status: 403},
		{method: "GET", target: "/cors", header: "Origin: https://a.test", status: 200},
		{method: "GET", target: "/text", header: "Accept-Encoding: gzip", status: 200},
		{method: "TRACE", target: "/plain", status: 405},
		{method: "delete", target: "/plain", status: 400},
		{method: "GET", target: "/%00", status: 400},
	}
}

func allProtocols() []string { return []string{"HTTP/1.1", "HTTP/2", "HTTP/3"} }

// largeResponse fits into the buffers of a client, so a node can send all of it to a client that does not read.
const largeResponse = 300_000

// protocolSite is a gateway with a service, and with a client that speaks one version of HTTP.
type protocolSite struct {
	*gateway
	t         *testing.T
	protocol  string
	clientURL string
	trusting  *tls.Config
	transport http.RoundTripper
	release   chan struct{} // lets the service respond at /service/held

	received, accessLog, traces safeBuffer // each has a line for a request
}

func startProtocolSite(t *testing.T, protocol, logFormat string, cfg dataplane.Config) *protocolSite {
	t.Helper()
	return startProtocolSiteWith(t, protocol, logFormat, cfg, func(service string) string {
		return fmt.Sprintf(protocolRoutes, service, nobodyListens, strings.Repeat("compress me ", 200))
	})
}

// startProtocolSiteWith is startProtocolSite for the route file that routesTo returns for the URL of the site's service.
func startProtocolSiteWith(t *testing.T, protocol, logFormat string, cfg dataplane.Config, routesTo func(string) string) *protocolSite {
	t.Helper()
	s := &protocolSite{t: t, protocol: protocol, release: make(chan struct{})}
	service := httptest.NewServer(s)
	t.Cleanup(service.Close)
	routes := routesTo(service.URL)
	file, err := routefile.Decode(nil, routefile.Source{Name: "routes.yaml", Data: []byte(routes)})
	s.check(err)
	cfg.Limiter = newLone()
	cfg.Credentials = newCredentials(t)
	cfg.AccessLog.Log = new(zerolog.New(&s.accessLog))
	if logFormat == "combined" {
		cfg.AccessLog.Combined = &s.accessLog
	}
	cfg.TraceRatio = 1
	cfg.Traced = s.trace

	identity := pki.ForHosts(t, "127.0.0.1", "shop.test")
	secure := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{identity.Pair()}, NextProtos: []string{"h2", "http/1.1"}}
	s.trusting = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: identity.Pool(), ServerName: "shop.test"}
	s.gateway = startSecureGateway(t, cfg, file.Spec, secure)
	s.SetShedding(failover.Mix{failover.Low: 1})
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	s.check(err)
	s.AddHTTP3(&dataplane.HTTP3Listener{Name: "http", Socket: socket, TLS: secure}, 0)
	s.clientURL = "https://" + s.addr
	if protocol == "HTTP/3" {
		s.clientURL = "https://" + socket.LocalAddr().String()
	}
	s.transport = s.newTransport()
	return s
}

func (s *protocolSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *protocolSite) newTransport() http.RoundTripper {
	if s.protocol == "HTTP/3" {
		return h3client.New(s.t, s.trusting.Clone(), "127.0.0.1")
	}
	transport := &http.Transport{
		TLSClientConfig: s.trusting.Clone(), ForceAttemptHTTP2: s.protocol == "HTTP/2", DisableCompression: true, ExpectContinueTimeout: patience,
	}
	s.t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// ServeHTTP is the service.
func (s *protocolSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	headers := describeHeaders(r.Header, "Via", "Traceparent", "Expect") // Expect is forwarded only while no body has arrived
	fmt.Fprintf(&s.received, "%s %s %s %s %x %v\n", r.Method, r.Host, r.RequestURI, headers, sha256.Sum256(body), r.Trailer)
	w.Header()["Set-Cookie"] = []string{"a=b", "c=d"}
	w.Header().Set("X-Own", "1")
	switch r.URL.Path {
	case "/service/trailers":
		w.Header().Set("Trailer", "Checksum")
		io.WriteString(w, "ok")
		w.Header().Set("Checksum", "1234")
	case "/service/large":
		w.Write(make([]byte, largeResponse))
	case "/service/empty":
		w.WriteHeader(http.StatusNoContent)
	case "/service/dies":
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "the beginning")
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	case "/service/held":
		select {
		case <-s.release:
			io.WriteString(w, "ok")
		case <-r.Context().Done():
		}
	default:
		io.WriteString(w, "ok")
	}
}

func (s *protocolSite) trace(r *telemetry.Record) {
	fmt.Fprintf(&s.traces, "%s %s %s?%s %s from %s at %s, secure %t, route %s, upstream %s, target %s, limit %s, %d attempts: %d %s %q, in %d, out %d\n",
		r.Method, r.Authority, r.Path, r.Query, r.Protocol, r.Client, r.Listener, r.Secure, r.Route, r.Upstream, r.Target, r.Limit, len(r.Attempts),
		r.Status, r.Error, r.Detail, r.In, r.Out)
}

func describeHeaders(h http.Header, without ...string) string {
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if !slices.Contains(without, name) {
			fields = append(fields, fmt.Sprint(name, h[name]))
		}
	}
	return fmt.Sprint(fields)
}

func (s *protocolSite) request(ctx context.Context, method, target string, body io.Reader) *http.Request {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(ctx, patience)
	s.t.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, method, s.clientURL+target, body)
	s.check(err)
	r.Host = "shop.test"
	r.Header.Set("User-Agent", "test")
	r.Header.Set("X-Request-Id", "an-id")
	return r
}

// send returns what the client gets for a row of the table.
func (s *protocolSite) send(row protocolRequest) string {
	s.t.Helper()
	r := s.request(s.t.Context(), row.method, row.target, strings.NewReader(strings.Repeat("x", row.size)))
	if name, value, ok := strings.Cut(row.header, ": "); ok {
		r.Header.Set(name, value)
	}
	if row.isStreamed {
		r.ContentLength = -1
		r.Trailer = http.Header{"Checksum": {"5678"}}
	}
	response, err := s.transport.RoundTrip(r)
	if err != nil {
		s.t.Errorf("%+v over %s: %v", row, s.protocol, err)
		return ""
	}
	defer response.Body.Close()
	if response.StatusCode != row.status {
		s.t.Errorf("%+v over %s: got the status %d", row, s.protocol, response.StatusCode)
	}
	body, err := io.ReadAll(response.Body)
	text := strings.ReplaceAll(string(body), response.Header.Get("X-Request-Id"), "ID") // a malformed request gets a new ID
	headers := describeHeaders(response.Header, "X-Request-Id", "Date", "Connection", "Trailer", "Ratelimit", "X-Ratelimit-Reset", "Retry-After")
	return fmt.Sprintf("%s, length %d, body %x, trailers %v, cut off: %t", headers, response.ContentLength, sha256.Sum256([]byte(text)), response.Trailer, err != nil)
}

// observe runs the table. It returns all that can be seen of the requests, apart from times, IDs and the protocol's name.
func (s *protocolSite) observe() map[string]string {
	s.t.Helper()
	varying := regexp.MustCompile(`"(request_id|trace_id|endpoint|duration_ms|upstream_ms)":[^,]*,|\[\d+/\w+/[^]]*\]|` + s.protocol + `(\.0)?`)
	seen := map[string]string{}
	for i, row := range protocolRequests() {
		name := fmt.Sprintf("row %02d, %s %s: ", i, row.method, row.target)
		outputs := map[string]*safeBuffer{"the service": &s.received, "the access log": &s.accessLog, "the trace": &s.traces}
		before := map[string]string{}
		for what, output := range outputs {
			before[what] = output.String()
		}
		seen[name+"the client"] = s.send(row)
		poll.Until(s.t, "the request has ended", func() bool { return s.Load().Inflight == 0 })
		for what, output := range outputs {
			seen[name+what] = varying.ReplaceAllString(strings.TrimPrefix(output.String(), before[what]), "")
		}
		if strings.Count(seen[name+"the access log"], "\n") != 1 || strings.Count(seen[name+"the trace"], "\n") != 1 {
			s.t.Errorf("%sit is not logged and traced once over %s", name, s.protocol)
		}
	}
	for name, value := range s.counters() {
		seen["the metric "+varying.ReplaceAllString(name, "")] = fmt.Sprint(value)
	}
	return seen
}

// counters returns the counters that are not zero, and the number of values in each histogram.
func (s *protocolSite) counters() map[string]float64 {
	s.t.Helper()
	families, err := s.reg.Gather()
	s.check(err)
	all := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			name := family.GetName()
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			value := m.GetCounter().GetValue() + float64(m.GetHistogram().GetSampleCount())
			if value > 0 && !strings.Contains(name, "_http3_") && !strings.Contains(name, "127.0.0.1") {
				all[name] = value
			}
		}
	}
	return all
}

// logged waits for the first line of the JSON access log, and returns its status and error.
func (s *protocolSite) logged() string {
	s.t.Helper()
	poll.Until(s.t, "the request is logged", func() bool { return s.accessLog.String() != "" })
	var line struct {
		Status int
		Error  string
	}
	s.check(json.NewDecoder(strings.NewReader(s.accessLog.String())).Decode(&line))
	return fmt.Sprint(line.Status, " ", line.Error)
}

func TestRequestsLookTheSameOverEveryProtocol(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"json", "combined"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			var want map[string]string
			for _, protocol := range allProtocols() {
				s := startProtocolSite(t, protocol, format, dataplane.Config{})
				got := s.observe()
				if n := s.counters()["meshgw_client_requests_total "+protocol]; int(n) != len(protocolRequests()) {
					t.Errorf("%v requests are counted for %s, want %d", n, protocol, len(protocolRequests()))
				}
				if want == nil {
					want = got
				}
				both := maps.Clone(want)
				maps.Copy(both, got)
				for _, name := range slices.Sorted(maps.Keys(both)) {
					if got[name] != want[name] {
						t.Errorf("%s has over %s\n%s\nbut over HTTP/1.1\n%s", name, protocol, got[name], want[name])
					}
				}
			}
		})
	}
}

// overEveryProtocol runs a test for each version of HTTP.
func overEveryProtocol(t *testing.T, cfg dataplane.Config, test func(*testing.T, *protocolSite)) {
	t.Helper()
	for _, protocol := range allProtocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			test(t, startProtocolSite(t, protocol, "json", cfg))
		})
	}
}

func TestACancelledUploadIsLoggedAsTheClientsDoing(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/plain", "/buffered"} {
		t.Run(path[1:], func(t *testing.T) {
			t.Parallel()
			overEveryProtocol(t, dataplane.Config{}, func(t *testing.T, s *protocolSite) {
				t.Helper()
				ctx, cancel := context.WithCancel(t.Context())
				body, sender := io.Pipe()
				r := s.request(ctx, "POST", path, body)
				var client sync.WaitGroup
				client.Go(func() {
					if response, err := s.transport.RoundTrip(r); err == nil {
						response.Body.Close()
					}
				})
				sender.Write(make([]byte, 40_000))
				poll.Until(t, "the request has begun", func() bool { return s.Load().Inflight == 1 })
				cancel()
				sender.CloseWithError(context.Canceled)
				client.Wait()
				want := "499 client_gone"
				if s.protocol == "HTTP/1.1" { // it cannot cancel a request, so the body is just incomplete
					want = "400 "
				}
				if got := s.logged(); !strings.HasPrefix(got, want) {
					t.Errorf("got %s, want %s", got, want)
				}
			})
		})
	}
}

// beginStop stops the gateway in the background. The result is closed when it has stopped.
func (s *protocolSite) beginStop() <-chan struct{} {
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		s.stop()
	}()
	return stopped
}

// download sends a GET request in the background. The result has the size of the response's body, or -1 after an error.
func (s *protocolSite) download(transport http.RoundTripper, target string) <-chan int {
	r := s.request(s.t.Context(), "GET", target, nil)
	size := make(chan int, 1)
	go func() {
		response, err := transport.RoundTrip(r)
		if err != nil {
			size <- -1
			return
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			size <- -1
			return
		}
		size <- len(body)
	}()
	return size
}

func TestAStoppingNodeServesNewClientsUntilItsLastRequestEnds(t *testing.T) {
	t.Parallel()
	overEveryProtocol(t, dataplane.Config{}, func(t *testing.T, s *protocolSite) {
		t.Helper()
		first := s.download(s.transport, "/service/held")
		poll.Until(t, "the first request has begun", func() bool { return s.Load().Inflight == 1 })
		stopped := s.beginStop()
		time.Sleep(100 * time.Millisecond) // the node now waits for the first request
		second := s.download(s.newTransport(), "/service/held")
		poll.Until(t, "the second request has begun", func() bool { return s.Load().Inflight == 2 })
		s.release <- struct{}{}
		time.Sleep(time.Second) // the node has tried to close its ports, and has found the other request
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", s.addr, s.trusting)
		if err != nil {
			t.Errorf("a new client is not served: %v", err)
		} else {
			conn.Close()
		}
		close(s.release)
		if got := []int{<-first, <-second}; !slices.Equal(got, []int{2, 2}) {
			t.Errorf("the responses have the sizes %d, want 2 each", got)
		}
		<-stopped
	})
}

func TestAStopDoesNotCutOffASlowReader(t *testing.T) {
	t.Parallel()
	overEveryProtocol(t, dataplane.Config{}, func(t *testing.T, s *protocolSite) {
		t.Helper()
		response, err := s.transport.RoundTrip(s.request(t.Context(), "GET", "/service/large", nil))
		s.check(err)
		defer response.Body.Close()
		select {
		case <-s.beginStop():
		case <-time.After(4 * time.Second):
		}
		if n, err := io.Copy(io.Discard, response.Body); n != largeResponse || err != nil {
			t.Errorf("got %d of %d bytes, and the error %v", n, largeResponse, err)
		}
		if got := s.logged(); got != "200 " {
			t.Errorf("the log has %s, want 200", got)
		}
	})
}

func TestARequestThatOutlastsAStopIsLoggedAsFailed(t *testing.T) {
	t.Parallel()
	overEveryProtocol(t, dataplane.Config{DrainFinish: 100 * time.Millisecond}, func(t *testing.T, s *protocolSite) {
		t.Helper()
		size := s.download(s.transport, "/service/held")
		poll.Until(t, "the request has begun", func() bool { return s.Load().Inflight == 1 })
		s.stop()
		if got := <-size; got == len("ok") {
			t.Error("the client has a response that the service has not sent")
		}
		if got := s.logged(); strings.HasSuffix(got, " ") {
			t.Errorf("the log has the status %swithout an error", got)
		}
	})
}
