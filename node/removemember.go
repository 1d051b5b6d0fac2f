package node

import (
	"net/http"

	"github.com/meshgw/meshgw/api"
)

// RemoveMember implements admin.MemberRemover.
func (n *Node) RemoveMember(name string) (api.Member, error) {
	for _, info := range n.members.all() {
		if info.member.Name != name {
			continue
		}
		if info.member.Status == api.MemberAlive {
			return api.Member{}, api.NewProblem(http.StatusConflict,
				"%s is alive: stop it first. If it has just died, wait a few seconds until 'meshgw members' shows it as failed", name)
		}
		if err := n.mesh.Forget(name); err != nil {
			return api.Member{}, api.NewProblem(http.StatusServiceUnavailable, "the removal of %s may not have reached the other nodes: %v", name, err)
		}
		return apiMember(info), nil
	}
	return api.Member{}, api.NewProblem(http.StatusNotFound, "the mesh has no member %q; 'meshgw members' lists the members", name)
}
