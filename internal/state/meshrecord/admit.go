package meshrecord

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

// ErrChoosing is the error of Admit while a new node has not heard from its seeds which mesh it belongs to.
var ErrChoosing = errors.New("this node does not know yet which mesh it belongs to")

// OtherMeshError is the error of Admit for a node of another established mesh.
type OtherMeshError struct {
	Node         string // the name or the address of the other node
	Theirs, Ours ID
}

// Error names both meshes, and what an operator can do.
func (e *OtherMeshError) Error() string {
	return fmt.Sprintf(
		"%s belongs to the mesh %s, and is refused by the mesh %s. If a seed address is wrong, correct it. "+
			"To move a node, run 'meshgw join --force TOKEN' on its machine, or start it with an empty data directory. "+
			"To merge both meshes with all their data, run 'serf join ADDRESS' on one of the nodes",
		e.Node, e.Theirs, e.Ours)
}

// ID returns the ID of this node's mesh, or zero. A nil Record has no ID.
func (r *Record) ID() ID { return r.Claim().ID() }

// Claim returns what this node's messages say about its mesh. The result must not be modified.
func (r *Record) Claim() Claim {
	if r == nil {
		return nil
	}
	return r.mesh.Load().encoded
}

// IsOwn reports whether a claim is known to be that of this node's mesh.
func (r *Record) IsOwn(claim Claim) bool {
	if r == nil || claim.ID() == 0 {
		return false
	}
	own := r.mesh.Load()
	return bytes.HasPrefix(own.encoded, claim) || own.overlaps(claim.identity())
}

// Admit returns an error unless this node may exchange data with the node that has made a claim. This node takes the
// claimed ID if it has none, and learns of the merges that it has missed. node describes the other node for
// messages, and may be empty. Admit does not wait for the disk. A nil Record admits every node.
func (r *Record) Admit(claim Claim, node string) error {
	if r == nil || claim.ID() == 0 || bytes.HasPrefix(r.Claim(), claim) {
		return nil
	}
	theirs := claim.identity()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch own := r.mesh.Load(); {
	case own.ID == 0 && r.isChoosing:
		return ErrChoosing
	case own.ID == 0:
		r.adopt(theirs)
	case own.overlaps(theirs):
		r.setIdentity(own.with(theirs.Merges...))
	default:
		return r.refuse(&OtherMeshError{Node: node, Theirs: theirs.ID, Ours: own.ID})
	}
	return nil
}

// Choose lets a new node take an ID from now on. It returns an error instead if its seeds have claimed several IDs.
// claims has their claims by address. isFormerPeer reports whether this node already knew the node at an address.
func (r *Record) Choose(claims map[string]Claim, isFormerPeer func(addr string) bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ID() != 0 {
		return nil
	}
	var first string
	for _, addr := range slices.Sorted(maps.Keys(claims)) {
		switch id := claims[addr].ID(); {
		case id == 0, r.hasLostID && !isFormerPeer(addr):
		case first == "":
			first = addr
		case !claims[first].identity().overlaps(claims[addr].identity()):
			return fmt.Errorf(
				"the seeds belong to two meshes: %s to the mesh %s, and %s to the mesh %s. Remove one of them from --join",
				first,
				claims[first].ID(),
				addr,
				id,
			)
		}
	}
	r.isChoosing = r.hasLostID && first == ""
	if first != "" {
		r.adopt(claims[first].identity())
	}
	return nil
}

// Establish gives a young mesh its ID. It does nothing if this node has an ID.
func (r *Record) Establish(id ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ID() == 0 {
		r.setIdentity(identity{ID: id})
	}
}

// MergeInto makes this node's mesh part of the claimed mesh, because an operator has ordered it. The other nodes of
// both meshes learn that from this node's claim.
func (r *Record) MergeInto(claim Claim) {
	theirs := claim.identity()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch own := r.mesh.Load(); {
	case theirs.ID == 0:
	case own.ID == 0:
		r.adopt(theirs)
	case !own.overlaps(theirs):
		r.setIdentity(own.with(append(theirs.Merges, merge{From: own.ID, Into: theirs.ID})...))
	}
}

// adopt gives a node without an ID the identity of a peer. The caller holds r.mu.
func (r *Record) adopt(theirs identity) {
	// The saved status stays complete, so that the node can still restart if the join fails.
	if r.isAlone && r.status.CompareAndSwap(Complete, Fetching) {
		loop.Wake(r.found)
	}
	r.setIdentity(theirs)
}

// setIdentity changes the identity. The caller holds r.mu.
func (r *Record) setIdentity(m identity) {
	old := r.mesh.Load()
	next := newKnownMesh(m)
	if bytes.Equal(old.encoded, next.encoded) {
		return
	}
	r.markFetching()
	r.mesh.Store(next)
	loop.Wake(r.unsaved)
	switch {
	case old.ID == 0:
		r.log.Info().Stringer("id", m.ID).Msg("this node belongs to an established mesh")
	case old.ID != m.ID:
		r.log.Warn().Stringer("was", old.ID).Stringer("id", m.ID).Msg("serf join has merged this mesh into another")
	}
}

const (
	// refusalExpiry is how long a refusal is reported. A node that tries to join repeats its attempt sooner.
	refusalExpiry = 2 * time.Minute
	maxRefusals   = 16 // meshes
)

// refusal is the last refusal of a node of one mesh.
type refusal struct {
	err        *OtherMeshError
	at, logged time.Time
}

// refuse records and logs a refusal, if it names a node. The caller holds r.mu.
func (r *Record) refuse(err *OtherMeshError) error {
	if err.Node == "" {
		err.Node = "the node"
		return err
	}
	now := time.Now()
	maps.DeleteFunc(r.refused, func(_ ID, old refusal) bool { return now.Sub(old.at) > refusalExpiry })
	last, isKnown := r.refused[err.Theirs]
	if !isKnown && len(r.refused) >= maxRefusals {
		return err
	}
	if now.Sub(last.logged) >= time.Minute {
		last.logged = now
		r.log.Warn().Err(err).Msg("refused a node of another mesh")
	}
	r.refused[err.Theirs] = refusal{err: err, at: now, logged: last.logged}
	return err
}

// Refusals describes one recently refused node of each other mesh.
func (r *Record) Refusals() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.SortedFunc(maps.Keys(r.refused), cmp.Compare) {
		if last := r.refused[id]; time.Since(last.at) <= refusalExpiry && !r.mesh.Load().has(id) {
			all = append(all, last.err.Error())
		}
	}
	return all
}
