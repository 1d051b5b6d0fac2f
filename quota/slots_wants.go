package quota

import "math"

// unansweredWants remembers how few slots a node has wanted in the reports that have no answer yet. A late answer must
// not bring back slots that the home has leased to another node since. For example, a node reports that it wants 10
// slots, and then that it wants 2. If the first answer arrives only now, the node may use 2 of the 10 slots in it.
type unansweredWants struct {
	steps [3]wantStep // in the order of their reports, with more slots in each step
	count int
}

// A wantStep says that no report after the previous step, up to the report seq, has wanted fewer slots.
type wantStep struct {
	seq   int64
	slots int64
}

// add records a report. If there is no room for another step, the report counts as having wanted less, which is safe.
func (w *unansweredWants) add(seq, slots int64) {
	for w.count > 0 && w.steps[w.count-1].slots >= slots {
		w.count--
	}
	if w.count == len(w.steps) {
		w.steps[w.count-1].seq = seq
		return
	}
	w.steps[w.count] = wantStep{seq: seq, slots: slots}
	w.count++
}

// forgetUpTo forgets the report seq and those before it, because no answer to them can count any more.
func (w *unansweredWants) forgetUpTo(seq int64) {
	for w.count > 0 && w.steps[0].seq <= seq {
		w.count = copy(w.steps[:], w.steps[1:w.count])
	}
}

// least returns the fewest slots that an unanswered report has wanted.
func (w *unansweredWants) least() int64 {
	if w.count == 0 {
		return math.MaxInt64
	}
	return w.steps[0].slots
}
