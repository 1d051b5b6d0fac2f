package quota

import "time"

// This file implements a timer wheel, which keeps items until they are due. Adding an item takes constant time.

// WheelStep is the resolution: an item may come earlier by up to one step.
const WheelStep = 10 * time.Millisecond

const (
	spokes  = 128
	maxKept = 1 << 12 // largest capacity that an empty spoke keeps, so that a burst does not occupy memory for ever
)

// A Wheel keeps items by time. The zero value is ready to use.
type Wheel[T any] struct {
	position int64 // the last spoke that was visited
	spokes   [spokes][]T
	free     [][]T // emptied spokes, for reuse
	pending  int   // items on the wheel
}

func spoke(at time.Duration) int64 { return int64(at / WheelStep) }

// Add schedules an item for at, which is limited to about a second ahead.
func (w *Wheel[T]) Add(item T, at time.Duration) {
	i := min(max(spoke(at), w.position+1), w.position+spokes-1) % spokes
	if n := len(w.free); w.spokes[i] == nil && n > 0 {
		w.spokes[i] = w.free[n-1]
		w.free = w.free[:n-1]
	}
	w.spokes[i] = append(w.spokes[i], item)
	w.pending++
}

// Advance removes the items that are due and appends them to list.
func (w *Wheel[T]) Advance(now time.Duration, list []T) []T {
	to := spoke(now)
	if to-w.position > spokes {
		w.position = to - spokes
	}
	for w.position < to {
		w.position++
		due := &w.spokes[w.position%spokes]
		if *due == nil {
			continue
		}
		list = append(list, *due...)
		w.pending -= len(*due)
		if cap(*due) <= maxKept {
			clear(*due)
			w.free = append(w.free, (*due)[:0])
		}
		*due = nil
	}
	return list
}

// Next returns when the next items are due, or latest, if that is earlier.
func (w *Wheel[T]) Next(latest time.Duration) time.Duration {
	if w.pending == 0 {
		return latest
	}
	for s := w.position + 1; ; s++ {
		if len(w.spokes[s%spokes]) > 0 {
			return min(latest, time.Duration(s)*WheelStep)
		}
	}
}
