package node

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/routetable"
)

// endpointService is called by other nodes: it takes the URL of an endpoint and returns an
// api.NodeUse.
const endpointService = "endpoint"

// EndpointUse returns how each node uses an endpoint.
func (n *Node) EndpointUse(ctx context.Context, url string) api.EndpointUse {
	nodes, unanswered := calls.Values[api.NodeUse](n.calls.CallAll(ctx, endpointService, []byte(url)))
	return api.EndpointUse{URL: url, Nodes: nodes, Unanswered: unanswered}
}

func (n *Node) serveEndpoint(url []byte) ([]byte, error) {
	table := n.routes.Table()
	use := api.NodeUse{Node: n.self.Config.Node.Name, RoutesVersion: table.Version()}
	for _, e := range n.plane.Upstreams() {
		if strings.TrimRight(e.Endpoint, "/") == strings.TrimRight(string(url), "/") {
			use.Known = true
			use.Weight = max(use.Weight, e.Weight)
			use.KeepsSessions = use.KeepsSessions || e.KeepsSessions
			use.Inflight += e.Inflight
			if service := table.CompiledUpstream(e.Upstream); service != nil && service.Protocol == routetable.TCP {
				use.TCP = true
			}
		}
	}
	return json.Marshal(use)
}
