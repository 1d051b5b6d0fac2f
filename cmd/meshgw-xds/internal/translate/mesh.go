// Package translate builds xDS resources for gRPC clients from a node's view of the mesh. It reads no
// clock and does no I/O.
//
//   - mesh.go defines the input.
//   - listener.go resolves the name that a client dials.
//   - order.go and route.go translate the routes of a host.
//   - cluster.go and endpoints.go translate upstreams.
//   - differences.go reports the settings that clients do not apply.
//
// A gRPC library rejects a whole resource if it does not support one part of it, and the libraries
// differ in what they support. The resources therefore use only what all libraries accept.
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
