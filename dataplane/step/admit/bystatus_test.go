package admit_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

// limiter keeps limits with the scope node, which never wait. No time passes for it.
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
func (l *limiter) Release(asks []quota.Cost)                               { l.engine.Release(asks) }

func (l *limiter) Wait(quota.Ticket, func() bool, <-chan struct{}) quota.Decision {
	panic("a request has to wait")
}

func (l *limiter) Take(asks []quota.Cost) quota.Decision {
	d := l.engine.Take(0, asks)
	billing.Cycle{}.Complete(&d, time.Date(2030, time.April, 21, 0, 0, 0, 0, time.UTC))
	return d
}

type gateway struct {
	*proxytest.Gateway
	t       *testing.T
	hanging chan struct{} // receives when the service has a request for /hang
}

const (
	withAuth = "auth: [{api_key: {}}]"
	rightKey = "X-Api-Key: right"
	wrongKey = "X-Api-Key: wrong"
)

// start starts a gateway whose service responds to /404 with the status 404, and so on.
func start(t *testing.T, limits, routeKeys string) *gateway {
	t.Helper()
	const file = `
tenants: [{name: acme, identify: {api_key_sha256: ["%x"]}}]
upstreams: [{name: app, endpoints: ["${SERVICE}"], circuit_breaker: {enabled: false}}]
limits: [%s]
routes: [{name: app, upstream: app, %s}]`
	limits = strings.ReplaceAll(limits, "}", ", scope: node}")
	g := &gateway{t: t, hanging: make(chan struct{}, 2)}
	g.Gateway = proxytest.Start(t, proxytest.Config{
		Routes:  fmt.Sprintf(file, sha256.Sum256([]byte("right")), limits, routeKeys),
		Service: http.HandlerFunc(g.serve),
		Plane:   dataplane.Config{Limiter: &limiter{engine: quota.New(0, quota.Config{Self: 1, Incarnation: 1})}},
	})
	return g
}

func (g *gateway) serve(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/hang" {
		g.hanging <- struct{}{}
		<-r.Context().Done()
		return
	}
	status, _ := strconv.Atoi(r.URL.Path[1:])
	if status == http.StatusSwitchingProtocols {
		w.Header().Set("Connection", "upgrade")
		w.Header().Set("Upgrade", "websocket")
	}
	w.WriteHeader(status)
	if r.URL.RawQuery == "unfinished" {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}
}

// finish runs one request, and waits until the gateway has settled it.
func (g *gateway) finish(send func()) {
	before := g.Metric("meshgw_requests_total")
	send()
	poll.True(g.t, func() bool { return g.Metric("meshgw_requests_total") > before })
}

// expect requests a path once for each of the wanted statuses, and returns the last response.
func (g *gateway) expect(path, want string, headers ...string) (last proxytest.Response) {
	g.t.Helper()
	var got []string
	for range strings.FieldsSeq(want) {
		g.finish(func() { last = g.Get(path, headers...) })
		got = append(got, strconv.Itoa(last.Status))
	}
	if strings.Join(got, " ") != want {
		g.t.Errorf("%s with %q: got %v, want %s", path, headers, got, want)
	}
	return last
}

// hang starts a request that the service does not answer, and returns a function that disconnects its client.
func (g *gateway) hang(headers ...string) (hangUp func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		g.Do(g.NewRequest(http.MethodGet, "/hang", nil, headers...).WithContext(ctx))
	}()
	<-g.hanging
	return func() {
		g.finish(cancel)
		<-done
	}
}

func TestOnlyTheListedStatusesCount(t *testing.T) {
	g := start(t, "{name: calls, rate: 3/month, count: [2xx, 404]}", "limits: calls")
	g.expect("/500", "500 500 500 500")
	g.expect("/400", "400 400 400 400")
	g.expect("/404", "404")
	g.expect("/201", "201 201 429")
	g.expect("/500", "429")
}

func TestOnlyTheLimitThatCountsByStatusRefunds(t *testing.T) {
	g := start(t, "{name: calls, rate: 1/h, count: 2xx}, {name: all, rate: 3/h}", "limits: [calls, all]")
	g.expect("/500", "500 500 500 429")
}

func TestTheGatewaysOwnErrorsAreRefunded(t *testing.T) {
	g := start(t, "{name: calls, rate: 1/h, count: 2xx}", "limits: calls, timeouts: {response: 20ms}, retries: {attempts: 1}")
	g.expect("/hang", "504 504")
}

func TestAClientThatHangsUpGetsNoRefund(t *testing.T) {
	g := start(t, "{name: calls, rate: 1/h, count: 2xx}", "limits: calls")
	hangUp := g.hang()
	g.expect("/200", "429")
	hangUp()
	g.expect("/200", "429")
}

func TestAnUpgradeCountsAsSuccess(t *testing.T) {
	g := start(t, "{name: calls, rate: 1/h, count: 2xx}", "limits: calls")
	g.finish(func() {
		response, err := g.Client.Transport.RoundTrip(g.NewRequest(http.MethodGet, "/101", nil, "Connection: upgrade", "Upgrade: websocket"))
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	})
	g.expect("/200", "429")
}

func TestAShadowLimitCountsByStatus(t *testing.T) {
	for name, routeKeys := range map[string]string{"with auth": "limits: l, " + withAuth, "without auth": "limits: l"} {
		t.Run(name, func(t *testing.T) {
			g := start(t, "{name: l, rate: 2/h, count: 401, shadow: true}", routeKeys)
			g.expect("/200", "200 200 200", rightKey)
			g.expect("/401", "401 401 401", wrongKey)
			if got := g.Server.Limits()[0]; got.Allowed != 5 || got.WouldRefuse != 1 {
				t.Errorf("got %+v, want 5 allowed requests and 1 that would be rejected", got)
			}
		})
	}
}

const guesses = "{name: guesses, rate: 2/h, key: client_ip, count: 401}"

func TestWrongCredentialsUseUpALimitForAllClientsAtTheAddress(t *testing.T) {
	g := start(t, guesses, "limits: guesses, "+withAuth)
	g.expect("/200", "401 401 401")
	if got := g.expect("/200", "200 200 200", rightKey); got.Header.Get("Ratelimit-Policy") != "" {
		t.Errorf("an admitted request got the headers %v", got.Header)
	}
	g.expect("/200", "401 401 429", wrongKey)
	got := g.expect("/200", "429", rightKey)
	if got.Header.Get("Ratelimit-Policy") != `"guesses";q=2;w=3600` || got.Header.Get("Retry-After") == "" {
		t.Errorf("a rejected request got the headers %v", got.Header)
	}
}

func TestALimitOnGuessesHoldsNothingForValidClients(t *testing.T) {
	g := start(t, guesses, "limits: guesses, "+withAuth)
	for _, hangUp := range []func(){g.hang(rightKey), g.hang(rightKey), g.hang(rightKey)} {
		hangUp()
	}
	g.expect("/200", "401 401 429", wrongKey)
}

func TestAGuessCountsIfItsClientHangsUpAfterThe401(t *testing.T) {
	g := start(t, guesses, "limits: guesses, "+withAuth)
	for range 2 {
		g.finish(func() {
			response, err := g.Client.Do(g.NewRequest(http.MethodGet, "/401?unfinished", nil, rightKey))
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
		})
	}
	g.expect("/401", "429", rightKey)
}

func TestTheUpstreams401CountsAsAGuess(t *testing.T) {
	g := start(t, guesses, "limits: guesses, "+withAuth)
	g.expect("/401", "401 401 429", rightKey)
}

func TestAnotherMethodsRejectionDoesNotHideAGuess(t *testing.T) {
	g := start(t, guesses, `limits: guesses, auth: [{api_key: {}}, {forward: {url: "${SERVICE}/403"}}]`)
	g.expect("/200", "403 403 403")
	g.expect("/200", "403 403 429", wrongKey)
}

func TestARequestThatAnotherMethodAcceptsIsNoGuess(t *testing.T) {
	g := start(t, guesses, `limits: guesses, auth: [{api_key: {}}, {forward: {url: "${SERVICE}/200"}}]`)
	g.expect("/200", "200 200 200", wrongKey)
}

func TestARequestThatAnotherLimitRejectsIsNoGuess(t *testing.T) {
	g := start(t, "{name: errors, rate: 1/h, count: 4xx}, {name: all, rate: 1/h}", "limits: [errors, all], "+withAuth)
	g.expect("/200", "200 429 429", rightKey)
	g.expect("/200", "401 429", wrongKey)
}

func TestALimitThatNeedsAnIdentityStaysBehindAuthentication(t *testing.T) {
	for key, auth := range map[string]string{
		"tenant":        withAuth,
		"header:x-user": `auth: [{api_key: {}}, {forward: {url: "${SERVICE}/401", copy_headers: [x-user]}}]`,
	} {
		t.Run(key, func(t *testing.T) {
			g := start(t, `{name: l, rate: 1/h, count: 401, key: "`+key+`"}`, "limits: l, "+auth)
			g.expect("/200", "401 401 401", wrongKey)
			g.expect("/401", "401 429", rightKey)
		})
	}
}

func TestRateLimitListsMonthlyQuotasAfterTheDecidingLimit(t *testing.T) {
	g := start(t, "{name: speed, rate: 2/s}, {name: calls, rate: 100/month}", "limits: [calls, speed]")
	for _, test := range []struct{ status, want string }{
		{"200", `^"speed";r=1;t=1, "calls";r=99;t=864000$`},
		{"200", `^"speed";r=0;t=1, "calls";r=98;t=864000$`},
		{"429", `^"speed";r=0;t=\d, "calls";r=98;t=864000$`},
	} {
		got := g.expect("/200", test.status).Header
		if !regexp.MustCompile(test.want).MatchString(got.Get("Ratelimit")) || got.Get("X-Ratelimit-Limit") != "2" {
			t.Errorf("got %v, want RateLimit to match %s", got, test.want)
		}
	}
}

func TestALongWaitIsMarkedForSDKsAndErrorPages(t *testing.T) {
	const both = "[{on: month_used_up, body: upgrade}, {on: quota_exceeded, body: wait}]"
	for _, test := range []struct{ rate, pages, body, shouldRetry string }{
		{"1/month", both, "upgrade", "false"},
		{"1/month", `[{on: quota_exceeded, body: "${error.reason}"}]`, "quota_exceeded", "false"},
		{"1/h", both, "wait", "false"},
		{"1/m", both, "wait", ""},
	} {
		g := start(t, "{name: l, rate: "+test.rate+"}", "limits: l, error_pages: "+test.pages)
		got := g.expect("/200", "200 429")
		isMarked := got.Body == test.body && strings.Join(got.Header.Values("X-Should-Retry"), ",") == test.shouldRetry
		isOneItem := !strings.Contains(got.Header.Get("Ratelimit"), ",")
		if !isMarked || !isOneItem || got.Header.Get("X-Meshgw-Error") != "quota_exceeded" {
			t.Errorf("%+v: got %q with %v", test, got.Body, got.Header)
		}
	}
}
