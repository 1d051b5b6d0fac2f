package retiredkeys_test

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/retiredkeys"
	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
)

var (
	oldKey   = bytes.Repeat([]byte("o"), 32)
	newKey   = bytes.Repeat([]byte("n"), 32)
	nonce    = bytes.Repeat([]byte("1"), 16)
	rotation = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	before   = rotation.Add(-time.Second)
	after    = rotation.Add(time.Second)
)

// forgetfulDir keeps no record.
type forgetfulDir struct{}

func (forgetfulDir) Read(string) ([]byte, error)       { return nil, nil }
func (forgetfulDir) Write(string, []byte) error        { return nil }
func (forgetfulDir) SetAsideUnrecovered(string, error) {}

func newList(tb testing.TB, mesh meshrecord.ID, started time.Time, primary []byte) *retiredkeys.List {
	tb.Helper()
	record, err := meshrecord.Open(forgetfulDir{}, true, zerolog.Nop())
	if err != nil {
		tb.Fatal(err)
	}
	record.Establish(mesh)
	list := retiredkeys.New(retiredkeys.Config{
		Started: started,
		Now:     func() time.Time { return rotation },
		Record:  record,
		Push:    func(string) {},
	})
	list.SetPrimary(primary)
	return list
}

// rotated returns the list of a node whose mesh has replaced oldKey with newKey.
func rotated(tb testing.TB, mesh meshrecord.ID) *retiredkeys.List {
	tb.Helper()
	list := newList(tb, mesh, before, newKey)
	list.Retire(oldKey)
	return list
}

func gossip(t *testing.T, to, from *retiredkeys.List) {
	t.Helper()
	delta, err := from.Row().State.Delta(nil)
	if err == nil {
		err = to.Row().State.Merge(delta)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestWhatACallerConcludesFromARejection(t *testing.T) {
	t.Parallel()
	proof := rotated(t, 1).Explain(stream.KeyID(oldKey), nonce)
	for name, c := range map[string]struct {
		mesh                     meshrecord.ID
		started                  time.Time
		explanation              []byte
		isOutdated, isIrrelevant bool
	}{
		"its key was retired before its start": {mesh: 1, started: after, explanation: proof, isOutdated: true},
		"it has no mesh ID yet":                {started: after, explanation: proof, isOutdated: true},
		"it ran during the rotation":           {mesh: 1, started: before, explanation: proof},
		"another mesh has retired its key":     {mesh: 2, started: after, explanation: proof, isIrrelevant: true},
		"the proof is cut off":                 {mesh: 1, started: after, explanation: proof[:len(proof)-1]},
		"the proof is for another handshake": {
			mesh: 1, started: after, explanation: rotated(t, 1).Explain(stream.KeyID(oldKey), make([]byte, 16)),
		},
		"the keyring was replaced by hand": {
			mesh: 1, started: after, explanation: newList(t, 1, before, newKey).Explain(stream.KeyID(oldKey), nonce),
		},
	} {
		caller := newList(t, c.mesh, c.started, oldKey)
		isIrrelevant := caller.Judge(oldKey, nonce, c.explanation)
		if caller.IsOutdated() != c.isOutdated || isIrrelevant != c.isIrrelevant {
			t.Errorf("%s: the caller is outdated: %t, and the rejection is irrelevant: %t", name, caller.IsOutdated(), isIrrelevant)
		}
	}
}

func TestTheRejectionOfAnOutdatedNodeIsIrrelevant(t *testing.T) {
	t.Parallel()
	explanation := newList(t, 1, after, oldKey).Explain(stream.KeyID(newKey), nonce)
	if !rotated(t, 1).Judge(newKey, nonce, explanation) {
		t.Error("the rejection counts")
	}
}

func TestGossipOutdatesOnlyTheMeshThatHasRetiredTheKey(t *testing.T) {
	t.Parallel()
	for mesh, want := range map[meshrecord.ID]bool{1: true, 2: false} {
		list := newList(t, mesh, after, oldKey)
		gossip(t, list, rotated(t, 1))
		if list.IsOutdated() != want {
			t.Errorf("a node of the mesh %s is outdated: %t", mesh, !want)
		}
	}
}

func TestAKeyThatTheMeshUsesAgainIsNotRetired(t *testing.T) {
	t.Parallel()
	stale := rotated(t, 1)
	list := newList(t, 1, after, oldKey)
	gossip(t, list, stale)
	list.Reinstate(oldKey)
	gossip(t, list, stale)
	list.Judge(oldKey, nonce, stale.Explain(stream.KeyID(oldKey), nonce))
	if list.IsOutdated() {
		t.Error("the node is outdated")
	}
}

func TestAFullListKeepsTheNewestKeys(t *testing.T) {
	t.Parallel()
	now := rotation
	list := retiredkeys.New(retiredkeys.Config{Now: func() time.Time { return now }, Push: func(string) {}})
	key := func(i int) []byte { return fmt.Appendf(nil, "%032d", i) }
	for i := range 1001 {
		now = now.Add(time.Hour)
		list.Retire(key(i))
	}
	if list.IsRetired(key(0)) || !list.IsRetired(key(1)) || !list.IsRetired(key(1000)) {
		t.Error("the list does not have exactly the 1,000 newest keys")
	}
}

// The sample is what release 0.9.0 writes, and must never change.
func TestTheFileOfTheFirstReleaseOpens(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	if err := os.CopyFS(path, os.DirFS("testdata/0.9.0")); err != nil {
		t.Fatal(err)
	}
	dir, err := datadir.Open(path, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	list := newList(t, 1, after, oldKey)
	if err := list.Row().File.Open(saved.Node{Dir: dir}); err != nil {
		t.Fatal(err)
	}
	if got := list.PrimaryRetiredAt(); !got.Equal(rotation) {
		t.Errorf("the key was retired at %v, want %v", got, rotation)
	}
	caller := newList(t, 1, after, oldKey)
	caller.Judge(oldKey, nonce, list.Explain(stream.KeyID(oldKey), nonce))
	if !caller.IsOutdated() {
		t.Error("the saved verifier proves nothing")
	}
}

func FuzzAnExplanationWithoutTheKeyOutdatesNoNode(f *testing.F) {
	f.Add(rotated(f, 1).Explain(stream.KeyID(oldKey), nonce))
	f.Fuzz(func(t *testing.T, explanation []byte) {
		list := newList(t, 1, after, newKey)
		list.Judge(newKey, nonce, explanation)
		if list.IsOutdated() {
			t.Error("the node is outdated")
		}
	})
}
