package budget

import (
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/failover"
)

// DownloadSize is the length in bytes above which a response is a download.
const DownloadSize = 1 << 20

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

	// smallBacklog is how many bytes may be in the socket of a response that is let in regardless.
	smallBacklog = 32 << 10
)

// responseWaits is the part of a Budget that counts the responses which wait for room.
type responseWaits struct {
	count  atomic.Int64
	bytes  atomic.Int64                      // the memory that the waiting responses hold
	roomAt [failover.Priorities]atomic.Int64 // the last Moment at which a response of each priority had room
}

// Response describes a response that may have to wait for room.
type Response struct {
	Cost     int64 // the bytes to count
	Priority failover.Priority
	Length   int64        // body length; negative if it is unknown
	Buffered func() int64 // how many bytes its endpoint's socket holds; may be nil
	HasLeft  func() bool  // whether its client has disconnected
}

// Await is like Take, but waits for up to three seconds until the bytes fit. It does not wait if no response of that
// priority has had room for as long, because slow clients are then not the cause.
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
	for since := b.clock.Load(); !r.HasLeft() && !b.mustGiveWay(&r, held); buffered = r.buffered() {
		if b.clock.Load()-min(since, w.roomAt[r.Priority].Load()) >= int64(maxWait) {
			return false
		}
		holds := a.held.Load() + 2*b.requestCost + buffered
		w.bytes.Add(holds - held)
		held = holds
		time.Sleep(Poll)
		if a.Take(r.Cost, r.Priority) {
			w.roomAt[r.Priority].Store(b.clock.Load())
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

// noteRoomForResponses records the priorities whose responses have room at the Moment now.
func (b *Budget) noteRoomForResponses(now int64) {
	for p, percent := range rejectFrom {
		if !b.exceeds(percent - headroom) {
			b.responses.roomAt[p].Store(now)
		}
	}
}
