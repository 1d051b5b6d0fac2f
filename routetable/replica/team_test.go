package replica_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// withTeams returns a store in which each team has the area /NAME.
func withTeams(t require, names ...string) *replica.Store {
	s := replica.NewStore("a")
	all := new(routetable.Spec)
	for _, name := range names {
		all.Add(&routetable.Team{Name: name, Areas: []routetable.Area{{PathPrefixes: []string{"/" + name}}}})
	}
	apply(t, s, replica.Edit{Spec: all, Author: "ops"})
	return s
}

// editOfTeam replaces all routes of a team with n routes that respond with text.
func editOfTeam(team string, n int, text string) replica.Edit {
	all := new(routetable.Spec)
	for i := range n {
		all.Add(&routetable.Route{
			Name:    fmt.Sprintf("%s.r%d", team, i),
			Match:   []routetable.Match{{PathPrefix: fmt.Sprintf("/%s/r%d", team, i)}},
			Respond: &routetable.Respond{Status: 200, Body: text},
		})
	}
	return replica.Edit{Spec: all, Team: team, Prune: true, Author: "ci@192.0.2.1"}
}

func TestABusyTeamDisplacesNoHistoryOfOthers(t *testing.T) {
	s := withTeams(t, "quiet", "busy")
	first := apply(t, s, editOfTeam("quiet", 1, "first")).Stamp()
	var last *replica.PreparedEdit
	for i := range 60 {
		last = apply(t, s, editOfTeam("busy", 1, fmt.Sprint(i)))
	}
	changes := map[string]int{}
	for _, r := range s.History() {
		changes[r.Team+" "+r.Author]++
	}
	if got, want := fmt.Sprint(changes), "map[ ops:1 busy ci@192.0.2.1:10 quiet ci@192.0.2.1:1]"; got != want {
		t.Errorf("the history has %s, want %s", got, want)
	}
	if _, err := s.Undo(last.Stamp(), replica.Edit{Team: "quiet"}); !errors.Is(err, replica.ErrOfOthers) {
		t.Errorf("the undo of another team's version: got %v", err)
	}
	if old, err := s.TeamSpec("quiet", first); err != nil || len(old.Routes) != 1 {
		t.Errorf("the team's earlier version: got %v, %v", old, err)
	}
	if p, err := s.Undo(first, replica.Edit{Team: "quiet"}); err != nil || len(p.Diff()) != 1 {
		t.Errorf("the undo of the team's own version: %v", err)
	}
}

func TestTeamsWithSimilarNamesKeepEverythingInAMerge(t *testing.T) {
	a := withTeams(t, "test", "test-foo")
	b := clone(t, a, "b")
	for i := range 12 {
		apply(t, a, editOfTeam("test", 2, fmt.Sprint(i)))
		apply(t, b, editOfTeam("test-foo", 3, fmt.Sprint(i)))
	}
	pull(t, a, b)
	pull(t, b, a)
	if got := len(a.Spec().Routes); got != 5 || !bytes.Equal(a.Digest(), b.Digest()) {
		t.Errorf("got %d routes, want 5 and equal replicas", got)
	}
}

func TestATeamHasBounds(t *testing.T) {
	s := withTeams(t, "big")
	for _, e := range []replica.Edit{editOfTeam("big", 1001, ""), editOfTeam("big", 20, strings.Repeat("x", 60<<10))} {
		for _, e.Team = range []string{"big", ""} {
			e.Prune = false
			if _, err := s.Prepare(e); err == nil || !strings.Contains(err.Error(), "up to 1000 with 1 MiB") {
				t.Errorf("written by %q: got %v", e.Team, err)
			}
		}
	}
	apply(t, s, editOfTeam("big", 1000, ""))
}

func TestOperatorsBreakATeamsRouteOnlyByChangingWhatTheTeamMayDo(t *testing.T) {
	const refused, accepted = true, false
	withoutUpstream := func(all *routetable.Spec) { all.Upstreams = nil }
	for name, c := range map[string]struct {
		edit      func(*routetable.Spec)
		isRefused bool
	}{
		"delete an upstream in use": {withoutUpstream, refused},
		"delete it and declare another team": {func(all *routetable.Spec) {
			withoutUpstream(all)
			all.Add(&routetable.Team{Name: "other"})
		}, refused},
		"delete it with its grant": {func(all *routetable.Spec) {
			withoutUpstream(all)
			all.Teams[0].Uses = nil
		}, accepted},
		"move the area": {func(all *routetable.Spec) {
			all.Teams[0].Areas[0].PathPrefixes = []string{"/x"}
		}, accepted},
		"remove the team": {func(all *routetable.Spec) { all.Teams = nil }, accepted},
	} {
		for _, hasTeamsRoutes := range []bool{true, false} {
			s := withTeams(t, "orders")
			platform := s.Spec()
			platform.Teams[0].Uses = []string{"upstream/users"}
			endpoints := []routetable.Endpoint{{URL: "http://192.0.2.1"}}
			platform.Add(&routetable.Upstream{Name: "users", Endpoints: endpoints})
			apply(t, s, replica.Edit{Spec: platform})
			own := editOfTeam("orders", 1, "")
			own.Spec.Routes[0].Respond = nil
			own.Spec.Routes[0].Upstream = "users"
			apply(t, s, own)

			all := s.Spec()
			if !hasTeamsRoutes {
				all.Routes = nil
			}
			c.edit(all)
			p, err := s.Prepare(replica.Edit{Spec: all, Prune: true})
			if (err != nil) != c.isRefused {
				t.Errorf("%s, with the team's routes: %t: got the error %v", name, hasTeamsRoutes, err)
			}
			if err != nil {
				continue
			}
			if err := s.Commit(p); err != nil {
				t.Fatal(err)
			}
			if _, err := s.Prepare(replica.Edit{Spec: s.Spec(), Prune: true}); err != nil {
				t.Errorf("%s: the export with the broken route: %v", name, err)
			}
		}
	}
}

// BenchmarkOneTeamsApply changes one of a team's 25 routes, and encodes the snapshot that a node would save.
func BenchmarkOneTeamsApply(b *testing.B) {
	for _, n := range []int{5, 200} {
		b.Run(fmt.Sprint(n, " teams"), func(b *testing.B) {
			var names []string
			for i := range n {
				names = append(names, fmt.Sprint("t", i))
			}
			s := withTeams(b, names...)
			for _, name := range names {
				apply(b, s, editOfTeam(name, 25, ""))
			}
			for i := 0; b.Loop(); i++ {
				e := editOfTeam("t1", 25, "")
				e.Spec.Routes[0].Respond.Body = fmt.Sprint(i)
				p, err := s.Prepare(e)
				if err != nil || len(p.Snapshot()) == 0 || s.Commit(p) != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
