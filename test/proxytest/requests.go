package proxytest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/admincalls"
)

// Response is a response whose body has been read.
type Response struct {
	Status int
	Header http.Header
	Body   string
}

// Get sends a GET request, and fails the test if no complete response arrives. Each header is a line such as
// "Accept: text/html". Redirects are not followed, and the body is not decompressed.
func (g *Gateway) Get(target string, headers ...string) Response {
	g.tb.Helper()
	response, err := g.Do(g.NewRequest(http.MethodGet, target, nil, headers...))
	g.check(err)
	return response
}

// NewRequest returns a request to the gateway. target is a path with an optional query, and headers are as for Get.
func (g *Gateway) NewRequest(method, target string, body io.Reader, headers ...string) *http.Request {
	g.tb.Helper()
	r, err := http.NewRequestWithContext(g.tb.Context(), method, g.URL+target, body)
	g.check(err)
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		if strings.EqualFold(name, "Host") {
			r.Host = value
		} else {
			r.Header.Add(name, value)
		}
	}
	return r
}

// Do sends a request and reads the response. It does not fail the test, so any goroutine may call it.
func (g *Gateway) Do(r *http.Request) (Response, error) {
	response, err := g.Client.Do(r)
	if err != nil {
		return Response{}, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	return Response{response.StatusCode, response.Header, string(body)}, err
}

// Admin calls an endpoint in a feature's API, such as "POST /purge". The handler receives request as JSON.
func (g *Gateway) Admin(feature, endpoint string, request any) (any, error) {
	g.tb.Helper()
	method, path, _ := strings.Cut(endpoint, " ")
	path = "/v1/features/" + feature + path
	calls := g.Feature(feature).Calls
	i := slices.IndexFunc(calls, func(c admincalls.Call) bool { return c.Pattern == method+" "+path })
	if i < 0 {
		g.tb.Fatalf("the feature %s has no endpoint %q", feature, endpoint)
	}
	body, err := json.Marshal(request)
	g.check(err)
	r := httptest.NewRequestWithContext(g.tb.Context(), method, path, nil)
	return calls[i].Invoke(r, "test", func(into any) error { return json.Unmarshal(body, into) })
}

// Metric returns the sum of all series of a counter or gauge. It returns 0 if the metric has no series yet.
func (g *Gateway) Metric(name string) float64 {
	g.tb.Helper()
	families, err := g.Registry.Gather()
	g.check(err)
	var sum float64
	for _, family := range families {
		if family.GetName() != name {
			continue
		}
		for _, series := range family.GetMetric() {
			sum += series.GetCounter().GetValue() + series.GetGauge().GetValue()
		}
	}
	return sum
}
