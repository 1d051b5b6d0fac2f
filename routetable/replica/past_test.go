package replica_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// byProgram returns the edit by which the program nomad writes these objects.
func byProgram(objects *routetable.Spec) replica.Edit {
	nomad := replica.SourceOfProgram("nomad")
	return replica.Edit{Spec: objects, Source: nomad, Author: nomad}
}

// commit returns a function that commits the result of Rollback or Undo.
func commit(t require, s *replica.Store) func(*replica.PreparedEdit, error) *replica.PreparedEdit {
	return func(p *replica.PreparedEdit, err error) *replica.PreparedEdit {
		t.Helper()
		if err == nil {
			err = s.Commit(p)
		}
		if err != nil {
			t.Fatalf("got %v", err)
		}
		return p
	}
}

// bodies returns the body of each route whose name has this prefix.
func bodies(s *routetable.Spec, prefix string) map[string]string {
	all := map[string]string{}
	for _, r := range s.Routes {
		if strings.HasPrefix(r.Name, prefix) {
			all[r.Name] = r.Respond.Body
		}
	}
	return all
}

func TestEveryListedVersionIsExactOrTooOld(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s, tables := replica.NewStore("a"), map[crdt.Stamp]*routetable.Spec{}
		for range rapid.IntRange(1, 4).Draw(t, "bursts") {
			isProgram, names := rapid.Bool().Draw(t, "program"), rapid.IntRange(1, 4).Draw(t, "names")
			for i := range rapid.SampledFrom([]int{1, 3, 52}).Draw(t, "edits") {
				name, text := fmt.Sprint("ours-", i%names), fmt.Sprint(len(tables))
				e := replica.Edit{Spec: body(name, text), Author: "ann", Prune: i%7 == 6}
				if isProgram {
					e = byProgram(body(fmt.Sprint("theirs-", i%names), text))
				}
				stamp := apply(t, s, e).Stamp()
				tables[stamp] = s.Spec()
			}
		}
		history := s.History()
		for i, r := range history {
			isComplete := history[0].Stamp.Version-r.Stamp.Version == uint64(i)
			got, err := s.SpecAt(r.Stamp)
			if err != nil && (isComplete || !errors.Is(err, replica.ErrTooOld)) {
				t.Fatalf("version %s: %v", r.Stamp, err)
			}
			if want := bodies(tables[r.Stamp], ""); err == nil && !maps.Equal(bodies(got, ""), want) {
				t.Fatalf("version %s: got %v, want %v", r.Stamp, bodies(got, ""), want)
			}
		}
		target := rapid.SampledFrom(history).Draw(t, "target")
		theirs := bodies(s.Spec(), "theirs")
		p, err := s.Rollback(target.Stamp, replica.Edit{Author: "ann"})
		if errors.Is(err, replica.ErrTooOld) && target.Author != "ann" {
			return
		}
		commit(t, s)(p, err)
		want := bodies(tables[target.Stamp], "ours")
		maps.Copy(want, theirs)
		if !maps.Equal(bodies(s.Spec(), ""), want) {
			t.Fatalf("rollback to %s: got %v, want %v", target.Stamp, bodies(s.Spec(), ""), want)
		}
	})
}

func TestAVersionIsTooOldIfLaterDeletionsAreForgotten(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, replica.Edit{Spec: spec("gone"), Author: "ann"})
	version := apply(t, s, byProgram(spec("theirs"))).Stamp()
	var many []string
	for i := range 10_001 { // more than there are tombstones
		many = append(many, fmt.Sprint("r", i))
	}
	apply(t, s, replica.Edit{Spec: spec(many...), Prune: true, Author: "ann"})
	apply(t, s, replica.Edit{Prune: true, Author: "ann"})
	if then, err := s.SpecAt(version); err != nil || len(then.Routes) != 2 {
		t.Fatalf("got %v while the history is complete", err)
	}
	for i := range 50 {
		apply(t, s, replica.Edit{Spec: body("ours", fmt.Sprint(i)), Author: "ann"})
	}
	_, errShow := s.SpecAt(version)
	_, errRollback := s.Rollback(version, replica.Edit{})
	if !errors.Is(errShow, replica.ErrTooOld) || !errors.Is(errRollback, replica.ErrTooOld) {
		t.Errorf("got %v and %v, want that the version is too old", errShow, errRollback)
	}
}

func TestAVersionIsTooOldIfTheOtherSideOfAPartitionHidesALostWrite(t *testing.T) {
	t.Parallel()
	a, b := replica.NewStore("a"), replica.NewStore("b")
	apply(t, a, replica.Edit{Spec: body("shop", "first")})
	pull(t, b, a)
	apply(t, a, replica.Edit{Spec: body("shop", "of a")})
	var version crdt.Stamp
	for i := range 30 {
		version = apply(t, a, replica.Edit{Spec: body("a", fmt.Sprint(i))}).Stamp()
		apply(t, b, replica.Edit{Spec: body("b", fmt.Sprint(i))})
	}
	apply(t, b, replica.Edit{Spec: body("shop", "of b")})
	pull(t, a, b)
	if then, err := a.SpecAt(version); !errors.Is(err, replica.ErrTooOld) {
		t.Errorf("got %v and %v, although the history no longer has the content of shop", then, err)
	}
}

func TestRollbackFollowsANameThatChangedItsOwner(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, byProgram(spec("was-theirs")))
	version := apply(t, s, replica.Edit{Spec: spec("lent", "taken")}).Stamp()
	apply(t, s, replica.Edit{Prune: true})
	apply(t, s, byProgram(spec("lent", "taken")))
	apply(t, s, byProgram(spec("taken")))
	apply(t, s, replica.Edit{Spec: spec("was-theirs")})
	p := commit(t, s)(s.Rollback(version, replica.Edit{}))
	if got := ruleNames(s); !slices.Equal(got, []string{"lent", "taken"}) {
		t.Errorf("got %v", got)
	}
	if got := p.Warnings(); len(got) != 1 || !strings.Contains(got[0].Message, "route taken was not restored") {
		t.Errorf("got the warnings %v", got)
	}
}

func TestUndoGivesADeletedObjectBackToItsProgram(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, byProgram(spec("cart", "shop")))
	version := apply(t, s, byProgram(spec("shop"))).Stamp()
	commit(t, s)(s.Undo(version, replica.Edit{Author: "ann"}))
	if got := ruleNames(s); !slices.Equal(got, []string{"cart", "shop"}) {
		t.Errorf("got %v after the undo", got)
	}
	apply(t, s, byProgram(body("cart", "new")))
	_, err := s.Undo(version, replica.Edit{})
	if again, ok := errors.AsType[*replica.ChangedAgainError](err); !ok || len(again.Objects) != 1 {
		t.Errorf("got %v for an object that was changed again", err)
	}
}

func TestAnEditOfARouteFileDoesNotTakeAnObjectFromItsProgram(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, byProgram(body("cart", "broken")))
	apply(t, s, replica.Edit{Spec: body("cart", "fixed"), Source: "/etc/routes.yaml", Part: true})
	apply(t, s, byProgram(body("cart", "next")))
	if got := bodies(s.Spec(), "")["cart"]; got != "next" {
		t.Errorf("got %q", got)
	}
}

func TestTakingTheNameOfAProgramsDeletedObjectWarns(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, byProgram(spec("cart", "shop")))
	apply(t, s, byProgram(spec("shop")))
	got := apply(t, s, replica.Edit{Spec: spec("cart", "ours")}).Warnings()
	if len(got) != 1 || !strings.Contains(got[0].Message, "route cart belonged to the controller nomad") {
		t.Errorf("got the warnings %v", got)
	}
}

func TestTheLastWriteOfAProgramOutlastsTheHistory(t *testing.T) {
	t.Parallel()
	s, other, busy := replica.NewStore("a"), replica.NewStore("b"), replica.SourceOfProgram("busy")
	e := byProgram(spec("cart"))
	e.At = time.UnixMilli(5000)
	apply(t, s, e)
	apply(t, s, replica.Edit{Spec: body("cart", "fixed"), Author: "ann", At: time.UnixMilli(6000)})
	for i := range 60 {
		apply(t, s, replica.Edit{Spec: body("x", fmt.Sprint(i)), Source: busy, Author: busy, At: time.UnixMilli(7000)})
	}
	pull(t, other, s)
	want := []replica.Source{{Name: "busy", Objects: 1, WrittenAt: time.UnixMilli(7000).UTC()}, {Name: "nomad", Objects: 1, WrittenAt: e.At.UTC()}}
	if got := other.Programs(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	apply(t, s, byProgram(nil))
	if got := s.Programs(); !slices.Equal(got, want[:1]) {
		t.Errorf("got %v after the objects of nomad were deleted", got)
	}
}
