package admin

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Keys manages the gossip keys of the mesh. It must be safe for concurrent use. Calls may
// take seconds. Errors are *api.Problem.
type Keys interface {
	GossipKeys(ctx context.Context) (api.GossipKeys, error)
	InstallKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error)
	UseKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error)
	RemoveKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error)
}

func (s *Server) keyCalls() []admincalls.Call {
	const unknown = "There is no key with this fingerprint."
	return admincalls.Group("Keys and certificates", []admincalls.Call{
		{
			Pattern: "GET /v1/keys", ID: "listKeys", Roles: admincalls.Readers,
			Needs:    datastate.Any,
			About:    "List the gossip keys by fingerprint, with the nodes that have each key.",
			Result:   api.GossipKeys{},
			Statuses: admincalls.Statuses{409: "Gossip is not encrypted."},
			Handle: on(s.node, func(n Keys, r *request) (any, error) {
				return n.GossipKeys(r.Context())
			}),
		},
		{
			Pattern: "POST /v1/keys/install", ID: "installKey", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Install a gossip key on all members. Without a fingerprint, the node creates a new key.",
			Body:  api.KeyRequest{}, Result: api.KeyChange{},
			Statuses: admincalls.Statuses{404: unknown, 409: "Gossip is not encrypted, or a node is unreachable."},
			Handle:   changeKey(s.node.InstallKey),
		},
		{
			Pattern: "POST /v1/keys/use", ID: "useKey", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Make all members encrypt with a key.",
			Body:  api.KeyRequest{}, Result: api.KeyChange{},
			Statuses: admincalls.Statuses{404: unknown, 409: "A node lacks the key or is unreachable."},
			Handle:   changeKey(s.node.UseKey),
		},
		{
			Pattern: "POST /v1/keys/remove", ID: "removeKey", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Remove a gossip key from all members.",
			Body:  api.KeyRequest{}, Result: api.KeyChange{},
			Statuses: admincalls.Statuses{404: unknown, 409: "A node still needs the key or is unreachable."},
			Handle:   changeKey(s.node.RemoveKey),
		},
	})
}

func changeKey(do func(ctx context.Context, fingerprint, by string) (api.KeyChange, error)) admincalls.Handler {
	return admincalls.WithBody(func(r *request, ask api.KeyRequest) (api.KeyChange, error) {
		return do(r.Context(), ask.Fingerprint, r.Caller.Name)
	})
}
