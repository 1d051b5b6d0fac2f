package admin

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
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

// changeBySource returns the handler of a change that programs with the role source may make.
func changeBySource[Ask, Result any](change func(ask Ask, source string) (Result, error)) handler {
	return withBody(func(r *http.Request, ask Ask) (Result, error) { return change(ask, sourceOf(r)) })
}

func addEndpointSets(sets EndpointSets, get, post func(path string, h handler)) {
	get("/v1/endpoint-sets", show(sets.EndpointSets))
	post("/v1/endpoint-sets", changeBySource(sets.PutEndpointSet))
	if renewer, ok := sets.(endpointSetRenewer); ok {
		post("/v1/endpoint-sets/renew", func(_ http.ResponseWriter, r *http.Request) (any, error) {
			return renewer.RenewEndpointSets(sourceOf(r)), nil
		})
	}
	remove := func(ask api.EndpointSetRequest, source string) (api.EndpointSet, error) {
		if len(ask.Addresses) > 0 {
			return api.EndpointSet{}, api.NewProblem(
				http.StatusUnprocessableEntity,
				"addresses: a set is removed as a whole; to keep some, POST them to /v1/endpoint-sets",
			)
		}
		if ask.Region == "" {
			return sets.RemoveEndpointSet(ask.Name, source)
		}
		if remover, ok := sets.(EndpointSetRemover); ok {
			return remover.RemoveEndpointSetIn(ask.Name, ask.Region, source)
		}
		return api.EndpointSet{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"region: this node removes sets only from its own region",
		)
	}
	post("/v1/endpoint-sets/remove", changeBySource(remove))
}
