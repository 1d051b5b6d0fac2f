package node

import (
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/routetable"
)

// secretsChanged has upstreams and credentials use the secrets as they are now.
func (n *Node) secretsChanged() {
	n.plane.RefreshEndpoints()
	n.credentials.Reload()
	if err := n.tableListeners.Reload(); err != nil {
		n.self.Log.Error().Err(err).Msg("certificates of listeners not reloaded; the old ones stay in use")
	}
	n.plane.RecheckClientCertificates()
	n.tableListeners.Sync() // a listener may have waited for its certificate
}

// useFetched returns when requests obey the route table, the bans and the drains that a restarted node has fetched.
func (n *Node) useFetched() {
	n.routes.CatchUp()
	n.bans.Enforce()
	n.publishTables()
}

// useStates puts the states that a starting node has fetched into use, without the usual delay. It returns why
// a listener is not open, or "".
func (n *Node) useStates() string {
	n.publishTables()
	n.tableListeners.Sync()
	return n.tableListeners.WhyClosed()
}

// tableServed passes a new table to the data plane and reports its version.
func (n *Node) tableServed() {
	n.drains.FollowTable()
	n.publishTables()
	n.tableListeners.Sync()
	n.automatic.SetTable(n.routes.Table())
	n.report.Publish()
	n.tallies.TableChanged()
}

// publishTables has the data plane serve the current table, and that of the running trial to its
// share of the clients.
func (n *Node) publishTables() {
	n.publishMu.Lock()
	defer n.publishMu.Unlock()
	defer n.statements.Changed()
	table := n.routes.Table()
	s := n.trials.Serving(table)
	if s == nil {
		n.features.prepare(table, nil)
		n.plane.Publish(table, nil)
		n.credentials.Retain(table)
		return
	}
	n.features.prepare(table, s.Table)
	n.plane.Publish(table, &dataplane.Trial{
		Ref:     s.Ref,
		Table:   s.Table,
		All:     s.All,
		Team:    s.Team,
		Split:   s.Split,
		Key:     s.Key,
		Preview: s.Preview,
		Counter: s.Counter,
	})
	n.credentials.Retain(table, s.Table)
}

// memberChanged saves the peers at once, because a node without seeds could not rejoin after a
// crash. It also deletes the reports of a member that Serf has removed.
func (n *Node) memberChanged(m gossip.Member, change gossip.Change) {
	n.peers.PeersChanged()
	if change == gossip.Joined && !m.Self {
		n.report.PeerJoined()
	}
	if m.Node && !m.Self {
		n.record.MarkJoined()
	}
	n.limiter.MembersChanged()
	n.automatic.MembersChanged()
	for _, id := range n.gone.Update(m.Name, change, n.members.Roster.Nodes()) {
		n.members.Roster.Delete(id)
		n.health.DeleteNode(id)
	}
}

// tablesInService returns the route table, and the table of the running trial if there is one.
func (n *Node) tablesInService() []*routetable.Table {
	table := n.routes.Table()
	if s := n.trials.Serving(table); s != nil {
		return []*routetable.Table{table, s.Table}
	}
	return []*routetable.Table{table}
}
