package gossip

import (
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// trackedState is an ExtendedState, like the secrets.
type trackedState struct{ mapState }

func (s trackedState) Digest() []byte { return s.ShortDigest() }

func (s trackedState) BaseDigest() []byte { return s.UntrackedDigest() }

// releasedState is the same state in version 0.3.0.
type releasedState struct{ State }

func TestEqualEntriesAreNotExchangedWithAnOlderNode(t *testing.T) {
	t.Parallel()
	bounds, accept := crdt.Bounds{Entries: 10, Key: 8, Value: 8}, func(string, []byte) error { return nil }
	newState := func(m *crdt.Map) trackedState {
		m.Put("key", 0, []byte("value"))
		return trackedState{mapState{m}}
	}
	state := newState(crdt.NewTrackedMap(bounds, accept))
	own := &replica{state: state}
	other := &replica{state: newState(crdt.NewTrackedMap(bounds, accept))}
	older := &replica{state: releasedState{newState(crdt.NewMap(bounds, accept))}}

	if own.hash().Sum != older.hash().Sum || !own.hash().Matches(older.hash()) {
		t.Error("equal entries look different to an older node")
	}
	if own.hash().Matches(other.hash()) {
		t.Error("two current nodes do not notice that they have seen different writes")
	}
	state.Put("more", 0, nil)
	if own.hash().Matches(older.hash()) {
		t.Error("different entries look equal")
	}
}
