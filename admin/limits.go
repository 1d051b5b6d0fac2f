package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// LimitResetter is a Node that can give a client its whole quota again.
type LimitResetter interface {
	// ResetLimit blocks until the reset is on disk. Errors are *api.Problem.
	ResetLimit(ctx context.Context, r api.LimitResetRequest, by string) (api.LimitReset, error)
}

func resetLimit(node LimitResetter) handler {
	return withBody(func(r *http.Request, ask api.LimitResetRequest) (api.LimitReset, error) {
		return node.ResetLimit(r.Context(), ask, caller(r))
	})
}
