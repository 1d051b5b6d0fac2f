package status

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/routetable"
)

// EndpointService is called by other nodes: it takes the URL of an endpoint and returns an
// api.NodeUse.
const EndpointService = "endpoint"

// Calls returns the rows of this part in the table of admin calls.
func (rep *Reporter) Calls() []admincalls.Call {
	return admincalls.Group("Status", []admincalls.Call{
		{
			Pattern: "GET /v1/endpoints", ID: "getEndpointUse", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Any,
			About: "Ask every node whether it still uses an endpoint. Use this call to find out whether a drained " +
				"endpoint can be stopped.",
			Params: []admincalls.Param{admincalls.Required("url", "The endpoint's URL, as in the route file.")},
			Result: api.EndpointUse{},
			Handle: rep.serveEndpointUse,
		},
	})
}

func (rep *Reporter) serveEndpointUse(r *admincalls.Request) (any, error) {
	url := r.Query.Text("url")
	if url == "" {
		return nil, api.NewProblem(http.StatusBadRequest, "the endpoint is missing: add ?url=URL")
	}
	if r.Caller.Team != "" && !hasEndpoint(rep.Routes.Table(), r.Caller.Team, url) {
		return nil, api.NewProblem(http.StatusNotFound, "no upstream of team %s has an endpoint %s", r.Caller.Team, url)
	}
	return rep.endpointUse(r.Context(), url), nil
}

// hasEndpoint reports whether one of a team's upstreams lists a URL.
func hasEndpoint(table *routetable.Table, team, url string) bool {
	isWanted := func(a routetable.Address) bool { return a.URL == strings.TrimRight(url, "/") }
	return slices.ContainsFunc(table.CompiledUpstreams(), func(u *routetable.CompiledUpstream) bool {
		return u.Spec.Team == team && slices.ContainsFunc(u.Endpoints, isWanted)
	})
}

// endpointUse returns how each node uses an endpoint.
func (rep *Reporter) endpointUse(ctx context.Context, url string) api.EndpointUse {
	nodes, unanswered := calls.Values[api.NodeUse](rep.Caller.CallAll(ctx, EndpointService, []byte(url)))
	late, left := rep.Envoys.EndpointUse(ctx, url)
	return api.EndpointUse{
		URL:             url,
		Nodes:           nodes,
		Unanswered:      unanswered,
		LateEnvoys:      late,
		EnvoyWaitMillis: left.Milliseconds(),
	}
}

// ServeEndpoint answers a call of EndpointService.
func (rep *Reporter) ServeEndpoint(url []byte) ([]byte, error) {
	table := rep.Routes.Table()
	use := api.NodeUse{Node: rep.Self.Config.Node.Name, RoutesVersion: table.Version()}
	for _, e := range rep.Plane.Upstreams() {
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
