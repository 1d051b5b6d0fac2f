package quota

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// NodeID identifies a node, also after restarts and changes of its address.
type NodeID uint64

// MemberState is the state of a node in the membership.
type MemberState uint8

// The states of a member. Only Alive and Suspect members can be homes.
const (
	Alive   MemberState = iota
	Suspect             // this node cannot reach it, and leaves it a share of each limit as if it had failed
	Failed              // it disappeared without leaving
	Left                // it announced that it leaves
)

// A Member is a node that this node knows, whether it is alive or not.
type Member struct {
	ID          NodeID
	Incarnation uint32
	State       MemberState
	Refused     bool          // failed, and its address refuses connections: the process has ended
	RTT         time.Duration // estimated round trip, 0 = unknown; replaced by measurements
	Region      string        // empty if unknown

	LacksDeposits bool // its release cannot decode a call with a Cost.Deposit
}

// SetMembers replaces the membership with all known nodes: alive, suspect, failed or left.
// This node always counts as a member.
func (e *Engine) SetMembers(now time.Duration, members []Member) {
	all := make([]peers.Member, len(members))
	for i, m := range members {
		process := peers.Process{ID: peers.ID(m.ID), Incarnation: m.Incarnation}
		all[i] = peers.Member{
			Process:       process,
			State:         peers.State(m.State),
			Refused:       m.Refused,
			RTT:           m.RTT,
			LacksDeposits: m.LacksDeposits,
		}
	}
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	now -= e.epoch
	e.spansRegions = namesSeveralRegions(members)
	crashed := e.peers.Update(now, all)
	e.refreshMembership(now)
	e.announceCrashes(crashed)
	e.receiveEarly(now)
}

// namesSeveralRegions reports whether the members that have not left are in more than one region.
func namesSeveralRegions(members []Member) bool {
	first := ""
	for _, m := range members {
		if m.State == Left || m.Region == "" {
			continue
		}
		first = cmp.Or(first, m.Region)
		if m.Region != first {
			return true
		}
	}
	return false
}

// Silent returns the nodes that stopped to report or to answer without leaving, and were not heard of since. If the
// address of one refuses connections, its process has ended: then the caller does not have to wait for the membership, and
// sets Failed and Refused. The other nodes are then told, and return that node as silent too.
func (e *Engine) Silent() (all []NodeID) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	for _, id := range e.peers.Silent() {
		all = append(all, NodeID(id))
	}
	return all
}

// refreshMembership recomputes the membership. The keys that have another home now are handed over
// by the next calls of Poll.
func (e *Engine) refreshMembership(now time.Duration) {
	last := e.membership.Load()
	members := last.next(now, e.peers.Refresh(now))
	members.spansRegions = e.spansRegions
	e.setMembership(members)
	if !slices.Equal(members.Live, last.Live) {
		e.beginMove(last)
		e.redirectWaiters(last, members)
	}
	if members.Retired && last.Retired { // a node that has just joined has missed the farewell
		e.sendBatch(now, handoverBatch{farewells: idsOf(peers.Differences(members.Live, last.Live))})
	}
}

func (e *Engine) setMembership(members *membership) {
	e.membership.Store(members)
	e.homes.members = members
}

// membership is what requests need to know of the mesh. It is immutable, except for the peers.
type membership struct {
	period time.Duration // Config.SyncEvery
	peers.View
	// salts has a salt for each node in Live, for rendezvous hashing.
	salts  []uint64
	shares shareDelays
	// spansRegions is true if the members are in several regions.
	spansRegions bool
}

// next returns the membership that follows members when the peers have a new view.
func (members *membership) next(now time.Duration, view peers.View) *membership {
	next := &membership{period: members.period, View: view, shares: members.shares.next(now, members.Known, view.Known)}
	for _, p := range view.Live {
		next.salts = append(next.salts, mix(uint64(p.ID)))
	}
	return next
}
