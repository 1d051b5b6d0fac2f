package limits

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// This file carries the limiter's datagrams around a broken link between two regions, through a node of a third
// region.
//
// Gossip works around such a link, so no node fails and no key gets a new home. A node that is cut off from a peer
// therefore sends probes through a third node, and the peer answers them the same way. Both use that path for as long
// as probes or answers arrive on it. Nothing is sent while the mesh is healthy.
//
// It uses no clock and no socket.

const (
	probeInterval = 500 * time.Millisecond
	// After staleAfter without a sign of life, probes try other paths. The old path is still used meanwhile.
	staleAfter = 1250 * time.Millisecond
	// pathLifetime is about the time in which a node finds out that its direct link is broken.
	pathLifetime = 3 * time.Second
	// sameDistance is the step in which round trips are compared, so that the nodes of a region share the load.
	sameDistance = 50 * time.Millisecond
)

// A relayPeer is another live node that understands the datagrams of this package.
type relayPeer struct {
	ID     quota.NodeID
	Region string
	RTT    time.Duration
	CutOff bool // this node cannot reach it directly
}

// A relayRouter has the paths of one node, and relays for other nodes. It is not safe for concurrent use.
type relayRouter struct {
	self quota.NodeID
	send func(to quota.NodeID, datagram []byte)

	paths    map[quota.NodeID]path // by peer
	probedAt time.Duration
	buffer   []byte
}

type path struct {
	via      quota.NodeID  // zero until a probe or an answer has arrived
	heardAt  time.Duration // when the last probe or answer arrived
	attempts int           // the probes that have tried other paths since then
}

func (p path) wasHeardWithin(now, d time.Duration) bool { return p.via != 0 && now-p.heardAt < d }

// newRelayRouter returns a router without paths. send must pass a datagram to Receive at another node, and must not keep it.
func newRelayRouter(self quota.NodeID, send func(to quota.NodeID, datagram []byte)) *relayRouter {
	return &relayRouter{self: self, send: send, paths: map[quota.NodeID]path{}}
}

// Reaches reports whether a path through a third node leads to a peer.
func (r *relayRouter) Reaches(now time.Duration, peer quota.NodeID) bool {
	return r.paths[peer].wasHeardWithin(now, pathLifetime)
}

// Send sends data through a third node. If it has no path to the peer, it sends nothing and returns false.
func (r *relayRouter) Send(now time.Duration, peer quota.NodeID, data []byte) bool {
	if !r.Reaches(now, peer) {
		return false
	}
	r.sendVia(r.paths[peer].via, kindData, peer, data)
	return true
}

// Probe sends the probes that are due. region is this node's region. Call it several times a second.
func (r *relayRouter) Probe(now time.Duration, region string, peers []relayPeer) {
	if now-r.probedAt < probeInterval {
		return
	}
	r.probedAt = now
	maps.DeleteFunc(r.paths, func(id quota.NodeID, _ path) bool {
		isCutOff := slices.ContainsFunc(peers, func(p relayPeer) bool { return p.ID == id && p.CutOff })
		return !isCutOff && !r.Reaches(now, id)
	})
	for _, target := range peers {
		if !target.CutOff || target.Region == region {
			continue
		}
		p := r.paths[target.ID]
		if p.wasHeardWithin(now, staleAfter) {
			r.sendVia(p.via, kindProbe, target.ID, nil)
		} else if relays := r.candidates(region, target, peers); len(relays) > 0 {
			via := relays[p.attempts%len(relays)].ID
			p.attempts++
			r.paths[target.ID] = p
			r.sendVia(via, kindProbe, target.ID, nil)
		}
	}
}

// candidates returns the reachable nodes of third regions, the nearest first.
func (r *relayRouter) candidates(region string, target relayPeer, peers []relayPeer) []relayPeer {
	relays := slices.DeleteFunc(slices.Clone(peers), func(p relayPeer) bool {
		return p.CutOff || p.Region == region || p.Region == target.Region
	})
	pair := r.self ^ target.ID
	slices.SortFunc(relays, func(a, b relayPeer) int {
		return cmp.Or(cmp.Compare(a.RTT/sameDistance, b.RTT/sameDistance), cmp.Compare(a.ID^pair, b.ID^pair))
	})
	return relays
}

// Receive processes a datagram of another router. It returns the data that a peer has passed to Send, if there is any.
func (r *relayRouter) Receive(now time.Duration, datagram []byte) (data []byte, err error) {
	h, data, err := decode(datagram)
	switch {
	case err != nil:
		return nil, err
	case h.via == r.self && h.to != r.self:
		r.send(h.to, datagram)
		return nil, nil
	case h.to != r.self:
		return nil, nil // it is meant for a former node with this name
	case h.kind == kindData:
		return data, nil
	case h.kind == kindProbe:
		r.sendVia(h.via, kindAnswer, h.from, nil)
	}
	r.paths[h.from] = path{via: h.via, heardAt: now}
	return nil, nil
}

func (r *relayRouter) sendVia(via quota.NodeID, k kind, to quota.NodeID, data []byte) {
	h := header{kind: k, from: r.self, via: via, to: to}
	r.buffer = append(h.append(r.buffer[:0]), data...)
	r.send(via, r.buffer)
}
