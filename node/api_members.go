package node

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
)

// failedMembersService is called by other nodes: it returns the members that this node lists as failed.
const failedMembersService = "failed-members"

// FailedMembers implements admin.FailedMemberLister. It includes the forgotten nodes that only the ledger remembers,
// so that the operator can remove them.
func (n *Node) FailedMembers(ctx context.Context) []api.Member {
	failed := n.failedInGossip(ctx)
	for _, name := range n.lostNodes() {
		if !slices.ContainsFunc(failed, func(m api.Member) bool { return m.Name == name }) {
			failed = append(failed, api.Member{Name: name, Status: api.MemberFailed})
		}
	}
	slices.SortFunc(failed, func(a, b api.Member) int { return cmp.Compare(a.Name, b.Name) })
	return failed
}

// failedInGossip returns the failed members that the mesh has not forgotten. A new node does not learn of members that
// failed before it joined, so it asks the other nodes for their lists.
func (n *Node) failedInGossip(ctx context.Context) []api.Member {
	failed := n.ownFailedMembers()
	isListed := map[string]bool{}
	for _, info := range n.members.All() {
		isListed[info.Member.Name] = true
	}
	lists, _ := calls.Values[[]api.Member](n.calls.callLive(ctx, failedMembersService, nil))
	for _, m := range slices.Concat(lists...) {
		if !isListed[m.Name] {
			isListed[m.Name] = true
			failed = append(failed, m)
		}
	}
	return failed
}

// lostNodes returns the names of the nodes that are gone, and whose last counts of monthly quotas may be missing.
func (n *Node) lostNodes() []string { return n.limitState.Books().LostNodes(n.limitMesh.Peers()) }

func (n *Node) ownFailedMembers() []api.Member {
	failed := []api.Member{}
	for _, info := range n.members.All() {
		if info.Member.Status == api.MemberFailed {
			failed = append(failed, apiMember(info))
		}
	}
	return failed
}

// RemoveMember implements admin.MemberRemover.
func (n *Node) RemoveMember(name string) (api.Member, error) {
	member, ok := n.findMember(name)
	// Only the ledger remembers the node if gossip has forgotten it, or if another node has taken its name.
	if (!ok || member.Status == api.MemberAlive) && slices.Contains(n.lostNodes(), name) {
		n.limitState.Books().EndNode(name, n.limitMesh.Peers())
		return api.Member{Name: name, Status: api.MemberFailed}, nil
	}
	if !ok {
		return api.Member{}, api.NewProblem(
			http.StatusNotFound,
			"the mesh has no member %q; 'meshgw members' lists the members",
			name,
		)
	}
	if member.Status == api.MemberAlive {
		return api.Member{}, api.NewProblem(
			http.StatusConflict,
			"%s is alive: stop it first. If it has just died, wait a few seconds until 'meshgw members' shows it as failed",
			name,
		)
	}
	isMissing := slices.Contains(n.members.MissingPeers(), name)
	defer n.peers.PeersChanged()
	if err := n.mesh.Forget(name); err != nil {
		return api.Member{}, api.NewProblem(
			http.StatusServiceUnavailable,
			"the removal of %s may not have reached the other nodes: %v",
			name,
			err,
		)
	}
	n.limitState.Books().EndNode(name, n.limitMesh.Peers())
	// No event of Serf deletes the report of a peer that this node has not heard from.
	if report := n.members.Roster.Find(name); report != nil && isMissing {
		n.members.Roster.Delete(report.ID)
	}
	return member, nil
}

// findMember returns a member that this node lists or remembers, or that another node lists as failed.
func (n *Node) findMember(name string) (api.Member, bool) {
	for _, info := range n.members.All() {
		if info.Member.Name == name {
			return apiMember(info), true
		}
	}
	for _, m := range n.FailedMembers(context.Background()) { // the calls have their own timeout
		if m.Name == name {
			return m, true
		}
	}
	return api.Member{Name: name, Status: api.MemberFailed}, slices.Contains(n.members.MissingPeers(), name)
}
