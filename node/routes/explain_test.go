package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

func TestExplainNamesTheClosestRouteFirstThoughAnotherMatches(t *testing.T) {
	spec := &routetable.Spec{Routes: []routetable.Route{
		{Name: "all", Respond: &routetable.Respond{Status: 200}},
		{Name: "elsewhere", Hosts: []string{"b.test"}, Respond: &routetable.Respond{Status: 200}},
		{Name: "post", Match: []routetable.Match{{Path: "/orders", Methods: []string{"POST"}}}, Respond: &routetable.Respond{Status: 200}},
	}}
	table, _ := routetable.Compile(spec)
	r := Routes{node: unstarted{}, trials: unstarted{}}
	r.active.Store(&served{table: table})
	e, err := r.Explain(api.ExplainRequest{URL: "http://a.test/orders"})
	if err != nil || e.Route != "all" || len(e.Near) != 2 || e.Near[0].Route != "post" {
		t.Errorf("%+v, %v", e, err)
	}
}

func TestExplainSaysWhatBecomesOfAnEscapedSlash(t *testing.T) {
	spec := &routetable.Spec{Routes: []routetable.Route{
		{Name: "kept", Match: []routetable.Match{{PathPrefix: "/kept"}}, EncodedSlashes: "keep", Respond: &routetable.Respond{Status: 200}},
		{Name: "all", Respond: &routetable.Respond{Status: 200}},
	}}
	table, _ := routetable.Compile(spec)
	r := Routes{node: unstarted{}, trials: unstarted{}}
	r.active.Store(&served{table: table})
	for url, refused := range map[string]bool{"/kept/a%2fb": false, "/a%2fb": true, "/a": false} {
		e, err := r.Explain(api.ExplainRequest{URL: url})
		if err != nil || strings.Contains(e.Why, "answers 400") != refused {
			t.Errorf("%s: %q, %v", url, e.Why, err)
		}
	}
}

func TestExplainTakesTheHostHeaderFromTheURL(t *testing.T) {
	for want, q := range map[string]api.ExplainRequest{
		"a.test:8080": {URL: "http://a.test:8080/"},
		"b.test":      {URL: "http://a.test/", Headers: []string{"host: b.test"}},
		"":            {URL: "/"},
	} {
		request, err := requestOf(q)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := request.Fields.Header("host"); string(got) != want || ok != (want != "") {
			t.Errorf("%+v: got %q and %t, want %q", q, got, ok, want)
		}
	}
}
