package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// Keys manages the gossip keys of the mesh. It must be safe for concurrent use. Calls may
// take seconds. Errors are *api.Problem.
type Keys interface {
	GossipKeys(ctx context.Context) (api.GossipKeys, error)
	InstallKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error)
	UseKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error)
	RemoveKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error)
}

func changeKey(do func(ctx context.Context, fingerprint, by string) (api.KeyChange, error)) handler {
	return withBody(func(r *http.Request, ask api.KeyRequest) (api.KeyChange, error) {
		return do(r.Context(), ask.Fingerprint, caller(r))
	})
}
