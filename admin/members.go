package admin

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// MemberRemover is implemented by nodes that can remove dead members from the mesh.
type MemberRemover interface {
	// RemoveMember removes a member that has failed or left, and returns the member as it was
	// last known. It takes a few seconds at most. Errors are *api.Problem.
	RemoveMember(name string) (api.Member, error)
}

func removeMember(node MemberRemover) handler {
	return func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return node.RemoveMember(r.PathValue("name"))
	}
}
