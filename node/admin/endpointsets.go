package admin

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// EndpointSets is implemented by a Node that keeps endpoint sets. It must be safe for concurrent use.
// source names the calling program, if it may only write its own sets. Errors are *api.Problem.
type EndpointSets interface {
	EndpointSets() []api.EndpointSet
	PutEndpointSet(r api.EndpointSetRequest, source string) (api.EndpointSet, error)
	RemoveEndpointSet(name, source string) (api.EndpointSet, error)
}

// EndpointSetRemover is implemented by EndpointSets that can remove a set from another region than the node's.
type EndpointSetRemover interface {
	RemoveEndpointSetIn(name, region, source string) (api.EndpointSet, error)
}

// endpointSetRenewer is implemented by EndpointSets that support lifetimes.
type endpointSetRenewer = admincalls.EndpointSetRenewer

const renewSetsPath = "/v1/endpoint-sets/renew"

func (s *Server) endpointSetCalls() []admincalls.Call {
	return admincalls.Group("Endpoint sets and secrets", []admincalls.Call{
		{
			Pattern: "GET /v1/endpoint-sets", ID: "listEndpointSets", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the endpoint sets of all regions.",
			Result: []api.EndpointSet{},
			Handle: show(s.node, EndpointSets.EndpointSets),
		},
		{
			Pattern: "POST /v1/endpoint-sets", ID: "putEndpointSet",
			Roles: admincalls.Write | admincalls.Source,
			Needs: datastate.Empty,
			About: "Replace the addresses of an endpoint set in this node's region.",
			Body:  api.EndpointSetRequest{}, Result: api.EndpointSet{},
			Statuses: admincalls.Statuses{
				422: "The name, an address, the lifetime or the region is invalid.",
				507: admincalls.DiskFull,
			},
			Handle: onBody(s.node, func(n EndpointSets, r *request, ask api.EndpointSetRequest) (any, error) {
				return n.PutEndpointSet(ask, r.Source())
			}),
		},
		{
			Pattern: "POST /v1/endpoint-sets/renew", ID: "renewEndpointSets",
			Roles: admincalls.Write | admincalls.Source,
			Needs: datastate.Incomplete,
			About: "Restart the lifetime of the endpoint sets that the caller has written to this node. Sets that " +
				"have expired stay empty.",
			Result: api.RenewedEndpointSets{},
			Handle: on(s.node, func(n endpointSetRenewer, r *request) (any, error) {
				return n.RenewEndpointSets(r.Source()), nil
			}),
		},
		{
			Pattern: "POST /v1/endpoint-sets/remove", ID: "removeEndpointSet",
			Roles: admincalls.Write | admincalls.Source,
			Needs: datastate.Incomplete,
			About: "Remove an endpoint set from one region.",
			Body:  api.EndpointSetRequest{}, Result: api.EndpointSet{},
			Statuses: admincalls.Statuses{404: "The region has no such set.", 507: admincalls.DiskFull},
			Handle:   onBody(s.node, removeEndpointSet),
		},
	})
}

func removeEndpointSet(sets EndpointSets, r *request, ask api.EndpointSetRequest) (any, error) {
	if len(ask.Addresses) > 0 {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"addresses: a set is removed as a whole; to keep some, POST them to /v1/endpoint-sets",
		)
	}
	if ask.Region == "" {
		return sets.RemoveEndpointSet(ask.Name, r.Source())
	}
	if remover, ok := sets.(EndpointSetRemover); ok {
		return remover.RemoveEndpointSetIn(ask.Name, ask.Region, r.Source())
	}
	return nil, api.NewProblem(
		http.StatusUnprocessableEntity,
		"region: this node removes sets only from its own region",
	)
}
