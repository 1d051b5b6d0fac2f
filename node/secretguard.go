package node

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// PutSecret implements admin.Secrets. A program cannot create a secret that others already rely on to
// authenticate clients, because it would then decide who can use their routes.
func (n *Node) PutSecret(ask api.SecretRequest, source string) (api.Secret, error) {
	if _, _, exists := n.secrets.Find(ask.Name); source != "" && !exists {
		if id, found := n.routes.GuardedBy("secret:"+ask.Name, source); found {
			return api.Secret{}, api.NewProblem(http.StatusForbidden,
				"secret %s: %s %s belongs to someone else and would authenticate clients by this secret. Creating it needs a token with the role write", ask.Name, id.Kind, id.Name)
		}
	}
	return n.adminSecrets.PutSecret(ask, source)
}
