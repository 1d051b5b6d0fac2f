package admin

import (
	"context"

	"github.com/meshgw/meshgw/api"
)

// MemberRemover is implemented by nodes that can remove dead members from the mesh.
type MemberRemover interface {
	// RemoveMember removes a member that has failed or left, and returns the member as it was
	// last known. It takes a few seconds at most. Errors are *api.Problem.
	RemoveMember(name string) (api.Member, error)
}

// FailedMemberLister is implemented by nodes that can ask the mesh for its failed members.
type FailedMemberLister interface {
	// FailedMembers returns the members that this node lists as failed, and the failed members that only other nodes
	// list. They are ordered by name.
	FailedMembers(ctx context.Context) []api.Member
}
