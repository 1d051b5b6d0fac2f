package drift

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/routes"
)

// ServedTable is the version of the route table that a node last reported.
type ServedTable struct {
	Name     string
	Alive    bool
	Version  uint64
	Digest   string
	Unserved int    // number of objects that the node cannot serve
	Problem  string // why the node cannot serve the newest table; empty if it gave no reason

	// Inherited is set if the node ran before this node started. Its report may then name an earlier table than it
	// serves, because nodes announce edits by tallies.
	Inherited bool
}

// Newest returns the table that all nodes should serve: the highest version, and of two
// tables with the same version the one with the greater digest. All nodes choose the same one.
func Newest(tables []ServedTable) (top ServedTable) {
	for _, h := range tables {
		if h.Version > top.Version || (h.Version == top.Version && h.Digest > top.Digest) {
			top = h
		}
	}
	return top
}

// matches reports whether h serves the table of top.
func (h ServedTable) matches(top ServedTable) bool {
	return h.Version == top.Version && h.Digest == top.Digest
}

// minUnserved returns how many objects of the newest table no live node can serve. They are
// not counted as drift.
func minUnserved(tables []ServedTable, top ServedTable) int {
	fewest := top.Unserved
	for _, h := range tables {
		if h.Alive && h.matches(top) {
			fewest = min(fewest, h.Unserved)
		}
	}
	return fewest
}

// Watch keeps which nodes do not serve the newest table, and since when.
type Watch struct {
	mu          sync.Mutex // guards the fields below
	drift       api.Drift
	since       time.Time            // when the first of the live nodes fell behind; zero if none has
	unreachable map[string]time.Time // failed nodes, since when
	firstSeen   map[string]time.Time // when each node was first compared
	unconfirmed []string             // nodes that seem to be behind only by an inherited report
}

// confirmWithin is how long the tallies may take to correct an inherited report.
const confirmWithin = 3 * time.Second

// knowsNoSetting reports whether a setting is all that the node does not serve, since its release does not know
// it. Clients get the same from it.
func (h ServedTable) knowsNoSetting() bool {
	return h.Unserved == 1 && routes.LacksSetting(h.Problem)
}

// Update compares the tables that nodes serve.
func (d *Watch) Update(now time.Time, tables []ServedTable) {
	tables = slices.Clone(tables)
	for i := range tables {
		if tables[i].knowsNoSetting() {
			tables[i].Unserved = 0
			tables[i].Problem = ""
		}
	}
	top := Newest(tables)
	fewest := minUnserved(tables, top)
	next := api.Drift{Nodes: []api.DriftNode{}}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.updateUnreachable(now, tables)
	d.updateFirstSeen(now, tables)
	d.unconfirmed = nil
	var first time.Time
	for _, h := range tables {
		if h.matches(top) && (h.Unserved <= fewest || !h.Alive) {
			continue
		}
		if h.Inherited && h.Problem == "" && now.Sub(d.firstSeen[h.Name]) < confirmWithin {
			d.unconfirmed = append(d.unconfirmed, h.Name)
			continue
		}
		lag := api.DriftNode{
			Name:           h.Name,
			RoutesVersion:  h.Version,
			RoutesDigest:   h.Digest,
			VersionsBehind: top.Version - h.Version,
			Since:          now,
		}
		lag.Code, lag.Reason = d.reason(h)
		lag.UnreachableSince = d.unreachable[h.Name].UTC()
		if i := slices.IndexFunc(d.drift.Nodes, func(o api.DriftNode) bool { return o.Name == h.Name }); i >= 0 {
			lag.Since = d.drift.Nodes[i].Since
		}
		if h.Alive && (first.IsZero() || lag.Since.Before(first)) {
			first = lag.Since
		}
		next.Nodes = append(next.Nodes, lag)
		next.MaxVersionsBehind = max(next.MaxVersionsBehind, lag.VersionsBehind)
	}
	d.drift = next
	d.since = first
}

// Duration is how long a live node has been behind; 0 if none is.
func (d *Watch) Duration(now time.Time) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.since.IsZero() {
		return 0
	}
	return now.Sub(d.since)
}

// updateUnreachable keeps since when nodes are unreachable. The caller holds mu.
func (d *Watch) updateUnreachable(now time.Time, tables []ServedTable) {
	lost := map[string]time.Time{}
	for _, h := range tables {
		if !h.Alive {
			lost[h.Name] = cmp.Or(d.unreachable[h.Name], now)
		}
	}
	d.unreachable = lost
}

// updateFirstSeen keeps when nodes were first compared. The caller holds mu.
func (d *Watch) updateFirstSeen(now time.Time, tables []ServedTable) {
	seen := make(map[string]time.Time, len(tables))
	for _, h := range tables {
		seen[h.Name] = cmp.Or(d.firstSeen[h.Name], now)
	}
	d.firstSeen = seen
}

// reason returns why h is behind. The caller holds mu.
func (d *Watch) reason(h ServedTable) (code, text string) {
	if !h.Alive {
		return api.DriftUnreachable, "unreachable since " + d.unreachable[h.Name].UTC().Format(time.RFC3339)
	}
	if h.Problem != "" {
		return api.DriftNotServed, h.Problem
	}
	return api.DriftNotReceived, "not received yet"
}

// Current returns the nodes that are behind.
func (d *Watch) Current() api.Drift { return d.Status(nil) }

// Status is like Current, but also lists those of the expected nodes whose table is not known.
func (d *Watch) Status(expected []string) api.Drift {
	d.mu.Lock()
	defer d.mu.Unlock()
	current := d.drift
	if current.Nodes == nil { // Update was not called yet
		current.Nodes = []api.DriftNode{}
	}
	for _, name := range expected {
		if d.firstSeen[name].IsZero() || slices.Contains(d.unconfirmed, name) {
			current.Unknown = append(current.Unknown, name)
			continue
		}
		isBehind := slices.ContainsFunc(current.Nodes, func(lag api.DriftNode) bool { return lag.Name == name })
		if _, isUnreachable := d.unreachable[name]; isUnreachable && !isBehind {
			current.Unreachable = append(current.Unreachable, name)
		}
	}
	slices.Sort(current.Unknown)
	slices.Sort(current.Unreachable)
	return current
}
