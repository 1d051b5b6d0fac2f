package cache_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/saved"
)

func TestAPurgeRemovesExactlyWhatItNames(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		with(oneMinute, "Cache-Tag: all, tag"+r.URL.Path, "Surrogate-Key: all key"+r.URL.Path)(w, r)
	})
	urls := []string{"a.test/p", "a.test/p?q=1", "a.test/p/1", "b.test/p", "a.test/x"}
	misses := func() (missed []string) {
		for _, u := range urls {
			if a := g.send("GET", u[len("a.test"):], "Host: "+u[:len("a.test")]); a.header.Get("Age") == "" {
				missed = append(missed, u)
			}
		}
		return missed
	}
	misses()
	for _, c := range []struct {
		ask  api.PurgeRequest
		want string
	}{
		{api.PurgeRequest{URLs: []string{"/p"}}, "a.test/p b.test/p"},
		{api.PurgeRequest{URLs: []string{"/%70?q=1"}}, "a.test/p?q=1"},
		{api.PurgeRequest{URLs: []string{"https://B.test:8443/p"}}, "b.test/p"},
		{api.PurgeRequest{Prefixes: []string{"http://a.test/p"}}, "a.test/p a.test/p?q=1 a.test/p/1"},
		{api.PurgeRequest{Prefixes: []string{"http://a.test/p?"}}, "a.test/p a.test/p?q=1"},
		{api.PurgeRequest{Prefixes: []string{"/p"}}, "a.test/p a.test/p?q=1 a.test/p/1 b.test/p"},
		{api.PurgeRequest{Tags: []string{"tag/p/1", "key/x"}}, "a.test/p/1 a.test/x"},
		{api.PurgeRequest{Tags: []string{"tag"}, Prefixes: []string{"http://a.test.example/"}}, ""},
		{api.PurgeRequest{}, strings.Join(urls, " ")},
	} {
		g.purge(c.ask)
		equal(t, fmt.Sprintf("misses after %+v", c.ask), strings.Join(misses(), " "), c.want)
	}
}

func TestAnInvalidPurgeIsRejected(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	g.expect("fwd=miss", "/")
	for want, ask := range map[string]api.PurgeRequest{
		`no route named "shops"`:       {Route: "shops"},
		"url: expected a path":         {Route: "shop", URLs: []string{"products"}},
		"prefix: expected a path":      {Route: "shop", Prefixes: []string{""}},
		"prefix: expected no wildcard": {Route: "shop", Prefixes: []string{"/*"}},
		"tag: expected one tag":        {Route: "shop", Tags: []string{"a,b"}},
		"wait: expected all":           {Route: "shop", Wait: "some"},
		"expected at most 100":         {Route: "shop", Tags: make([]string, 101)},
	} {
		if err := g.tryPurge(ask); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q in it", err, want)
		}
	}
	g.expect("hit", "/")
}

func TestOnlyANodeThatMissedSummarizedPurgesEmptiesTheRoute(t *testing.T) {
	writer, near, away := start(t, plain, with(oneMinute)), start(t, plain, with(oneMinute)), start(t, plain, with(oneMinute))
	for _, g := range []*gateway{writer, near, away} {
		g.expect("fwd=miss", "/kept", "Host: shop")
	}
	state := writer.feature.States[0].State
	for i := range 520 {
		writer.purge(api.PurgeRequest{Tags: []string{fmt.Sprint(i)}})
		change, _ := state.Changes(1 << 20)
		must(t, near.feature.States[0].State.Merge(change))
	}
	if count, _ := state.(*saved.Map).Values().Size(); count > 300 {
		t.Errorf("the state has %d purges, want about half of 520", count)
	}
	all, err := state.Delta(nil)
	must(t, err)
	must(t, away.feature.States[0].State.Merge(all))
	writer.expect("hit", "/kept", "Host: shop")
	near.expect("hit", "/kept", "Host: shop")
	away.expect("fwd=miss", "/kept", "Host: shop")
	must(t, away.feature.States[0].State.Merge(all))
	away.expect("hit", "/kept", "Host: shop")
}

func TestASummaryThatArrivesAfterTheDeletionsRemovesNothing(t *testing.T) {
	writer, other := start(t, plain, with(oneMinute)), start(t, plain, with(oneMinute))
	other.expect("fwd=miss", "/kept")
	from, to := writer.feature.States[0].State, other.feature.States[0].State
	for i := range 520 {
		writer.purge(api.PurgeRequest{Tags: []string{fmt.Sprint(i)}})
		for more := true; more; { // as gossip does, with packets that are too small for a summary
			change, oversized := from.Changes(1250)
			must(t, to.Merge(change))
			more = change != nil || oversized
		}
	}
	summary, err := from.Delta(to.Digest())
	must(t, err)
	must(t, to.Merge(summary))
	equal(t, "the summary came last", strings.Contains(string(summary), "replaces"), true)
	other.expect("hit", "/kept")
}

func TestManyPurgesThatArriveTogetherRemoveOnlyWhatTheyName(t *testing.T) {
	writer, other := start(t, plain, with(oneMinute)), start(t, plain, with(oneMinute))
	want := map[string]string{"/kept": "hit", "/url/4/100": "hit", "/url/4/49": "fwd=miss", "/prefix/2/1z": "fwd=miss", "/prefix/2/z": "hit"}
	for target := range want {
		other.expect("fwd=miss", target)
	}
	for i := range 5 {
		var ask api.PurgeRequest
		for j := range 50 {
			ask.URLs = append(ask.URLs, fmt.Sprintf("/url/%d/%d", i, j))
			ask.Prefixes = append(ask.Prefixes, fmt.Sprintf("/prefix/%d/%d", i, j))
		}
		writer.purge(ask)
	}
	all, err := writer.feature.States[0].State.Delta(nil)
	must(t, err)
	must(t, other.feature.States[0].State.Merge(all))
	for target, status := range want {
		other.expect(status, target)
	}
}

func TestPurgesAndWritesRemoveEverySpellingOfAURL(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	urls := [][]string{
		{"/ann@example.com", "/ann%40example.com", "/%61nn%40example%2ecom"},
		{"/a:b+c,(d)", "/a%3Ab%2bc%2C%28d%29"},
		{"/?q=a+b&to=/x:y&l[]=%C3%BC", "/?q=a%20b&to=%2Fx%3Ay&l%5B%5D=%c3%bc"},
		{"/s?a=1&b"},
		{"/s?a=1%26b"},
		{"/s%3Fa=1&b"},
	}
	misses := func() (missed []string) {
		for _, target := range slices.Concat(urls...) {
			if g.send("GET", target).header.Get("Age") == "" {
				missed = append(missed, target)
			}
		}
		return missed
	}
	misses()
	for _, spellings := range urls {
		for _, target := range spellings {
			for how, remove := range map[string]func(){
				"url":    func() { g.purge(api.PurgeRequest{URLs: []string{target}}) },
				"prefix": func() { g.purge(api.PurgeRequest{Prefixes: []string{target}}) },
				"PUT":    func() { g.send("PUT", target) },
			} {
				remove()
				equal(t, "misses after "+how+" "+target, fmt.Sprint(misses()), fmt.Sprint(spellings))
			}
		}
	}
}

func TestAPurgeRemovesTheResponseToARequestThatWasHandedOver(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	g.publish(`"routes": [{"name": "rest", "upstream": "a"},
		{"name": "shop", "upstream": "a", "cache": {}, "match": [{"path_prefix": "/search"}], "allow": {"cidrs": ["127.0.0.0/8"]}}]`)
	const link = "/search;q=shoes/a%3Bb/page;n=2?lang=de"
	g.expect("fwd=miss", "/search/other")
	g.expect("fwd=miss", link)
	for _, ask := range []api.PurgeRequest{
		{URLs: []string{link}},
		{URLs: []string{"/search/a%3Bb/page?lang=de"}},
		{Prefixes: []string{"/search;q=shoes/a%3Bb/page;n="}},
	} {
		g.expect("hit", link)
		ask.Route = "shop"
		result, err := g.Admin("cache", "POST /purge", ask)
		must(t, err)
		equal(t, fmt.Sprintf("warnings about %+v", ask), strings.Join(result.(api.Purge).Warnings, "\n"), "")
		g.expect("fwd=miss", link)
	}
	g.expect("hit", "/search/other")
}

func TestAPurgeThatCanNeverMatchGetsAWarning(t *testing.T) {
	g := start(t, website+`, "hosts": ["*.shop.test"], "match": [{"path_prefix": "/api"}, {"path": "/a@b"}, {"path_regex": "/v[0-9]/.*"}]`, with(oneMinute))
	for _, c := range []struct{ url, prefix, want string }{
		{url: "https://www.shop.test/api/x?utm_source=mail"},
		{url: "/api", prefix: "/"},
		{url: "/a%40b", prefix: "/ap"},
		{url: "/v1/x", prefix: "/v2"},
		{url: "https://other.test/api", want: "does not serve this host"},
		{url: "/products", want: "does not serve this path"},
		{url: "/apis", want: "does not serve this path"},
		{url: "/vx/1", want: "does not serve this path"},
		{prefix: "/products", want: "does not serve this path"},
		{prefix: "/api?utm_source=", want: "parameter that the route ignores"},
		{url: "/api/*", want: "literal asterisk"},
	} {
		result, err := g.Admin("cache", "POST /purge", api.PurgeRequest{Route: "shop", URLs: strings.Fields(c.url), Prefixes: strings.Fields(c.prefix)})
		must(t, err)
		got := strings.Join(result.(api.Purge).Warnings, "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%+v: got the warnings %q", c, got)
		}
	}
}

func TestAPurgeKeepsTheSpellingThatOlderNodesCompare(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	g.purge(api.PurgeRequest{URLs: []string{"https://Shop.test//%61nn%40b%2c@/[ü]?q=%7e"}})
	state, err := g.feature.States[0].State.Delta(nil)
	must(t, err)
	if want := `"urls":["shop.test/ann%40b%2C@/%5B%C3%BC%5D?q=%7e"]`; !strings.Contains(string(state), want) {
		t.Errorf("got the state %q, want %s in it", state, want)
	}
}
