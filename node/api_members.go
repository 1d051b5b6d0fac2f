package node

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/calls"
)

// failedMembersService is called by other nodes: it returns the members that this node lists as failed.
const failedMembersService = "failed-members"

// FailedMembers implements admin.FailedMemberLister. Gossip does not tell a new node of the members that failed before
// it joined, so the other nodes are asked for those members.
func (n *Node) FailedMembers(ctx context.Context) []api.Member {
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
	slices.SortFunc(failed, func(a, b api.Member) int { return cmp.Compare(a.Name, b.Name) })
	return failed
}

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
