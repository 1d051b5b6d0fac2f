package replica

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// Unserved is an object or changeset that exists here but is not served.
type Unserved struct {
	Object string     `json:"object,omitempty"` // KIND/NAME; empty for a changeset
	Stamp  crdt.Stamp `json:"-"`
	Reason string     `json:"reason"`

	// Foreign means that this version of the program cannot parse the object or finds it
	// invalid. Another version, probably a newer one, accepted it.
	Foreign bool `json:"-"`
}

// Unserved returns the objects that cannot be served, and the changesets that wait for earlier
// ones, each with the reason.
func (s *Store) Unserved() []Unserved {
	st, table := func() (*state, *routetable.Table) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.state, s.current.Load()
	}()
	var out []Unserved
	for _, e := range st.entries {
		if e.fault != "" {
			out = append(out, Unserved{Object: e.String(), Stamp: e.stamp, Reason: e.fault, Foreign: true})
		}
	}
	for _, r := range table.CompiledRoutes() {
		if r.Broken != "" {
			out = append(out, Unserved{Object: r.Spec.ID().String(), Stamp: r.Stamp, Reason: r.Broken})
		}
	}
	for _, stamp := range slices.SortedFunc(maps.Keys(st.blocked), crdt.Stamp.Compare) {
		out = append(out, Unserved{
			Stamp:  stamp,
			Reason: "changeset " + stamp.String() + " waits for earlier changesets that have not arrived",
		})
	}
	return out
}

// Dropped is an object that a merge removed: other nodes had deleted it so long ago that they
// dropped the tombstone.
type Dropped struct {
	Kind  string          `json:"Kind"` // the tags are the names on disk
	Name  string          `json:"Name"`
	Stamp crdt.Stamp      `json:"Stamp"`
	Data  json.RawMessage `json:"Data"`
}

// TakeDropped returns the objects removed since the last call, so that the caller can save
// them.
func (s *Store) TakeDropped() []Dropped {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []Dropped
	for _, e := range s.dropped {
		out = append(out, Dropped{e.Kind, e.Name, e.stamp, routetable.PlainJSON(e.Kind, e.data)})
	}
	s.dropped = nil
	return out
}
