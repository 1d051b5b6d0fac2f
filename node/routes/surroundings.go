package routes

import (
	"net/netip"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// Node is the node that serves the table. It knows what it lacks for that.
type Node interface {
	// Lacks returns what this node lacks for objects that it does not serve yet.
	Lacks([]*routetable.CompiledRoute, []*routetable.CompiledUpstream) []api.Mistake
	// LacksForListeners returns why this node could not open listeners.
	LacksForListeners([]routetable.Listener) []api.Mistake
	// Missing returns a function that lists what a rule in service needs and cannot have now.
	Missing() func(*routetable.CompiledRoute) []api.Pending
	// AdminAddress returns the address of the admin port as IP:PORT, or the empty string if the port is not open.
	AdminAddress() string
	// ExplainIntercept describes what the node does with a request before the request reaches its route. client is
	// invalid if it is unknown.
	ExplainIntercept(table *routetable.Table, request *routetable.Request, client netip.Addr) []string
	// Served is called when a new table is in service, by one goroutine at a time.
	Served()
}

// Mesh is what the nodes of the mesh report, and how this node's changes reach them.
type Mesh interface {
	// Known is closed once the mesh's table is here, or it is certain that there is none.
	Known() <-chan struct{}
	// Synced reports whether the table was compared with the table of another node.
	Synced() bool
	// MemberSynced is closed after the first comparison with another member.
	MemberSynced() <-chan struct{}
	// IsSetAside reports whether a node has set this version of the table aside.
	IsSetAside(version string) bool

	// OlderNodes returns the names of the members that run an earlier release.
	OlderNodes() []string
	// TeamNameConflict says why the regions or the secrets of the mesh rule out a new team's name, or returns "".
	TeamNameConflict(name string) string

	// MayApplyFile reports whether this node comes first among the nodes that have a route file to apply.
	MayApplyFile() bool
	// WatchedFiles returns the route files that nodes watch, and the name of a node for each.
	WatchedFiles() map[string]string
	// WatchedElsewhere reports whether another node watches a route file, or may do so.
	WatchedElsewhere(file string) bool

	// NodeListeners returns the names of the listeners in this node's settings, and the names of the listeners
	// that other nodes have open.
	NodeListeners() (own, elsewhere []string)
	// UnknownListeners warns about listeners that no node has.
	UnknownListeners([]routetable.Route) routetable.Problems
	// UnknownRegions warns about regions that no node belongs to.
	UnknownRegions(*routetable.Spec) routetable.Problems
	// MissingSecrets warns about secrets that a table names and the mesh does not have.
	MissingSecrets(*routetable.Table) routetable.Problems

	// Edited is called after an edit on this node.
	Edited()
	// ReportChanged is called when Report may return something else.
	ReportChanged()
}

// Trials checks a change of the watched route file on all nodes, and tries it on some clients.
type Trials interface {
	// Obstacle asks all nodes the question of CheckRequest, and returns why a node could not serve the change.
	Obstacle(question []byte) error
	// Try tries a change on some clients. It returns an error that wraps ErrOnTrial while the trial runs, nil if the
	// change can be applied for all clients, and otherwise why it is not applied.
	Try(p *Proposal, question []byte, author string) error
	// Withdraw is called when the file has no change left to try. It ends a trial of the file's earlier content.
	Withdraw(author string)
	// ExplainTrial replaces the explanation of a request if its client gets the table on trial.
	ExplainTrial(api.ExplainRequest, api.Explanation) (api.Explanation, error)
}

// unstarted is the Node, Mesh and Trials from Open until Start. In that time the node applies its route file, but
// serves no requests and cannot ask other nodes.
type unstarted struct{ routes *Routes }

func (u unstarted) Lacks(rules []*routetable.CompiledRoute, upstreams []*routetable.CompiledUpstream) []api.Mistake {
	if u.routes.cfg.Lacks == nil {
		return nil
	}
	return u.routes.cfg.Lacks(rules, upstreams)
}

// LacksForListeners refuses no listener, because the node keeps trying to open a listener that fails.
func (unstarted) LacksForListeners([]routetable.Listener) []api.Mistake { return nil }

func (unstarted) Missing() func(*routetable.CompiledRoute) []api.Pending {
	return func(*routetable.CompiledRoute) []api.Pending { return nil }
}

func (unstarted) ExplainIntercept(*routetable.Table, *routetable.Request, netip.Addr) []string {
	return nil
}

func (unstarted) AdminAddress() string                                    { return "" }
func (unstarted) Served()                                                 {}
func (unstarted) Known() <-chan struct{}                                  { return nil }
func (unstarted) Synced() bool                                            { return true }
func (unstarted) MemberSynced() <-chan struct{}                           { return nil }
func (unstarted) IsSetAside(string) bool                                  { return false }
func (unstarted) OlderNodes() []string                                    { return nil }
func (unstarted) TeamNameConflict(string) string                          { return "" }
func (unstarted) MayApplyFile() bool                                      { return false }
func (unstarted) WatchedFiles() map[string]string                         { return nil }
func (unstarted) WatchedElsewhere(string) bool                            { return true }
func (unstarted) NodeListeners() (own, elsewhere []string)                { return nil, nil }
func (unstarted) UnknownListeners([]routetable.Route) routetable.Problems { return nil }
func (unstarted) UnknownRegions(*routetable.Spec) routetable.Problems     { return nil }
func (unstarted) MissingSecrets(*routetable.Table) routetable.Problems    { return nil }
func (unstarted) Edited()                                                 {}
func (unstarted) ReportChanged()                                          {}

func (u unstarted) Obstacle(question []byte) error { return u.routes.ownObstacle(question) }

// Try holds the change back. Its trial begins once the node serves.
func (unstarted) Try(*Proposal, []byte, string) error { return ErrOnTrial }

func (unstarted) Withdraw(string) {}

func (unstarted) ExplainTrial(_ api.ExplainRequest, e api.Explanation) (api.Explanation, error) {
	return e, nil
}
