package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/saved"

	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// motto is a replicated text in which the greatest value wins.
type motto struct {
	mu   sync.Mutex
	text []byte
	sent bool
}

func (m *motto) Digest() []byte               { return append([]byte{0}, m.Snapshot()...) }
func (m *motto) Delta([]byte) ([]byte, error) { return m.Snapshot(), nil }

func (m *motto) Changes(int) ([]byte, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sent {
		return nil, false
	}
	m.sent = true
	return m.text, false
}

func (m *motto) Snapshot() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return bytes.Clone(m.text)
}

func (m *motto) Merge(data []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for text := range bytes.SplitSeq(data, []byte("\n")) { // a snapshot may have changes appended
		if bytes.Compare(text, m.text) > 0 {
			m.text, m.sent = bytes.Clone(text), false
		}
	}
	return nil
}

// mottoFeature answers all routes with the mesh's motto. Like a cache or a file server, it uses most of the contract.
func mottoFeature(host *feature.Host) feature.Feature {
	text := new(motto)
	state := saved.New("motto.snapshot", text, func() {})
	rules := prometheus.NewGauge(prometheus.GaugeOpts{Name: "motto_rules"})
	return feature.Feature{
		Name: "motto",
		Build: func(*routetable.CompiledRoute) (feature.Filter, error) {
			return feature.Func(func(*exchange.Exchange) (*feature.Response, feature.Hook) {
				return &feature.Response{Status: 200, Body: text.Snapshot()}, nil
			}), nil
		},
		Prepare: func(table, _ *routetable.Table) { rules.Set(float64(len(table.CompiledRoutes()))) },
		Lacks: func(rules []*routetable.CompiledRoute) (all []api.Mistake) {
			for _, r := range rules {
				if r.Name == "impossible" {
					all = append(all, api.Mistake{Object: r.Spec.ID().String(), Detail: "no motto fits"})
				}
			}
			return all
		},
		States:   []saved.Row{{Name: "motto", State: state, File: state.File, BeforeReady: true}},
		Services: map[string]feature.Service{"motto": func([]byte) ([]byte, error) { return text.Snapshot(), nil }},
		Metrics:  []prometheus.Collector{rules},
		Calls: []admincalls.Call{
			{Pattern: "POST /v1/features/motto", Roles: admincalls.Write, Handle: admincalls.WithDecoder(func(_ *http.Request, _ string, decode func(any) error) (any, error) {
				var ask struct{ Text string }
				if err := decode(&ask); err != nil {
					return nil, err
				}
				return ask, state.Commit("", func() ([]byte, error) { return []byte("\n" + ask.Text), nil })
			})},
			{Pattern: "GET /v1/features/motto/answers", Roles: admincalls.Readers, Handle: admincalls.WithDecoder(func(r *http.Request, _ string, _ func(any) error) (any, error) {
				return len(host.Mesh.CallAll(r.Context(), "motto", nil)), nil
			})},
		},
	}
}

func startWithMotto(t *testing.T, cfg settings.Config) (at api.Listen, stop func()) {
	t.Helper()
	cfg.Insecure = true
	n := New(cfg, "test", noLog())
	n.features.all = []feature.Feature{mottoFeature(&n.features.host)}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	at = n.addresses.All()
	awaitBody(t, at.Admin+"/readyz", "ready\n")
	return at, stop
}

// askNode sends a GET request, or a POST request if there is a body.
func askNode(t *testing.T, url, body string) string {
	t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	got, _ := io.ReadAll(response.Body)
	return string(got)
}

func awaitBody(t *testing.T, url, want string) {
	t.Helper()
	poll.Within(t, time.Minute, url+" has "+want, func() error {
		if got := askNode(t, url, ""); !strings.Contains(got, want) {
			return fmt.Errorf("got %.500s", got)
		}
		return nil
	})
}

func TestAFeatureIsPartOfTheNodeAndTheMesh(t *testing.T) {
	t.Parallel()
	first := testNodeConfig(t, "127.0.0.1")
	a, stopA := startWithMotto(t, first)
	second := testNodeConfig(t, "127.0.0.1")
	second.Node.Name, second.Gossip.Join = "b", []string{a.Gossip}
	b, stopB := startWithMotto(t, second)
	for _, step := range []struct{ path, body, want string }{
		{"/v1/routes", `{"routes": [{"name": "impossible", "respond": {"status": 204}}]}`, "no motto fits"},
		{"/v1/routes", `{"routes": [{"name": "all", "respond": {"status": 204}}]}`, `"version"`},
		{"/v1/features/motto", `{"txet": "onwards"}`, "txet"},
		{"/v1/features/motto", `{"Text": "onwards"}`, "onwards"},
	} {
		if got := askNode(t, a.Admin+step.path, step.body); !strings.Contains(got, step.want) {
			t.Fatalf("%s: got %s, want %q in it", step.body, got, step.want)
		}
	}
	awaitBody(t, b.HTTP, "onwards")
	awaitBody(t, b.Admin+"/metrics", "motto_rules 1\n")
	awaitBody(t, b.Admin+"/v1/features/motto/answers", "2\n")
	stopB()
	stopA()
	a, _ = startWithMotto(t, first)
	awaitBody(t, a.HTTP, "onwards")
}
