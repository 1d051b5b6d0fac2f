package envoy

import (
	"cmp"
	"math"
	"net/netip"
	"slices"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/meshgw/meshgw/api"

	proxyless "github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// The metadata that tells nodes from the endpoints of a service.
const (
	markNamespace = "meshgw"
	markKey       = "node"
)

var nodeMetadata = &core.Metadata{FilterMetadata: map[string]*structpb.Struct{
	markNamespace: {Fields: map[string]*structpb.Value{markKey: structpb.NewStringValue("1")}},
}}

// Host is an endpoint or a node.
type Host struct {
	Address   netip.AddrPort
	Weight    float64
	Unhealthy bool
}

func (h Host) isLoopback() bool { return h.Address.Addr().IsLoopback() }

// level is the hosts of one priority.
type level struct {
	region   string
	hosts    []Host
	metadata *core.Metadata
}

// assignment returns one priority for each level. Empty levels keep their place, because Envoy forgets what it knows about a
// host that changes its priority.
func assignment(name string, levels ...level) *endpoint.ClusterLoadAssignment {
	all := &endpoint.ClusterLoadAssignment{ClusterName: name}
	used := map[netip.AddrPort]bool{}
	for priority, l := range levels {
		group := &endpoint.LocalityLbEndpoints{Locality: &core.Locality{Region: l.region}, Priority: uint32(priority)}
		weights := wholeWeights(l.hosts)
		for _, h := range l.hosts {
			if used[h.Address] {
				continue
			}
			used[h.Address] = true
			e := proxyless.LbEndpoint(h.Address)
			e.Metadata = l.metadata
			e.LoadBalancingWeight = wrapperspb.UInt32(weights[h.Address])
			if h.Unhealthy {
				e.HealthStatus = core.HealthStatus_UNHEALTHY
			}
			group.LbEndpoints = append(group.LbEndpoints, e)
		}
		all.Endpoints = append(all.Endpoints, group)
	}
	return all
}

// wholeWeights returns the weight of each address as the whole number that Envoy needs. The addresses of a host name
// have fractions of its weight, and an address that several endpoints share has their sum.
func wholeWeights(hosts []Host) map[netip.AddrPort]uint32 {
	const (
		precision = 1000    // keeps the error of rounding small even for a name with hundreds of addresses
		maxSum    = 1 << 31 // Envoy rejects a sum that does not fit into 32 bits
	)
	exact := make(map[netip.AddrPort]float64, len(hosts))
	sum := 0.0
	scale := 1.0
	for _, h := range hosts {
		exact[h.Address] += h.Weight
		sum += h.Weight
		if h.Weight != math.Trunc(h.Weight) {
			scale = precision
		}
	}
	scale = min(scale, maxSum/sum)
	whole := make(map[netip.AddrPort]uint32, len(exact))
	for address, weight := range exact {
		whole[address] = max(1, uint32(math.Round(weight*scale)))
	}
	return whole
}

// regionsOf returns one level for each region, for an Envoy with routes of its own. No node can serve such an Envoy's
// requests, so other regions are included only if failover.via says that their endpoints can be reached.
func regionsOf(u *proxyless.Upstream, home string, drained []api.RegionScope) (all []level) {
	order := []string{home}
	if u.Direct {
		order = u.RegionOrder(home)
	}
	for _, region := range order {
		isDrained := len(order) > 1 && IsDrained(drained, region, u.Name)
		in := slices.DeleteFunc(slices.Clone(u.Endpoints), func(e proxyless.Endpoint) bool {
			return e.Weight == 0 || cmp.Or(e.Region, home) != region
		})
		inUse := levelInUse(in)
		l := level{region: region}
		for _, e := range in {
			if e.Level == inUse {
				host := Host{Address: e.Address, Weight: e.Weight, Unhealthy: !e.Healthy || isDrained}
				l.hosts = append(l.hosts, host)
			}
		}
		all = append(all, l)
	}
	return all
}

// levelInUse returns the lowest Endpoint.Level of a healthy endpoint, or of any endpoint if none is healthy.
func levelInUse(endpoints []proxyless.Endpoint) int {
	ofHealthy, ofAny := math.MaxInt, math.MaxInt
	for _, e := range endpoints {
		ofAny = min(ofAny, e.Level)
		if e.Healthy {
			ofHealthy = min(ofHealthy, e.Level)
		}
	}
	if ofHealthy == math.MaxInt {
		return ofAny
	}
	return ofHealthy
}

// IsDrained reports whether one of the drains applies to the endpoints of an upstream in a region.
func IsDrained(drains []api.RegionScope, region, upstream string) bool {
	return slices.ContainsFunc(drains, func(d api.RegionScope) bool {
		return d.Region == region && (d.Upstream == "" || d.Upstream == upstream)
	})
}
