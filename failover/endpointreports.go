package failover

import (
	"iter"
	"slices"
	"time"
)

// EndpointReports has the reports of a region's nodes on one endpoint.
type EndpointReports struct {
	Self      string
	Witnesses []NodeReport // the checkers, and all others that report on the endpoint: Decide needs no more
	Checkers  []string     // the nodes that check the endpoint: see Checkers
}

// ReportsOn returns the reports of a region's nodes on an endpoint. interval is that of
// its health checks; 0 if there are none. If the region has no live node, those of this
// node's region check its endpoints, provided that they connect to them directly.
func (v *View) ReportsOn(now time.Time, upstream, url, region string, interval time.Duration) EndpointReports {
	return v.ReportsOnAddress(now, upstream, url, "", region, interval)
}

// ReportsOnAddress is ReportsOn for one of the addresses that the URL's host name
// resolves to.
func (v *View) ReportsOnAddress(
	now time.Time,
	upstream, url, address, region string,
	interval time.Duration,
) EndpointReports {
	nodes := v.nodesOf(region)
	if len(nodes.peers) == 0 {
		nodes = v.nodesOf(v.self.Region)
	}
	key := endpointHash(upstream, url)
	checkers := firstByHash(nodes.ids, nodes.hashes, key)
	h := EndpointReports{
		Self:      v.self.ID,
		Checkers:  make([]string, len(checkers)),
		Witnesses: make([]NodeReport, 0, 2*MaxCheckers),
	}
	add := func(i int) {
		p := &nodes.peers[i]
		verdict := p.Verdicts.on(upstream, url, address)
		h.Witnesses = append(h.Witnesses, NodeReport{
			ID:     p.ID,
			Check:  verdict.Check,
			Open:   verdict.Open,
			Reason: verdict.Reason,
			Silent: v.silent(now, p, interval),
		})
	}
	for place, i := range checkers {
		h.Checkers[place] = nodes.ids[i]
		add(i)
	}
	for i := range nodes.reporting.on(key) {
		if !slices.Contains(checkers, i) {
			add(i)
		}
	}
	return h
}

// silent reports whether a node has stopped to check endpoints, as far as this node has to know.
func (v *View) silent(now time.Time, p *Peer, interval time.Duration) bool {
	if p.ID == v.self.ID || interval <= 0 {
		return false
	}
	isOverdue := now.Sub(p.Heard) > heartbeatTimeout(interval)
	return isOverdue && (v.heartbeats == nil || v.heartbeats.silent(now, p.ID, interval))
}

// Partners returns the other nodes that check the endpoint, if this one does too.
func (h EndpointReports) Partners() []string {
	if !slices.Contains(h.Checkers, h.Self) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(h.Checkers), func(id string) bool { return id == h.Self })
}

// Assigned reports whether this node has to check the endpoint now.
func (h EndpointReports) Assigned() bool {
	var seen [MaxCheckers]NodeReport
	for i, id := range h.Checkers {
		for _, w := range h.Witnesses {
			if w.ID == id {
				seen[i] = w
			}
		}
	}
	self := slices.Index(h.Checkers, h.Self)
	return self == 0 || self == 1 || (self == 2 && ThirdNeeded(seen[0], seen[1]))
}

// AnyCheck reports whether the health checks of any node have the given verdict.
func (h EndpointReports) AnyCheck(verdict CheckVerdict) bool {
	return slices.ContainsFunc(h.Witnesses, func(w NodeReport) bool { return w.Check == verdict })
}

// Decide combines the reports: see the function Decide.
func (h EndpointReports) Decide(neverAnswered bool) Decision {
	return Decide(h.Self, neverAnswered, h.Witnesses, h.Checkers)
}

// reportIndex tells which nodes report on an endpoint, since most report on few.
type reportIndex struct {
	first map[uint64]int32 // by endpointHash: index in nodes
	nodes []reportingNode
}

type reportingNode struct {
	index int
	next  int32 // index in reportIndex.nodes of the next that reports on the endpoint; -1 = none
}

func indexReports(peers []Peer) (x reportIndex) {
	size := 0
	for i := range peers {
		size += len(peers[i].Verdicts.Verdicts)
	}
	x.first = make(map[uint64]int32, size/MaxCheckers)
	x.nodes = make([]reportingNode, 0, size)
	for i := range peers {
		for _, verdict := range peers[i].Verdicts.Verdicts {
			key := endpointHash(verdict.Upstream, verdict.URL)
			next, known := x.first[key]
			if !known {
				next = -1
			} else if x.nodes[next].index == i {
				// The verdict is about another address of the URL.
				continue
			}
			x.first[key] = int32(len(x.nodes))
			x.nodes = append(x.nodes, reportingNode{i, next})
		}
	}
	return x
}

// on yields the indexes of the nodes that report on an endpoint, and rarely of another one, which has an empty report.
func (x *reportIndex) on(key uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		at, known := x.first[key]
		for known && at >= 0 && yield(x.nodes[at].index) {
			at = x.nodes[at].next
		}
	}
}
