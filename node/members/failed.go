package members

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/members/calls"
)

// Failed lists the failed members of the mesh, and removes them.
type Failed struct {
	Members  *List
	Mesh     *gossip.Mesh
	Peers    *PeerSaver
	CallLive calls.Caller

	// LostNodes returns the names of the nodes that are gone, and whose last counts of monthly quotas may be missing.
	LostNodes func() []string
	// EndNode records in the ledger that a node will not come back.
	EndNode func(name string)
}

// Calls returns the rows of this part in the table of admin calls.
func (f Failed) Calls() []admincalls.Call {
	return admincalls.Group("Nodes", []admincalls.Call{
		{
			Pattern: "GET /v1/mesh/failed", ID: "listFailedMembers", Roles: admincalls.Readers,
			Needs: datastate.Any,
			About: "List the failed members. The node also asks the other nodes, which know the members that failed " +
				"before it joined.",
			Result: []api.Member{},
			Handle: func(r *admincalls.Request) (any, error) {
				return f.All(r.Context()), nil
			},
		},
		{
			Pattern: "POST /v1/nodes/{name}/remove", ID: "removeNode", Roles: admincalls.Write,
			Needs:  datastate.Any,
			About:  "Remove a node that has failed or left from the mesh.",
			Params: []admincalls.Param{admincalls.Path("name", "The name of the node.")},
			Result: api.Member{},
			Statuses: admincalls.Statuses{
				404: "The mesh has no such node.",
				409: "The node is alive.",
				503: "The removal may not have reached the other nodes.",
			},
			Audit: admincalls.NamesPath("node", f.Members.Has),
			Handle: func(r *admincalls.Request) (any, error) {
				return f.Remove(r.PathValue("name"))
			},
		},
	})
}

// FailedService is called by other nodes: it returns the members that this node lists as failed.
const FailedService = "failed-members"

// All returns the failed members, ordered by name. It includes the forgotten nodes that only the ledger remembers,
// so that the operator can remove them.
func (f Failed) All(ctx context.Context) []api.Member {
	failed := f.InGossip(ctx)
	for _, name := range f.LostNodes() {
		if !slices.ContainsFunc(failed, func(m api.Member) bool { return m.Name == name }) {
			failed = append(failed, api.Member{Name: name, Status: api.MemberFailed})
		}
	}
	slices.SortFunc(failed, func(a, b api.Member) int { return cmp.Compare(a.Name, b.Name) })
	return failed
}

// InGossip returns the failed members that the mesh has not forgotten. A new node does not learn of members that
// failed before it joined, so it asks the other nodes for their lists.
func (f Failed) InGossip(ctx context.Context) []api.Member {
	failed := f.Own()
	isListed := map[string]bool{}
	for _, info := range f.Members.All() {
		isListed[info.Member.Name] = true
	}
	lists, _ := calls.Values[[]api.Member](f.CallLive(ctx, FailedService, nil))
	for _, m := range slices.Concat(lists...) {
		if !isListed[m.Name] {
			isListed[m.Name] = true
			failed = append(failed, m)
		}
	}
	return failed
}

// Own returns the members that this node lists as failed.
func (f Failed) Own() []api.Member {
	failed := []api.Member{}
	for _, info := range f.Members.All() {
		if info.Member.Status == api.MemberFailed {
			failed = append(failed, Describe(info))
		}
	}
	return failed
}

// Remove removes a member that has failed or left, and returns the member as it was last known. It takes a few
// seconds at most. If the returned member is alive, Remove has only accepted a gap in the ledger. Errors are
// *api.Problem.
func (f Failed) Remove(name string) (api.Member, error) {
	member, ok := f.findMember(name)
	if member.Status != api.MemberAlive {
		// A peer that any node misses blocks a key rotation, and only that node may remember it.
		wasMissed, _ := calls.Values[bool](f.CallLive(context.Background(), ForgetService, []byte(name)))
		ok = ok || slices.Contains(wasMissed, true)
	}
	// Only the ledger remembers the node if gossip has forgotten it, or if another node has taken its name.
	if (!ok || member.Status == api.MemberAlive) && slices.Contains(f.LostNodes(), name) {
		f.EndNode(name)
		return member, nil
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
	isMissing := slices.Contains(f.Members.MissingPeers(), name)
	defer f.Peers.PeersChanged()
	if err := f.Mesh.Forget(name); err != nil {
		return api.Member{}, api.NewProblem(
			http.StatusServiceUnavailable,
			"the removal of %s may not have reached the other nodes: %v",
			name,
			err,
		)
	}
	f.EndNode(name)
	// No event of Serf deletes the report of a peer that this node has not heard from.
	if report := f.Members.Roster.Find(name); report != nil && isMissing {
		f.Members.Roster.Delete(report.ID)
	}
	return member, nil
}

// ForgetService is called by other nodes with the name of a removed node: it forgets that node if it is a missing peer,
// and returns whether it was.
const ForgetService = "forget-missing-peer"

// ServeForget serves ForgetService.
func (f Failed) ServeForget(name []byte) ([]byte, error) {
	isMissing := slices.Contains(f.Members.MissingPeers(), string(name))
	if isMissing {
		f.Mesh.ForgetPeer(string(name))
		f.Peers.PeersChanged()
		if report := f.Members.Roster.Find(string(name)); report != nil {
			f.Members.Roster.Delete(report.ID)
		}
	}
	return json.Marshal(isMissing)
}

// findMember returns a member that this node lists or remembers, or that another node lists as failed.
func (f Failed) findMember(name string) (api.Member, bool) {
	for _, info := range f.Members.All() {
		if info.Member.Name == name {
			return Describe(info), true
		}
	}
	for _, m := range f.All(context.Background()) { // the calls have their own timeout
		if m.Name == name {
			return m, true
		}
	}
	return api.Member{Name: name, Status: api.MemberFailed}, slices.Contains(f.Members.MissingPeers(), name)
}
