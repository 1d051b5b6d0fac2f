package formats_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// putUpstream writes an upstream whose only endpoint has this port.
func putUpstream(t *testing.T, store *replica.Store, name string, port int, edit replica.Edit) {
	t.Helper()
	edit.Spec = &routetable.Spec{Upstreams: []routetable.Upstream{{Name: name, Endpoints: []routetable.Endpoint{{URL: fmt.Sprint("http://app:", port)}}}}}
	prepared, err := store.Prepare(edit)
	must(t, err)
	must(t, store.Commit(prepared))
}

func (s *schema) changesets(t *testing.T) {
	store, other := replica.NewStore("a"), replica.NewStore("b")
	edit := replica.Edit{Source: "routes.yaml", Author: "ann", Message: "move", At: time.Unix(0, 5)}
	putUpstream(t, store, "app", 81, edit)
	first, _ := store.Changes(10_000)
	must(t, other.Merge(first))
	putUpstream(t, store, "app", 82, edit)

	part, err := store.Delta(other.Digest())
	must(t, err)
	s.decode(t, "Routes", part)
	second, _ := store.Changes(10_000)
	encoded := s.expect(t, "Routes", second, `format: 1 changesets {
		stamp {version: 2 node: "a"} after {version: 1 node: "a"} author: "ann" message: "move" at: 5
		writes {
			entry {
				kind: "upstream" name: "app" stamp {version: 2 node: "a"} replaced {version: 1 node: "a"} source: "routes.yaml"
				data: '{"name":"app","endpoints":[{"url":"http://app:82"}]}'
			}
			before: '{"name":"app","endpoints":[{"url":"http://app:81"}]}'
		}
	}`)
	must(t, other.Merge(encoded))
	if got := other.Spec().Upstreams[0].Endpoints[0].URL; got != "http://app:82" {
		t.Errorf("got %s after the merge", got)
	}

	rollback, err := store.Rollback(crdt.Stamp{Version: 1, Node: "a"}, edit)
	must(t, err)
	must(t, store.Commit(rollback))
	third, _ := store.Changes(10_000)
	if got := at(s.decode(t, "Routes", third), "changesets", "rollback").String(); got != "1@a" {
		t.Errorf("the rollback names the version %q", got)
	}
}

func (s *schema) objectOfProgram(t *testing.T) {
	store, nomad := replica.NewStore("a"), replica.SourceOfProgram("nomad")
	putUpstream(t, store, "app", 81, replica.Edit{Source: nomad, Author: nomad, At: time.UnixMilli(5000)})
	changes, _ := store.Changes(10_000)
	if got := at(s.decode(t, "Routes", changes), "changesets", "writes", "entry", "written_at").Uint(); got != 5000 {
		t.Errorf("the object was written at %d", got)
	}
}

// crashedGate says that every table has crashed a node.
type crashedGate struct{ replica.Gate }

func (crashedGate) IsSetAside(crdt.Stamp) bool { return true }

// oldTable checks the fields that appear only after the history and old tombstones were dropped.
func (s *schema) oldTable(t *testing.T) {
	store := replica.NewStore("a")
	putUpstream(t, store, "first", 80, replica.Edit{})
	early := store.Digest()
	var floor protoreflect.Message
	for day := 1; floor == nil || !floor.IsValid(); day++ {
		if day > 5000 {
			t.Fatal("the floor never rose")
		}
		putUpstream(t, store, "app", day, replica.Edit{At: time.Unix(int64(day)*86_400, 0)})
		changes, _ := store.Changes(10_000)
		floor = at(s.decode(t, "Routes", changes), "changesets", "floor").Message()
	}
	version := at(floor, "version").Uint()

	snapshot := store.Snapshot()
	signed, sum := snapshot[:len(snapshot)-sha256.Size], snapshot[len(snapshot)-sha256.Size:]
	body, ok := bytes.CutPrefix(signed, []byte("meshgw routes\x00\x01"))
	if want := sha256.Sum256(signed); !ok || !bytes.Equal(sum, want[:]) {
		t.Fatalf("the snapshot begins with %q and ends with %x", snapshot[:15], sum)
	}
	state := at(s.decode(t, "Routes", body), "state").Message()
	if !at(state, "whole").Bool() || at(state, "entries", "name").String() != "first" || at(state, "floor", "version").Uint() != version {
		t.Errorf("got the state %v", state)
	}
	newest, _ := store.Newest()
	digest := s.decode(t, "RoutesDigest", store.Digest())
	if at(digest, "seen", "version").Uint() != newest.Version || at(digest, "floor", "version").Uint() != version || len(at(digest, "sum").Bytes()) != 16 {
		t.Errorf("got the digest %v", digest)
	}

	store.SetGate(crashedGate{})
	delta, err := store.Delta(early)
	must(t, err)
	if got := at(s.decode(t, "Routes", delta), "set_aside", "version").Uint(); got != newest.Version {
		t.Errorf("version %d is set aside, want %d", got, newest.Version)
	}
}
