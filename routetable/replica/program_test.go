package replica_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable/replica"
)

func TestAProgramChangesOnlyWhatItHasWritten(t *testing.T) {
	t.Parallel()
	s, kubernetes := replica.NewStore("a"), replica.SourceOfProgram("kubernetes")
	apply(t, s, replica.Edit{Spec: body("ours", "other content")})
	apply(t, s, replica.Edit{Spec: spec("x", "y"), Source: kubernetes, Author: kubernetes})
	apply(t, s, replica.Edit{Spec: spec("y", "z"), Source: kubernetes, Author: kubernetes})
	if got := ruleNames(s); !slices.Equal(got, []string{"ours", "y", "z"}) {
		t.Errorf("got %v: what the program left out is still there, or what is not its own has gone", got)
	}
	for owner, name := range map[string]string{"someone else": "ours", "the controller kubernetes": "y"} {
		_, err := s.Prepare(replica.Edit{Spec: spec(name, "new"), Source: replica.SourceOfProgram("nomad")})
		if err == nil || !strings.Contains(err.Error(), "route "+name+" was written by "+owner) || strings.Contains(err.Error(), "route new") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestPeopleLeaveAloneWhatProgramsHaveWritten(t *testing.T) {
	t.Parallel()
	s, kubernetes := replica.NewStore("a"), replica.SourceOfProgram("kubernetes")
	first := apply(t, s, replica.Edit{Spec: spec("old"), Author: "ann"}).Stamp()
	apply(t, s, replica.Edit{Spec: spec("x", "gone"), Source: kubernetes, Author: kubernetes})
	apply(t, s, replica.Edit{Spec: spec("x"), Source: kubernetes, Author: kubernetes})
	apply(t, s, replica.Edit{Spec: spec("new"), Prune: true, Author: "ann"})
	if got := ruleNames(s); !slices.Equal(got, []string{"new", "x"}) {
		t.Errorf("got %v after an edit with prune", got)
	}
	p, err := s.Rollback(first, replica.Edit{Author: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(p); err != nil {
		t.Fatal(err)
	}
	if got := ruleNames(s); !slices.Equal(got, []string{"old", "x"}) {
		t.Errorf("got %v after a rollback", got)
	}
	apply(t, s, replica.Edit{Spec: spec("gone"), Author: "ann"}) // the name is free again
	apply(t, s, replica.Edit{Spec: spec("x"), Source: kubernetes, Author: kubernetes})
	if got := ruleNames(s); !slices.Contains(got, "gone") {
		t.Errorf("got %v: the program has deleted what it no longer owned", got)
	}
}

// Edits of programs push none of people out of the history, and replicas stay equal.
func TestTheHistoryKeepsTheEditsOfPeople(t *testing.T) {
	t.Parallel()
	a, b, kubernetes := replica.NewStore("a"), replica.NewStore("b"), replica.SourceOfProgram("kubernetes")
	const people, programs = 60, 200
	for i := range people {
		apply(t, a, replica.Edit{Spec: spec(fmt.Sprintf("ours-%d", i)), Author: "ann"})
	}
	pull(t, b, a)
	for i := range programs {
		apply(t, b, replica.Edit{Spec: spec(fmt.Sprintf("x-%d", i)), Source: kubernetes, Author: kubernetes})
	}
	pull(t, a, b)
	pull(t, b, a)
	count := 0
	for _, r := range a.History() {
		if r.Author == "ann" {
			count++
		}
	}
	if all := len(a.History()); count != 50 || all != 100 || string(a.Digest()) != string(b.Digest()) {
		t.Errorf("%d edits of people among %d, want 50 of 100; the digests must be equal", count, all)
	}
}
