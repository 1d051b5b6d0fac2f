package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// usesOnly returns an error unless the upstream has exactly these endpoints at p.
func (p *process) usesOnly(endpoints ...*endpoint) error {
	status, err := p.status()
	if err != nil {
		return err
	}
	var got, want []string
	for _, u := range status.Upstreams {
		for _, e := range u.Endpoints {
			got = append(got, e.URL)
		}
	}
	for _, e := range endpoints {
		want = append(want, "http://"+e.addr)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("%s has %v, not %v", p.name, got, want)
	}
	return nil
}

// A service moves: all its endpoints are replaced one by one, as in a rolling update, and no request
// fails. The route table keeps its version.
func TestTheEndpointsOfASetAreReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--routes", w.save("routes.yaml", []byte(`upstreams: [{name: cart, endpoints: [{url: "set+http://cart.shop"}]}]
routes: [{name: all, upstream: cart}]
`)))
	b, c := w.start("b", "--join", a.listen.Gossip), w.start("c", "--join", a.listen.Gossip)
	allSee(t, a, b, c)
	put := func(p *process, endpoints ...*endpoint) {
		t.Helper()
		args := []string{"endpoint-set", "put", "cart.shop", "--admin", p.listen.Admin}
		for _, e := range endpoints {
			args = append(args, e.addr)
		}
		w.run("meshgw", args...)
		promised(t, time.Second, "all nodes use the set", func() error {
			for _, p := range []*process{a, b, c} {
				if err := p.usesOnly(endpoints...); err != nil {
					return err
				}
			}
			return nil
		})
	}
	answersFor(t, "", 503, a, b, c) // nobody has written the set yet
	before, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	endpoints := []*endpoint{startEndpoint(t, 20*time.Millisecond), startEndpoint(t, 20*time.Millisecond)}
	put(b, endpoints...)
	rate := 100
	if full() {
		rate = 1000
	}
	load := startLoad(t, http.MethodPost, "/", rate, a, b, c)
	var gone *endpoint
	for i := range 4 {
		next := startEndpoint(t, 20*time.Millisecond)
		if gone != nil {
			load.awaitAnswers() // the removed endpoint may still have requests
			gone.kill()
		}
		gone, endpoints = endpoints[0], []*endpoint{endpoints[1], next}
		put([]*process{a, b, c}[i%3], endpoints...)
	}
	if results := load.stop(); len(results) == 0 || count(results, failed) > 0 {
		t.Errorf("%d of %d requests failed", count(results, failed), len(results))
	}
	if after, err := b.status(); err != nil || after.Routes.Version != before.Routes.Version {
		t.Errorf("the table has version %d, %v, and had %d", after.Routes.Version, err, before.Routes.Version)
	}

	for _, p := range []*process{a, b, c} {
		p.kill()
	}
	a = w.start("a") // which has taken the last change, alone
	eventually(t, "the set has outlived all nodes", func() error { return a.usesOnly(endpoints...) })
	answersFor(t, "", 200, a)
	w.run("meshgw", "endpoint-set", "remove", "cart.shop", "--admin", a.listen.Admin)
	answersFor(t, "", 503, a)
	if out, err := w.try("meshgw", "endpoint-set", "remove", "cart.shop", "--admin", a.listen.Admin); exitCode(err) != 1 || !strings.Contains(out, "there is none with this name") {
		t.Errorf("removed twice: %v %s", err, out)
	}
}
