package dnszone

import (
	"cmp"
	"net/netip"
	"slices"
)

const (
	// maxNodes is the number of nodes in an answer. It gives clients alternatives, and keeps the response small.
	maxNodes = 4

	// maxFallbackNodes bounds an answer while no node is serving. So many IPv6 addresses still fit into 512 bytes.
	maxFallbackNodes = 12
)

// pool has the nodes from which answers of one address family are drawn. It is never empty.
type pool struct {
	region     string
	nodes      []Node // each node has only its addresses of this family
	ends       []int  // the sum of the weights up to and including each node
	isFallback bool
}

// servingPools returns the pool of each region that has serving nodes with addresses of a family.
func servingPools(regions map[string][]Node, inFamily func(netip.Addr) bool) map[string]*pool {
	pools := map[string]*pool{}
	for region, nodes := range regions {
		p := &pool{region: region}
		total := 0
		for _, n := range withFamily(nodes, inFamily) {
			if n.State != Serving {
				continue
			}
			n.Weight = max(n.Weight, 1)
			total += n.Weight
			p.nodes = append(p.nodes, n)
			p.ends = append(p.ends, total)
		}
		if total > 0 {
			pools[region] = p
		}
	}
	return pools
}

// fallbackPool returns the nodes that are most likely to work although none is serving, or nil if no node has an
// address of the family. A node that has left is used only if all have left, because it may have a new owner.
func fallbackPool(all []Node, inFamily func(netip.Addr) bool) *pool {
	nodes := withFamily(all, inFamily)
	if len(nodes) == 0 {
		return nil
	}
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(a.State, b.State) })
	if nodes[0].State != Left {
		nodes = slices.DeleteFunc(nodes, func(n Node) bool { return n.State == Left })
	}
	return &pool{nodes: nodes[:min(len(nodes), maxFallbackNodes)], isFallback: true}
}

// withFamily returns copies of the nodes that have addresses of a family, without their other addresses.
func withFamily(nodes []Node, inFamily func(netip.Addr) bool) []Node {
	var found []Node
	for _, n := range nodes {
		n.Addresses = slices.DeleteFunc(slices.Clone(n.Addresses), func(a netip.Addr) bool { return !inFamily(a) })
		if len(n.Addresses) > 0 {
			found = append(found, n)
		}
	}
	return found
}

// draw returns the addresses for one answer. It draws nodes by weight and without replacement.
func (p *pool) draw(random func(n int) int) []netip.Addr {
	addresses := make([]netip.Addr, 0, maxNodes)
	if p.isFallback {
		for _, n := range p.nodes {
			addresses = appendNew(addresses, n.Addresses)
		}
		return addresses
	}
	drawn := make([]int, 0, maxNodes) // indexes of nodes, in ascending order
	remaining := p.ends[len(p.ends)-1]
	for range min(len(p.nodes), maxNodes) {
		// Each node owns an interval as long as its weight. The point skips the intervals that were already drawn.
		point := random(remaining)
		for _, i := range drawn {
			if weight := p.nodes[i].Weight; point >= p.ends[i]-weight {
				point += weight
			}
		}
		i, _ := slices.BinarySearch(p.ends, point+1)
		drawn = append(drawn, i)
		slices.Sort(drawn)
		remaining -= p.nodes[i].Weight
		addresses = appendNew(addresses, p.nodes[i].Addresses)
	}
	return addresses
}

// appendNew leaves out duplicates, because several nodes may be behind one public address.
func appendNew(addresses, more []netip.Addr) []netip.Addr {
	for _, a := range more {
		if !slices.Contains(addresses, a) {
			addresses = append(addresses, a)
		}
	}
	return addresses
}
