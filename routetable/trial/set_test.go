package trial_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/routetable/trial"
)

// exchange gives each set what the other one has.
func exchange(t interface{ Fatal(args ...any) }, a, b *trial.Set) {
	for _, pair := range [][2]*trial.Set{{a, b}, {b, a}} {
		delta, err := pair[0].Delta(pair[1].Digest())
		if err == nil && delta != nil {
			err = pair[1].Merge(delta)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestAllNodesComeToKnowTheSame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sets := make([]*trial.Set, 3)
		for i := range sets {
			sets[i] = trial.NewSet(fmt.Sprintf("id-%d", i), 1)
		}
		node := func(label string) int { return rapid.IntRange(0, len(sets)-1).Draw(t, label) }
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			at := node("node")
			all := sets[at].All()
			switch what := rapid.IntRange(0, 4).Draw(t, "what"); {
			case what == 0 && len(all) < 3:
				if err := sets[at].Begin(of5(uint64(len(all)+1), string(rune('a'+at)))); err != nil {
					t.Fatal(err)
				}
			case what == 1 && len(all) > 0: // grow
				k := all[rapid.IntRange(0, len(all)-1).Draw(t, "trial")]
				sets[at].SetNodeState(k.Ref(), trial.NodeState{Node: "n", Share: k.Share + 100, End: k.End})
			case what == 2 && len(all) > 0: // end
				k := all[rapid.IntRange(0, len(all)-1).Draw(t, "trial")]
				if k.End == nil {
					sets[at].SetNodeState(k.Ref(), trial.NodeState{Node: "n", Share: k.Share, End: &trial.End{Kind: trial.Stopped, Node: string(rune('a' + at)), At: time.Unix(1, 0).UTC()}})
				}
			default:
				if other := node("other"); other != at {
					exchange(t, sets[at], sets[other])
				}
			}
		}
		for range 2 {
			exchange(t, sets[0], sets[1])
			exchange(t, sets[1], sets[2])
		}
		for _, s := range sets[1:] {
			if got, want := s.All(), sets[0].All(); !reflect.DeepEqual(got, want) {
				t.Fatalf("one node knows %+v, another %+v", got, want)
			}
		}
	})
}

func TestAnEndIsFinal(t *testing.T) {
	a, b := trial.NewSet("a", 1), trial.NewSet("b", 1)
	of := of5(13, "a")
	if err := a.Begin(of); err != nil {
		t.Fatal(err)
	}
	exchange(t, a, b)
	a.SetNodeState(of.Ref(), trial.NodeState{Node: "a", End: &trial.End{Kind: trial.TakenBack, Node: "a"}})
	b.SetNodeState(of.Ref(), trial.NodeState{Node: "b", Share: 2500}) // grows at the same moment
	exchange(t, a, b)
	for _, s := range []*trial.Set{a, b} {
		if k := s.All()[0]; k.End == nil || k.End.Kind != trial.TakenBack || k.Share != 2500 {
			t.Errorf("got %+v", k)
		}
	}
	a.Forget(of.Ref())
	exchange(t, a, b)
	if len(a.All())+len(b.All())+len(b.Strays()) != 0 {
		t.Errorf("a forgotten trial is still known: %v, %v", a.All(), b.All())
	}
}

func TestAStateFromBeforeTakesNothingBack(t *testing.T) {
	s := trial.NewSet("a", 1)
	of := of5(13, "a")
	if err := s.Begin(of); err != nil {
		t.Fatal(err)
	}
	before := trial.NodeState{Node: "a", Holds: true}
	s.SetNodeState(of.Ref(), trial.NodeState{Node: "a", Share: 2500})
	s.SetNodeState(of.Ref(), before)
	if share := s.All()[0].Share; share != 2500 {
		t.Errorf("the share is %s", share)
	}
	s.SetNodeState(of.Ref(), trial.NodeState{Node: "a", End: &trial.End{Kind: trial.Stopped, Node: "a"}})
	s.SetNodeState(of.Ref(), before)
	if s.All()[0].End == nil {
		t.Error("a trial that was stopped goes on")
	}
}

func TestARestartedNodeIsHeardAgain(t *testing.T) {
	a, b := trial.NewSet("a", 1), trial.NewSet("b", 1)
	of := of5(13, "b")
	if err := b.Begin(of); err != nil {
		t.Fatal(err)
	}
	exchange(t, a, b)
	for range 5 { // raises the version of its state
		a.SetNodeState(of.Ref(), trial.NodeState{Node: "a", Holds: true})
		a.SetNodeState(of.Ref(), trial.NodeState{Node: "a"})
	}
	exchange(t, a, b)
	a = trial.NewSet("a", 2)
	a.SetNodeState(of.Ref(), trial.NodeState{Node: "a", Problem: "new"})
	exchange(t, a, b)
	if got := b.All()[0].Nodes["a"].Problem; got != "new" {
		t.Errorf("its problem is %q", got)
	}
}

func TestMalformedTrialsOfOtherNodesAreLeftOut(t *testing.T) {
	a, b := trial.NewSet("a", 1), trial.NewSet("b", 1)
	bad := of5(13, "a")
	bad.Steps = []trial.Share{9000}
	if err := a.Begin(bad); err == nil {
		t.Error("a share of 90% is accepted")
	}
	if err := b.Merge([]byte("\x0a\x0b\x0a\x07trial/x\x10\x01")); err == nil || len(b.All()) != 0 {
		t.Errorf("an empty trial is merged: %v, %v", err, b.All())
	}
	if err := b.Merge([]byte("x")); err == nil {
		t.Error("garbage is merged")
	}
}
