package failover

import (
	"fmt"
	"slices"
)

// Priority says which requests are rejected first under overload: those of the lowest
// priority.
type Priority uint8

// The priorities, highest first.
const (
	Critical Priority = iota
	High
	Normal
	Low
	Priorities = 4 // number of priorities
)

// ParsePriority returns the priority that a route file calls name. An empty name is
// Normal, the default.
func ParsePriority(name string) (Priority, error) {
	switch name {
	case "critical":
		return Critical, nil
	case "high":
		return High, nil
	case "", "normal":
		return Normal, nil
	case "low":
		return Low, nil
	}
	return 0, fmt.Errorf("unknown priority %q", name)
}

// String returns the name that route files and metrics use.
func (p Priority) String() string {
	switch p {
	case Critical:
		return "critical"
	case High:
		return "high"
	case Normal:
		return "normal"
	case Low:
		return "low"
	}
	return "unknown"
}

// Mix has one number for each Priority: requests/s, or the share of them to reject, in
// [0,1].
type Mix [Priorities]float64

// Refuse returns the part of each priority to reject, so that the rejected requests add up to
// the given share of all requests. The lowest priority is rejected first. mix is the arrival
// rate by priority, in any unit. If it is all zero, the priorities count as equally frequent.
func Refuse(share float64, mix Mix) Mix { return refuseFrom(share, mix, Critical) }

// refuseFrom is like Refuse, but spares the priorities above highest.
func refuseFrom(share float64, mix Mix, highest Priority) Mix {
	total := 0.0
	for p := highest; p <= Low; p++ {
		total += max(0, mix[p])
	}
	if total <= 0 {
		mix = Mix{1, 1, 1, 1}
		total = float64(Priorities - highest)
	}
	left := min(1, max(0, share)) * total
	var refused Mix
	for p := Low + 1; p > highest && left > 0; p-- {
		if n := mix[p-1]; n > 0 {
			refused[p-1] = min(1, left/n)
			left -= min(left, n)
		}
	}
	for p := highest + 1; p <= Low; p++ { // without requests now, but lower than one that is rejected
		if mix[p] <= 0 && slices.Max(refused[highest:p]) > 0 {
			refused[p] = 1
		}
	}
	return refused
}
