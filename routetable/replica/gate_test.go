package replica_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// doorkeeper lets no table in that brings the writes.
type doorkeeper struct {
	writes replica.Writes
	taken  []string // digests
}

func (d *doorkeeper) Waits(t replica.NewTable) bool { return t.Brings(d.writes) }
func (d *doorkeeper) Taking(t replica.NewTable)     { d.taken = append(d.taken, t.Digest()) }
func (d *doorkeeper) IsSetAside(crdt.Stamp) bool    { return false }
func (d *doorkeeper) Warned(replica.NewTable)       {}

// put applies routes that answer with a status.
func put(t *testing.T, s *replica.Store, status int, names ...string) {
	t.Helper()
	spec := new(routetable.Spec)
	for _, name := range names {
		spec.Routes = append(spec.Routes, routetable.Route{Name: name, Respond: &routetable.Respond{Status: status}})
	}
	p, err := s.Prepare(replica.Edit{Spec: spec})
	if err == nil {
		err = s.Commit(p)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestATableWaitsUntilOneOfItsObjectsIsWrittenAgain(t *testing.T) {
	t.Parallel()
	s, door := replica.NewStore("a"), new(doorkeeper)
	s.SetGate(door)
	put(t, s, 200, "r")
	before := s.Served().Changesets()
	other := replica.NewStore("b")
	sync := func() {
		t.Helper()
		delta, err := other.Delta(s.Digest())
		if err == nil {
			err = s.Merge(delta)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := other.Restore(s.Snapshot()); err != nil {
		t.Fatal(err)
	}
	put(t, other, 201, "r", "x")
	door.writes = other.Served().WritesSince(before)
	if text := door.writes.String(); text != "2:2@b" {
		t.Fatalf("writes %s", text)
	}
	parsed, err := replica.ParseWrites(door.writes.String())
	if err != nil || !slices.Equal(parsed, door.writes) {
		t.Fatalf("parsed as %v, %v", parsed, err)
	}

	check := func(what string, serves uint64, waits bool) {
		t.Helper()
		_, waiting := s.Waiting()
		if v := s.Table().Version(); v != serves || waiting != waits || len(door.taken) == 0 || door.taken[len(door.taken)-1] != s.Table().Digest() {
			t.Errorf("%s: serves version %d, waiting %v; want %d, %v", what, v, waiting, serves, waits)
		}
		if !slices.Equal(s.Digest(), other.Digest()) {
			t.Errorf("%s: the replicas differ", what)
		}
	}
	sync()
	check("the table arrives", 1, true)
	put(t, other, 200, "y")
	sync()
	check("another object changes", 1, true)
	s.Reconsider()
	check("nothing has changed", 1, true)
	put(t, other, 204, "x")
	sync()
	check("one of its objects is written again", 4, false)

	put(t, other, 500, "r")
	door.writes = other.Served().WritesSince(s.Served().Changesets())
	sync()
	check("another one", 4, true)
	door.writes = nil
	s.Reconsider()
	check("it is allowed", 5, false)
}

func TestATableInServiceNeverWaits(t *testing.T) {
	t.Parallel()
	s, door := replica.NewStore("a"), new(doorkeeper)
	s.SetGate(door)
	put(t, s, 200, "r")
	door.writes = s.Served().WritesSince(nil)
	put(t, s, 200, "x")
	if _, waits := s.Waiting(); waits {
		t.Error("the node serves these writes already")
	}
}

func TestWritesOfAnotherFormAreAnError(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"1", "x:1@a", "0:1@a", "1:x@a"} {
		if got, err := replica.ParseWrites(text); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}
