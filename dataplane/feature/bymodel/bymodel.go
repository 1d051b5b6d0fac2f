// Package bymodel chooses the upstream of a request by the language model that the request names.
//
// A request reaches only the upstreams of a model that its tenant may use. So the filter rejects every request in which
// a provider could find another model than the gateway does. The step that forwards the request then falls back from
// one upstream of the model to the next.
package bymodel

import (
	"net/http"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// New returns the feature.
func New(host *feature.Host) feature.Feature {
	r := &router{host: host}
	return feature.Feature{Name: "by_model", Build: func(route *routetable.CompiledRoute) (feature.Filter, error) {
		if !route.RoutesByModel() {
			return nil, nil
		}
		return r, nil
	}}
}

// router is the filter of all routes with by_model.
type router struct{ host *feature.Host }

// Request implements feature.Filter.
func (r *router) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	if err := r.route(x); err != nil {
		x.Result.Reject(*err)
	}
	return nil, nil
}

func (r *router) route(x *exchange.Exchange) *problem.Error {
	request, err := readRequest(x)
	if err != nil {
		return err
	}
	model, err := modelOf(request, feature.UpstreamPath(r.host.Proxy, x), x.Query)
	if err != nil {
		return err
	}
	entry, err := allowedEntry(x, model, "the requested model")
	if err != nil {
		return err
	}
	for _, further := range request.FurtherModels() {
		if _, err := allowedEntry(x, further, "a model in the request's fallbacks, models or tools"); err != nil {
			return err
		}
	}
	x.Target = x.Route.Targets[entry.First]
	removeQueryKeys(x)
	return nil
}

// allowedEntry returns the entry for a model that the request's tenant may use. role describes the model in an error.
func allowedEntry(x *exchange.Exchange, model, role string) (*routetable.CompiledModel, *problem.Error) {
	entry := x.Route.ModelFor(model)
	switch {
	case entry == nil:
		return nil, &problem.Error{Code: problem.ModelNotFound, Detail: "This API does not offer " + role + "."}
	case entry.Admits(x.CompiledTenant()):
		return entry, nil
	case len(entry.Spec.Plans) > 0:
		return nil, &problem.Error{Code: problem.PlanNotAllowed, Detail: "This plan does not include " + role + "."}
	}
	return nil, &problem.Error{Code: problem.Denied, Detail: "This tenant may not use " + role + "."}
}

func badRequest(detail string) *problem.Error {
	return &problem.Error{Code: problem.BadRequest, Detail: detail}
}

func unsupported(detail string) *problem.Error {
	return &problem.Error{Code: problem.BadRequest, Status: http.StatusUnsupportedMediaType, Detail: detail}
}
