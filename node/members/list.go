package members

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
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes/drift"
	"github.com/meshgw/meshgw/quota"
)

// StateName is the name of the replicated state. Other nodes know it, so it cannot change.
const StateName = "nodes"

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
	return &List{
		Roster:      roster.New(c.Self.ID, c.Self.Incarnation),
		mesh:        c.Mesh,
		large:       c.Large,
		forgetAfter: c.ForgetAfter,
		isSynced:    c.IsSynced,
	}
}

// Revisions returns numbers that change whenever a member or a report does.
func (m *List) Revisions() [2]uint64 { return [...]uint64{m.mesh.Revision(), m.Roster.Revision()} }

// OnArrival sets the function that is called when the first report of a node arrives.
func (m *List) OnArrival(notify func()) { m.Roster.Arrived = notify }

// Snapshot holds all members as they were at one time. Callers share it, so it is immutable.
type Snapshot struct {
	at     time.Time
	of     [2]uint64 // revisions of what it was made of
	All    []Info
	Served []drift.ServedTable

	ForLimits func() []limits.Member // returns the same list at each call
}

// IsLarge reports whether a mesh with so many live nodes is large. There a few reporters of each region know what only
// its own nodes need.
func (m *List) IsLarge(nodes int) bool { return nodes > cmp.Or(m.large, 64) }

// Info is a member of Serf with its own report. The report is empty if none has
// arrived yet. It is shared and must not be modified.
type Info struct {
	Member gossip.Member
	Report *roster.Report
}

// Alive reports whether Serf lists the member as alive.
func (m Info) Alive() bool { return m.Member.Status == api.MemberAlive }

// All returns all members by name, this node included. The result is shared and must not be modified. Round-trip times
// may be as old as RTTAge.
func (m *List) All() []Info { return m.Snapshot().All }

// Snapshot returns all members. It rebuilds the result only after a change.
func (m *List) Snapshot() *Snapshot {
	now := time.Now()
	of := m.Revisions() // read before the rest, so that no change is missed
	if last := m.last.Load(); last != nil && last.of == of && now.Sub(last.at) < RTTAge(len(last.All)) {
		return last
	}
	known := m.mesh.Members()
	noReport := new(roster.Report)
	next := &Snapshot{at: now, of: of, All: make([]Info, len(known))}
	for i, member := range known {
		next.All[i] = Info{Member: member, Report: cmp.Or(m.Roster.Find(member.Name), noReport)}
		if member.Self && !m.Roster.IsSelf(next.All[i].Report) {
			// The report is from before this node lost its disk.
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
	return Info{Report: new(roster.Report)}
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
			return info, api.NewProblem(
				http.StatusConflict,
				"%s cannot be reached from %s (%s)",
				name,
				self,
				info.Member.Status,
			)
		default:
			return info, nil
		}
	}
	return Info{}, api.NewProblem(
		http.StatusNotFound,
		"no node %q in the mesh; there are %s",
		name,
		strings.Join(names, ", "),
	)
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

func limitMembers(members []Info) []limits.Member {
	all := make([]limits.Member, 0, len(members))
	for _, v := range members {
		if !v.Member.Node || v.Report.ID == "" {
			continue // a node's ID is in its first report, which arrives soon
		}
		m := limits.Member{
			Name: v.Member.Name,
			Addr: v.Member.Addr,
			Member: quota.Member{
				ID:          limits.NodeID(v.Report.ID),
				Incarnation: v.Report.Incarnation,
				RTT:         v.Member.RTT,
				Region:      v.Member.Region,

				LacksDeposits: v.Report.Capability < roster.Capability0110,
			},
		}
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

// Has reports whether the mesh lists a member with this name, in any status.
func (m *List) Has(name string) bool {
	return slices.ContainsFunc(m.All(), func(info Info) bool { return info.Member.Name == name })
}
