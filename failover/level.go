package failover

import "slices"

// A Level is the health that a node applies to its own region for an upstream. The numbers are the percentages by which
// the region falls short, so that the report of a healthy region is almost empty.
type Level struct {
	Basis Basis
	Fault Fault // see Judgement

	Unhealthy uint8 // the shortfall of Region.Health
	Unusable  uint8 // the shortfall of Region.Unchecked
	Delayed   uint8 // see Region.Delayed
	Withheld  uint8 // see Judgement
}

// Basis says what a Level rests on.
type Basis uint8

// The bases of a level.
const (
	NoLevel     Basis = iota // no node of the region has reported on the upstream
	BasisActive              // the node's endpoints have answered requests lately
	// BasisIdle means that the node's endpoints have not answered requests lately, so other nodes may know better.
	BasisIdle
)

// OwnLevel returns the level to publish for the node's own region. split is the result of SplitByRegion.
func OwnLevel(home Region, split RegionSplit) Level {
	level := Level{Basis: BasisActive, Fault: home.Fault, Withheld: percentOf(home.Withheld)}
	if home.New {
		return level // other regions must not wait for the next report when the first endpoint appears
	}
	level.Unhealthy = percentOf(1 - home.Health)
	level.Unusable = percentOf(1 - home.Unchecked)
	if split.Held[0] {
		level.Delayed = percentOf(1 - split.Levels[0])
	}
	return level
}

func percentOf(share float64) uint8 { return uint8(100 * min(1, max(0, share))) }

func shareOf(percent uint8) float64 { return float64(min(100, percent)) / 100 }

// IsImpaired reports whether the region falls short in any way.
func (l Level) IsImpaired() bool { return l != Level{Basis: l.Basis} }

// IsOutOfService reports whether no endpoint of the region is healthy.
func (l Level) IsOutOfService() bool { return l.Unhealthy >= 100 }

// Apply lowers the state of another region to the level that its nodes publish. The reports on single endpoints arrive
// sooner than levels, so a lower health in r stays.
func (l Level) Apply(r Region) Region {
	r.Health = min(r.Health, 1-shareOf(l.Unhealthy))
	r.Unchecked = min(r.Unchecked, 1-shareOf(l.Unusable))
	r.Delayed = shareOf(l.Delayed)
	r.Fault = l.Fault
	r.Withheld = shareOf(l.Withheld)
	return r
}

// Level returns the level that the nodes of a region publish for an upstream.
func (v *View) Level(upstream, region string) Level {
	nodes := v.nodesOf(region)
	if sum, ok := nodes.sumOf(upstream); ok {
		return sum.Level
	}
	levels := make([]Level, 0, len(nodes.peers))
	for i := range nodes.peers {
		if load, ok := nodes.peers[i].Loads.on(upstream); ok {
			levels = append(levels, load.Level)
		}
	}
	return combineLevels(levels)
}

// IsQuestioned reports whether a node of this node's region publishes an impaired level for an upstream.
func (v *View) IsQuestioned(upstream string) bool {
	nodes := v.nodesOf(v.self.Region)
	if sum, ok := nodes.sumOf(upstream); ok {
		return sum.Questioned
	}
	for i := range nodes.peers {
		if load, _ := nodes.peers[i].Loads.on(upstream); load.Level.IsImpaired() {
			return true
		}
	}
	return false
}

// combineLevels returns the level of a region, given the levels of its nodes. The region falls short by what most nodes
// report, so a single node with a bad network path or a bad client moves no requests of other regions. Idle nodes count
// only if all nodes are idle, and then only those that have seen a fault. It may modify levels.
func combineLevels(levels []Level) Level {
	if len(levels) == 0 {
		return Level{}
	}
	if !slices.ContainsFunc(levels, Level.IsImpaired) {
		return Level{Basis: BasisActive}
	}
	if slices.ContainsFunc(levels, func(l Level) bool { return l.Basis == BasisActive }) {
		levels = slices.DeleteFunc(levels, func(l Level) bool { return l.Basis != BasisActive })
	} else {
		levels = slices.DeleteFunc(levels, func(l Level) bool { return !l.IsImpaired() })
	}
	values := make([]int, len(levels))
	median := func(field func(Level) uint8) uint8 {
		for i, l := range levels {
			values[i] = int(field(l))
		}
		slices.Sort(values)
		return uint8(values[(len(values)-1)/2])
	}
	return Level{
		Basis:     BasisActive,
		Fault:     Fault(median(func(l Level) uint8 { return uint8(l.Fault) })),
		Unhealthy: median(func(l Level) uint8 { return l.Unhealthy }),
		Unusable:  median(func(l Level) uint8 { return l.Unusable }),
		Delayed:   median(func(l Level) uint8 { return l.Delayed }),
		Withheld:  median(func(l Level) uint8 { return l.Withheld }),
	}
}
