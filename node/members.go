package node

import (
	"cmp"
	"net/http"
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
	"github.com/meshgw/meshgw/roster"
)

// members combines what Serf knows about each node with the node's own report.
type members struct {
	mesh interface {
		Members() []gossip.Member // sorted by name
		Peers() []gossip.Peer
		Revision() uint64 // see gossip.Mesh
	}
	roster *roster.Roster
	large  int // see Environment.LargeMesh
	last   *atomic.Pointer[membersAt]
}

// newMembers returns the members as this node sees them. large is Environment.LargeMesh.
func newMembers(mesh *meshRef, self datadir.Identity, large int) members {
	return members{mesh: mesh, roster: roster.New(self.ID, self.Incarnation), large: large, last: new(atomic.Pointer[membersAt])}
}

// onArrival sets the function that is called when the first report of a node arrives.
func (m members) onArrival(notify func()) { m.roster.Arrived = notify }

// fillHooks lets the route table know what the other nodes report.
func (m members) fillHooks(hooks *table.Hooks) {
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
func (m members) isLarge(nodes int) bool { return nodes > cmp.Or(m.large, 64) }

// memberInfo is a member of Serf with its own report. The report is empty if none has
// arrived yet. It is shared and must not be modified.
type memberInfo struct {
	member gossip.Member
	report *roster.Node
}

func (m memberInfo) alive() bool { return m.member.Status == api.MemberAlive }

// all returns all members by name, this node included. The result is shared and must not be modified. Round-trip times
// may be as old as rttAge.
func (m members) all() []memberInfo { return m.now().all }

// now returns all members. It makes the result anew only after a change.
func (m members) now() *membersAt {
	now, of := time.Now(), [...]uint64{m.mesh.Revision(), m.roster.Revision()} // before the rest is read, so that no change is missed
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
func (m members) find(name string) memberInfo {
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
func (m members) measuresPeers(all []gossip.Member) bool {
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
func (m members) liveNode(name, self string) (memberInfo, error) {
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
func (m members) hasLowestName() bool {
	for _, member := range m.mesh.Members() { // sorted by name
		if member.Node && member.Status == api.MemberAlive {
			return member.Self
		}
	}
	return true
}

// mayApplyFile reports whether this node comes first by name among the live nodes that have
// a route file to apply.
func (m members) mayApplyFile() bool {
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
func (m members) expectedTable(names []string) string {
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
func (m members) watchedFiles() map[string]string {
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
func (m members) watchedElsewhere(file string) bool {
	peers := m.mesh.Peers() // a node that was stopped is one of them for ten minutes
	return slices.ContainsFunc(m.all(), func(info memberInfo) bool {
		mayReturn := info.member.Status != api.MemberLeft || slices.ContainsFunc(peers, func(p gossip.Peer) bool { return p.Name == info.member.Name })
		return info.member.Node && !info.member.Self && mayReturn && (info.report.ID == "" || info.report.Routes.File == file)
	})
}

// watchedFileNames returns the route files in the form NODE:FILE.
func (m members) watchedFileNames() (all []string) {
	for file, node := range m.watchedFiles() {
		all = append(all, node+":"+file)
	}
	slices.Sort(all)
	return all
}

// linkedNodes returns the live nodes with the addresses of their mesh links.
func (m members) linkedNodes() (all []links.Node) {
	for _, info := range m.all() {
		if info.alive() {
			all = append(all, links.Node{Name: info.report.Name, Region: info.report.Region, Link: reachable(info.report.Listen.Mesh, info.member.Addr)})
		}
	}
	return all
}

// haveSetAside reports whether a node has set this version of the table aside, because it ended its process.
func (m members) haveSetAside(version string) bool {
	return slices.ContainsFunc(m.roster.Nodes(), func(n roster.Node) bool { return n.Routes.SetAside == version })
}

// servedTables returns which table each node serves, without the nodes that have left. The result is shared and must not
// be modified.
func (m members) servedTables() []drift.ServedTable { return m.now().served }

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
