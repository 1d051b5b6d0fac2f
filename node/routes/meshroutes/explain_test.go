package meshroutes

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/routetable"
)

// routesOf returns the table of a node with one route, which takes every request.
func routesOf(t *testing.T, node, route string) *routes.Routes {
	t.Helper()
	r, err := routes.Open(routes.Config{
		Node: node, Alone: true, Now: time.Now, Unsupported: func(*routetable.CompiledRoute) []string { return nil },
	}, openTestDir(t), zerolog.Nop())
	if err == nil {
		_, err = r.Apply(t.Context(), []byte("routes: [{name: "+route+", respond: {status: 200}}]"), api.ApplyOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTheMeshExplainsWhereNodesDifferAndWhoIsSilent(t *testing.T) {
	ask := func(b *routes.Routes) func(context.Context, string, []byte) []calls.Result {
		return func(_ context.Context, service string, request []byte) []calls.Result {
			if service != ExplainService {
				t.Errorf("asked for %s", service)
			}
			data, err := b.ServeExplain(request)
			mine, mineErr := routesOf(t, "a", "r").ServeExplain(request)
			return []calls.Result{{Node: "a", Data: mine, Err: mineErr}, {Node: "b", Data: data, Err: err}, {Node: "c", Err: errors.New("no answer")}, {Node: "d", Data: []byte("{")}}
		}
	}
	a := routesOf(t, "a", "r")
	same, err := checkedRoutes{Routes: a, callAll: ask(routesOf(t, "b", "r"))}.ExplainMesh(t.Context(), api.ExplainRequest{URL: "/x"})
	if err != nil || len(same.Answers) != 2 || !same.Agree {
		t.Errorf("%+v, %v", same, err)
	}
	if len(same.Unanswered) != 2 || same.Unanswered[0] != (api.Unanswered{Node: "c", Reason: "no answer"}) || same.Unanswered[1].Node != "d" {
		t.Errorf("%+v", same.Unanswered)
	}
	other, err := checkedRoutes{Routes: a, callAll: ask(routesOf(t, "b", "another"))}.ExplainMesh(t.Context(), api.ExplainRequest{URL: "/x"})
	if err != nil || other.Agree || other.Answers[1].Route != "another" {
		t.Errorf("%+v, %v", other, err)
	}
	for _, q := range []api.ExplainRequest{{URL: "/%zz"}, {URL: "ftp://x/"}, {URL: "/x", Method: "G T"}} {
		if _, err := (checkedRoutes{Routes: a, callAll: nil}).ExplainMesh(t.Context(), q); err == nil {
			t.Errorf("%+v, which no client can ask, was asked about", q)
		}
	}
}

func openTestDir(t *testing.T) *datadir.Dir {
	t.Helper()
	dir, err := datadir.Open(t.TempDir(), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Close)
	return dir
}
