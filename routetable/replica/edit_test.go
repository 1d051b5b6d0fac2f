package replica_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/test/tabletest"
)

func TestAFileTakesWhatIsNobodysAndLeavesWhatIsAnothers(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, replica.Edit{Spec: spec("x")})
	if p := apply(t, s, replica.Edit{Spec: spec("x"), Source: "one"}); p.NoChange() {
		t.Error("the file did not take what was nobody's")
	}
	if p := apply(t, s, replica.Edit{Spec: spec("x"), Source: "two"}); !p.NoChange() {
		t.Error("the same content under another name made a version")
	}
	apply(t, s, replica.Edit{Source: "two"})
	if got := ruleNames(s); len(got) != 1 {
		t.Errorf("got %v: a file deleted what another owns", got)
	}
	apply(t, s, replica.Edit{Source: "one"})
	if got := ruleNames(s); len(got) != 0 {
		t.Errorf("got %v: what was removed from the file is still there", got)
	}
}

func TestAnEditLeavesTheRulesOfOtherRoutesAsTheyAre(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, replica.Edit{Spec: tabletest.Big(1000)})
	before := s.Table()
	apply(t, s, replica.Edit{Spec: spec("a-new-one", "route-00007"), Delete: []string{"route/route-00500"}})
	kept := 0
	for _, r := range s.Table().CompiledRoutes() {
		if before.CompiledRoute(r.Name) == r {
			kept++
		}
	}
	if kept != 998 {
		t.Errorf("%d of 998 rules were kept", kept)
	}
}

func TestAPartOfAFileChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, replica.Edit{Spec: spec("x", "y", "z"), Source: "one"})
	apply(t, s, replica.Edit{Spec: spec("w"), Source: "one", Part: true, Delete: []string{"route/x", "route/gone"}})
	if got := ruleNames(s); !slices.Equal(got, []string{"w", "y", "z"}) {
		t.Errorf("got %v, want w, y and z", got)
	}
}

func TestWhateverIsSaidOfAnEditIsReadByOthers(t *testing.T) {
	t.Parallel()
	a, b := replica.NewStore("a"), replica.NewStore("b")
	apply(t, a, replica.Edit{Spec: spec("x"), Source: "/\xff.yaml", Author: "\xfeann", Message: "gr\xfc\xdfe"})
	apply(t, a, replica.Edit{Spec: spec("y")})
	p, err := a.Rollback(crdt.Stamp{Version: 1}, replica.Edit{Author: "bob", Message: "zur\xfcck"})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Commit(p); err != nil {
		t.Fatal(err)
	}
	pull(t, b, a)
	if got := b.History(); len(got) != 3 || got[0].Message != "zur\ufffdck" {
		t.Errorf("got %+v", got)
	}
	if _, err := a.Rollback(crdt.Stamp{Version: 2}, replica.Edit{Message: strings.Repeat("x", 5000)}); err == nil {
		t.Error("a message that others refuse is taken")
	}
}
