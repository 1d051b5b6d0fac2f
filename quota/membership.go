package quota

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/quota/wire"
)

// NodeID identifies a node, also after restarts and changes of its address.
type NodeID uint64

// MemberState is the state of a node in the membership.
type MemberState uint8

// The states of a member. Only Alive and Suspect members can be homes.
const (
	Alive   MemberState = iota
	Suspect             // this node cannot reach it, and leaves it a share of each limit as if it had failed
	Failed              // it disappeared without leaving
	Left                // it announced that it leaves
)

// A Member is a node that this node knows, whether it is alive or not.
type Member struct {
	ID          NodeID
	Incarnation uint32
	State       MemberState
	Refused     bool          // failed, and its address refuses connections: the process has ended
	RTT         time.Duration // estimated round trip, 0 = unknown; replaced by measurements

	// Deprecated: ServesCalls is ignored, because every supported release decides on calls.
	ServesCalls bool
	// Deprecated: Cooperates is ignored, because every supported release answers inquiries.
	Cooperates bool
}

// peer is another node, or this one. Only roundTrip may be used without Engine.loopMu.
type peer struct {
	id          NodeID
	incarnation uint32
	state       MemberState
	refused     bool // as in Member
	failedAt    time.Duration
	failedAs    uint32        // the incarnation that has failed
	backBy      time.Duration // it has left in good order, and may be restarting until then
	leftAt      time.Duration // when it left as a live node; zero if it was removed after a failure
	hasFailed   bool          // it has failed, and not left since
	isReclaimed bool          // it has failed, and its share has returned to the other nodes: see reclaimShares
	silent      bool          // it stopped to report or to answer, and nothing was heard of it since
	retired     bool          // this incarnation has announced that it leaves
	farewell    wire.Leaving  // that announcement
	recentCalls *recentCalls  // nil until it sends a call
	busyUntil   time.Duration // it gets too many calls, and is sent none until then
	missedCall  bool          // it has not answered a call, and was not heard since

	unanswered      int           // reports sent since its last answer
	unansweredSince time.Duration // when the first of them was sent
	avoidUntil      time.Duration // it did not answer: other nodes act as home until then

	census census // the last that it has sent

	heardAt  time.Duration // when the last datagram of its present process arrived, or zero
	pings    int           // sent since then: see watch
	pingedAt time.Duration // zero if it was never pinged

	roundTrip
}

// live reports whether the peer is alive, as far as the membership knows.
func (p *peer) live() bool { return p.state == Alive || p.state == Suspect }

// isTheProcessThatFailed reports whether the peer has been marked as failed, and is not known to have restarted since.
func (p *peer) isTheProcessThatFailed() bool { return p.hasFailed && p.incarnation == p.failedAs }

// setState changes the state of the peer, and notes when it failed or left.
func (p *peer) setState(now time.Duration, state MemberState) {
	switch {
	case state == p.state:
	case state == Failed:
		p.failedAt = now
		p.failedAs = p.incarnation
		p.leftAt = 0
	case state == Left && p.state == Alive:
		p.backBy = now + restartTime
		p.leftAt = now
	case state == Left && p.state == Suspect:
		p.leftAt = now
	}
	p.state = state
	p.isReclaimed = p.isReclaimed && state == Failed
}

// mayDrainUnheard reports whether a peer that has left may still serve requests, although its reports don't arrive.
// That is the case if only gossip has told of its departure, because gossip can go around a cut between two nodes.
func (p *peer) mayDrainUnheard(now time.Duration) bool {
	return !p.retired && p.heardAt < p.leftAt && now < p.leftAt+drainTime
}

// answersCalls reports whether the peer can be expected to answer a call within wait. A call whose
// answer comes too late is charged twice: at the home, and by the node's next report.
func (p *peer) answersCalls(now, wait time.Duration) bool {
	return !p.missedCall && now >= p.busyUntil && wait > time.Duration(p.mean.Load())*3/2
}

// failedWithin reports whether the peer has failed, and not longer than d ago.
func (p *peer) failedWithin(now, d time.Duration) bool {
	return p.state == Failed && now < p.failedAt+d
}

// forgetAfter returns how long a failed node keeps its share at most. Only a smaller side waits so long.
func forgetAfter(reclaimAfter time.Duration) time.Duration { return max(forgetFailed, reclaimAfter) }

// keepsShare reports whether the peer has failed, and still has its share of each limit and its slots.
func (p *peer) keepsShare(now, reclaimAfter time.Duration) bool {
	return !p.isReclaimed && p.failedWithin(now, forgetAfter(reclaimAfter))
}

// reclaimShares stops counting the nodes that failed reclaimAfter ago, if this side has at least half of the nodes.
// Both halves of an even split do so, because a node can't tell that from the loss of the other half. A later fault
// is measured against the nodes that are left.
func (members *membership) reclaimShares(now time.Duration, peers map[NodeID]*peer) {
	if 2*members.reachable < members.countKnown(now, peers) {
		return
	}
	for _, p := range peers {
		if p.state == Failed && !p.failedWithin(now, members.reclaimAfter) {
			p.isReclaimed = true
		}
	}
}

// countKnown returns how many nodes count as members when a limit is divided. A failed one counts, since it may only be
// unreachable, unless its address refuses connections: then its process has ended. But a firewall can refuse them, too,
// and then both sides of a partition would use the whole limit. So that holds at once only where most nodes are alive.
func (members *membership) countKnown(now time.Duration, peers map[NodeID]*peer) int {
	live := len(members.live)
	unreachable, ended := 0, 0
	for _, p := range peers {
		switch {
		case p.refused && p.failedWithin(now, forgetDead):
			ended++
		case !p.refused && p.keepsShare(now, members.reclaimAfter):
			unreachable++
		}
	}
	if live > unreachable+ended {
		ended = 0
	}
	return max(live+unreachable+ended, 1)
}

// findRestarting returns the node that has left last, if it may be restarting. If a partition begins now, that node
// can return on the other side, which would then count one node more than this side. So this side counts it too. It
// counts only one such node, because most nodes that leave together never return.
func findRestarting(now time.Duration, peers map[NodeID]*peer) (last *peer) {
	for _, p := range peers {
		if p.state == Left && now < p.backBy && (last == nil || p.backBy > last.backBy) {
			last = p
		}
	}
	return last
}

// countReport notes that a report was sent to the peer. After too many without an
// answer, another node acts as home for a while.
func (p *peer) countReport(now time.Duration) {
	if p.unanswered++; p.unanswered == 1 {
		p.unansweredSince = now
	}
	overdue := now-p.unansweredSince > renewAfter
	p.silent = p.silent || overdue && p.unanswered >= minUnanswered
	if p.unanswered >= maxUnanswered && overdue && now > p.avoidUntil {
		p.avoidUntil, p.unanswered = now+leaseTTL, 0
	}
}

// forgetSilence forgets the reports that the peer's earlier process has not answered.
func (p *peer) forgetSilence() {
	p.silent = false
	p.missedCall = false
	p.heardAt = 0
	p.unanswered = 0
	p.avoidUntil = 0
}

// roundTrip has the mean and the peak of measured round trips. It may be used
// concurrently.
type roundTrip struct{ mean, peak atomic.Int64 } // ns, 0 = never measured

// sample adds a measurement. The peak rises at once and falls over some hundred
// samples, so that it is about the 99th percentile.
func (r *roundTrip) sample(d time.Duration) {
	s := max(int64(d), 1)
	if mean := r.mean.Load(); mean == 0 {
		r.mean.Store(s)
	} else {
		r.mean.Store(mean + (s-mean)/8)
	}
	if peak := r.peak.Load(); s >= peak {
		r.peak.Store(s)
	} else {
		r.peak.Store(peak - (peak-s)/128)
	}
}

// timeout is how long to wait for an answer.
func (r *roundTrip) timeout() time.Duration {
	peak := time.Duration(r.peak.Load())
	if peak == 0 {
		return maxWait // not measured yet
	}
	return min(max(peak*5/2, minWait), maxWait)
}

// membership is the set of live nodes at one time, with what requests need to know of
// it. It is immutable, except for the peers.
type membership struct {
	period       time.Duration // Config.SyncEvery
	reclaimAfter time.Duration // Config.ReclaimAfter

	live             []*peer  // by id
	draining         []*peer  // they have left, but were running a moment ago, and may still serve requests
	salts            []uint64 // of live, for rendezvous hashing
	reachable        int      // live nodes that are not suspect
	counted          int      // live nodes, and failed ones that still count; at least 1
	known            int      // counted, or the larger census of another node
	liveFraction     float64  // see divide
	restarting       *peer    // see findRestarting; nil while all nodes can be reached
	previousFraction float64  // in force until fractionRisesAt, if it is lower
	fractionRisesAt  time.Duration
	lastChangeAt     time.Duration // of live
	lastFailureAt    time.Duration // when a node last failed, or returned after that
	metOthersAt      time.Duration // when this process first knew another live node, or zero
	retired          bool          // this node is not among the live nodes, because it leaves

	// This node has no standing shares until sharesBeginAt, and they are divided among knownForShares nodes until
	// sharesGrowAt: see delayShares.
	sharesBeginAt  time.Duration
	knownForShares int
	sharesGrowAt   time.Duration
	heldShares     map[string]heldShare // by the name of an edited limit: see holdShares

	// These describe the changes that led up to lastChangeAt.
	wasAlone bool     // this node knew no other node, so it has just joined
	departed []NodeID // nodes that are no longer live
}

// newMembership computes the membership from peers. A lower liveFraction applies at once. A
// higher one applies when all leases of the nodes that were unreachable have ended, or at once if only a failed node
// does not count any more.
func newMembership(now time.Duration, peers map[NodeID]*peer, last *membership) *membership {
	members := &membership{period: last.period, reclaimAfter: last.reclaimAfter}
	for _, p := range peers {
		if p.live() {
			members.live = append(members.live, p)
		}
		if p.state == Alive {
			members.reachable++
		}
		if p.state == Left && p.leftAt > 0 && now < max(p.leftAt, p.heardAt)+leaseTTL {
			members.draining = append(members.draining, p)
		}
	}
	byID := func(a, b *peer) int { return cmp.Compare(a.id, b.id) }
	slices.SortFunc(members.live, byID)
	slices.SortFunc(members.draining, byID)
	for _, p := range members.live {
		members.salts = append(members.salts, mix(uint64(p.id)))
	}
	members.reclaimShares(now, peers)
	members.counted = members.countKnown(now, peers)
	members.known = max(members.counted, members.largestCensus(now, peers))
	members.divide(now, peers, last)
	members.previousFraction, members.fractionRisesAt, members.lastChangeAt, members.lastFailureAt = members.liveFraction, now, last.lastChangeAt, last.lastFailureAt
	members.metOthersAt = last.metOthersAt
	if members.metOthersAt == 0 && len(members.live) > 1 {
		members.metOthersAt = max(now, 1)
	}
	changed := differences(members.live, last.live)
	if now-last.lastChangeAt < settleTime {
		members.wasAlone = last.wasAlone
		members.departed = slices.Clone(last.departed)
	}
	for _, p := range changed {
		members.lastChangeAt = now
		members.wasAlone = members.wasAlone || len(last.live) == 1
		if !p.live() && !slices.Contains(members.departed, p.id) {
			members.departed = append(members.departed, p.id)
		}
		if p.hasFailed {
			members.lastFailureAt = now
		}
	}
	if inForce := last.fractionInForce(now); members.liveFraction > inForce && (len(changed) > 0 || last.fractionRising(now)) {
		members.previousFraction, members.fractionRisesAt = inForce, now+settleTime
		if last.fractionRising(now) {
			members.fractionRisesAt = last.fractionRisesAt
		}
	}
	members.delayShares(now, last)
	return members
}

// divide computes which part of the nodes can be reached.
func (members *membership) divide(now time.Duration, peers map[NodeID]*peer, last *membership) {
	switch p := last.restarting; {
	case members.reachable == members.known:
	case last.reachable == last.known:
		members.restarting = findRestarting(now, peers)
	case p != nil && p.state == Left && peers[p.id] == p:
		members.restarting = p
	}
	nodes := members.known
	if members.restarting != nil {
		nodes++
	}
	members.liveFraction = float64(members.reachable) / float64(nodes)
}

// delayShares keeps standing shares from growing until the homes have had time to reserve the additional slots.
// Shares grow when fewer nodes divide a limit, and when this node has had no share so far.
func (members *membership) delayShares(now time.Duration, last *membership) {
	if now < last.sharesGrowAt {
		members.knownForShares = last.knownForShares
		members.sharesGrowAt = last.sharesGrowAt
	}
	members.heldShares = last.heldShares
	members.sharesBeginAt = last.sharesBeginAt
	if last.known <= 1 {
		members.sharesBeginAt = now + settleTime
	}
	if last.known > members.known {
		members.knownForShares = max(members.knownForShares, last.known)
		members.sharesGrowAt = now + settleTime
	}
	members.knownForShares = max(members.knownForShares, members.known)
}

// sequenceTick is the unit of sequence numbers.
const sequenceTick = 100 * time.Microsecond

// sequenceAt is the sequence number of a report sent at now. It encodes the time, so
// that the answer shows how old the report is. Only its sender reads it as a time. It is
// never 0.
func sequenceAt(now time.Duration) int64 { return int64(now/sequenceTick) + 1 }

// sentAt is the time that sequenceAt encoded.
func sentAt(seq int64) time.Duration { return time.Duration(seq) * sequenceTick }

// fractionRising reports whether a higher liveFraction is known but does not apply yet.
func (members *membership) fractionRising(now time.Duration) bool {
	return members.liveFraction > members.previousFraction && now < members.fractionRisesAt
}

// fractionInForce is the liveFraction that applies now.
func (members *membership) fractionInForce(now time.Duration) float64 {
	if now < members.fractionRisesAt {
		return members.previousFraction
	}
	return members.liveFraction
}

// differences returns the nodes that are in only one of a and b.
func differences(a, b []*peer) (changed []*peer) {
	if slices.Equal(a, b) { // as nearly always; the rest takes as long as the square of a large mesh
		return nil
	}
	for _, pair := range [][2][]*peer{{a, b}, {b, a}} {
		for _, p := range pair[0] {
			if !slices.Contains(pair[1], p) {
				changed = append(changed, p)
			}
		}
	}
	return changed
}

// noRecentChange reports whether the live nodes have been the same for so long that all
// leases of former homes have ended.
func (members *membership) noRecentChange(now time.Duration) bool {
	return members.known == 1 || now-members.lastChangeAt >= settleTime
}

// hasJustJoined reports whether this node was alone before the recent changes.
func (members *membership) hasJustJoined(now time.Duration) bool {
	return members.wasAlone && !members.noRecentChange(now)
}

// noRecentFailure is noRecentChange, except that nodes which joined or left do not count:
// keys that move because of them are handed over.
func (members *membership) noRecentFailure(now time.Duration) bool {
	return members.known == 1 || now-members.lastFailureAt >= settleTime
}

// maybePartition reports whether nodes failed so recently that more may follow, as in a
// partition.
func (members *membership) maybePartition(now time.Duration) bool {
	return members.liveFraction < 1 && now-members.lastChangeAt < partitionDoubt
}

// reachableHome returns the node to report k to: its home or, if that does not answer,
// the next node in the order. It may be nil.
func (members *membership) reachableHome(k Key, now time.Duration) *peer {
	return members.highestRanked(k, func(p *peer) bool { return now >= p.avoidUntil })
}

// homeOf returns the home of k, even if it does not answer.
func (members *membership) homeOf(k Key) *peer {
	return members.highestRanked(k, func(*peer) bool { return true })
}

// successors returns up to n nodes in the order in which they would follow the home of k.
func (members *membership) successors(k Key, n int) []*peer {
	order := make([]*peer, 0, n+1)
	for range min(n+1, len(members.live)) {
		order = append(order, members.highestRanked(k, func(p *peer) bool { return !slices.Contains(order, p) }))
	}
	return order[1:]
}

// hasMovedTo reports whether another node may have been the home of k until a moment ago.
func (members *membership) hasMovedTo(self *peer, k Key, now time.Duration) bool {
	outranks := func(id NodeID) bool { return rank(id, k) > rank(self.id, k) }
	return now-members.lastChangeAt < settleTime && (members.wasAlone || slices.ContainsFunc(members.departed, outranks))
}

// changesInOrder reports whether nodes have just joined or left, and hand over all that they know.
func (members *membership) changesInOrder(now time.Duration) bool {
	// The last node still asks the node that left, unless it has just joined. It would then wait for a live node.
	involvesOthers := members.known > 1 || len(members.departed) > 0 && !members.wasAlone
	return involvesOthers && now-members.lastChangeAt < settleTime && now-members.lastFailureAt >= settleTime
}

// highestRanked returns the eligible node with the highest random weight for k
// (rendezvous hashing, Thaler and Ravishankar, 1998).
func (members *membership) highestRanked(k Key, eligible func(*peer) bool) (best *peer) {
	var top uint64
	for i, p := range members.live {
		if w := mix(uint64(k) ^ members.salts[i]); (best == nil || w > top) && eligible(p) {
			best, top = p, w
		}
	}
	return best
}

// rank returns the weight that highestRanked would give a node, which need not be live.
func rank(id NodeID, k Key) uint64 { return mix(uint64(k) ^ mix(uint64(id))) }

// mix is the finalizer of SplitMix64: every bit of x affects every bit of the result.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// sideBudget returns the rate or the slots that a side may use if it has the given share of the nodes. A side with at
// least half of the nodes keeps one slot, because a part of a slot admits no request.
func (l *Limit) sideBudget(share float64) float64 {
	part := usableShare(share, l.Isolated)
	if l.Slots > 0 {
		return keepOne(float64(l.Slots), part)
	}
	return l.Rate * part
}

// keepOne returns a part of some tokens or slots. If the part is half or more, the result includes one of them whole.
func keepOne(amount, part float64) float64 {
	if part < 0.5 {
		return amount * part
	}
	return max(amount*part, min(amount, 1))
}

// usableShare is the part of a limit that one side of a partition may use, if it has the
// given share of the nodes. Over all sides the parts add up to at most 1.
func usableShare(share, isolated float64) float64 {
	switch {
	case share >= 1:
		return 1
	case share > 0.5:
		return 1 - isolated*(1-share)
	case share == 0.5: // exact, as share is a quotient of two integers
		return 0.5
	default:
		return isolated * share
	}
}
