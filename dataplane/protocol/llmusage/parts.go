package llmusage

import "slices"

// mostParts bounds how many models and how many unread counts a report keeps apart. Real responses have a few.
const mostParts = 16

// A Step is the part of a usage that one model has run.
type Step struct {
	Model string // empty if it is unknown
	Usage
}

// iterations adds up the last iterationsArray. It includes compaction and advisors, which Anthropic leaves out of the
// other counts.
type iterations struct {
	sum     Usage
	byModel []Step // the iterations that name their model
	current Step

	isRepeated bool // the next count begins a new sum, because a stream may repeat the array
}

// add adds a count to the current iteration.
func (it *iterations) add(k key, count int64) {
	switch k {
	case output:
		it.current.add(Usage{Output: count})
	case cacheReadInput:
		it.current.add(Usage{Input: count, Cached: count})
	case cacheWriteInput:
		it.current.add(Usage{Input: count, CacheWrite: count})
	default:
		it.current.add(Usage{Input: count})
	}
}

// endStep ends the current iteration.
func (it *iterations) endStep() {
	step := it.current
	it.current = Step{}
	if step.Usage == (Usage{}) {
		return
	}
	if it.isRepeated {
		*it = iterations{}
	}
	it.sum.add(step.Usage)
	if step.Model == "" {
		return
	}
	if len(it.byModel) >= mostParts {
		step.Model = ""
	}
	if i := slices.IndexFunc(it.byModel, func(s Step) bool { return s.Model == step.Model }); i >= 0 {
		it.byModel[i].add(step.Usage)
	} else {
		it.byModel = append(it.byModel, step)
	}
}

func (u *Usage) add(more Usage) {
	u.Input = min(u.Input+more.Input, MaxCount)
	u.Output = min(u.Output+more.Output, MaxCount)
	u.Cached = min(u.Cached+more.Cached, MaxCount)
	u.CacheWrite = min(u.CacheWrite+more.CacheWrite, MaxCount)
}

// Without returns what is left of u besides a part of it.
func (u *Usage) Without(part Usage) Usage {
	rest := Usage{Input: max(0, u.Input-part.Input), Output: max(0, u.Output-part.Output), Estimated: u.Estimated}
	rest.Cached = min(max(0, u.Cached-part.Cached), rest.Input)
	rest.CacheWrite = min(max(0, u.CacheWrite-part.CacheWrite), rest.Input-rest.Cached)
	return rest
}

// unreadCounts are the values of unreadCount in a usage.
type unreadCounts []int64

func (c *unreadCounts) add(count int64) {
	if len(*c) < mostParts {
		*c = append(*c, count)
		return
	}
	last := &(*c)[mostParts-1]
	*last = min(*last+count, MaxCount)
}

// sumAbove adds up the counts that are too large to be included in a total.
func (c *unreadCounts) sumAbove(total int64) (sum int64) {
	for _, count := range *c {
		if count > total {
			sum += count
		}
	}
	return min(sum, MaxCount)
}
