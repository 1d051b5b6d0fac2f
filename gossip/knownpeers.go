package gossip

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

// A Peer is a known node. Its address is tried after a restart or a partition.
type Peer struct {
	Name string    `json:"name"`
	Addr string    `json:"addr"`
	Seen time.Time `json:"seen"`          // last seen alive
	Left time.Time `json:"left,omitzero"` // when it left; zero if it did not

	Region string `json:"region,omitempty"` // empty if a node before version 0.6.0 has saved the peer
}

const (
	maxKnownPeers = 64
	// missingWindow is how long a peer that failed or left still counts as part of the
	// mesh.
	missingWindow = 10 * time.Minute
)

// knownPeers remembers live and failed peers, and for ten minutes those that left: nodes
// that are stopped together see each other leave, and need these addresses to find each
// other again.
type knownPeers struct {
	draw  maphash.Seed // makes each node of a large mesh remember different peers
	mu    sync.Mutex   // guards peers
	peers map[string]Peer
}

func (k *knownPeers) load(peers []Peer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.draw = maphash.MakeSeed()
	k.peers = map[string]Peer{}
	for _, p := range peers {
		k.peers[p.Name] = p
	}
}

// record stores a member's latest state. A member that is only marked as leaving counts as
// alive: that message may be old and the member back.
func (k *knownPeers) record(member Member, now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch member.Status {
	case serf.StatusAlive.String(), serf.StatusLeaving.String():
		k.peers[member.Name] = Peer{Name: member.Name, Addr: member.Addr, Seen: now, Region: member.Region}
	case serf.StatusLeft.String():
		p, known := k.peers[member.Name]
		switch {
		case !known:
		case p.Left.IsZero():
			p.Left = now
			k.peers[member.Name] = p
		case now.Sub(p.Left) > missingWindow:
			delete(k.peers, member.Name)
		}
	}
}

// trim forgets peers that are too many: first those that left, then those not seen for the longest time.
func (k *knownPeers) trim() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.peers) <= maxKnownPeers {
		return
	}
	all := slices.SortedFunc(maps.Values(k.peers), func(a, b Peer) int {
		if a.Left.IsZero() != b.Left.IsZero() {
			return cmp.Compare(a.Left.Unix(), b.Left.Unix())
		}
		drawA := maphash.String(k.draw, a.Name)
		drawB := maphash.String(k.draw, b.Name)
		return cmp.Or(b.Seen.Compare(a.Seen), cmp.Compare(drawA, drawB))
	})
	for _, p := range all[maxKnownPeers:] {
		delete(k.peers, p.Name)
	}
}

// forgetIfPruned removes a peer that Serf has reaped, if it was seen alive after the given
// time. Serf reaps members by itself only after a long absence, and they stay known. One
// that was reaped earlier was pruned by a user (serf force-leave -prune), who does not want
// it back.
func (k *knownPeers) forgetIfPruned(name string, seenAfter time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.peers[name].Seen.After(seenAfter) {
		delete(k.peers, name)
	}
}

func (k *knownPeers) forget(name string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.peers, name)
}

func (k *knownPeers) contains(name string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	_, known := k.peers[name]
	return known
}

// all returns the peers, sorted by name.
func (k *knownPeers) all() []Peer {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.SortedFunc(maps.Values(k.peers), func(a, b Peer) int { return strings.Compare(a.Name, b.Name) })
}
