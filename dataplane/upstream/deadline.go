package upstream

import (
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

// If a passed deadline is noticed much later, the process was paused in between. Data
// may have arrived meanwhile, so there is some time left to read it.
const (
	pausedAfter = 500 * time.Millisecond
	pauseGrace  = 250 * time.Millisecond
)

// deadline is the read or write deadline of a connection: a time from some moment. Most
// deadlines are moved to a later time before they pass. Setting them is not free, so a
// later time is only noted, and set once the earlier one has passed.
type deadline struct {
	mu    sync.Mutex // guards the rest
	from  time.Time  // zero = no deadline
	after time.Duration
	set   time.Time // the time last set on the connection; never later than the deadline
}

// move moves the deadline to some time after from. set sets it on the connection.
func (d *deadline) move(from time.Time, after time.Duration, set func(time.Time) error) (err error) {
	d.mu.Lock()
	d.from = from
	d.after = after
	if !from.IsZero() && (d.set.IsZero() || d.set.Sub(from) > after) {
		d.set = from.Add(after)
		err = set(d.set)
	}
	d.mu.Unlock()
	return err
}

// extend is called when the deadline set on the connection has passed. If it was moved
// meanwhile, or the process was paused, extend sets the new deadline and returns true.
func (d *deadline) extend(now time.Time, pauses *pause.Detector, set func(time.Time) error) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	by := time.Time{} // none
	if !d.from.IsZero() {
		by = d.from.Add(d.after + pauses.Excused(d.from))
		late := now.Sub(by)
		if late >= 0 && late < pausedAfter {
			return false
		}
		if late >= pausedAfter {
			by = now.Add(pauseGrace)
			d.from = by
			d.after = 0
		}
	}
	d.set = by
	return set(by) == nil
}
