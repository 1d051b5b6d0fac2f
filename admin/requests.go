package admin

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/values"
)

// RequestLister is implemented by nodes that can list their recent requests.
type RequestLister interface {
	// Requests returns the newest matching requests of this node or of the whole mesh. It may block, but
	// returns when ctx ends. Errors are *api.Problem.
	Requests(ctx context.Context, f api.RequestFilter, mesh bool) (api.RequestList, error)
}

func listRequests(lister RequestLister) handler {
	return showMesh(func(r *http.Request, mesh bool) (any, error) {
		f, err := requestFilter(r.URL.Query())
		if err != nil {
			return nil, err
		}
		return lister.Requests(r.Context(), f, mesh)
	})
}

// requestFilter rejects unknown parameters, because a misspelt condition would select the wrong requests.
func requestFilter(query url.Values) (f api.RequestFilter, err error) {
	texts := map[string]*string{
		"route": &f.Route, "upstream": &f.Upstream, "tenant": &f.Tenant, "client": &f.Client, "status": &f.Status,
		"error": &f.Error,
		"mesh":  new(string),
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		value := query.Get(name)
		switch {
		case len(query[name]) > 1:
			err = errors.New("the parameter is given more than once")
		case texts[name] != nil:
			*texts[name] = value
		case name == "slower_than":
			f.SlowerThan, err = values.ParseDuration(value)
		case name == "since":
			f.Since, err = values.ParseDuration(value)
		case name == "limit":
			if f.Limit, err = strconv.Atoi(value); err != nil {
				err = errors.New("want a number")
			}
		default:
			err = errors.New("unknown parameter")
		}
		if err != nil {
			return f, api.NewProblem(http.StatusBadRequest, "?%s=%s: %v", name, value, err)
		}
	}
	return f, nil
}
