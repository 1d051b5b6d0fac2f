package limits

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/reach"

	"github.com/meshgw/meshgw/quota"
)

// refreshMembers passes the membership to the engines.
func (l *Limiter) refreshMembers() {
	all := l.reviewMembers()
	if slices.Equal(all, l.members) {
		return
	}
	hasNewcomer := hasJoined(l.members, all)
	l.members = all
	var inMesh, inRegion []quota.Member
	nodes := make(map[quota.NodeID]string, len(all))
	for _, m := range all {
		inMesh = append(inMesh, m.Member)
		if m.Region == l.region {
			inRegion = append(inRegion, m.Member)
		}
		nodes[m.ID] = m.Name
	}
	l.engine.SetMembers(l.now(), inMesh)
	l.regional.SetMembers(l.now(), inRegion)
	l.mu.Lock()
	l.nodes = nodes
	l.mu.Unlock()
	if hasNewcomer {
		loop.Wake(l.nodeJoined)
	}
}

// reviewMembers returns the members with what the monitor has found out about them before gossip.
func (l *Limiter) reviewMembers() []Member {
	now := l.now()
	members := l.mesh.Members()
	l.informMonitor(now, members)
	states := l.reach.States(time.Now())
	l.probePaths(now, members, states)
	if len(states) == 0 {
		return members
	}
	members = slices.Clone(members)
	for i, m := range members {
		switch states[m.Name] {
		case reach.Refusing:
			members[i].State = quota.Failed
			members[i].Refused = true
		case reach.CutOff:
			if !l.router.Reaches(now, m.ID) {
				members[i].State = quota.Suspect
			}
		default: // a few lost pings must not cost clients a part of their limits
		}
	}
	return members
}

// informMonitor names the nodes whose messages an engine misses. A node whose datagrams are relayed counts too, so that
// both ends of a broken link find all the nodes that they cannot reach.
func (l *Limiter) informMonitor(now time.Duration, members []Member) {
	overdue := l.engine.Silent()
	if l.hasRegional.Load() {
		overdue = append(overdue, l.regional.Silent()...)
	}
	l.peers = l.peers[:0]
	for _, m := range members {
		if m.ID != l.self && m.State != quota.Left {
			l.peers = append(l.peers, reach.Peer{
				Name:    m.Name,
				Addr:    m.Addr,
				Failed:  m.State == quota.Failed,
				Overdue: slices.Contains(overdue, m.ID) || l.router.Reaches(now, m.ID),
			})
		}
	}
	l.reach.SetPeers(l.peers)
}

// probePaths looks for paths through a third region to the live nodes that are cut off.
func (l *Limiter) probePaths(now time.Duration, members []Member, states map[string]reach.State) {
	var peers []relayPeer
	if len(states) > 0 {
		for _, m := range members {
			isRunning := m.State == quota.Alive && states[m.Name] != reach.Refusing
			if m.ID != l.self && isRunning {
				isCutOff := states[m.Name] == reach.CutOff
				peers = append(peers, relayPeer{ID: m.ID, Region: m.Region, RTT: m.RTT, CutOff: isCutOff})
			}
		}
	}
	l.router.Probe(now, l.region, peers)
}

// hasJoined reports whether a node is alive that was not alive before, or that has restarted since.
func hasJoined(before, after []Member) bool {
	incarnations := make(map[quota.NodeID]uint32, len(before))
	for _, m := range before {
		if m.State == quota.Alive {
			incarnations[m.ID] = m.Incarnation
		}
	}
	return slices.ContainsFunc(after, func(m Member) bool {
		incarnation, wasAlive := incarnations[m.ID]
		return m.State == quota.Alive && (!wasAlive || incarnation != m.Incarnation)
	})
}
