package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// shape is the mesh that a seed chooses for a scenario with clients.
type shape struct {
	regions   []string
	nodes     []place
	servers   []place
	latency   [][]time.Duration // one way, by the indexes of two regions
	profile   string
	largeMesh int
}

// drawShape returns one to four regions of unequal size. Each region has nodes, and at least one region has servers.
func drawShape(r *rand.Rand) *shape {
	count := []int{1, 2, 2, 3, 3, 3, 4}[r.IntN(7)]
	s := &shape{regions: []string{"ap", "eu", "sa", "us"}[:count], profile: "lan", largeMesh: 64}
	if count > 1 && r.IntN(3) > 0 {
		s.profile = "wan"
	}
	if r.IntN(4) == 0 {
		s.largeMesh = 4
	}
	largest, withServers := r.IntN(count), r.IntN(count)
	for region := range count {
		nodes := 1 + r.IntN(3)/2
		if region == largest {
			nodes = max(2, count) + r.IntN(3)
		}
		for range nodes {
			s.nodes = append(s.nodes, place{region: region})
		}
		if region == withServers || r.IntN(3) > 0 {
			for i := range 1 + r.IntN(3) {
				s.servers = append(s.servers, place{region: region, ip: fmt.Sprintf("10.1.%d.%d", region, i+1)})
			}
		}
	}
	r.Shuffle(len(s.nodes), func(i, j int) { s.nodes[i], s.nodes[j] = s.nodes[j], s.nodes[i] }) // the first nodes are the seeds
	for i := range s.nodes {
		s.nodes[i].ip = fmt.Sprintf("10.0.0.%d", i+1)
	}
	s.latency = drawLatency(r, count)
	return s
}

// drawLatency returns round-trip times of 1 ms within a region, and of 20 to 160 ms between regions.
func drawLatency(r *rand.Rand, regions int) [][]time.Duration {
	latency := make([][]time.Duration, regions)
	for a := range regions {
		latency[a] = make([]time.Duration, regions)
		latency[a][a] = time.Millisecond / 2
		for b := range a {
			latency[a][b] = time.Duration(10+r.IntN(71)) * time.Millisecond
			latency[b][a] = latency[a][b]
		}
	}
	return latency
}

// scenario returns the settings of a world with this shape.
func (s *shape) scenario(seed uint64) scenario {
	all := scenario{seed: seed, nodes: len(s.nodes), profile: s.profile, largeMesh: s.largeMesh, hasClients: true}
	for _, n := range s.nodes {
		all.regions = append(all.regions, s.regions[n.region])
	}
	return all
}

func (s *shape) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "profile %s, large above %d nodes", s.profile, s.largeMesh)
	for region, name := range s.regions {
		fmt.Fprintf(&text, "; %s %v:", name, s.latency[region])
		for i, n := range s.nodes {
			if n.region == region {
				fmt.Fprintf(&text, " n%d", i+1)
			}
		}
		for _, server := range s.servers {
			if server.region == region {
				text.WriteString(" " + server.ip)
			}
		}
	}
	return text.String()
}
