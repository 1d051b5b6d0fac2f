package main

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

type noFields struct{}

func (noFields) Header(name string) ([]byte, bool) {
	if name == "cookie" {
		return []byte("a=1"), true
	}
	return []byte("1"), true
}
func (noFields) Query(string) ([]byte, bool) { return []byte("1"), true }

func TestExplainSaysWhichRouteWinsAndWhy(t *testing.T) {
	one := []routetable.NameValue{{Name: "x", Value: "1"}}
	for want, c := range map[string]struct {
		winner, loser routetable.Route
		laterBy       uint64 // how many versions after the winner the loser was changed
	}{
		"its host is more exact":                     {winner: routetable.Route{Hosts: []string{"a.io"}}},
		"its path is more exact":                     {winner: routetable.Route{Match: []routetable.Match{{Path: "/v1/x"}}}},
		"its path_prefix is longer":                  {winner: routetable.Route{Match: []routetable.Match{{PathPrefix: "/v1"}}}},
		"its path_regex begins with more fixed text": {winner: routetable.Route{Match: []routetable.Match{{PathRegex: "/v1/.*"}}}, loser: routetable.Route{Match: []routetable.Match{{PathRegex: "/v.*"}}}},
		"its path_regex is longer":                   {winner: routetable.Route{Match: []routetable.Match{{PathRegex: "/v.*x"}}}, loser: routetable.Route{Match: []routetable.Match{{PathRegex: "/v.*"}}}},
		"it names methods":                           {winner: routetable.Route{Match: []routetable.Match{{Methods: []string{"GET"}}}}},
		"it names more headers":                      {winner: routetable.Route{Match: []routetable.Match{{Headers: one}}}},
		"it names more query parameters":             {winner: routetable.Route{Match: []routetable.Match{{Query: one}}}},
		"it names more cookies":                      {winner: routetable.Route{Match: []routetable.Match{{Cookies: []routetable.NameValue{{Name: "a", Value: "1"}}}}}},
		"it was last changed in an earlier version":  {laterBy: 1},
		"its name sorts first":                       {},
		"its created is earlier, or not set":         {loser: routetable.Route{Created: "2026-01-31T12:00:00Z"}},
	} {
		c.winner.Name, c.loser.Name = "a", "b"
		c.winner.Respond, c.loser.Respond = &routetable.Respond{Status: 200}, &routetable.Respond{Status: 200}
		empty, _ := routetable.Compile(&routetable.Spec{})
		last := crdt.Stamp{Version: 1 + c.laterBy, Node: "a"}
		table := empty.Recompile(routetable.Objects{
			Routes: []*routetable.Route{&c.winner, &c.loser}, Stamps: []crdt.Stamp{{Version: 1, Node: "a"}, last},
		}, last, "")
		e := routetable.Explain(table, &routetable.Request{Listener: "http", Method: []byte("GET"), Host: []byte("a.io"), Path: []byte("/v1/x"), Fields: noFields{}})
		if len(e.Near) != 1 {
			t.Fatalf("%s: got %+v", want, e)
		}
		var b strings.Builder
		printExplanation(&b, api.Explanation{Route: e.Route, Near: []api.NearbyRoute{{Route: e.Near[0].Route, Why: e.Near[0].Lost}}}, nil)
		if line := "almost: b: also matches, but a wins: " + want + "\n"; !strings.Contains(b.String(), line) {
			t.Errorf("got %s\nwant %s", b.String(), line)
		}
	}
}

func TestExplainNamesAnotherEntryOfTheSameRoute(t *testing.T) {
	got := nearbyReason("a", api.NearbyRoute{Route: "a", Why: "the earlier place in the route"})
	if want := "another entry of the route wins: it comes first"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
