package budget

import "sync/atomic"

// The sockets of a download fill within milliseconds, long before a Meter has measured them. A burst of downloads would
// be admitted at a small part of its cost, and steady downloads cannot be evicted afterwards. Each download therefore
// pays in advance. An advance only keeps other large responses out, and lapses with the second measurement after it.
const (
	downloadAdvance = 320 << 10  // what the sockets hold for a response that is known to be a download
	unknownAdvance  = 1280 << 10 // for a response of unknown length, of which the kernel takes the first MiB whole
)

// advances is the part of a Budget that sums the advances. Its pointers are nil unless the budget has a Meter.
type advances struct {
	recent, older atomic.Pointer[atomic.Int64] // the bytes that were paid after and before the last measurement
}

func (v *advances) sum() (bytes int64) {
	if recent := v.recent.Load(); recent != nil {
		bytes += recent.Load()
	}
	if older := v.older.Load(); older != nil {
		bytes += older.Load()
	}
	return bytes
}

// age is called after each measurement of the sockets.
func (v *advances) age() { v.older.Store(v.recent.Swap(new(atomic.Int64))) }

// PayForSockets pays the advance for a response with a body of the given length, which is negative if it is unknown.
// Further calls have no effect. Only the request's own goroutine may call it.
func (a *Account) PayForSockets(length int64) {
	if a.budget == nil || a.advancedTo != nil {
		return
	}
	if a.advancedTo = a.budget.advances.recent.Load(); a.advancedTo == nil {
		return
	}
	switch {
	case length > DownloadSize:
		a.advance = downloadAdvance
	case length < 0:
		a.advance = unknownAdvance
	default:
		a.advance = length
	}
	a.advancedTo.Add(a.advance)
}

func (a *Account) refundAdvance() {
	if a.advancedTo != nil {
		a.advancedTo.Add(-a.advance)
		a.advancedTo = nil
	}
}
