// Package dnszone computes the DNS answers that lead clients to the serving nodes of a mesh. It does no I/O and does
// not read the clock. Read zone.go for the choice of nodes, and respond.go for the protocol.
package dnszone

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Settings are the parts of a zone that the operator configures. Names are in lower case and have no final dot.
type Settings struct {
	Name        string
	NameServers []string
	TTL         time.Duration
}

// Node is a node of the mesh, as the name server sees it.
type Node struct {
	Name      string
	Region    string
	Weight    int
	Addresses []netip.Addr // its public addresses
	State     State
}

// State says how likely a node is to serve a client. Lower values are better.
type State int

// The states of a node.
const (
	Serving    State = iota // the node is alive and ready, although it may be overloaded
	NotServing              // the node is alive, but starting or draining
	Failed
	Left
)

// Mesh is what a name server knows about the nodes.
type Mesh struct {
	Self  string // the name of the name server's own node, which must be in Nodes
	Nodes []Node

	// RTT estimates the round-trip time between two nodes. It returns zero if that time is unknown.
	RTT func(from, to string) time.Duration

	// Incomplete means that the name server has not heard from the mesh since it started. It then reports a failure
	// instead of a negative answer, so that resolvers ask another name server.
	Incomplete bool

	// MayMissChallenges means that the name server may not have received an ACME challenge, because it is cut off or has
	// just started. It then reports a failure instead of an empty answer to a TXT query.
	MayMissChallenges bool
}

// Zone has the prepared answers for one state of the mesh. It is immutable.
type Zone struct {
	settings   Settings
	apex       string           // the zone's name with a final dot
	hosts      map[string]*host // by name, in lower case and with a final dot
	incomplete bool

	mayMissChallenges bool
}

// host is a name that exists in the zone.
type host struct {
	v4, v6      *pool // nil if the name has no address of that family
	isChallenge bool  // the name exists only for the TXT records of ACME challenges
}

// challengeLabel is where a CA looks for the TXT record of a name (RFC 8555).
const challengeLabel = "_acme-challenge."

// New prepares the answers.
func New(settings Settings, mesh Mesh) *Zone {
	z := &Zone{settings: settings, apex: settings.Name + ".", hosts: map[string]*host{}, incomplete: mesh.Incomplete}
	z.mayMissChallenges = mesh.MayMissChallenges || mesh.Incomplete
	regions := map[string][]Node{}
	var home string
	for _, n := range mesh.Nodes {
		region := strings.ToLower(n.Region)
		regions[region] = append(regions[region], n)
		if n.Name == mesh.Self {
			home = region
		}
	}
	v4 := servingPools(regions, netip.Addr.Is4)
	v6 := servingPools(regions, netip.Addr.Is6)
	var lastResort host
	if len(v4)+len(v6) == 0 && !mesh.Incomplete {
		lastResort = host{v4: fallbackPool(mesh.Nodes, netip.Addr.Is4), v6: fallbackPool(mesh.Nodes, netip.Addr.Is6)}
	}
	for region, nodes := range regions {
		origins := originsOf(nodes, mesh.Self)
		h := &host{
			v4: cmp.Or(v4[region], lastResort.v4),
			v6: cmp.Or(v6[region], lastResort.v6),
		}
		if h.v4 == nil {
			h.v4 = nearest(v4, origins, mesh.RTT)
		}
		if h.v6 == nil {
			h.v6 = nearest(v6, origins, mesh.RTT)
		}
		z.add(region+"."+z.apex, h)
		if region == home {
			z.add(z.apex, h)
		}
	}
	return z
}

// add adds a name together with the name of its ACME challenge. A region's name may contain dots. The names between
// it and the apex must then exist too, because NXDOMAIN would deny everything below them (RFC 8020).
func (z *Zone) add(name string, h *host) {
	z.hosts[name] = h
	z.hosts[challengeLabel+name] = &host{isChallenge: true}
	for name != z.apex {
		_, name, _ = strings.Cut(name, ".")
		if z.hosts[name] == nil {
			z.hosts[name] = new(host)
		}
	}
}

// originsOf returns the nodes from which a region's distance to others is measured. A few nodes suffice, and the name
// server knows its own distances best.
func originsOf(nodes []Node, self string) []string {
	const enough = 3
	var names []string
	for _, n := range nodes {
		if n.Name == self {
			return []string{self}
		}
		if len(names) < enough {
			names = append(names, n.Name)
		}
	}
	return names
}

// nearest returns the pool with the shortest round-trip time from the origins, or nil if there is no pool. Pools at an
// unknown distance come last, and ties are decided by the region's name.
func nearest(pools map[string]*pool, origins []string, rtt func(from, to string) time.Duration) *pool {
	var best *pool
	var shortest time.Duration
	for _, region := range slices.Sorted(maps.Keys(pools)) {
		if d := pools[region].distance(origins, rtt); best == nil || d < shortest {
			best = pools[region]
			shortest = d
		}
	}
	return best
}

// distance returns the shortest known round-trip time from the origins to some nodes of the pool.
func (p *pool) distance(origins []string, rtt func(from, to string) time.Duration) time.Duration {
	shortest := time.Duration(math.MaxInt64)
	for _, n := range p.nodes[:min(len(p.nodes), maxNodes)] {
		for _, origin := range origins {
			if d := rtt(origin, n.Name); d > 0 {
				shortest = min(shortest, d)
			}
		}
	}
	return shortest
}

// Answer describes the nodes from which the answers for one name and record type are drawn.
type Answer struct {
	Name     string // without a final dot
	Type     string // A or AAAA
	Region   string // the region of the nodes; empty for a fallback
	Nodes    []Node // the nodes with their addresses of this type; shared, and must not be modified
	Fallback bool   // no node is serving, so the answer has all known nodes
}

// Answers lists the names that have addresses. The zone's own name comes first, followed by the others in
// alphabetical order.
func (z *Zone) Answers() []Answer {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(z.hosts)), func(name string) bool { return name == z.apex })
	var all []Answer
	add := func(name, kind string, p *pool) {
		if p != nil {
			all = append(all, Answer{
				Name:     strings.TrimSuffix(name, "."),
				Type:     kind,
				Region:   p.region,
				Nodes:    p.nodes,
				Fallback: p.isFallback,
			})
		}
	}
	for _, name := range slices.Insert(names, 0, z.apex) {
		if h := z.hosts[name]; h != nil {
			add(name, "A", h.v4)
			add(name, "AAAA", h.v6)
		}
	}
	return all
}
