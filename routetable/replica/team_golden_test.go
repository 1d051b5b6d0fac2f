package replica_test

import (
	"maps"
	"os"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// The sample never changes. It has the team orders with a guarded area and three objects, and a route of a removed team.
func TestTheFirstSnapshotWithTeamsOpensCompletely(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/0.11.0-teams.snapshot")
	if err != nil {
		t.Fatal(err)
	}
	s := replica.NewStore("node-b")
	if err = s.Restore(data); err != nil {
		t.Fatal(err)
	}
	hit, ok := s.Table().Match(&routetable.Request{Method: []byte("GET"), Host: []byte("api.test"), Path: []byte("/orders")})
	if !ok || hit.Rule.Name != "orders.api" || hit.Rule.Broken != "" || len(hit.Rule.Allow) != 1 || len(hit.Rule.Limits) != 2 {
		t.Errorf("got the route %+v, want orders.api with the guards of its area", hit.Rule)
	}
	if own := s.TeamHistory("orders"); len(own) != 2 || own[0].Author != "ci" {
		t.Errorf("got the history %+v", own)
	}
	if s.IsPruned(routetable.ParseID("upstream/orders.api"), "") || !s.IsPruned(routetable.ParseID("limit/orders.own"), "orders") {
		t.Error("the objects have lost their owner")
	}
	if got := s.RemovedTeams(); !maps.Equal(got, map[string]int{"gone": 1}) {
		t.Errorf("got the removed teams %v", got)
	}
}
