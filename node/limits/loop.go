package limits

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/quota"
)

const (
	membersInterval = 250 * time.Millisecond // between two looks at the members' round trips and incarnations
	recordsInterval = 10 * time.Second       // between two times that a key's usage of a long quota is sent and saved
	recordsTurns    = 10                     // the keys are sent in so many parts, so that a batch stays below maxPushed
	earlyRecordsGap = 500 * time.Millisecond // the least time between two pushes of early records
	pausedAfter     = 500 * time.Millisecond // a poll that is this late shows that the process was paused
	leaveTimeout    = 100 * time.Millisecond // for giving the leases back
)

// Run does all that happens between requests: it exchanges datagrams, follows the membership
// and saves the state. When ctx ends, it gives all leases back and returns.
func (l *Limiter) Run(ctx context.Context) {
	defer close(l.ended)
	defer l.state.file.SaveOrRetry()
	// The records are published after the leases were given back, so that unused tokens are not counted.
	defer l.saveRecords()
	defer l.sendRecords()
	var wg sync.WaitGroup
	defer wg.Wait()
	loopCtx, stop := context.WithCancel(ctx)
	defer stop()
	wg.Go(func() { l.awaitSecret(loopCtx) })
	wg.Go(func() { l.recordsLoop(loopCtx) })
	wg.Go(func() { l.state.books.Run(loopCtx, l.mesh) })
	wg.Go(func() { l.state.file.Run(loopCtx) })
	wg.Go(func() { l.state.local.file.Run(loopCtx) })

	due := time.NewTimer(0)
	defer due.Stop()
	members := time.NewTicker(membersInterval)
	defer members.Stop()
	var out quota.Output
	l.polledAt = l.now() // the time since New was no pause
	l.pollDue = l.polledAt
	for {
		select {
		case <-ctx.Done():
			l.leave(&out)
			return
		case d := <-l.inbox:
			l.receiveAll(d)
		case <-l.pollNow:
		case <-due.C:
		case <-l.membersChanged:
			l.refreshMembers()
		case <-members.C:
			l.refreshMembers()
		}
		due.Reset(l.poll(&out) - l.now())
	}
}

// receiveAll processes the datagrams that have arrived.
func (l *Limiter) receiveAll(first datagram) {
	now := l.now()
	l.excusePause(now)
	for d := first; ; {
		l.receive(now, d)
		select {
		case d = <-l.inbox:
		default:
			return
		}
	}
}

// poll lets the engines do what is due. It returns when to call it again.
func (l *Limiter) poll(out *quota.Output) (next time.Duration) {
	now := l.now()
	l.excusePause(now)
	next = min(l.pollRegion(now, out), l.pollMesh(now, out))
	l.polledAt = now
	l.pollDue = min(next, now+membersInterval)
	return next
}

func (l *Limiter) pollRegion(now time.Duration, out *quota.Output) (next time.Duration) {
	next = l.regional.Poll(now, out)
	if l.hasRegional.Load() { // even an idle engine has messages, which older nodes would count as rejected
		for _, d := range out.Datagrams {
			l.sendToService(regionService, d.To, d.Data)
		}
	}
	if len(out.Resolved) > 0 {
		l.resolve(out.Resolved, regionalTicket)
	}
	return next
}

func (l *Limiter) pollMesh(now time.Duration, out *quota.Output) (next time.Duration) {
	next = l.engine.Poll(now, out)
	for _, d := range out.Datagrams {
		l.sendInMesh(now, d)
	}
	if len(out.Resolved) > 0 {
		l.resolve(out.Resolved, 0)
	}
	if out.RecordsDue {
		loop.Wake(l.recordsDue)
	}
	return next
}

// excusePause informs the engines if the process has been paused since the last poll.
func (l *Limiter) excusePause(now time.Duration) {
	if now-l.pollDue >= pausedAfter {
		for _, e := range l.engines() {
			e.ExcusePause(l.polledAt, now)
		}
		l.polledAt = now
		l.pollDue = now
	}
}

func (l *Limiter) nameOf(id quota.NodeID) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[id]
}

// leave gives all leases back, before this node leaves the mesh.
func (l *Limiter) leave(out *quota.Output) {
	for _, e := range l.engines() {
		e.Leave(l.now())
	}
	for end := l.now() + leaveTimeout; l.now() < end; {
		wait := min(max(l.poll(out)-l.now(), time.Millisecond), end-l.now())
		select {
		case d := <-l.inbox:
			l.receiveAll(d)
		case <-time.After(wait):
		}
	}
}

// recordsLoop exchanges the usage of long quotas with the other nodes until ctx ends. There can be
// so much that it takes longer than a request may wait, so it runs by itself.
func (l *Limiter) recordsLoop(ctx context.Context) {
	tick := time.NewTicker(recordsInterval / recordsTurns)
	defer tick.Stop()
	var turn uint64
	first := l.engine.NewRecords(l.now(), l.state.now(), 0, 1, nil) // handovers need the wall clock from the start
	l.state.AddRecords(l.sendHints(first))
	due := l.recordsDue // nil until gap fires
	var gap <-chan time.Time
	for {
		select {
		case <-due:
			if l.send(l.engine.DueRecords(l.now(), l.state.now(), nil)) {
				due = nil
				gap = time.After(earlyRecordsGap)
			}
		case <-gap:
			due = l.recordsDue
		case <-ctx.Done():
			return
		case <-l.state.changed:
			l.mergeRecords()
		case <-l.nodeJoined:
			// The new home of a key asks for its use only during the first seconds, and then goes by the records.
			l.sendRecords()
		case <-tick.C:
			turn++
			l.send(l.engine.NewRecords(l.now(), l.state.now(), turn, recordsTurns, nil))
			if turn%recordsTurns == 0 {
				l.saveRecords()
			}
		}
	}
}

// mergeRecords passes new records to the engine: usage that other nodes charged, or this
// one before its last restart.
func (l *Limiter) mergeRecords() {
	now := l.now()
	wall := l.state.now()
	fresh := l.state.takeFresh()
	l.state.noteResets(fresh)
	for _, r := range fresh {
		l.engine.MergeRecord(now, wall, r)
		if r.IsReset() {
			l.regional.MergeRecord(now, wall, r)
		}
	}
}

// saveRecords forgets the usage that has ended, and saves the rest, including what has not been sent yet.
func (l *Limiter) saveRecords() {
	for _, r := range l.state.Sweep() {
		l.engine.ForgetRecord(r)
		if r.IsReset() {
			l.regional.ForgetRecord(r)
			l.state.books.ForgetReset(r.Key)
		}
	}
	// Rounding can make a burst of exactly one minute a long quota. Its records are dropped, so that none pile up.
	l.regional.NewRecords(l.now(), l.state.now(), 0, 1, nil)
	l.state.setUnsent(l.engine.PendingRecords(l.now(), l.state.now(), nil))
	l.state.file.Touch()
	l.state.local.file.Touch()
}

// sendRecords sends the usage that this node has charged since the last call to the other nodes.
func (l *Limiter) sendRecords() {
	l.send(l.engine.NewRecords(l.now(), l.state.now(), 0, 1, nil))
}

// send replicates records of this node, and reports whether there were any.
func (l *Limiter) send(records []quota.Record) bool {
	if len(records) == 0 {
		return false
	}
	if lasting := l.sendHints(records); len(lasting) > 0 {
		l.state.AddRecords(lasting)
		l.mesh.Push()
	}
	return true
}
