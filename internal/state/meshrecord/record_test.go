package meshrecord_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/meshrecord"
)

// disk is a data directory with only the record.
type disk struct {
	content    []byte
	isFull     bool
	isSetAside bool
}

func (d *disk) Read(string) ([]byte, error)       { return d.content, nil }
func (d *disk) SetAsideUnrecovered(string, error) { d.isSetAside = true }

func (d *disk) Write(_ string, data []byte) error {
	if d.isFull {
		return errors.New("no space left on device")
	}
	d.content = data
	return nil
}

func open(t *testing.T, d *disk, hasData bool) *meshrecord.Record {
	t.Helper()
	r, err := meshrecord.Open(d, hasData, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func established(t *testing.T, id meshrecord.ID) *meshrecord.Record {
	t.Helper()
	r := open(t, &disk{}, true)
	r.Establish(id)
	return r
}

func TestDataCountsAsCompleteOnlyWithoutARecord(t *testing.T) {
	if open(t, &disk{}, true).IsIncomplete() {
		t.Error("the directory of an earlier release is incomplete")
	}
	d := &disk{}
	open(t, d, false)
	if !open(t, d, true).IsIncomplete() {
		t.Error("a restart has made a new node complete")
	}
}

func TestANodeThatCannotSaveItsStatesIsCompleteUntilItStops(t *testing.T) {
	d := &disk{}
	r := open(t, d, false)
	r.MarkComplete(false)
	r.Establish(1)
	r.Save()
	if r.IsIncomplete() || !open(t, d, true).IsIncomplete() {
		t.Errorf("the status is %s, and the file has %s", r.Status(), d.content)
	}
}

func TestARecordThatCannotBeWrittenStaysInMemory(t *testing.T) {
	r := open(t, &disk{isFull: true}, false)
	r.MarkComplete(true)
	if r.IsIncomplete() || r.Save() {
		t.Errorf("the status is %s, or the full disk was not noticed", r.Status())
	}
}

func TestTheRecordOfThisReleaseOpens(t *testing.T) {
	const sample = `{"status":"complete","id":"00000000000000aa",` +
		`"merges":[{"from":"00000000000000bb","into":"00000000000000aa"}]}`
	r := open(t, &disk{content: []byte(sample)}, false)
	if r.IsIncomplete() || r.ID() != 0xaa || r.Admit(meshrecord.ClaimOf(0xbb), "b") != nil {
		t.Errorf("got the status %s and the claim %s", r.Status(), r.Claim())
	}
}

func TestADamagedRecordIsSetAside(t *testing.T) {
	for _, content := range []string{"", "{}", `{"status":"comp`, `{"status":"complete","id":"x"}`} {
		d := &disk{content: []byte(content)}
		if r := open(t, d, false); !d.isSetAside || !r.IsIncomplete() {
			t.Errorf("%q was accepted", content)
		}
	}
}

func TestARefusalNamesTheNodeAndBothMeshes(t *testing.T) {
	r := established(t, 0xaa)
	if r.Admit(nil, "an older node") != nil || r.Admit(meshrecord.ClaimOf(0xbb), "staging-1") == nil {
		t.Fatal("the wrong node was refused")
	}
	for _, want := range []string{"staging-1", "00000000000000aa", "00000000000000bb", "join --force", "serf join"} {
		if got := strings.Join(r.Refusals(), "\n"); !strings.Contains(got, want) {
			t.Errorf("%q is missing in %q", want, got)
		}
	}
}

func TestNodesThatMissedAnOrderedMergeFollowIt(t *testing.T) {
	ordered := established(t, 1)
	away := established(t, 1)
	target := established(t, 2)
	ordered.MergeInto(target.Claim())
	err := errors.Join(
		target.Admit(ordered.Claim(), "ordered"),
		target.Admit(away.Claim(), "away"),
		away.Admit(target.Claim(), "target"),
	)
	if err != nil || ordered.ID() != 2 || away.ID() != 2 || target.ID() != 2 {
		t.Errorf("got the IDs %s, %s and %s, and the error %v", ordered.ID(), away.ID(), target.ID(), err)
	}
}

func TestMeshesThatAreOrderedIntoEachOtherAgreeOnOneID(t *testing.T) {
	a := established(t, 1)
	b := established(t, 2)
	a.MergeInto(meshrecord.ClaimOf(2))
	b.MergeInto(meshrecord.ClaimOf(1))
	if err := errors.Join(a.Admit(b.Claim(), "b"), b.Admit(a.Claim(), "a")); err != nil || a.ID() != b.ID() {
		t.Errorf("got the IDs %s and %s, and the error %v", a.ID(), b.ID(), err)
	}
}

func TestAChangedBitDoesNotMoveANodeToAnotherMesh(t *testing.T) {
	d := &disk{}
	r := open(t, d, true)
	r.Establish(0xaa)
	r.Save()
	if open(t, d, true).ID() != 0xaa || d.isSetAside {
		t.Fatalf("%s does not open", d.content)
	}
	for bit := range 8 * len(d.content) {
		changed := &disk{content: []byte(string(d.content))}
		changed.content[bit/8] ^= 1 << (bit % 8)
		if id := open(t, changed, true).ID(); id != 0xaa && !changed.isSetAside {
			t.Errorf("after a change of bit %d, the node belongs to the mesh %q", bit, id)
		}
	}
}
