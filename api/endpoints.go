package api

import (
	"context"
	"fmt"
	"net/url"
	"slices"
)

// EndpointUse shows for each node whether it still uses an endpoint.
type EndpointUse struct {
	URL        string       `json:"url"`        // The endpoint's URL.
	Nodes      []NodeUse    `json:"nodes"`      // The use by each node, ordered by name.
	Unanswered []Unanswered `json:"unanswered"` // The nodes that did not respond, and may still use the endpoint.

	LateEnvoys      []string `json:"late_envoys,omitempty"`   // The Envoys that may still send requests to the endpoint, each with the reason.
	EnvoyWaitMillis int64    `json:"envoy_wait_ms,omitempty"` // The milliseconds until the last requests that Envoys may have sent directly have a response or time out.
}

// NodeUse is the use of an endpoint by one node.
type NodeUse struct {
	Node          string `json:"node"`           // The name of the node.
	RoutesVersion uint64 `json:"routes_version"` // The version of the node's route table.
	Known         bool   `json:"known"`          // Whether the node's route table has the endpoint.
	Weight        int    `json:"weight"`         // The endpoint's highest weight in any upstream.
	Inflight      int    `json:"inflight"`       // The number of open requests and tunnels from this node.

	KeepsSessions bool `json:"keeps_sessions,omitempty"` // Whether sticky clients use the endpoint even if its weight is 0.
	TCP           bool `json:"tcp,omitempty"`            // Whether the endpoint belongs to a TCP upstream, so that `inflight` counts connections.
}

// IsTCP reports whether the endpoint belongs to a TCP upstream.
func (u EndpointUse) IsTCP() bool {
	return slices.ContainsFunc(u.Nodes, func(n NodeUse) bool { return n.TCP })
}

// Blockers lists the nodes and Envoys that use the endpoint or may do so, each with the reason. version
// is the table that drains the endpoint. If the list is empty, the endpoint can be
// stopped.
func (u EndpointUse) Blockers(version uint64) (all []string) {
	unit := "requests"
	if u.IsTCP() {
		unit = "connections"
	}
	for _, n := range u.Nodes {
		switch {
		case n.RoutesVersion < version:
			all = append(all, fmt.Sprintf("%s still serves version %d", n.Node, n.RoutesVersion))
		case !n.Known:
			all = append(all, n.Node+" no longer has this endpoint in its route table: its open "+unit+" are unknown")
		case n.Weight > 0:
			const format = "%s still sends %s: the endpoint has weight %d there"
			all = append(all, fmt.Sprintf(format, n.Node, unit, n.Weight))
		case n.KeepsSessions:
			all = append(all, n.Node+" still sends the requests of sticky sessions")
		case n.Inflight == 1 && n.TCP:
			all = append(all, n.Node+" has 1 open connection")
		case n.Inflight > 0 && n.TCP:
			all = append(all, fmt.Sprintf("%s has %d open connections", n.Node, n.Inflight))
		case n.Inflight > 0:
			all = append(all, fmt.Sprintf("%s has %d requests in flight", n.Node, n.Inflight))
		}
	}
	for _, n := range u.Unanswered {
		all = append(all, fmt.Sprintf("%s does not respond and may still send %s: %s", n.Node, unit, n.Reason))
	}
	for _, envoy := range u.LateEnvoys {
		all = append(all, envoy+" may still send requests")
	}
	if u.EnvoyWaitMillis > 0 && len(u.LateEnvoys) == 0 {
		all = append(all, "Envoy does not report its direct requests, so they get their timeout of one minute to end")
	}
	return all
}

// EndpointUse returns the use of an endpoint by all nodes.
func (c *Client) EndpointUse(ctx context.Context, endpoint string) (EndpointUse, error) {
	return get[EndpointUse](ctx, c, "/v1/endpoints", url.Values{"url": {endpoint}})
}
