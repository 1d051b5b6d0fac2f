package members

import (
	"cmp"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes/drift"
)

// MayApplyFile reports whether this node comes first by name among the live nodes that have
// a route file to apply.
func (m *List) MayApplyFile() bool {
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

// WatchedFiles returns for each route file the first live node, by name, that watches it.
func (m *List) WatchedFiles() map[string]string {
	files := map[string]string{}
	for _, info := range m.All() {
		file := info.Report.Routes.File
		if _, known := files[file]; file != "" && !known && info.Alive() {
			files[file] = info.Member.Name
		}
	}
	return files
}

// WatchedElsewhere reports whether another node watches a route file, or may do so: it has not
// reported yet, or it has failed or was stopped and may return with that file.
func (m *List) WatchedElsewhere(file string) bool {
	peers := m.mesh.Peers() // a node that was stopped is one of them for ten minutes
	return slices.ContainsFunc(m.All(), func(info Info) bool {
		isThisPeer := func(p gossip.Peer) bool { return p.Name == info.Member.Name }
		mayReturn := info.Member.Status != api.MemberLeft || slices.ContainsFunc(peers, isThisPeer)
		isOtherNode := info.Member.Node && !info.Member.Self
		mayWatch := info.Report.ID == "" || info.Report.Routes.File == file
		return isOtherNode && mayReturn && mayWatch
	})
}

// WatchedFileNames returns the route files in the form NODE:FILE.
func (m *List) WatchedFileNames() (all []string) {
	for file, node := range m.WatchedFiles() {
		all = append(all, node+":"+file)
	}
	slices.Sort(all)
	return all
}

// IsSetAside reports whether a node has set this version of the table aside, because it ended its process.
func (m *List) IsSetAside(version string) bool {
	return slices.ContainsFunc(m.Roster.Nodes(), func(n roster.Report) bool { return n.Routes.SetAside == version })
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
			Name:      info.Member.Name,
			Alive:     info.Alive(),
			Version:   routes.Version,
			Digest:    routes.Digest,
			Unserved:  routes.Held,
			Problem:   cmp.Or(routes.Refused, routes.HeldReason),
			Inherited: info.Report.StartedAt < started,
		})
	}
	return all
}

// OlderNodes returns the names of the members that do not know the route keys of this release.
func (m *List) OlderNodes() []string { return Before(roster.CurrentCapability, m.All()) }
