package replica_test

import (
	"reflect"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

func TestASpecWithOwnersRestoresThem(t *testing.T) {
	t.Parallel()
	old := replica.NewStore("old")
	apply(t, old, replica.Edit{Spec: spec("ours")})
	apply(t, old, replica.Edit{Spec: spec("theirs"), Source: replica.SourceOfProgram("shop")})
	backup := old.SpecWithOwners()
	for name, earlier := range map[string]replica.Edit{
		"an empty table":           {},
		"a restore without owners": {Spec: old.Spec()},
		"a watched file":           {Spec: old.Spec(), Source: "/routes.yaml"},
	} {
		restored := replica.NewStore("new")
		apply(t, restored, earlier)
		apply(t, restored, replica.Edit{Spec: backup})
		want := []routetable.Owner{{Source: "shop", Objects: []string{"route/theirs"}}}
		if got := restored.SpecWithOwners().Owners; !reflect.DeepEqual(got, want) || restored.Table().CompiledRoute("theirs").Program() != "shop" {
			t.Errorf("after %s: got the owners %v, want %v", name, got, want)
		}
	}
}

func TestAListOfOwnersTakesNothingFromAProgram(t *testing.T) {
	t.Parallel()
	s := replica.NewStore("a")
	apply(t, s, replica.Edit{Spec: spec("x"), Source: replica.SourceOfProgram("shop")})
	for object, source := range map[string]string{"x": "", "y": replica.SourceOfProgram("shop")} {
		claim := spec(object)
		claim.Owners = []routetable.Owner{{Source: "blog", Objects: []string{"route/" + object}}}
		if _, err := s.Prepare(replica.Edit{Spec: claim, Source: source}); err == nil {
			t.Errorf("the source %q gave %s to another program", source, object)
		}
	}
}

func TestAProgramAdoptsOnlyEqualObjectsWithoutASource(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		owner, text string
		restricted  *replica.Restriction
		isAdopted   bool
	}{
		"the same content": {text: "same", isAdopted: true},
		"other content":    {text: "other"},
		"a source token":   {text: "same", restricted: new(replica.Restriction)},
		"a watched file":   {text: "same", owner: "/routes.yaml"},
		"another program":  {text: "same", owner: replica.SourceOfProgram("blog")},
	} {
		s := replica.NewStore("a")
		apply(t, s, replica.Edit{Spec: body("x", "same"), Source: c.owner})
		p, err := s.Prepare(replica.Edit{Spec: body("x", c.text), Source: replica.SourceOfProgram("shop"), Restricted: c.restricted})
		if (err == nil) != c.isAdopted {
			t.Errorf("%s: got %v", name, err)
		} else if err == nil && (p.Table().CompiledRoute("x").Program() != "shop" || len(p.Warnings()) != 1) {
			t.Errorf("%s: the owner is %q, with the warnings %v", name, p.Table().CompiledRoute("x").Program(), p.Warnings())
		}
	}
}

func TestAnUndoTakesAnAdoptionBack(t *testing.T) {
	t.Parallel()
	s, peer := replica.NewStore("a"), replica.NewStore("b")
	apply(t, s, replica.Edit{Spec: spec("x")})
	adoption := apply(t, s, replica.Edit{Spec: spec("x"), Source: replica.SourceOfProgram("typo")})
	pull(t, peer, s)
	commit(t, s)(s.Undo(adoption.Stamp(), replica.Edit{}))
	pull(t, peer, s)
	if owner := peer.Table().CompiledRoute("x").Program(); owner != "" {
		t.Errorf("the route still belongs to %s", owner)
	}
}
