package proxy_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// onEveryRoute returns a feature that gives each rule the filter f.
func onEveryRoute(f feature.Func) feature.Feature {
	return feature.Feature{Name: "test", Build: func(*routetable.CompiledRoute) (feature.Filter, error) { return f, nil }}
}

// hook is a feature.Hook whose functions may be nil.
type hook struct {
	response func(*exchange.Exchange) *feature.Response
	finish   func(error)
}

func (h hook) Response(x *exchange.Exchange) *feature.Response {
	if h.response == nil {
		return nil
	}
	return h.response(x)
}

func (h hook) Finish(_ *exchange.Exchange, err error) {
	if h.finish != nil {
		h.finish(err)
	}
}

// fetchFrom sends a request without a body. fields are names and values of headers.
func fetchFrom(t *testing.T, g *gateway, protocol, method, path string, fields ...string) (status int, header http.Header, body string) {
	t.Helper()
	req, err := http.NewRequest(method, "http://"+g.addr+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(fields); i += 2 {
		req.Header.Set(fields[i], fields[i+1])
	}
	a, body := clientOf(t, protocol).do(req)
	return a.StatusCode, a.Header, body
}

func TestFiltersRunInOrderAndTheirHooksInReverse(t *testing.T) {
	t.Parallel()
	events := make(chan string, 16)
	named := func(name string) feature.Feature {
		return onEveryRoute(func(x *exchange.Exchange) (own *feature.Response, _ feature.Hook) {
			events <- name + ".request"
			switch string(x.Path) {
			case "/" + name + "/respond":
				own = &feature.Response{Status: 201}
			case "/" + name + "/reject":
				x.Result.Reject(problem.Error{Code: problem.Denied})
			}
			return own, hook{
				response: func(x *exchange.Exchange) *feature.Response {
					events <- name + ".response"
					x.Attempt.Response.Fields = message.Append(x.Attempt.Response.Fields, "x-hook", []byte(name))
					return nil
				},
				finish: func(error) { events <- name + ".finish" },
			}
		})
	}
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{named("a"), named("b")}}, toUpstream(startRecorder(t, okay).addr))
	for path, want := range map[string]string{
		"/":          "200 [b a] [a.request b.request b.response a.response b.finish a.finish]",
		"/a/respond": "201 [] [a.request a.finish]",
		"/b/reject":  "403 [] [a.request b.request b.finish a.finish]",
	} {
		status, header, _ := fetchFrom(t, g, "HTTP/1.1", "GET", path)
		var seen []string
		for last := ""; last != "a.finish"; seen = append(seen, last) {
			last = <-events
		}
		if got := fmt.Sprint(status, header["X-Hook"], seen); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestAHookReplacesAResponseOrAnError(t *testing.T) {
	t.Parallel()
	replace := onEveryRoute(func(*exchange.Exchange) (*feature.Response, feature.Hook) {
		return nil, hook{response: func(x *exchange.Exchange) *feature.Response {
			return &feature.Response{Status: 203, Body: fmt.Append(nil, "failed: ", x.Result.Problem != nil)}
		}}
	})
	large := startRecorder(t, always("HTTP/1.1 200 OK\r\nContent-Length: 200000\r\n\r\n"+strings.Repeat("x", 200_000)))
	for addr, want := range map[string]string{large.addr: "failed: false", nobodyListens: "failed: true"} {
		g := startGateway(t, dataplane.Config{Features: []feature.Feature{replace}}, toUpstream(addr))
		for _, protocol := range bothProtocols() { // the second request would get the rest of an unread body
			if status, header, body := fetchFrom(t, g, protocol, "GET", "/"); status != 203 || body != want || header.Get("X-Meshgw-Error") != "" {
				t.Errorf("%s: got %d %v %.50q, want 203 %q", protocol, status, header, body, want)
			}
		}
	}
}

// repeated is a stream that has the same piece several times.
type repeated struct {
	piece []byte
	left  int
}

func (r *repeated) Next() ([]byte, error) {
	if r.left == 0 {
		return nil, io.EOF
	}
	r.left--
	return r.piece, nil
}

func (r *repeated) Ready() bool               { return true }
func (r *repeated) Trailers() []message.Field { return nil }

func TestAFilterStreamsItsResponse(t *testing.T) {
	t.Parallel()
	const size = 64 * 32 << 10
	streams := onEveryRoute(func(*exchange.Exchange) (*feature.Response, feature.Hook) {
		return &feature.Response{Status: 200, Stream: &repeated{bytes.Repeat([]byte("x"), size/64), 64}, Length: size}, nil
	})
	spec := toUpstream(nobodyListens)
	spec.Routes[0].ResponseHeaders = &routetable.HeaderOps{Set: map[string]string{"x-route": "yes"}}
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{streams}}, spec)
	for _, protocol := range bothProtocols() {
		for method, want := range map[string]int{"GET": size, "HEAD": 0} {
			status, header, body := fetchFrom(t, g, protocol, method, "/")
			if status != 200 || len(body) != want || header.Get("Content-Length") != fmt.Sprint(size) || header.Get("X-Route") != "yes" {
				t.Errorf("%s %s: got %d %v with %d bytes, want %d", protocol, method, status, header, len(body), want)
			}
		}
	}
	c := g.dial(t).send("HEAD / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	if got := c.rest(); !strings.HasSuffix(got, "\r\n\r\n") {
		t.Errorf("the response to HEAD has a body: %.300q", got)
	}
}

func TestARouteThatNoFeatureCanServeGets503(t *testing.T) {
	t.Parallel()
	broken := feature.Feature{Name: "broken", Build: func(r *routetable.CompiledRoute) (feature.Filter, error) {
		if r.Name == "broken" {
			return nil, errors.New("the module is missing")
		}
		return nil, nil
	}}
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{broken}}, &routetable.Spec{Routes: []routetable.Route{
		{Name: "broken", Match: []routetable.Match{{Path: "/broken"}}, Respond: &routetable.Respond{Status: 200}},
		{Name: "action", Gather: []routetable.GatheredPart{{Name: "a", Path: "/broken"}}},
	}})
	for path, want := range map[string]string{"/broken": "the module is missing", "/action": "No feature"} {
		if status, _, body := fetchFrom(t, g, "HTTP/1.1", "GET", path); status != 503 || !strings.Contains(body, want) {
			t.Errorf("%s: got %d %s, want 503 with %q", path, status, body, want)
		}
	}
}

func TestAFeatureInterceptsRequestsBeforeRoutesAndAuthentication(t *testing.T) {
	t.Parallel()
	intercept := feature.Feature{Name: "test", Intercept: func(x *exchange.Exchange) *feature.Response {
		switch string(x.Path) {
		case "/unrouted":
			return &feature.Response{Status: 202}
		case "/app/closed":
			x.Result.Reject(problem.Error{Code: problem.Overloaded})
		}
		return nil
	}}
	spec := toUpstream(nobodyListens)
	spec.Routes[0].Match, spec.Routes[0].Auth = []routetable.Match{{PathPrefix: "/app"}}, []routetable.Auth{{APIKey: &routetable.APIKey{}}}
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{intercept}}, spec)
	for path, want := range map[string]int{"/unrouted": 202, "/other": 404, "/app/closed": 503, "/app": 401} {
		if got, _, _ := fetchFrom(t, g, "HTTP/1.1", "GET", path); got != want {
			t.Errorf("%s: got %d, want %d", path, got, want)
		}
	}
}

// badge is a method of authentication that accepts the header Badge: valid.
type badge struct{}

func (badge) Headers() []string { return []string{"x-user"} }

func (badge) Authenticate(x *exchange.Exchange) *feature.AuthError {
	switch value, _ := x.Header("badge"); string(value) {
	case "valid":
		x.AuthUpstreamFields = message.Append(x.AuthUpstreamFields, "x-user", []byte("ada"))
		return nil
	case "":
		return &feature.AuthError{Error: problem.Error{Code: problem.Unauthenticated}, Rank: feature.NoCredentials}
	}
	return &feature.AuthError{Error: problem.Error{Code: problem.Denied}, Rank: feature.NotAllowed}
}

func TestAFeatureIsAMethodOfAuthentication(t *testing.T) {
	t.Parallel()
	f := feature.Feature{Name: "badge", BuildAuth: func(_ *routetable.CompiledRoute, a *routetable.Auth) (feature.AuthMethod, error) {
		if a.MTLS == nil { // the feature has no key of its own
			return nil, nil
		}
		return badge{}, nil
	}}
	up := startRecorder(t, okay)
	spec := toUpstream(up.addr)
	spec.Routes[0].Auth = []routetable.Auth{{APIKey: &routetable.APIKey{}}, {MTLS: &struct{}{}}}
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{f}}, spec)
	for value, want := range map[string]int{"valid": 200, "": 401, "expired": 403} {
		if got, _, _ := fetchFrom(t, g, "HTTP/1.1", "GET", "/", "Badge", value, "X-User", "root"); got != want {
			t.Errorf("badge %q: got %d, want %d", value, got, want)
		}
	}
	if seen := strings.ToLower(strings.Join(up.seen(), "")); !strings.Contains(seen, "x-user: ada\r\n") || strings.Contains(seen, "root") {
		t.Errorf("the upstream got:\n%s\nwant only the user that the feature has set", seen)
	}
	spec.Routes[0].Satisfy = "all"
	g.publish(t, spec)
	if got, _, _ := fetchFrom(t, g, "HTTP/1.1", "GET", "/", "Badge", "valid"); got != 401 {
		t.Errorf("got %d without the API key that satisfy: all requires, want 401", got)
	}
}

func TestFeaturesRunOnlyAtTheFirstGateway(t *testing.T) {
	t.Parallel()
	var calls [2]atomic.Int32
	spec := inUS(startRecorder(t, okay).addr)
	start := func(node, region string, calls *atomic.Int32) *linked {
		f := onEveryRoute(func(*exchange.Exchange) (*feature.Response, feature.Hook) { calls.Add(1); return nil, nil })
		f.Intercept = func(*exchange.Exchange) *feature.Response { calls.Add(1); return nil }
		return startLinkedWith(t, dataplane.Config{Node: node, Region: region, Features: []feature.Feature{f}}, spec, nil)
	}
	eu, us := start("eu1", "eu", &calls[0]), start("us1", "us", &calls[1])
	eu.knows("eu1", "eu", "us1", "us", us.link, 1000)
	if status, _, _ := fetchFrom(t, eu.gateway, "HTTP/1.1", "GET", "/"); status != 200 || calls[0].Load() != 2 || calls[1].Load() != 0 {
		t.Errorf("got %d after %d calls at the first gateway and %d at the second, want 200, 2 and 0", status, calls[0].Load(), calls[1].Load())
	}
}

func TestARouteWithoutFiltersDoesNotAllocate(t *testing.T) {
	unused := feature.Feature{
		Name:      "unused",
		Build:     func(*routetable.CompiledRoute) (feature.Filter, error) { return nil, nil },
		Intercept: func(*exchange.Exchange) *feature.Response { return nil },
	}
	request := steadyWith(t, dataplane.Config{Features: []feature.Feature{unused}}, func(addr string) *routetable.Spec { return toUpstream(addr) }, "")
	for range 200 {
		request()
	}
	if n := testing.AllocsPerRun(500, request); n > 0 && !raceEnabled {
		t.Errorf("%v allocations per request, want 0", n)
	}
}
