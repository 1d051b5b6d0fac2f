package admin

import (
	"errors"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable"
)

// deleteRoute applies an empty route file together with the deletion. Trials, conditions and waiting therefore
// work as they do for every other change.
func (s *Server) deleteRoute(r *request) (any, error) {
	names := r.Query.List("name")
	if len(names) != 1 || !routetable.IsName(names[0]) {
		return nil, api.NewProblem(http.StatusBadRequest, "expected the name of one route, as in ?name=orders")
	}
	if slices.ContainsFunc([]string{"prune", "source", "version"}, r.Query.Has) {
		return nil, api.NewProblem(
			http.StatusBadRequest,
			"?prune, ?source and ?version do not apply to the deletion of a route",
		)
	}
	applied, err := s.change(r, func(body []byte, o api.ApplyOptions) (api.Applied, error) {
		if len(body) > 0 {
			return api.Applied{}, api.NewProblem(http.StatusBadRequest, "expected no body: ?name selects the route")
		}
		o.DeleteRoute = names[0]
		return s.applyOrTry(r, []byte("{}"), o)
	})
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusUnprocessableEntity {
		if missing := missingRoute(s.routesOf(r), names[0]); missing != nil {
			return nil, missing
		}
	}
	return applied, err
}

// missingRoute returns the error for a route that does not exist, or nil if it exists.
func missingRoute(routes ownRoutes, name string) error {
	known := map[string]struct{}{}
	for _, r := range routes.ListRoutes() {
		known[r.Name] = struct{}{}
	}
	if _, exists := known[name]; exists {
		return nil
	}
	return api.NewProblem(http.StatusNotFound, "route %q does not exist%s", name, textfile.DidYouMean(name, known))
}
