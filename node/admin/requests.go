package admin

import (
	"context"

	"github.com/meshgw/meshgw/api"
)

// RequestLister is implemented by nodes that can list their recent requests.
type RequestLister interface {
	// Requests returns the newest matching requests of this node or of the whole mesh. It may block, but
	// returns when ctx ends. Errors are *api.Problem.
	Requests(ctx context.Context, f api.RequestFilter, mesh bool) (api.RequestList, error)
}

func listRequests(lister RequestLister, r *request) (any, error) {
	q := r.Query
	filter := api.RequestFilter{
		Route:      q.Text("route"),
		Upstream:   q.Text("upstream"),
		Region:     q.Text("region"),
		Tenant:     q.Text("tenant"),
		Client:     q.Text("client"),
		Status:     q.Text("status"),
		Error:      q.Text("error"),
		SlowerThan: q.Duration("slower_than"),
		Since:      q.Duration("since"),
		Limit:      q.Int("limit"),
	}
	return lister.Requests(r.Context(), filter, q.Bool("mesh"))
}
