package members

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Calls returns the rows of this part in the table of admin calls.
func (g *Keys) Calls() []admincalls.Call {
	const unknown = "There is no key with this fingerprint."
	audit := admincalls.Names("gossip-key", func(c api.KeyChange) string { return c.Fingerprint })
	return admincalls.Group("Keys and certificates", []admincalls.Call{
		{
			Pattern: "GET /v1/keys", ID: "listKeys", Roles: admincalls.Readers,
			Needs:    datastate.Any,
			About:    "List the gossip keys by fingerprint, with the nodes that have each key.",
			Result:   api.GossipKeys{},
			Statuses: admincalls.Statuses{409: "The node has no keyring."},
			Handle: func(r *admincalls.Request) (any, error) {
				return g.List(r.Context())
			},
		},
		{
			Pattern: "POST /v1/keys/install", ID: "installKey", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Install a gossip key on all members. Without a fingerprint, the node creates a new key.",
			Body:  api.KeyRequest{}, Result: api.KeyChange{},
			Statuses: admincalls.Statuses{404: unknown, 409: "The node has no keyring, or a node is unreachable."},
			Audit:    audit,
			Handle:   changeKey(g.Install),
		},
		{
			Pattern: "POST /v1/keys/use", ID: "useKey", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Make all members encrypt with a key.",
			Body:  api.KeyRequest{}, Result: api.KeyChange{},
			Statuses: admincalls.Statuses{404: unknown, 409: "A node lacks the key or is unreachable."},
			Audit:    audit,
			Handle:   changeKey(g.Use),
		},
		{
			Pattern: "POST /v1/keys/remove", ID: "removeKey", Roles: admincalls.Write,
			Needs: datastate.Any,
			About: "Remove a gossip key from all members.",
			Body:  api.KeyRequest{}, Result: api.KeyChange{},
			Statuses: admincalls.Statuses{404: unknown, 409: "A node still needs the key or is unreachable."},
			Audit:    audit,
			Handle:   changeKey(g.Remove),
		},
	})
}

func changeKey(do func(ctx context.Context, fingerprint, by string) (api.KeyChange, error)) admincalls.Handler {
	return admincalls.WithBody(func(r *admincalls.Request, ask api.KeyRequest) (api.KeyChange, error) {
		return do(r.Context(), ask.Fingerprint, r.Caller.Name)
	})
}
