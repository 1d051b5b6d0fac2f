package budget

import (
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// The lengths in bytes that divide responses into classes.
const (
	SmallSize    = 64 << 10 // a response up to this length is small
	DownloadSize = 1 << 20  // a longer response is a download
)

// sizeClass ranks responses by how much memory they can hold, and for how long. Steady downloads are never evicted, so
// each class must leave room for the smaller classes.
type sizeClass int64

const (
	smallResponse sizeClass = iota
	mediumResponse
	pageOrDownload // its length is unknown, and much of it has arrived
	download
	sizeClasses
)

// classMargin is by how many percent of the budget each class is refused earlier than a small response.
var classMargin = [sizeClasses]int64{mediumResponse: 5, pageOrDownload: 7, download: 10}

// classOf returns the class of a response. If its length is unknown, the bytes that have arrived and wait decide.
func classOf(length, buffered int64) sizeClass {
	switch {
	case length > DownloadSize:
		return download
	case length < 0 && buffered > smallBacklog:
		return pageOrDownload
	case length > SmallSize:
		return mediumResponse
	}
	return smallResponse
}

// hasRoomFor reports whether n more bytes for a response of that class and priority fit.
func (b *Budget) hasRoomFor(n int64, class sizeClass, p failover.Priority) bool {
	if class != smallResponse {
		n += b.advances.sum()
	}
	return (b.Used()+n)*100 <= b.Limit()*(rejectFrom[p]-headroom-classMargin[class])
}

// A response that finds no room waits until slow clients have been disconnected. Meanwhile its endpoint keeps sending,
// and disconnecting other clients does not free these buffers. A response therefore does not begin to wait if the waiting
// responses hold more than these percentages of the budget. The smaller it is known to be, the longer it is let in.
const (
	downloadsWaitUpTo = 5
	streamsWaitUpTo   = 45 // responses without a length
	pagesWaitUpTo     = 50

	// waitGrowth is by how many further percent the sockets may fill before waiting responses give way. The sum is below
	// shortFrom, so there is room once the slow clients are gone.
	waitGrowth = 5

	// smallBacklog is how many bytes may be in the socket of a response that is let in regardless, and that counts as
	// small although its length is unknown.
	smallBacklog = 32 << 10
)

// responseWaits is the part of a Budget that counts the responses which wait for room.
type responseWaits struct {
	count atomic.Int64
	bytes atomic.Int64 // the memory that the waiting responses hold

	roomAt [sizeClasses][failover.Priorities]atomic.Int64 // the last Moment at which such a response had room
}

// Response describes a response that may have to wait for room.
type Response struct {
	Cost     int64 // the bytes to count
	Priority failover.Priority
	Length   int64        // body length; negative if it is unknown
	Buffered func() int64 // how many bytes of it have arrived and wait to be read; may be nil
	HasLeft  func() bool  // whether its client has disconnected
}

// TakeForResponse counts cost bytes for a response with a body of the given length, and reports whether they fit. A
// response whose length is negative, and thus unknown, counts as if much of it had arrived.
func (a *Account) TakeForResponse(cost, length int64, p failover.Priority) bool {
	return a.takeAs(classOf(length, DownloadSize), cost, length, p)
}

// TakeAsArrived is like TakeForResponse, but a response of unknown length counts as small if little of it has arrived.
func (a *Account) TakeAsArrived(r Response) bool {
	return a.takeAs(classOf(r.Length, r.buffered()), r.Cost, r.Length, r.Priority)
}

func (a *Account) takeAs(class sizeClass, cost, length int64, p failover.Priority) bool {
	if (a.budget != nil && !a.budget.hasRoomFor(cost, class, p)) || !a.Take(cost, p) {
		return false
	}
	if length > SmallSize {
		a.PayForSockets(length)
	}
	return true
}

// Await is like TakeAsArrived, but waits for up to three seconds until the bytes fit. It does not wait if no response of
// that class and priority has had room for as long, because slow clients are then not the cause.
func (a *Account) Await(r Response) bool {
	b := a.budget
	if b == nil {
		return a.Take(r.Cost, r.Priority)
	}
	buffered := r.buffered()
	if b.waitersExceed(r.waitsUpTo()) && (r.Length > DownloadSize || buffered > smallBacklog) {
		return false // refuse at once, or each response of a flood would first fill its socket
	}
	w := &b.responses
	var held int64
	w.count.Add(1)
	defer func() {
		w.count.Add(-1)
		w.bytes.Add(-held)
	}()
	class := classOf(r.Length, buffered)
	for since := b.clock.Load(); !r.HasLeft() && !b.mustGiveWay(&r, held); {
		if b.clock.Load()-min(since, w.roomAt[class][r.Priority].Load()) >= int64(maxWait) {
			return false
		}
		holds := a.held.Load() + 2*b.requestCost + buffered
		w.bytes.Add(holds - held)
		held = holds
		time.Sleep(Poll)
		buffered = r.buffered()
		class = classOf(r.Length, buffered)
		if a.takeAs(class, r.Cost, r.Length, r.Priority) {
			w.roomAt[class][r.Priority].Store(b.clock.Load())
			return true
		}
	}
	return false
}

func (r *Response) buffered() int64 {
	if r.Buffered == nil {
		return 0
	}
	return r.Buffered()
}

func (r *Response) waitsUpTo() int64 {
	switch {
	case r.Length > DownloadSize:
		return downloadsWaitUpTo
	case r.Length < 0:
		return streamsWaitUpTo
	}
	return pagesWaitUpTo
}

func (b *Budget) waitersExceed(percent int64) bool {
	return b.responses.bytes.Load()*100 > b.Limit()*percent
}

// mustGiveWay reports whether a response that holds so many bytes has to stop waiting. It must not keep the node from
// accepting connections. If the waiting responses hold too much, the responses with more than the average give way.
func (b *Budget) mustGiveWay(r *Response, held int64) bool {
	if b.processExceeds(crowdedFrom + rejectFrom[r.Priority] - rejectFrom[failover.Normal]) {
		return true
	}
	return b.waitersExceed(r.waitsUpTo()+waitGrowth) && held*b.responses.count.Load() >= b.responses.bytes.Load()
}

// noteRoomForResponses records the classes and priorities whose responses have room at the Moment now.
func (b *Budget) noteRoomForResponses(now int64) {
	for class := range sizeClasses {
		for p := range rejectFrom {
			if b.hasRoomFor(0, class, failover.Priority(p)) {
				b.responses.roomAt[class][p].Store(now)
			}
		}
	}
}
