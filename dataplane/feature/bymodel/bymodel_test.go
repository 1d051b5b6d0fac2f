package bymodel_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/dataplane/feature/bymodel"
	"github.com/meshgw/meshgw/test/proxytest"
)

// The tenants have their names as keys. Nothing listens at the upstream down.
const routes = `
tenants:
  - {name: ann, plan: pro, identify: {api_key_sha256: ["%x"]}}
  - {name: bob, plan: free, identify: {api_key_sha256: ["%x"]}}
defaults: {upstream: {circuit_breaker: {enabled: false}, outlier: {max_ejected_percent: 0}}}
upstreams:
  - {name: first, endpoints: ["${FIRST}"]}
  - {name: second, endpoints: ["${SECOND}"]}
  - {name: down, endpoints: ["http://127.0.0.1:1"]}
routes:
  - name: llm
    match: [{path: /v1/chat/completions}, {path_prefix: /v1beta}]
    auth: [{api_key: {header: authorization}}, {api_key: {}}]
    plans: [free, pro]
    timeouts: {response: %s}
    by_model:
      - {model: "large-*", upstreams: [first, second], plans: pro}
      - {model: "small-*", upstreams: second}
      - {model: own, upstreams: first, tenants: bob}
      - {model: moved, upstreams: [down, first, second]}
  - {name: rest, auth: [{api_key: {header: authorization}}, {api_key: {}}], plans: [free, pro], upstream: first}
`

const chat = "/v1/chat/completions"

// gateway has two providers. A provider echoes the body, unless the request has a header with its name. That header is
// a status, "early" for 429 before the body is read, "hang" or "crash".
type gateway struct {
	*proxytest.Gateway
	t *testing.T

	mu      sync.Mutex
	reached []string
}

func start(t *testing.T, responseTimeout string) *gateway {
	t.Helper()
	g := &gateway{t: t}
	env := map[string]string{}
	for _, name := range []string{"first", "second"} {
		provider := httptest.NewServer(g.provider(name))
		t.Cleanup(provider.Close)
		env[strings.ToUpper(name)] = provider.URL
	}
	file := fmt.Sprintf(routes, sha256.Sum256([]byte("ann")), sha256.Sum256([]byte("bob")), responseTimeout)
	g.Gateway = proxytest.Start(t, proxytest.Config{Routes: file, Env: env}, bymodel.New)
	return g
}

func (g *gateway) provider(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		g.mu.Lock()
		g.reached = append(g.reached, name)
		g.mu.Unlock()
		for _, header := range []string{"Authorization", "X-Api-Key", "Api-Key", "X-Goog-Api-Key"} {
			if key := r.Header.Get(header); key != "" {
				g.t.Errorf("%s has got the client's key %q in %s", name, key, header)
			}
		}
		if strings.Contains(r.URL.RawQuery, "bob") || r.URL.Query().Get("alt") != r.Header.Get("Alt") {
			g.t.Errorf("%s has got the query %q", name, r.URL.RawQuery)
		}
		behavior := r.Header.Get(name)
		if behavior == "early" {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		body, _ := io.ReadAll(r.Body)
		switch status, err := strconv.Atoi(behavior); {
		case behavior == "hang":
			<-r.Context().Done()
		case behavior == "crash":
			panic(http.ErrAbortHandler)
		case err == nil:
			http.Error(w, name, status)
		default:
			w.Write(body)
		}
	}
}

// ask sends a request, and checks its status and the providers that it has reached.
func (g *gateway) ask(tenant, target, body string, status int, providers string, headers ...string) proxytest.Response {
	g.t.Helper()
	headers = append(headers, "Authorization: Bearer "+tenant)
	response, err := g.Do(g.NewRequest(http.MethodPost, target, strings.NewReader(body), headers...))
	g.mu.Lock()
	defer g.mu.Unlock()
	if reached := strings.Join(g.reached, " "); err != nil || response.Status != status || reached != providers {
		g.t.Errorf("%s %.80s %v: got %d %.200s (%v) from [%s], want %d from [%s]",
			target, body, headers, response.Status, response.Body, err, reached, status, providers)
	}
	if response.Status == http.StatusOK && response.Body != body {
		g.t.Errorf("%.80s %v: the body has changed", body, headers)
	}
	g.reached = nil
	return response
}

func call(model string, size int) string {
	return fmt.Sprintf(`{"input":%q,"model":%q}`, strings.Repeat("word ", size/5), model)
}

func TestARequestReachesOnlyTheUpstreamsOfAModelThatItsTenantMayUse(t *testing.T) {
	g := start(t, "1m")
	g.ask("ann", chat, call("large-1", 0), 200, "first")
	g.ask("ann", chat+"?model=small%2D1", call("small-1", 200_000), 200, "second")
	g.ask("bob", chat, call("small-1", 0), 200, "second", "X-Api-Key: bob", "Api-Key: bob", "X-Goog-Api-Key: bob")
	g.ask("bob", chat+"?key=bob&alt=sse&api-key=bob&api_key=bob", call("small-1", 0), 200, "second", "Alt: sse")
	g.ask("bob", chat, call("own", 0), 200, "first")
	g.ask("bob", "/v1beta/models/small-1:generateContent", `{}`, 200, "second")
	g.ask("ann", chat, `{"model":"small-1","tools":[{"model":"large-1"}]}`, 200, "second")

	g.ask("ann", chat, call("own", 0), 403, "")
	g.ask("bob", chat, call("large-1", 200_000), 403, "")
	g.ask("bob", "/v1beta/models/large-1:generateContent", `{}`, 403, "")
	for _, spelling := range []string{chat + "/", "/v1/Chat/Completions"} { // the route rest matches these
		g.ask("bob", spelling, call("large-1", 0), 403, "")
	}
	for _, further := range []string{`"models":["large-1"]`, `"fallbacks":[{"model":"large-1"}]`, `"tools":[{"model":"large-1"}]`} {
		g.ask("bob", chat, `{"model":"small-1",`+further+`}`, 403, "")
	}
	g.ask("ann", chat, call("other", 0), 404, "")
	g.ask("ann", chat, `{"model":"small-1","fallbacks":["other"]}`, 404, "")
}

func TestARequestWhoseModelIsUnclearReachesNoUpstream(t *testing.T) {
	g := start(t, "1m")
	small := call("small-1", 0)
	for _, body := range []string{
		``, `[]`, `{}`, `{"model":"small-1"`, small + small, `{"model":["small-1"]}`,
		`{"model":"small-1","model":"large-1"}`, `{"model":"small-1","MODEL":"large-1"}`,
		`{"model":"small-1","a":/**/1,"model":"large-1"}`,
	} {
		g.ask("bob", chat, body, 400, "")
	}
	for _, query := range []string{"model=large-1", "model=small-1&model=large-1", "Mod%65l=large-1", "a=b;model=large-1"} {
		g.ask("bob", chat+"?"+query, small, 400, "")
	}
	g.ask("bob", chat+"?model=small-1", `{}`, 400, "")
	g.ask("bob", "/v1beta/models/large-1:generateContent", small, 400, "")
	g.ask("bob", "/v1beta/models/small-1:generateContent", `{"Model":"large-1"}`, 400, "")

	const form = "Content-Type: application/x-www-form-urlencoded"
	g.ask("bob", chat, small, 200, "second", form)
	g.ask("bob", chat, `{"model":"small-1","a":"&model=large-1&"}`, 415, "", form)
	for _, header := range []string{"Content-Encoding: gzip", "Content-Type: multipart/form-data", "Content-Type: application/grpc"} {
		g.ask("bob", chat, small, 415, "", header)
	}
	if got := g.Get(chat, "X-Api-Key: bob", "Connection: upgrade", "Upgrade: websocket"); got.Status != 403 {
		t.Errorf("an upgrade got %d %s, want 403", got.Status, got.Body)
	}
}

func TestARequestFallsBackOnlyIfItsProviderHasRefusedIt(t *testing.T) {
	g := start(t, "1m")
	for _, size := range []int{1 << 10, 5 << 20} {
		body := call("large-1", size)
		for _, refusal := range []string{"429", "500", "503", "529", "early"} {
			g.ask("ann", chat, body, 200, "first second", "First: "+refusal)
		}
		g.ask("ann", chat, body, 400, "first", "First: 400")
		g.ask("ann", chat, body, 401, "first", "First: 401") // the upstream has no credentials
		g.ask("ann", chat, body, 502, "first", "First: crash")
		if got := g.ask("ann", chat, body, 429, "first second", "First: 500", "Second: 429").Body; got != "second\n" {
			t.Errorf("got %q, want the last provider's error", got)
		}
		g.ask("ann", chat, call("moved", size), 200, "first second", "First: 429")
	}
	if got := g.Metric("meshgw_model_fallbacks_total"); got != 16 {
		t.Errorf("counted %v fallbacks, want 16", got)
	}
}

func TestARequestDoesNotFallBackAfterATimeout(t *testing.T) {
	g := start(t, "300ms")
	r := g.NewRequest(http.MethodPost, chat, strings.NewReader(call("large-1", 0)), "X-Api-Key: ann", "First: hang")
	response, _ := g.Do(r)
	g.mu.Lock()
	defer g.mu.Unlock()
	if response.Status != http.StatusGatewayTimeout || slices.Contains(g.reached, "second") {
		t.Errorf("got %d from %v, want 504 without a fallback", response.Status, g.reached)
	}
}

func TestErrorsHaveAnObjectOnlyOnRoutesForModels(t *testing.T) {
	g := start(t, "1m")
	for code, response := range map[string]proxytest.Response{
		"unauthenticated":  g.ask("eve", chat, call("small-1", 0), 401, ""),
		"plan_not_allowed": g.ask("bob", chat, call("large-1", 0), 403, ""),
		"model_not_found":  g.ask("bob", chat, call("other", 0), 404, ""),
	} {
		var got struct {
			Detail string
			Error  struct{ Type, Code, Message string }
		}
		err := json.Unmarshal([]byte(response.Body), &got)
		if e := got.Error; err != nil || e.Type != code || e.Code != code || e.Message == "" || e.Message != got.Detail {
			t.Errorf("got %s (%v), want an object with the code %s", response.Body, err, code)
		}
	}
	if got := g.ask("eve", "/other", "", 401, "").Body; !strings.Contains(got, `"error":"unauthenticated"`) {
		t.Errorf("another route has the error %s", got)
	}
}
