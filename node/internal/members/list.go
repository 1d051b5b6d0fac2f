package members

import (
	"cmp"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/datadir"
	"github.com/meshgw/meshgw/node/drift"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/links"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/roster"
)

// Mesh is the part of gossip.Mesh that knows the members.
type Mesh interface {
	Members() []gossip.Member // sorted by name
	Peers() []gossip.Peer
	Revision() uint64
}

// Config is what a List needs.
type Config struct {
	Mesh        Mesh
	Self        datadir.Identity
	Large       int           // the number of live nodes above which a mesh is large; zero means 64
	ForgetAfter time.Duration // the setting forget_failed_after, or zero
	IsSynced    func() bool   // reports whether this node has received the reports that another node has
}

// List combines what Serf knows about each node with the node's own report.
type List struct {
	Roster *roster.Roster // the reports

	mesh        Mesh
	large       int
	forgetAfter time.Duration
	isSynced    func() bool
	last        atomic.Pointer[Snapshot]
}

// New returns the members as this node sees them.
func New(c Config) *List {
	return &List{Roster: roster.New(c.Self.ID, c.Self.Incarnation), mesh: c.Mesh, large: c.Large, forgetAfter: c.ForgetAfter, isSynced: c.IsSynced}
}

// Revisions returns numbers that change whenever a member or a report does.
func (m *List) Revisions() [2]uint64 { return [...]uint64{m.mesh.Revision(), m.Roster.Revision()} }

// OnArrival sets the function that is called when the first report of a node arrives.
func (m *List) OnArrival(notify func()) { m.Roster.Arrived = notify }

// FillHooks lets the route table know what the other nodes report.
func (m *List) FillHooks(hooks *table.Hooks) {
	hooks.WatchedFiles = m.watchedFiles
	hooks.WatchedElsewhere = m.watchedElsewhere
	hooks.IsSetAside = m.haveSetAside
	hooks.MayApplyFile = m.mayApplyFile
}

// Snapshot has all members at one time, for which many ask all the time. It is immutable.
type Snapshot struct {
	at     time.Time
	of     [2]uint64 // revisions of what it was made of
	All    []Info
	Served []drift.ServedTable

	ForLimits func() []limits.Member // the same list at each call
}

// IsLarge reports whether a mesh with so many live nodes is large. There a few reporters of each region know what only
// its own nodes need.
func (m *List) IsLarge(nodes int) bool { return nodes > cmp.Or(m.large, 64) }

// Info is a member of Serf with its own report. The report is empty if none has
// arrived yet. It is shared and must not be modified.
type Info struct {
	Member gossip.Member
	Report *roster.Node
}

// Alive reports whether Serf lists the member as alive.
func (m Info) Alive() bool { return m.Member.Status == api.MemberAlive }

// All returns all members by name, this node included. The result is shared and must not be modified. Round-trip times
// may be as old as RTTAge.
func (m *List) All() []Info { return m.Snapshot().All }

// Snapshot returns all members. It makes the result anew only after a change.
func (m *List) Snapshot() *Snapshot {
	now, of := time.Now(), m.Revisions() // before the rest is read, so that no change is missed
	if last := m.last.Load(); last != nil && last.of == of && now.Sub(last.at) < RTTAge(len(last.All)) {
		return last
	}
	known, noReport := m.mesh.Members(), new(roster.Node)
	next := &Snapshot{at: now, of: of, All: make([]Info, len(known))}
	for i, member := range known {
		next.All[i] = Info{Member: member, Report: cmp.Or(m.Roster.Find(member.Name), noReport)}
		if member.Self && !m.Roster.IsSelf(next.All[i].Report) { // it is from before this node lost its disk
			next.All[i].Report = noReport
		}
	}
	next.Served = servedTables(next.All)
	next.ForLimits = sync.OnceValue(func() []limits.Member { return limitMembers(next.All) })
	m.last.Store(next)
	return next
}

// Find returns the member with a name. The member and its report are empty if there is none.
func (m *List) Find(name string) Info {
	for _, info := range m.All() {
		if info.Member.Name == name {
			return info
		}
	}
	return Info{Report: new(roster.Node)}
}

// RTTAge returns how old round-trip times may be in a mesh of so many members. A node probes about one of them a second,
// so in a large mesh the times change slowly.
func RTTAge(members int) time.Duration {
	return max(time.Second, time.Duration(members)*20*time.Millisecond)
}

// MeasuresPeers reports whether this node has metrics of each peer. All nodes together would have millions in a large
// mesh, so there only the reporters of each region do.
func (m *List) MeasuresPeers(all []gossip.Member) bool {
	var self gossip.Member
	for _, member := range all {
		if member.Self {
			self = member
		}
	}
	var region []string
	for _, member := range all {
		if member.Node && member.Status == api.MemberAlive && member.Region == self.Region {
			region = append(region, member.Name)
		}
	}
	return !m.IsLarge(len(all)) || slices.Contains(failover.Reporters(region, self.Region), self.Name)
}

// LiveNode returns the live node of that name. Its error is for the user of the node self.
func (m *List) LiveNode(name, self string) (Info, error) {
	var names []string
	for _, info := range m.All() {
		switch {
		case !info.Member.Node:
		case info.Member.Name != name:
			names = append(names, info.Member.Name)
		case !info.Alive() || info.Report.ID == "":
			return info, api.NewProblem(http.StatusConflict, "%s cannot be reached from %s (%s)", name, self, info.Member.Status)
		default:
			return info, nil
		}
	}
	return Info{}, api.NewProblem(http.StatusNotFound, "no node %q in the mesh; there are %s", name, strings.Join(names, ", "))
}

// HasLowestName reports whether this node comes first by name among the live nodes.
func (m *List) HasLowestName() bool {
	for _, member := range m.mesh.Members() { // sorted by name
		if member.Node && member.Status == api.MemberAlive {
			return member.Self
		}
	}
	return true
}

// mayApplyFile reports whether this node comes first by name among the live nodes that have
// a route file to apply.
func (m *List) mayApplyFile() bool {
	for _, info := range m.All() {
		switch {
		case !info.Member.Node || !info.Alive():
		case info.Member.Self:
			return true
		case info.Report.ID == "" || info.Report.Routes.Brings > 0:
			return false // a node without a report may have a route file too
		}
	}
	return true
}

// ExpectedTable returns which node may still bring a table: one of the given names that has
// not reported yet, or one that is about to apply its route file. The result is empty if
// there is none.
func (m *List) ExpectedTable(names []string) string {
	reported := map[string]bool{}
	for _, info := range m.All() {
		if info.Member.Self || !info.Member.Node || !info.Alive() {
			continue
		}
		reported[info.Member.Name] = info.Report.ID != ""
		if info.Report.Routes.Brings > 0 {
			return info.Member.Name + " is about to apply its route file"
		}
	}
	for _, name := range names {
		if !reported[name] {
			return name + " has not reported its routes yet"
		}
	}
	return ""
}

// watchedFiles returns for each route file the first live node, by name, that watches it.
func (m *List) watchedFiles() map[string]string {
	files := map[string]string{}
	for _, info := range m.All() {
		file := info.Report.Routes.File
		if _, known := files[file]; file != "" && !known && info.Alive() {
			files[file] = info.Member.Name
		}
	}
	return files
}

// watchedElsewhere reports whether another node watches a route file, or may do so: it has not
// reported yet, or it has failed or was stopped and may return with that file.
func (m *List) watchedElsewhere(file string) bool {
	peers := m.mesh.Peers() // a node that was stopped is one of them for ten minutes
	return slices.ContainsFunc(m.All(), func(info Info) bool {
		mayReturn := info.Member.Status != api.MemberLeft || slices.ContainsFunc(peers, func(p gossip.Peer) bool { return p.Name == info.Member.Name })
		return info.Member.Node && !info.Member.Self && mayReturn && (info.Report.ID == "" || info.Report.Routes.File == file)
	})
}

// WatchedFileNames returns the route files in the form NODE:FILE.
func (m *List) WatchedFileNames() (all []string) {
	for file, node := range m.watchedFiles() {
		all = append(all, node+":"+file)
	}
	slices.Sort(all)
	return all
}

// LinkedNodes returns the live nodes with the addresses of their mesh links.
func (m *List) LinkedNodes() (all []links.Node) {
	for _, info := range m.All() {
		if info.Alive() {
			all = append(all, links.Node{Name: info.Report.Name, Region: info.Report.Region, Link: ListenerAddr(info.Report.Listen.Mesh, info.Member.Addr)})
		}
	}
	return all
}

// haveSetAside reports whether a node has set this version of the table aside, because it ended its process.
func (m *List) haveSetAside(version string) bool {
	return slices.ContainsFunc(m.Roster.Nodes(), func(n roster.Node) bool { return n.Routes.SetAside == version })
}

// ServedTables returns which table each node serves, without the nodes that have left. The result is shared and must not
// be modified.
func (m *List) ServedTables() []drift.ServedTable { return m.Snapshot().Served }

func servedTables(members []Info) []drift.ServedTable {
	all := make([]drift.ServedTable, 0, len(members))
	var started int64 // zero until this node has reported
	for _, info := range members {
		if info.Member.Self {
			started = info.Report.StartedAt
		}
	}
	for _, info := range members {
		if info.Report.ID == "" || info.Member.Status == api.MemberLeft || info.Member.Status == api.MemberLeaving {
			continue
		}
		routes := info.Report.Routes
		all = append(all, drift.ServedTable{
			Name: info.Member.Name, Alive: info.Alive(), Version: routes.Version, Digest: routes.Digest,
			Unserved: routes.Held, Problem: cmp.Or(routes.Refused, routes.HeldReason), Inherited: info.Report.StartedAt < started,
		})
	}
	return all
}

func limitMembers(members []Info) []limits.Member {
	all := make([]limits.Member, 0, len(members))
	for _, v := range members {
		if !v.Member.Node || v.Report.ID == "" {
			continue // its id is in its first report, which arrives soon
		}
		m := limits.Member{Name: v.Member.Name, Addr: v.Member.Addr, Member: quota.Member{
			ID: limits.NodeID(v.Report.ID), Incarnation: v.Report.Incarnation, RTT: v.Member.RTT,
		}}
		switch v.Member.Status {
		case api.MemberAlive:
			m.State = quota.Alive
		case api.MemberFailed:
			m.State = quota.Failed
		default:
			m.State = quota.Left
		}
		all = append(all, m)
	}
	return all
}

// KnownListeners returns the names of the listeners of all nodes. own are those of the node self.
func (m *List) KnownListeners(self string, own []string) []string {
	names := own
	for _, report := range m.Roster.Nodes() {
		if report.ID != self {
			names = append(names, strings.Split(report.Listeners, ",")...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ListenerAddr returns the address of a peer's listener as seen from this node. A listener on
// all interfaces is reached at the gossip address. The result is empty if the listener is on
// the loopback interface of another machine.
func ListenerAddr(listen, gossip string) string {
	at, err := netip.ParseAddrPort(listen)
	if err != nil {
		return ""
	}
	peer, err := netip.ParseAddrPort(gossip)
	switch {
	case err != nil, at.Addr().IsLoopback() && !peer.Addr().IsLoopback():
		return ""
	case at.Addr().IsUnspecified():
		return netip.AddrPortFrom(peer.Addr(), at.Port()).String()
	}
	return listen
}
