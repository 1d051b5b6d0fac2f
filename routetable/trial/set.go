package trial

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// Set has the trials of the mesh and their state at each node. It implements gossip.State, and is
// safe for concurrent use. Nothing of it is stored on disk: when all nodes restart, trials are gone.
type Set struct {
	node        string // the id of this node, which writes its states only
	incarnation uint32
	replicated  *crdt.Map

	mu     sync.Mutex // guards the rest: what replicated has, decoded
	trials map[string]*Trial
	states map[string]map[string]NodeState // by trial and node id
}

// Keys of the replicated map. Each has one writer.
const (
	trialPrefix = "trial/" // trial/REF: a Trial, written when it begins, and without content after its end
	statePrefix = "word/"  // word/NODE-ID/REF: a NodeState
)

// MaxSize limits an encoded trial in bytes. It is more than a table of 20,000 routes needs.
const MaxSize = 12 << 20

// maxBytes is for all trials together: nodes that begin one at the same time, and some that have
// just ended.
const maxBytes = 3 * MaxSize

// NewSet returns an empty Set for the node with an id that has been started incarnation times.
func NewSet(node string, incarnation uint32) *Set {
	bounds := crdt.Bounds{
		Entries:          20_000,
		Graves:           20_000,
		OldestGraveFirst: true,
		Key:              1024,
		Value:            MaxSize,
		Bytes:            maxBytes,
	}
	return &Set{
		node:        node,
		incarnation: incarnation,
		replicated: crdt.NewMap(bounds, func(key string, value []byte) error {
			_, err := decode(key, value)
			return err
		}),
		trials: map[string]*Trial{},
		states: map[string]map[string]NodeState{},
	}
}

var errKey = errors.New("unknown key")

// decode decodes a value as a *Trial or a *NodeState.
func decode(key string, value []byte) (any, error) {
	if ref, ok := strings.CutPrefix(key, trialPrefix); ok {
		t := new(Trial)
		if err := json.Unmarshal(value, t); err != nil {
			return nil, err
		}
		if t.Ref() != ref {
			return nil, errKey
		}
		return t, t.Check()
	}
	if _, _, ok := stateKey(key); !ok {
		return nil, errKey
	}
	state := new(NodeState)
	return state, json.Unmarshal(value, state)
}

// stateKey returns the node id and the trial of the key of a NodeState.
func stateKey(key string) (node, ref string, ok bool) {
	rest, ok := strings.CutPrefix(key, statePrefix)
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, "/")
}

// Begin adds a trial.
func (s *Set) Begin(t *Trial) error {
	if err := t.Check(); err != nil {
		return err
	}
	value, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("encode trial: %w", err)
	}
	if len(value) > MaxSize {
		return fmt.Errorf(
			"the changes are too large for a trial: %d bytes, at most %d are allowed",
			len(value),
			MaxSize,
		)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, used := s.replicated.Size(); used+len(value) > maxBytes {
		return errors.New("there is no room beside the trials that have just ended: try again in a minute")
	}
	s.put(trialPrefix+t.Ref(), value)
	return nil
}

// DropContent deletes the content of the changes of a trial that has ended, on all nodes. What is
// left says which objects were changed.
func (s *Set) DropContent(ref string) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.trials[ref]
	if t == nil {
		return false
	}
	short := *t
	short.Changes = slices.Clone(t.Changes)
	for i := range short.Changes {
		if short.Changes[i].After != nil {
			short.Changes[i].After = json.RawMessage("{}") // no node can serve that
		}
	}
	value, err := json.Marshal(&short)
	return err == nil && s.put(trialPrefix+ref, value)
}

// SetNodeState sets the state of a trial at this node, and reports whether that is new. The share
// does not shrink and an end stays, since the caller may have read the Set before they came.
func (s *Set) SetNodeState(ref string, state NodeState) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.states[ref][s.node]
	state.Share = max(state.Share, last.Share)
	if state.End == nil || (last.End != nil && last.End.wins(state.End)) {
		state.End = last.End
	}
	value, err := json.Marshal(state)
	if err != nil {
		return false // cannot happen: a NodeState has only texts and numbers
	}
	return s.put(statePrefix+s.node+"/"+ref, value)
}

// put writes a value of this node. The incarnation is in the upper half of the version, so that
// states of a restarted node win over those from before. The caller holds s.mu.
func (s *Set) put(key string, value []byte) (changed bool) {
	if !s.replicated.Put(key, uint64(s.incarnation)<<32, value) {
		return false
	}
	s.update(key)
	return true
}

// update decodes the value of a key again. The caller holds s.mu.
func (s *Set) update(key string) {
	value, ok := s.replicated.Get(key)
	var decoded any
	if ok {
		decoded, _ = decode(key, value) // checked when it was merged
	}
	if ref, isTrial := strings.CutPrefix(key, trialPrefix); isTrial {
		delete(s.trials, ref)
		if t, ok := decoded.(*Trial); ok {
			s.trials[ref] = t
		}
		return
	}
	node, ref, _ := stateKey(key)
	delete(s.states[ref], node)
	if state, ok := decoded.(*NodeState); ok {
		if s.states[ref] == nil {
			s.states[ref] = map[string]NodeState{}
		}
		s.states[ref][node] = *state
	}
	if len(s.states[ref]) == 0 {
		delete(s.states, ref)
	}
}

// Forget deletes a trial and its states, on all nodes.
func (s *Set) Forget(ref string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := []string{trialPrefix + ref}
	for node := range s.states[ref] {
		keys = append(keys, statePrefix+node+"/"+ref)
	}
	for _, key := range keys {
		s.replicated.Delete(key)
		s.update(key)
	}
}

// Known is a trial with its states at all nodes and what follows from them.
type Known struct {
	*Trial
	Share Share                // the largest that any node knows of
	End   *End                 // nil = it goes on
	Nodes map[string]NodeState // by node id
}

// All returns all trials, the first one to begin first.
func (s *Set) All() []Known {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := make([]Known, 0, len(s.trials))
	for ref, t := range s.trials {
		k := Known{Trial: t, Nodes: make(map[string]NodeState, len(s.states[ref]))}
		for node, state := range s.states[ref] {
			k.Nodes[node] = state
			k.Share = max(k.Share, state.Share)
			if state.End != nil && (k.End == nil || state.End.wins(k.End)) {
				k.End = state.End
			}
		}
		all = append(all, k)
	}
	slices.SortFunc(all, func(a, b Known) int {
		return cmp.Or(a.stamp().Compare(b.stamp()), strings.Compare(a.Seed, b.Seed))
	})
	return all
}

// Strays returns the trials that have a state at some node and are not here.
func (s *Set) Strays() (refs []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ref := range s.states {
		if s.trials[ref] == nil {
			refs = append(refs, ref)
		}
	}
	return refs
}

// Digest implements gossip.State.
func (s *Set) Digest() []byte { return s.replicated.Digest() }

// Delta implements gossip.State.
func (s *Set) Delta(digest []byte) ([]byte, error) { return s.replicated.Delta(digest) }

// Changes implements gossip.State.
func (s *Set) Changes(limit int) (data []byte, oversized bool) { return s.replicated.Changes(limit) }

// Merge implements gossip.State.
func (s *Set) Merge(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, err := s.replicated.Merge(data)
	for _, key := range changed {
		s.update(key)
	}
	return err
}
