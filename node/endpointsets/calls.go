package endpointsets

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the rows of this part in the table of admin calls.
func (s *Sets) Calls() []admincalls.Call {
	return admincalls.Group("Endpoint sets and secrets", []admincalls.Call{
		{
			Pattern: "GET /v1/endpoint-sets", ID: "listEndpointSets", Roles: admincalls.Readers,
			Needs:  datastate.Incomplete,
			About:  "List the endpoint sets of all regions.",
			Result: []api.EndpointSet{},
			Handle: admincalls.Show(s.EndpointSets),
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
			Audit: admincalls.Names("endpoint-set", func(result api.EndpointSet) string { return result.Name }),
			Handle: admincalls.WithBody(func(r *admincalls.Request, ask api.EndpointSetRequest) (any, error) {
				return s.PutEndpointSet(ask, r.Source())
			}),
		},
		{
			Pattern: "POST /v1/endpoint-sets/renew", ID: "renewEndpointSets",
			Roles: admincalls.Write | admincalls.Source,
			Needs: datastate.Incomplete,
			About: "Restart the lifetime of the endpoint sets that the caller has written to this node. Sets that " +
				"have expired stay empty.",
			Result: api.RenewedEndpointSets{},
			Audit:  &admincalls.Audit{OnlyFailures: true}, // a renewal changes nothing, and can be frequent
			Handle: func(r *admincalls.Request) (any, error) {
				return s.Renew(r.Source()), nil
			},
		},
		{
			Pattern: "POST /v1/endpoint-sets/remove", ID: "removeEndpointSet",
			Roles: admincalls.Write | admincalls.Source,
			Needs: datastate.Incomplete,
			About: "Remove an endpoint set from one region.",
			Body:  api.EndpointSetRequest{}, Result: api.EndpointSet{},
			Statuses: admincalls.Statuses{404: "The region has no such set.", 507: admincalls.DiskFull},
			Audit:    admincalls.Names("endpoint-set", func(result api.EndpointSet) string { return result.Name }),
			Handle:   admincalls.WithBody(s.serveRemove),
		},
	})
}

func (s *Sets) serveRemove(r *admincalls.Request, ask api.EndpointSetRequest) (any, error) {
	if len(ask.Addresses) > 0 {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"addresses: a set is removed as a whole; to keep some, POST them to /v1/endpoint-sets",
		)
	}
	if ask.Region == "" {
		return s.RemoveEndpointSet(ask.Name, r.Source())
	}
	return s.RemoveEndpointSetIn(ask.Name, ask.Region, r.Source())
}
