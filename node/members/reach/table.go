// Package reach decides whether this node can reach the gossip ports of the other nodes.
//
// Gossip counts a node as alive while any member reaches it, and the smaller side of a partition can take a minute to
// mark the other side as failed. This package finds out within seconds, and sends nothing while the mesh is healthy.
//
// Table (table.go) turns the results of probes into a State for each node, and says which probes are due. It uses no
// clock and no socket. Monitor (monitor.go) sends these probes. The links between regions have a monitor of their own, in
// dataplane/upstream/linkmonitor.
package reach

import (
	"maps"
	"slices"
	"time"
)

// A State says how well this node reaches another node. A greater state is worse.
type State uint8

// Pings detect a fault, but lost packets or a paused process can make them fail too. Connections are answered by the
// other node's kernel, so they distinguish a partition from a crash.
const (
	Reachable State = iota // no fault is known
	Returning              // it answers again, but its reports may still be outdated
	Silent                 // it has missed three pings in a row, or this node hears no node at all
	CutOff                 // two connections in a row have timed out, although gossip counts it as alive
	Refusing               // it is overdue or has failed, and its port refuses connections, so its process has ended
)

const (
	// returnTime is the time from a node's last missed ping until it is Reachable again.
	returnTime = 5 * time.Second

	connectTimeout = time.Second
	// connectInterval is the pause between two connections to a node, unless it is alive and its connections time
	// out.
	connectInterval = 10 * time.Second
	// maxConnections limits the connections of one round.
	maxConnections = 16
	cutOffAfter    = 2 // timeouts in a row; a single timeout may be a lost packet, or a pause of this process
)

// A Peer is another node that is alive or has failed.
type Peer struct {
	Name, Addr string
	Failed     bool // according to gossip
	Overdue    bool // it owes this node a report or an answer
}

func (p Peer) isMissing() bool { return p.Failed || p.Overdue }

// A Table has the evidence on the other nodes. The zero value is ready for use. It is not safe for concurrent use.
type Table struct {
	missed    map[string]missedPing // by node name
	isPinging bool                  // pings are repeated until missed is empty

	// ports has the nodes to connect to, by name.
	ports map[string]port
}

type missedPing struct {
	at    time.Time
	state State // Silent or Returning
}

// port has the results of the connections to a node.
type port struct {
	Peer

	triedAt  time.Time // zero before the first connection
	refused  bool
	timeouts int // how many connections in a row have timed out
}

// PingStates returns the nodes that are Silent or Returning according to the pings alone, by name.
func (t *Table) PingStates() map[string]State {
	states := map[string]State{}
	for name, ping := range t.missed {
		states[name] = ping.state
	}
	return states
}

// States returns the states of the nodes that are not Reachable, by name.
func (t *Table) States() map[string]State {
	states := t.PingStates()
	for name, p := range t.ports {
		switch {
		case p.refused && p.isMissing():
			states[name] = Refusing
		case p.timeouts >= cutOffAfter && !p.Failed:
			states[name] = CutOff
		}
	}
	return states
}

// PingsDue reports whether a round of pings to all live nodes should begin. missesAnswers says that gossip's own probes
// go unanswered. The rounds then continue until every node has answered for some seconds.
func (t *Table) PingsDue(now time.Time, missesAnswers bool) bool {
	t.isPinging = missesAnswers || (t.isPinging && len(t.missed) > 0)
	if !t.isPinging {
		t.forgetMissedPings(now)
	}
	return t.isPinging
}

// Pinged records a round of pings. answered has an entry for each node that was pinged.
func (t *Table) Pinged(began, now time.Time, answered map[string]bool) {
	for name, hasAnswered := range answered {
		last, hasMissed := t.missed[name]
		switch {
		case !hasAnswered:
			t.markSilent(now, name)
		case hasMissed:
			t.missed[name] = missedPing{last.at, Returning}
		}
	}
	t.forgetMissedPings(began)
}

// Unheard marks nodes as Silent without waiting for pings.
func (t *Table) Unheard(now time.Time, names []string) {
	for _, name := range names {
		t.markSilent(now, name)
		t.isPinging = true
	}
}

func (t *Table) markSilent(now time.Time, name string) {
	if t.missed == nil {
		t.missed = map[string]missedPing{}
	}
	t.missed[name] = missedPing{now, Silent}
}

func (t *Table) forgetMissedPings(now time.Time) {
	maps.DeleteFunc(t.missed, func(_ string, ping missedPing) bool { return now.Sub(ping.at) > returnTime })
}

// SetPeers chooses the nodes to connect to, and reports whether a connection is due at once. It chooses the nodes that
// are overdue or have failed. While the connections to a live node time out, it chooses all nodes, because this node may
// be on the smaller side of a partition.
func (t *Table) SetPeers(peers []Peer) (isDue bool) {
	mayBeCutOff := slices.ContainsFunc(peers, func(p Peer) bool { return !p.Failed && t.portOf(p).timeouts > 0 })
	next := make(map[string]port, len(t.ports))
	for _, p := range peers {
		if !p.isMissing() && !mayBeCutOff {
			continue
		}
		last := t.portOf(p)
		if last.Addr != p.Addr || last.isMissing() != p.isMissing() {
			last = port{timeouts: last.timeouts}
			isDue = true
		}
		last.Peer = p
		next[p.Name] = last
	}
	t.ports = next
	return isDue
}

// portOf returns the results for a node. Results from an earlier address of the node do not count.
func (t *Table) portOf(p Peer) port {
	if last := t.ports[p.Name]; last.Addr == p.Addr {
		return last
	}
	return port{}
}

// ConnectionsDue returns the nodes for the next round of connections. A live node whose connections time out is in every
// round, so that the end of a partition is noticed at once. Live nodes come first, because failed nodes can pile up for days.
func (t *Table) ConnectionsDue(now time.Time) []Peer {
	var live, failed []Peer
	for _, p := range t.ports {
		isDue := now.Sub(p.triedAt) >= connectInterval
		switch {
		case p.Failed && isDue:
			failed = append(failed, p.Peer)
		case !p.Failed && (isDue || p.timeouts > 0):
			live = append(live, p.Peer)
		}
	}
	due := append(live, failed...)
	return due[:min(len(due), maxConnections)]
}

// Connected records an attempt to connect to a node.
func (t *Table) Connected(began, now time.Time, to Peer, refused bool) {
	p := t.ports[to.Name]
	if p.Addr != to.Addr {
		return // the node is no longer chosen, or has moved
	}
	p.triedAt = now
	p.refused = refused
	p.timeouts++
	if refused || now.Sub(began) < connectTimeout {
		p.timeouts = 0
	}
	t.ports[to.Name] = p
}
