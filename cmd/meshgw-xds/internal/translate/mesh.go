// Package translate makes xDS resources for gRPC clients from what a node knows of its mesh. It has no clock and does no I/O.
//
// mesh.go has what it is given, listener.go what a name stands for, order.go and route.go the routes of a host, cluster.go and
// endpoints.go the upstreams, and differences.go the settings that clients do not apply.
//
// gRPC libraries refuse a whole resource for one thing that they don't know, and differ in what they know. So resources have only
// what all of them take.
package translate

import (
	"net/netip"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/meshgw/meshgw/routetable"
)

// Mesh is what a node knows. It is never modified.
type Mesh struct {
	Region    string // of the node
	Table     *routetable.Table
	Upstreams map[string]*Upstream // that clients may have, by name
}

// Upstream is a service with its endpoints.
type Upstream struct {
	*routetable.Service
	Endpoints []Endpoint
	Order     []string // of regions, as the node prefers them
}

// Endpoint is one address of an upstream.
type Endpoint struct {
	Address netip.AddrPort
	Region  string  // empty = local in every region
	Weight  float64 // 0 = drained
	Healthy bool
}

// pack returns m as an Any. The same message gives the same bytes.
func pack(m proto.Message) *anypb.Any {
	packed := new(anypb.Any)
	if err := anypb.MarshalFrom(packed, m, proto.MarshalOptions{Deterministic: true}); err != nil {
		panic(err) // only of a message with text that is not UTF-8, which no table has
	}
	return packed
}
