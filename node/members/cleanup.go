package members

import (
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/members/roster"
)

// CleanInterval is how often what is left of former nodes is looked for. Reports of nodes that go are
// deleted when Serf removes the member. A peer that was cut off for days can bring them back.
const CleanInterval = 12 * time.Hour

// Clean deletes the reports of nodes that are no members any more.
func (f *FormerNodes) Clean(list *List, state *health.State) {
	members := map[string]bool{}
	reports := list.Roster
	for _, m := range list.mesh.Members() {
		members[m.Name] = true
	}
	present := map[string]bool{}
	known := state.Nodes()
	for _, n := range reports.Nodes() {
		present[n.ID] = members[n.Name]
		known = append(known, n.ID)
	}
	for _, id := range f.update(present, known) {
		reports.Delete(id)
		state.DeleteNode(id)
	}
	reports.SweepTombstones()
	state.SweepTombstones()
}

// FormerNodes has the IDs of nodes that were no members at the last look.
type FormerNodes []string

// update returns the known IDs that were not present twice in a row: the report of a new node can
// arrive before its member.
func (f *FormerNodes) update(present map[string]bool, known []string) (gone []string) {
	var absent []string
	slices.Sort(known)
	for _, id := range slices.Compact(known) {
		switch {
		case present[id]:
		case slices.Contains(*f, id):
			gone = append(gone, id)
		default:
			absent = append(absent, id)
		}
	}
	*f = absent
	return gone
}

// GoneMembers maps the name of each failed or left member to the node IDs that had the name
// then. A node that lost its data directory returns with the same name and a new ID, maybe
// before Serf removes the old member.
type GoneMembers map[string][]string

// Update processes a member event and returns the IDs whose reports can be deleted.
func (d GoneMembers) Update(name string, change gossip.Change, known []roster.Report) (forget []string) {
	var now []string
	for _, node := range known {
		if node.Name == name {
			now = append(now, node.ID)
		}
	}
	switch change {
	case gossip.Failed, gossip.Left:
		d[name] = now
	case gossip.Joined:
		delete(d, name)
	case gossip.Reaped:
		was, seen := d[name]
		delete(d, name)
		if seen {
			return was
		}
		return now // the member failed before this node started
	}
	return nil
}

// MarkStopped marks nodes as left that were killed while they drained, as docker stop does after 10 s: else
// they would count as failed for days. One node does it for all.
func MarkStopped(mesh *gossip.Mesh, members *List, log zerolog.Logger) {
	for _, info := range members.All() {
		m := &info.Member
		wasKilled := m.Node && m.Status == api.MemberFailed && info.Report.Phase == roster.Draining
		if wasKilled && members.HasLowestName() {
			if err := mesh.MarkLeft(m.Name); err != nil {
				log.Warn().
					Err(err).
					Str("member", m.Name).
					Msg("member was stopped, but still counts as failed; trying again")
			}
		}
	}
}
