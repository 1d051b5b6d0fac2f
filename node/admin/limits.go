package admin

import (
	"context"

	"github.com/meshgw/meshgw/api"
)

// LimitResetter is a Node that can give a client its whole quota again.
type LimitResetter interface {
	// ResetLimit blocks until the reset is on disk. Errors are *api.Problem.
	ResetLimit(ctx context.Context, r api.LimitResetRequest, by string) (api.LimitReset, error)
}
