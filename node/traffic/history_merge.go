package traffic

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/api"
)

// MergeHistories adds the histories of several nodes. Steps begin at the same times on all nodes, as far
// as their clocks agree. p99 and CPU are the highest of any node.
func MergeHistories(now time.Time, nodes []api.TrafficHistory) api.TrafficHistory {
	last := stepOf(now)
	first := last
	for _, n := range nodes {
		first = min(first, max(stepOf(n.Start), last-Steps+1))
	}
	sum := api.TrafficHistory{
		Start:       time.Unix(0, first*int64(Step)).UTC(),
		StepSeconds: Step.Seconds(),
		Points:      make([]api.TrafficPoint, last-first+1),
	}
	for _, n := range nodes {
		for i, p := range n.Points {
			if at := stepOf(n.Start) + int64(i) - first; at >= 0 && at < int64(len(sum.Points)) {
				sum.Points[at].Merge(p)
			}
		}
	}
	for step := max(first, last-1); step <= last; step++ {
		completeStep(&sum.Points[step-first], step, step == last, nodes)
	}
	return sum
}

// completeStep corrects the sum of a step that the nodes are still counting. The nodes add their windows at different
// times, so steady traffic would otherwise seem to drop at the end of the history. The corrected length makes the
// step's rate the sum of the nodes' rates. The last step has no data until every node that counts has begun it.
func completeStep(sum *api.TrafficPoint, step int64, isLast bool, nodes []api.TrafficHistory) {
	var rate float64
	for _, n := range nodes {
		p := pointAt(n, step)
		switch {
		case p.Seconds > 0:
			rate += float64(p.Requests) / p.Seconds
		case isLast && pointAt(n, step-1).Requests > 0:
			*sum = api.TrafficPoint{}
			return
		}
	}
	if rate > 0 {
		sum.Seconds = math.Round(1000*float64(sum.Requests)/rate) / 1000
	}
}

// pointAt returns the point of a step, which is empty if the history does not have that step.
func pointAt(h api.TrafficHistory, step int64) api.TrafficPoint {
	if i := step - stepOf(h.Start); i >= 0 && i < int64(len(h.Points)) {
		return h.Points[i]
	}
	return api.TrafficPoint{}
}
