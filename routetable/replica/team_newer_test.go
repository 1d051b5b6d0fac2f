package replica_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// teamBesideCatchAll returns a store with the area /a, the team's route for /a/r0, and a route for everything else.
func teamBesideCatchAll(t *testing.T) *replica.Store {
	t.Helper()
	s := withTeams(t, "a")
	all := routetable.Route{Name: "all", Respond: &routetable.Respond{Status: 204}}
	apply(t, s, replica.Edit{Spec: &routetable.Spec{Routes: []routetable.Route{all}}})
	apply(t, s, editOfTeam("a", 1, "text"))
	return s
}

func routeAt(s *replica.Store, path string) *routetable.CompiledRoute {
	request := routetable.Request{Method: []byte("GET"), Host: []byte("a"), Path: []byte(path), Fields: noFields{}}
	hit, _ := s.Table().Match(&request)
	return hit.Rule
}

func TestADeclarationOfANewerReleaseKeepsItsAreasClosed(t *testing.T) {
	t.Parallel()
	s := teamBesideCatchAll(t)
	const newer = `{"name":"a","areas":[{"path_prefixes":["/a"],"moon":"full"}]}`
	if err := s.Merge(forgeKind(9, 0, routetable.KindTeam, "a", newer)); err != nil {
		t.Fatal(err)
	}
	for _, node := range []*replica.Store{s, clone(t, s, "b")} {
		for path, want := range map[string]int{"/a/r0": 503, "/a/other": 404, "/b": 204} {
			got := 404
			if route := routeAt(node, path); route != nil {
				got = route.Spec.Respond.Status
			}
			if got != want {
				t.Errorf("%s: got %d, want %d", path, got, want)
			}
		}
	}
}

func TestAnAreasNewGuardAppliesWhileTheTableStays(t *testing.T) {
	t.Parallel()
	s := teamBesideCatchAll(t)
	const unclear = `{"name":"inner","match":[{"path_prefix":"/inner","moon":"full"}],"respond":{"status":200}}`
	if err := s.Merge(forge(9, 0, "inner", unclear)); err != nil {
		t.Fatal(err)
	}
	guarded := new(routetable.Spec)
	guarded.Add(&routetable.Team{Name: "a", Areas: []routetable.Area{
		{PathPrefixes: []string{"/a"}, Auth: []routetable.Auth{{APIKey: new(routetable.APIKey)}}},
	}})
	apply(t, s, replica.Edit{Spec: guarded})
	if route := routeAt(s, "/a/r0"); route == nil || len(route.Auth) != 1 {
		t.Error("the team's route lacks the new guard of its area")
	}
}
