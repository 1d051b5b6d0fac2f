package failover

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// In a large mesh, loads of all nodes would be most of what nodes send each other. There each node tells them to the
// reporters of its region only. These add them up, and all nodes get the sums.

const (
	// publishers is how many reporters publish the sum of their region. Others read that of the first, and that of the
	// second as soon as the first has failed.
	publishers = 2

	// repeatInterval is after how long a node tells a load again, because datagrams may be lost.
	repeatInterval = 10 * time.Second

	// maxWait is how long a reporter waits for nodes that have not told their loads.
	maxWait = 2 * repeatInterval

	// overlap is how long both ways to report are used when a mesh changes from one to the other, so that each node is
	// counted all the time.
	overlap = 5 * time.Second
)

// Reporters returns which of a region's live nodes report for it: three, chosen like Checkers.
func Reporters(nodes []string, region string) []string { return Checkers(nodes, "peers", region) }

// Reporting says to whom a node tells its loads. The zero value is that of a node that has just started.
type Reporting struct {
	ToAll       bool
	ToReporters bool

	large time.Time // when the mesh was last large
	// since is when ToAll last had the desired value.
	since time.Time
}

// Update decides anew. large says that the mesh is large and all its nodes understand sums; summed, that this node knows
// the sum of its region.
func (r *Reporting) Update(now time.Time, large, summed bool) {
	if large {
		r.large = now
	}
	r.ToReporters = large || (!r.large.IsZero() && now.Sub(r.large) < overlap)
	toAll := !large || !summed
	if toAll == r.ToAll || r.since.IsZero() {
		r.since = now
	}
	if !large || now.Sub(r.since) >= overlap {
		r.ToAll = toAll
	}
}

// A LoadSender decides what the reporters have to be told.
type LoadSender struct {
	to   []string
	sent map[string]toldLoad // by upstream
}

type toldLoad struct {
	Load
	at time.Time
}

// Due returns those of a node's loads that have to be told to the reporters now.
func (s *LoadSender) Due(now time.Time, reporters []string, loads []Load) (due []Load) {
	if !slices.Equal(s.to, reporters) { // a new one knows nothing
		s.to = reporters
		s.sent = nil
	}
	next := make(map[string]toldLoad, len(loads))
	for _, load := range loads {
		last, told := s.sent[load.Upstream]
		if !told || now.Sub(last.at) >= repeatInterval || WorthSending([]Load{last.Load}, []Load{load}) {
			last = toldLoad{load, now}
			due = append(due, load)
		}
		next[load.Upstream] = last
	}
	s.sent = next
	return due
}

// LoadSum is what the nodes of a region have told one of its reporters. It is safe for concurrent use.
type LoadSum struct {
	mu    sync.Mutex // guards the fields below
	nodes map[string]*toldLoads
	since time.Time // when this node became a reporter; zero if it is none
}

type toldLoads struct {
	incarnation uint32
	byUpstream  map[string]toldLoad
}

// Receive takes loads that a node has told.
func (s *LoadSum) Receive(now time.Time, node string, loads Loads) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receive(now, node, loads)
}

func (s *LoadSum) receive(now time.Time, node string, loads Loads) {
	if s.nodes == nil {
		s.nodes = map[string]*toldLoads{}
	}
	told := s.nodes[node]
	if told == nil || told.incarnation < loads.Incarnation {
		told = &toldLoads{loads.Incarnation, map[string]toldLoad{}}
		s.nodes[node] = told
	}
	if told.incarnation > loads.Incarnation {
		// The loads are from before a restart of the node.
		return
	}
	for _, load := range loads.Loads {
		told.byUpstream[load.Upstream] = toldLoad{load, now}
	}
}

// Of returns what the node that has the view v has to publish for its region; nil if that is nothing. own are the loads of
// this node. It has to be called at least once a second.
func (s *LoadSum) Of(now time.Time, v *View, own []Load) []Load {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropOutdated(now)
	if i := slices.Index(v.Reporters(), v.self.ID); i < 0 || i >= publishers {
		s.since = time.Time{}
		return nil
	}
	if s.since.IsZero() {
		s.since = now
	}
	sum := slices.Clone(own)
	complete := true
	places := make(map[string]int, len(own))
	levels := make([][]Level, len(own))
	for i, load := range own {
		places[load.Upstream] = i
		levels[i] = []Level{load.Level}
	}
	for _, p := range v.nodesOf(v.self.Region).peers {
		if p.ID == v.self.ID {
			continue
		}
		// This peer still sends its loads to all nodes.
		if p.Loads.Incarnation != 0 {
			s.receive(now, p.ID, p.Loads)
		}
		told := s.nodes[p.ID]
		if told == nil || told.incarnation != p.Incarnation {
			complete = false
			continue
		}
		for upstream, load := range told.byUpstream {
			if i, known := places[upstream]; known { // else the nodes have different tables at the moment
				sum[i].add(load.Load)
				levels[i] = append(levels[i], load.Level)
			}
		}
	}
	if !complete && now.Sub(s.since) < maxWait {
		return nil
	}
	for i := range sum {
		sum[i].Questioned = slices.ContainsFunc(levels[i], Level.IsImpaired)
		sum[i].Level = combineLevels(levels[i])
	}
	return sum
}

func (l *Load) add(o Load) {
	l.Headroom += o.Headroom
	l.Foreign += o.Foreign
	l.Demand += o.Demand
	l.Wanted += o.Wanted
	l.IsHurt = l.IsHurt || o.IsHurt
	l.MovesTo |= o.MovesTo
}

// dropOutdated drops loads that were not told again: the node has gone, or its table has no such upstream any more.
func (s *LoadSum) dropOutdated(now time.Time) {
	for node, told := range s.nodes {
		maps.DeleteFunc(told.byUpstream, func(_ string, load toldLoad) bool {
			return now.Sub(load.at) > 3*repeatInterval
		})
		if len(told.byUpstream) == 0 {
			delete(s.nodes, node)
		}
	}
}

// SplitLoads returns loads in parts of at most size bytes when encoded, whatever the rates are.
func SplitLoads(loads []Load, size int) (parts [][]Load) {
	const head, rates, level, verdict, moves = 8, 4 * 5, 7 * 2, 2, 11
	first := 0
	used := 0
	for i, load := range loads {
		next := head + len(load.Upstream) + rates + level
		if load.IsHurt {
			next += verdict
		}
		if load.MovesTo != 0 {
			next += moves
		}
		used += next
		if used > size && i > first {
			parts = append(parts, loads[first:i])
			first = i
			used = next
		}
	}
	if first < len(loads) {
		parts = append(parts, loads[first:])
	}
	return parts
}
