package cost_test

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature/bymodel"
	"github.com/meshgw/meshgw/dataplane/feature/cost"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// limiter is the limiter of a mesh of one node, for which no time passes. Such a node decides every call at once.
type limiter struct {
	engine *quota.Engine
	secret quota.Secret
}

func (l *limiter) Configure(all []*quota.Limit) { l.engine.Configure(0, all) }

func (l *limiter) Key(of *quota.Limit, subject []byte) quota.Key           { return l.secret.Key(of, subject) }
func (l *limiter) Secret() *quota.Secret                                   { return &l.secret }
func (l *limiter) WallTime() time.Time                                     { return time.Now() }
func (l *limiter) Count(*quota.Limit, quota.Key, int64)                    {}
func (l *limiter) CountEstimate(*quota.Limit, quota.Key, int64)            {}
func (l *limiter) Allowance(*quota.Limit, quota.Key) (a billing.Allowance) { return a }
func (l *limiter) NoteUsedUp(quota.Key)                                    {}
func (l *limiter) Note(quota.Key, billing.Terms)                           {}
func (l *limiter) Name(quota.Key, string)                                  {}
func (l *limiter) Take(asks []quota.Cost) quota.Decision                   { return l.engine.Take(0, asks) }

func (l *limiter) Release(asks []quota.Cost) { l.engine.Release(asks) }

func (l *limiter) Wait(quota.Ticket, func() bool, <-chan struct{}) quota.Decision {
	panic("a call has to wait")
}

// used returns what all keys of a limit have used.
func (l *limiter) used(limit string) (sum int) {
	for home := range l.engine.Homes(0) {
		if home.Limit.Name == limit {
			sum += int(math.Round(home.Used))
		}
	}
	return sum
}

type gateway struct {
	*proxytest.Gateway
	tb      testing.TB
	limiter *limiter
	log     *nodetest.Buffer
}

// routes returns a route file in which the tenants acme and beta have their names as keys.
func routes(limits, routeKeys string) string {
	const file = `
tenants: [{name: acme, identify: {api_key_sha256: ["%x"]}}, {name: beta, identify: {api_key_sha256: ["%x"]}}]
upstreams: [{name: model, endpoints: ["${SERVICE}"], circuit_breaker: {enabled: false}}]
limits: [%s]
routes: [{name: llm, upstream: model, auth: [{api_key: {}}], %s}]`
	return fmt.Sprintf(file, sha256.Sum256([]byte("acme")), sha256.Sum256([]byte("beta")), limits, routeKeys)
}

func start(tb testing.TB, limits, routeKeys string, service http.HandlerFunc) *gateway {
	tb.Helper()
	return startWith(tb, dataplane.Config{}, limits, routeKeys, service)
}

func startWith(tb testing.TB, plane dataplane.Config, limits, routeKeys string, service http.HandlerFunc) *gateway {
	tb.Helper()
	g := &gateway{tb: tb, limiter: &limiter{engine: quota.New(0, quota.Config{Self: 1, Incarnation: 1})}, log: new(nodetest.Buffer)}
	plane.Limiter = g.limiter
	cfg := proxytest.Config{Routes: routes(limits, routeKeys), Service: service, Plane: plane, Log: zerolog.New(g.log)}
	g.Gateway = proxytest.Start(tb, cfg, bymodel.New, cost.New)
	return g
}

// The prompt is estimated at 100 tokens, so a request needs 1,100 and reserves 16,100.
var prompt = strings.Repeat("four", 100)

func (g *gateway) request(tenant, path string, headers ...string) *http.Request {
	return g.NewRequest(http.MethodPost, path, strings.NewReader(prompt), append(headers, "X-Api-Key: "+tenant)...)
}

// finish runs a request, and waits until the gateway has settled it.
func (g *gateway) finish(send func()) {
	before := g.Metric("meshgw_requests_total")
	send()
	poll.Until(g.tb, "the request has ended", func() bool { return g.Metric("meshgw_requests_total") > before })
}

func (g *gateway) send(r *http.Request) (response proxytest.Response) {
	g.finish(func() { response, _ = g.Do(r) })
	return response
}

// abort reads some events of a stream, and hangs up.
func (g *gateway) abort(r *http.Request, events int) (status int) {
	g.finish(func() {
		response, err := g.Client.Do(r)
		if err != nil {
			g.tb.Fatal(err)
		}
		defer response.Body.Close()
		status = response.StatusCode
		lines := bufio.NewScanner(response.Body)
		for range 2 * events {
			lines.Scan()
		}
	})
	return status
}

func (g *gateway) expectUsed(limit string, want int) {
	g.tb.Helper()
	if got := g.limiter.used(limit); got != want {
		g.tb.Errorf("the limit %s has counted %d, want %d", limit, got, want)
	}
}

const (
	tokens    = `{name: tokens, rate: 100000/d, key: [tenant], cost: llm_tokens}`
	textEvent = `data: {"id":"chatcmpl-1","object":"chat.completion.chunk","created":1730000000,"model":"gpt-4o","system_fingerprint":"fp_1",` +
		`"choices":[{"index":0,"delta":{"content":"Hello"},"logprobs":null,"finish_reason":null}],"usage":null}` + "\n\n"
	usage = `{"usage":{"prompt_tokens":2000,"completion_tokens":3000}}`
)

func flush(w http.ResponseWriter, piece string) {
	io.WriteString(w, piece)
	http.NewResponseController(w).Flush()
}

// serveModel chooses its response by the path.
func serveModel(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("X-Accepted", r.Header.Get("Accept-Encoding"))
	w.Header()["X-Cost"] = r.URL.Query()["cost"]
	status, _ := strconv.Atoi(r.URL.Query().Get("status"))
	switch r.URL.Path {
	case "/bytes":
		w.Header().Set("Content-Type", "text/event-stream")
		for piece := range strings.SplitSeq(textEvent+"data: "+usage+"\n\ndata: [DONE]\n\n", "") {
			flush(w, piece)
		}
	case "/endless":
		w.Header().Set("Content-Type", "text/event-stream")
		flush(w, strings.Repeat(textEvent, 3))
		<-r.Context().Done()
	case "/small":
		io.WriteString(w, `{"usage":{"input_tokens":4,"output_tokens":6}}`)
	case "/large":
		io.WriteString(w, `{"text":"`+strings.Repeat("x", 1<<20)+`",`+usage[1:])
	case "/none":
		w.WriteHeader(cmp.Or(status, http.StatusOK))
		io.WriteString(w, `{}`)
	case "/text":
		w.Header().Set("Content-Type", "text/plain")
		io.WriteString(w, usage)
	case "/gzip":
		w.Header().Set("Content-Encoding", "gzip")
		z, _ := gzip.NewWriterLevel(w, gzip.NoCompression)
		io.WriteString(z, usage)
		z.Close()
	case "/crash":
		panic(http.ErrAbortHandler)
	default:
		w.WriteHeader(cmp.Or(status, http.StatusOK))
		io.WriteString(w, usage)
	}
}

func TestARequestIsChargedByItsOutcome(t *testing.T) {
	for path, want := range map[string]struct{ tokens, estimates int }{
		"/": {5000, 0}, "/bytes": {5000, 0}, "/large": {5000, 0}, "/small": {10, 0}, "/?status=400": {5000, 0},
		"/none?status=400": {0, 0}, "/none?status=500": {0, 0}, "/crash": {0, 0},
		"/none": {16_100, 1}, "/text": {16_100, 1}, "/gzip": {16_100, 1}, "/none?status=307": {101, 1},
	} {
		t.Run(path, func(t *testing.T) {
			g := start(t, tokens, "limits: [tokens]", serveModel)
			g.send(g.request("acme", path))
			g.expectUsed("tokens", want.tokens)
			counted, estimates := g.Metric("meshgw_llm_tokens_total"), g.Metric("meshgw_cost_estimates_total")
			if int(counted) != want.tokens || int(estimates) != want.estimates {
				t.Errorf("the metrics have %v tokens and %v estimates, want %+v", counted, estimates, want)
			}
		})
	}
}

func TestAnImageIsNotEstimatedByItsSize(t *testing.T) {
	for name, c := range map[string]struct {
		size      int
		isChunked bool
	}{"with a length": {size: 1 << 20}, "chunked": {size: 1 << 20, isChunked: true}, "larger than what is scanned": {size: 5 << 20}} {
		t.Run(name, func(t *testing.T) {
			body := `{"image":"` + strings.Repeat("QUJD", c.size/4) + `"}`
			g := start(t, tokens, "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
				if got, err := io.ReadAll(r.Body); string(got) != body {
					t.Errorf("the service got %d of %d bytes and the error %v", len(got), len(body), err)
				}
				w.Header().Set("Content-Type", "text/event-stream")
				flush(w, textEvent)
			})
			for range 2 {
				r := g.NewRequest(http.MethodPost, "/", strings.NewReader(body), "X-Api-Key: acme")
				if c.isChunked {
					r.ContentLength = -1
				}
				if got := g.send(r).Status; got != http.StatusOK {
					t.Errorf("got %d, want 200", got)
				}
			}
			g.expectUsed("tokens", 2*18_003)
		})
	}
}

func TestAChunkedPromptReservesItsTokens(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", serveModel)
	r := g.request("acme", "/")
	r.ContentLength = -1
	if got := g.send(r).Header.Get("RateLimit"); !strings.HasPrefix(got, `"tokens";r=83900;`) {
		t.Errorf("got RateLimit: %s, want a reservation of 16,100 tokens", got)
	}
}

func TestAnUnreachableUpstreamCostsNothing(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", serveModel)
	g.Service.Close()
	if got := g.send(g.request("acme", "/")).Status; got != http.StatusBadGateway {
		t.Errorf("got %d, want 502", got)
	}
	g.expectUsed("tokens", 0)
}

func TestEachLimitCountsItsOwnSideAndTheLogHasBoth(t *testing.T) {
	const limits = `{name: in, rate: 100000/d, cost: llm_input_tokens}, {name: out, rate: 100000/d, cost: llm_output_tokens}`
	g := start(t, limits, "limits: [in, out]", serveModel)
	g.send(g.request("acme", "/"))
	g.expectUsed("in", 2000)
	g.expectUsed("out", 3000)
	if want := `"input_tokens":2000,"output_tokens":3000,"estimated":false`; !strings.Contains(g.log.String(), want) {
		t.Errorf("the log lacks %s:\n%s", want, g.log)
	}
}

func TestTheBodyIsUnchangedAndOnlyTheGatewayCompressesIt(t *testing.T) {
	g := start(t, tokens, "limits: [tokens], compress: {min_bytes: 1}", serveModel)
	got := g.send(g.request("acme", "/", "Accept-Encoding: gzip"))
	z, err := gzip.NewReader(strings.NewReader(got.Body))
	if err != nil {
		t.Fatal(err)
	}
	if body, _ := io.ReadAll(z); string(body) != usage || got.Header.Get("X-Accepted") != "identity" {
		t.Errorf("got the body %s, and the service got Accept-Encoding: %s", body, got.Header.Get("X-Accepted"))
	}
	g.expectUsed("tokens", 5000)
}

func TestAClientCannotRemoveAcceptEncodingWithConnection(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept-Encoding") != "identity" || r.Header.Get("X-Hop") != "" {
			t.Errorf("the service got %v, want Accept-Encoding: identity and no X-Hop", r.Header)
		}
	})
	if got := g.send(g.request("acme", "/", "Connection: Accept-Encoding, x-hop", "X-Hop: 1")).Status; got != http.StatusOK {
		t.Errorf("got %d, want 200", got)
	}
}

func TestFetchingAStoredResponseCostsNothing(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", serveModel)
	if got := g.send(g.NewRequest(http.MethodGet, "/", nil, "X-Api-Key: acme")); got.Body != usage {
		t.Errorf("got %d %s", got.Status, got.Body)
	}
	g.expectUsed("tokens", 0)
}

func TestPostInLowerCaseCannotBypassTheLimit(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", serveModel)
	if got := g.send(g.NewRequest("post", "/", strings.NewReader(prompt), "X-Api-Key: acme")).Status; got != http.StatusBadRequest {
		t.Errorf("got %d, want 400", got)
	}
}

func TestWebSocketsCannotBypassTheLimit(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", serveModel)
	if got := g.Get("/", "X-Api-Key: acme", "Connection: upgrade", "Upgrade: websocket").Status; got != http.StatusForbidden {
		t.Errorf("got %d, want 403", got)
	}
}

func TestAClientThatAbortsEveryStreamRunsOutOfBudget(t *testing.T) {
	g := start(t, `{name: tokens, rate: 2000/d, cost: llm_tokens}`, "limits: [tokens]", serveModel)
	admitted := 0.0
	for ; g.limiter.used("tokens") <= 2000-1100; admitted++ {
		if got := g.abort(g.request("acme", "/endless"), 3); got != http.StatusOK || admitted >= 9 { // each costs 103 or more
			t.Fatalf("request %v got %d", admitted, got)
		}
	}
	if got := g.send(g.request("acme", "/")).Status; got != http.StatusTooManyRequests {
		t.Errorf("got %d, want 429", got)
	}
	if got := g.Metric("meshgw_cost_estimates_total"); got != admitted {
		t.Errorf("got %v estimates, want %v", got, admitted)
	}
}

func TestParallelClientsExceedTheBudgetOnlyByTheErrorOfTheirEstimates(t *testing.T) {
	const clients, reserved, budget = 50, 1100, 22_000
	var arrived, rejected atomic.Int64
	release := make(chan struct{})
	g := start(t, fmt.Sprintf(`{name: tokens, rate: %d/d, cost: llm_tokens, reserve_max_tokens: false}`, budget), "limits: [tokens]", func(w http.ResponseWriter, r *http.Request) {
		arrived.Add(1)
		<-release
		serveModel(w, r)
	})
	var all sync.WaitGroup
	for range clients {
		r := g.request("acme", "/")
		all.Go(func() {
			if got, _ := g.Do(r); got.Status == http.StatusTooManyRequests {
				rejected.Add(1)
			}
		})
	}
	poll.Until(t, "all requests are decided", func() bool { return arrived.Load()+rejected.Load() == clients })
	close(release)
	all.Wait()
	g.Stop()
	if got := arrived.Load(); got != budget/reserved {
		t.Errorf("%d requests were admitted, want %d", got, budget/reserved)
	}
	g.expectUsed("tokens", budget/reserved*5000)
}

func TestARejectedRequestCostsNothingAtAnyLimit(t *testing.T) {
	g := start(t, tokens+`, {name: small, rate: 6000/d, cost: llm_tokens}`, "limits: [tokens, small]", serveModel)
	if got := g.send(g.request("acme", "/")).Header.Get("RateLimit"); !strings.HasPrefix(got, `"small";r=0;`) {
		t.Errorf("got RateLimit: %s, want the limit that is closest to being used up", got)
	}
	got := g.send(g.request("acme", "/"))
	wait, _ := strconv.Atoi(got.Header.Get("Retry-After")) // 100 tokens take 1,440 seconds
	if got.Status != http.StatusTooManyRequests || wait < 1440 || wait > 1730 || got.Header.Get("X-Should-Retry") != "false" ||
		got.Header.Get("RateLimit-Policy") != `"small";q=6000;w=86400` {
		t.Errorf("got %d %v", got.Status, got.Header)
	}
	g.expectUsed("tokens", 5000)
	g.expectUsed("small", 5000)
}

func TestClientsMayRetryAfterAShortWait(t *testing.T) {
	g := start(t, `{name: tokens, rate: 6000/m, cost: llm_tokens}`, "limits: [tokens]", serveModel)
	g.send(g.request("acme", "/"))
	if got := g.send(g.request("acme", "/")); got.Status != http.StatusTooManyRequests || got.Header.Get("X-Should-Retry") != "" {
		t.Errorf("got %d %v, want 429 without X-Should-Retry", got.Status, got.Header)
	}
}

func TestATenantCanHaveItsOwnRate(t *testing.T) {
	g := start(t, `{name: tokens, rate: 500/d, key: [tenant], cost: llm_tokens, tenant_rates: {acme: 11000/d}}`, "limits: [tokens]", serveModel)
	for tenant, admitted := range map[string]int{"acme": 2, "beta": 1} { // a reservation is at most the burst
		for i := range 3 {
			if got := g.send(g.request(tenant, "/")).Status; (got == http.StatusOK) != (i < admitted) {
				t.Errorf("request %d of %s got %d, want %d admitted requests", i, tenant, got, admitted)
			}
		}
	}
	g.expectUsed("tokens@acme", 10_000)
	g.expectUsed("tokens", 5000)
}

func TestAShadowLimitCountsButRejectsNothing(t *testing.T) {
	g := start(t, `{name: tokens, rate: 6000/d, cost: llm_tokens, shadow: true}`, "limits: [tokens]", serveModel)
	for range 3 {
		if got := g.send(g.request("acme", "/")); got.Status != http.StatusOK || got.Header.Get("RateLimit") != "" {
			t.Errorf("got %d %v", got.Status, got.Header)
		}
	}
	if got := g.Server.Limits()[0]; got.Allowed != 1 || got.WouldRefuse != 2 || g.Metric("meshgw_llm_tokens_total") != 15_000 {
		t.Errorf("got %+v and %v tokens", got, g.Metric("meshgw_llm_tokens_total"))
	}
}

func TestACostFromAHeader(t *testing.T) {
	for query, want := range map[string]struct{ cost, estimates int }{
		"cost=25": {25, 0}, "cost=0": {0, 0}, "cost=2.1": {3, 0}, "cost=7&status=500": {7, 0}, "status=500": {0, 0},
		"": {1, 1}, "cost=-5": {1, 1}, "cost=NaN": {1, 1}, "cost=Inf": {1, 1}, "cost=many": {1, 1}, "cost=5&cost=6": {1, 1},
	} {
		t.Run(query, func(t *testing.T) {
			g := start(t, `{name: credits, rate: 100/h, cost: "header:X-Cost"}`, "limits: [credits], response_headers: {remove: [x-cost]}", serveModel)
			g.send(g.NewRequest(http.MethodGet, "/?"+query, nil, "X-Api-Key: acme"))
			g.expectUsed("credits", want.cost)
			counted, estimates := g.Metric("meshgw_header_cost_total"), g.Metric("meshgw_cost_estimates_total")
			if int(counted) != want.cost || int(estimates) != want.estimates {
				t.Errorf("the metrics have a cost of %v and %v estimates, want %+v", counted, estimates, want)
			}
		})
	}
}

func TestTheMetricsOfADeletedRouteEnd(t *testing.T) {
	g := start(t, tokens, "limits: [tokens]", serveModel)
	g.send(g.request("acme", "/"))
	for _, step := range []struct {
		routes string
		want   float64
	}{{routes(tokens, "limits: [tokens], priority: low"), 5000}, {"limits: [" + tokens + "]", 0}} {
		g.Apply(step.routes)
		if got := g.Metric("meshgw_llm_tokens_total"); got != step.want {
			t.Errorf("got %v tokens, want %v", got, step.want)
		}
	}
}
