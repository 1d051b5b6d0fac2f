// Package pause detects that this process was paused: stopped by a signal, suspended with
// its machine, or left without CPU time. Timeouts that pass during a pause say nothing
// about the other side, which may have responded meanwhile.
package pause

import (
	"slices"
	"sync/atomic"
	"time"
)

// Interval is how often Tick should be called.
const Interval = 100 * time.Millisecond

const (
	minPause  = 5 * Interval
	longPause = 5 * time.Second // clients may have given up
)

// Detector notices pauses by calls of Tick that come late. Its clock is exact to about
// Interval, and cheaper to read than the system's. Call Start first. It is safe for
// concurrent use.
type Detector struct {
	ticked    atomic.Pointer[time.Time]
	ended     atomic.Pointer[time.Time] // end of the last pause; nil = there was none
	longEnded atomic.Pointer[time.Time] // end of the last long pause, likewise
	recent    atomic.Pointer[[]span]    // the last pauses, oldest first; nil if there was none
}

// span is the time from one tick to the next tick, which came late.
type span struct{ from, to time.Time }

// maxRecent is how many pauses are remembered.
const maxRecent = 64

// Start sets the clock without looking for a pause.
func (d *Detector) Start(now time.Time) { d.ticked.Store(&now) }

// Now returns the time of the last Tick.
func (d *Detector) Now() time.Time { return *d.ticked.Load() }

// Tick sets the clock, and reports whether the process was paused since the last call.
func (d *Detector) Tick(now time.Time) (paused bool) {
	late := now.Sub(d.Now())
	if late >= longPause {
		d.longEnded.Store(&now)
	}
	if late >= minPause {
		d.ended.Store(&now)
		recent := d.remembered()
		recent = append(slices.Clip(recent[max(0, len(recent)+1-maxRecent):]), span{d.Now(), now})
		d.recent.Store(&recent)
	}
	d.ticked.Store(&now)
	return late >= minPause
}

// Since reports whether the process has been paused since then, or is just waking up.
func (d *Detector) Since(then time.Time) bool {
	ended := d.ended.Load()
	return time.Since(d.Now()) >= minPause || (ended != nil && !ended.Before(then))
}

// LongWithin reports whether a pause of 5 s or more has ended within the last d, or is
// just ending.
func (d *Detector) LongWithin(now time.Time, last time.Duration) bool {
	ended := d.longEnded.Load()
	return now.Sub(d.Now()) >= longPause || (ended != nil && now.Sub(*ended) < last)
}

// Excused returns for how long the process has been paused since then, including a pause from which it
// is just waking up. A timeout that began then is longer by that time. A nil Detector knows no pauses.
func (d *Detector) Excused(then time.Time) (total time.Duration) {
	if d == nil {
		return 0
	}
	current := span{d.Now(), time.Now()} // read first: a concurrent Tick must not hide the pause
	for _, s := range slices.Backward(d.remembered()) {
		if s.to.Before(then) {
			break
		}
		if s.to.After(current.from) {
			current.from = s.to
		}
		total += s.after(then)
	}
	if current.to.Sub(current.from) >= minPause {
		total += current.after(then)
	}
	return total
}

// Running returns for how long the process has been running since then, without its pauses.
func (d *Detector) Running(then time.Time) time.Duration { return time.Since(then) - d.Excused(then) }

func (d *Detector) remembered() []span {
	if recent := d.recent.Load(); recent != nil {
		return *recent
	}
	return nil
}

// after returns the length of the part of s that is after then.
func (s span) after(then time.Time) time.Duration {
	return max(0, min(s.to.Sub(s.from), s.to.Sub(then)))
}
