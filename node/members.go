package node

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

// membersConfig is what a List needs.
type membersConfig struct {
	Mesh        Mesh
	Self        datadir.Identity
	Large       int           // the number of live nodes above which a mesh is large; zero means 64
	ForgetAfter time.Duration // the setting forget_failed_after, or zero
	IsSynced    func() bool   // reports whether this node has received the reports that another node has
}

// members combines what Serf knows about each node with the node's own report.
type members struct {
	roster *roster.Roster // the reports

	mesh        Mesh
	large       int
	forgetAfter time.Duration
	isSynced    func() bool
	last        atomic.Pointer[membersAt]
}

// newMembers returns the members as this node sees them.
func newMembers(c membersConfig) *members {
	return &members{roster: roster.New(c.Self.ID, c.Self.Incarnation), mesh: c.Mesh, large: c.Large, forgetAfter: c.ForgetAfter, isSynced: c.IsSynced}
}

// revisions returns numbers that change whenever a member or a report does.
func (m *members) revisions() [2]uint64 { return [...]uint64{m.mesh.Revision(), m.roster.Revision()} }

// onArrival sets the function that is called when the first report of a node arrives.
func (m *members) onArrival(notify func()) { m.roster.Arrived = notify }

// fillHooks lets the route table know what the other nodes report.
func (m *members) fillHooks(hooks *table.Hooks) {
	hooks.WatchedFiles = m.watchedFiles
	hooks.WatchedElsewhere = m.watchedElsewhere
	hooks.IsSetAside = m.haveSetAside
	hooks.MayApplyFile = m.mayApplyFile
}

// membersAt has all members at one time, for which many ask all the time. It is immutable.
type membersAt struct {
	at     time.Time
	of     [2]uint64 // revisions of what it was made of
	all    []memberInfo
	served []drift.ServedTable

	forLimits func() []limits.Member // the same list at each call
}

// isLarge reports whether a mesh with so many live nodes is large. There a few reporters of each region know what only
// its own nodes need.
func (m *members) isLarge(nodes int) bool { return nodes > cmp.Or(m.large, 64) }

// memberInfo is a member of Serf with its own report. The report is empty if none has
// arrived yet. It is shared and must not be modified.
type memberInfo struct {
	member gossip.Member
	report *roster.Node
}

// alive reports whether Serf lists the member as alive.
func (m memberInfo) alive() bool { return m.member.Status == api.MemberAlive }

// all returns all members by name, this node included. The result is shared and must not be modified. Round-trip times
// may be as old as rttAge.
func (m *members) all() []memberInfo { return m.now().all }

// now returns all members. It makes the result anew only after a change.
func (m *members) now() *membersAt {
	now, of := time.Now(), m.revisions() // before the rest is read, so that no change is missed
	if last := m.last.Load(); last != nil && last.of == of && now.Sub(last.at) < rttAge(len(last.all)) {
		return last
	}
	known, noReport := m.mesh.Members(), new(roster.Node)
	next := &membersAt{at: now, of: of, all: make([]memberInfo, len(known))}
	for i, member := range known {
		next.all[i] = memberInfo{member: member, report: cmp.Or(m.roster.Find(member.Name), noReport)}
		if member.Self && !m.roster.IsSelf(next.all[i].report) { // it is from before this node lost its disk
			next.all[i].report = noReport
		}
	}
	next.served = servedTables(next.all)
	next.forLimits = sync.OnceValue(func() []limits.Member { return limitMembers(next.all) })
	m.last.Store(next)
	return next
}

// find returns the member with a name. The member and its report are empty if there is none.
func (m *members) find(name string) memberInfo {
	for _, info := range m.all() {
		if info.member.Name == name {
			return info
		}
	}
	return memberInfo{report: new(roster.Node)}
}

// rttAge returns how old round-trip times may be in a mesh of so many members. A node probes about one of them a second,
// so in a large mesh the times change slowly.
func rttAge(members int) time.Duration {
	return max(time.Second, time.Duration(members)*20*time.Millisecond)
}

// measuresPeers reports whether this node has metrics of each peer. All nodes together would have millions in a large
// mesh, so there only the reporters of each region do.
func (m *members) measuresPeers(all []gossip.Member) bool {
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
	return !m.isLarge(len(all)) || slices.Contains(failover.Reporters(region, self.Region), self.Name)
}

// liveNode returns the live node of that name. Its error is for the user of the node self.
func (m *members) liveNode(name, self string) (memberInfo, error) {
	var names []string
	for _, info := range m.all() {
		switch {
		case !info.member.Node:
		case info.member.Name != name:
			names = append(names, info.member.Name)
		case !info.alive() || info.report.ID == "":
			return info, api.NewProblem(http.StatusConflict, "%s cannot be reached from %s (%s)", name, self, info.member.Status)
		default:
			return info, nil
		}
	}
	return memberInfo{}, api.NewProblem(http.StatusNotFound, "no node %q in the mesh; there are %s", name, strings.Join(names, ", "))
}

// hasLowestName reports whether this node comes first by name among the live nodes.
func (m *members) hasLowestName() bool {
	for _, member := range m.mesh.Members() { // sorted by name
		if member.Node && member.Status == api.MemberAlive {
			return member.Self
		}
	}
	return true
}

// mayApplyFile reports whether this node comes first by name among the live nodes that have
// a route file to apply.
func (m *members) mayApplyFile() bool {
	for _, info := range m.all() {
		switch {
		case !info.member.Node || !info.alive():
		case info.member.Self:
			return true
		case info.report.ID == "" || info.report.Routes.Brings > 0:
			return false // a node without a report may have a route file too
		}
	}
	return true
}

// expectedTable returns which node may still bring a table: one of the given names that has
// not reported yet, or one that is about to apply its route file. The result is empty if
// there is none.
func (m *members) expectedTable(names []string) string {
	reported := map[string]bool{}
	for _, info := range m.all() {
		if info.member.Self || !info.member.Node || !info.alive() {
			continue
		}
		reported[info.member.Name] = info.report.ID != ""
		if info.report.Routes.Brings > 0 {
			return info.member.Name + " is about to apply its route file"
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
func (m *members) watchedFiles() map[string]string {
	files := map[string]string{}
	for _, info := range m.all() {
		file := info.report.Routes.File
		if _, known := files[file]; file != "" && !known && info.alive() {
			files[file] = info.member.Name
		}
	}
	return files
}

// watchedElsewhere reports whether another node watches a route file, or may do so: it has not
// reported yet, or it has failed or was stopped and may return with that file.
func (m *members) watchedElsewhere(file string) bool {
	peers := m.mesh.Peers() // a node that was stopped is one of them for ten minutes
	return slices.ContainsFunc(m.all(), func(info memberInfo) bool {
		mayReturn := info.member.Status != api.MemberLeft || slices.ContainsFunc(peers, func(p gossip.Peer) bool { return p.Name == info.member.Name })
		return info.member.Node && !info.member.Self && mayReturn && (info.report.ID == "" || info.report.Routes.File == file)
	})
}

// watchedFileNames returns the route files in the form NODE:FILE.
func (m *members) watchedFileNames() (all []string) {
	for file, node := range m.watchedFiles() {
		all = append(all, node+":"+file)
	}
	slices.Sort(all)
	return all
}

// linkedNodes returns the live nodes with the addresses of their mesh links.
func (m *members) linkedNodes() (all []links.Node) {
	for _, info := range m.all() {
		if info.alive() {
			all = append(all, links.Node{Name: info.report.Name, Region: info.report.Region, Link: reachable(info.report.Listen.Mesh, info.member.Addr)})
		}
	}
	return all
}

// haveSetAside reports whether a node has set this version of the table aside, because it ended its process.
func (m *members) haveSetAside(version string) bool {
	return slices.ContainsFunc(m.roster.Nodes(), func(n roster.Node) bool { return n.Routes.SetAside == version })
}

// servedTables returns which table each node serves, without the nodes that have left. The result is shared and must not
// be modified.
func (m *members) servedTables() []drift.ServedTable { return m.now().served }

func servedTables(members []memberInfo) []drift.ServedTable {
	all := make([]drift.ServedTable, 0, len(members))
	var started int64 // zero until this node has reported
	for _, info := range members {
		if info.member.Self {
			started = info.report.StartedAt
		}
	}
	for _, info := range members {
		if info.report.ID == "" || info.member.Status == api.MemberLeft || info.member.Status == api.MemberLeaving {
			continue
		}
		routes := info.report.Routes
		all = append(all, drift.ServedTable{
			Name: info.member.Name, Alive: info.alive(), Version: routes.Version, Digest: routes.Digest,
			Unserved: routes.Held, Problem: cmp.Or(routes.Refused, routes.HeldReason), Inherited: info.report.StartedAt < started,
		})
	}
	return all
}

func limitMembers(members []memberInfo) []limits.Member {
	all := make([]limits.Member, 0, len(members))
	for _, v := range members {
		if !v.member.Node || v.report.ID == "" {
			continue // its id is in its first report, which arrives soon
		}
		m := limits.Member{Name: v.member.Name, Addr: v.member.Addr, Member: quota.Member{
			ID: limits.NodeID(v.report.ID), Incarnation: v.report.Incarnation, RTT: v.member.RTT,
		}}
		switch v.member.Status {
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

// knownListeners returns the names of the listeners of all nodes. own are those of the node self.
func (m *members) knownListeners(self string, own []string) []string {
	names := own
	for _, report := range m.roster.Nodes() {
		if report.ID != self {
			names = append(names, strings.Split(report.Listeners, ",")...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// reachable returns the address of a peer's listener as seen from this node. A listener on
// all interfaces is reached at the gossip address. The result is empty if the listener is on
// the loopback interface of another machine.
func reachable(listen, gossip string) string {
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
