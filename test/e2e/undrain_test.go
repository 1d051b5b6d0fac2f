package e2e

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

const sharedEndpoint = "http://127.0.0.1:1"

// weightedNode is a node whose upstreams shop and search both have sharedEndpoint.
type weightedNode struct {
	*process

	t      *testing.T
	client *api.Client
}

func startWeightedNode(t *testing.T, w *world) weightedNode {
	t.Helper()
	a := w.start("a")
	client, err := api.New(a.listen.Admin, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	return weightedNode{process: a, t: t, client: client}
}

func (n weightedNode) change(table, message string) {
	n.t.Helper()
	if _, err := n.client.Apply(n.t.Context(), []byte(table), api.ApplyOptions{Message: message}); err != nil {
		n.t.Fatal(err)
	}
}

func (n weightedNode) setWeight(upstream string, weight int) {
	n.t.Helper()
	const table = "upstreams: [{name: %s, endpoints: [{url: %q, weight: %d}]}]"
	n.change(fmt.Sprintf(table, upstream, sharedEndpoint, weight), "deploy")
}

// fillHistory makes more changes than the history keeps.
func (n weightedNode) fillHistory() {
	n.t.Helper()
	for i := range 55 {
		n.change(fmt.Sprintf("routes: [{name: other, respond: {status: 200, body: v%d}}]", i), "")
	}
}

func (n weightedNode) wantWeights(shop, search int) {
	n.t.Helper()
	upstreams, err := n.client.Upstreams(n.t.Context())
	got := map[string]int{}
	for _, u := range upstreams {
		got[u.Name] = u.Endpoints[0].Weight
	}
	if want := map[string]int{"shop": shop, "search": search}; err != nil || !maps.Equal(got, want) {
		n.t.Errorf("got the weights %v and %v, want %v", got, err, want)
	}
}

func TestUndrainFindsThePreviousWeightByTheContentOfTheHistory(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	n := startWeightedNode(t, w)
	undrain := func() string {
		return w.run("meshgw", "endpoint", "undrain", sharedEndpoint, "--admin", n.listen.Admin)
	}
	n.setWeight("shop", 5)
	n.setWeight("search", 7)
	n.setWeight("shop", 0)
	n.setWeight("search", 0)
	n.change("routes: [{name: other, respond: {status: 200}}]", "drain "+sharedEndpoint)
	for range 2 { // The second command finds an endpoint that is not drained.
		if out := undrain(); strings.Contains(out, "--weight") {
			t.Errorf("got a warning, although the weights are known:\n%s", out)
		}
		n.wantWeights(5, 7)
	}

	n.setWeight("shop", 0)
	n.fillHistory()
	n.setWeight("search", 0)
	out := undrain()
	if strings.Count(out, "--weight") != 1 || !strings.Contains(out, "previous weight in upstream shop") {
		t.Errorf("want one warning, which names the upstream shop and --weight, got:\n%s", out)
	}
	n.wantWeights(100, 7)
}
