package failover

import "math"

// Gateway is a live node of another region that forwards requests to the endpoints
// there.
type Gateway struct {
	Weight int     // relative capacity, as the node reports it
	Room   float64 // capacity for the upstream in requests/s: Headroom plus Foreign of the node's Load
	Ready  bool    // neither draining nor overloaded
}

// maxWeight is the weight of the best gateway; the others are rounded relative to it.
const maxWeight = 1000

// AccessOf returns the best access that any of the gateways offers.
func AccessOf(gateways []Gateway) Access {
	access := NoAccess
	for _, g := range gateways {
		access = max(access, LastResort)
		if g.Ready {
			access = FullAccess
		}
	}
	return access
}

// GatewayWeights returns the Candidate weights of gateways: weight times capacity, or
// the weight alone if no gateway has capacity. Gateways that are not ready get 0 while
// another one is ready.
func GatewayWeights(gateways []Gateway) []int {
	access := AccessOf(gateways)
	room := 0.0
	for _, g := range gateways {
		if g.Ready || access == LastResort {
			room += max(0, g.Room)
		}
	}
	raw := make([]float64, len(gateways))
	best := 0.0
	for i, g := range gateways {
		if !g.Ready && access == FullAccess {
			continue
		}
		raw[i] = float64(max(0, g.Weight))
		if room > 0 {
			raw[i] *= max(0, g.Room)
		}
		best = max(best, raw[i])
	}
	weights := make([]int, len(gateways))
	for i, r := range raw {
		if r > 0 {
			weights[i] = max(1, int(math.Round(maxWeight*r/best)))
		}
	}
	return weights
}
