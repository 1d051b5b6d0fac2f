package limits

import (
	"context"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// Releases up to 0.8.0 keep monthly counts in records, and have no ledger. This file moves counts in both directions.
// quota/ledger/DESIGN.md explains the steps.

const (
	openingInterval = time.Second // between two steps towards the opening, and two pushes of records meanwhile

	// The node with the lowest name writes the opening when all nodes have been in contact for firstOpenerWait. The
	// others only do so if that node does not.
	firstOpenerWait = 3 * time.Second
	otherOpenerWait = 30 * time.Second

	// refundDelay is how long a refund that the ledger has may take to reach the records at this node.
	refundDelay = 3 * time.Second

	// olderRecordDelay is how long a home of 0.8.0 may take to write its first record of a key. Until then, it adds any
	// other record to its own count. It is below the age at which the ledger folds a batch.
	olderRecordDelay = 12 * time.Second

	// ledgerHome is the Home of the records that are made from the ledger. No node has this ID.
	ledgerHome = 1
)

// ledgerMesh is an optional interface of a Mesh. Without it, only gossip replicates the ledger.
type ledgerMesh interface {
	books.Mesh

	// KnowsAllNodes reports whether this node has the data of its mesh, and has heard of all its former peers.
	KnowsAllNodes() bool
}

// noPeers is the ledgerMesh of a Mesh that does not implement that interface.
type noPeers struct{ books.Mesh }

func (noPeers) Peers() []books.Peer { return nil }
func (noPeers) KnowsAllNodes() bool { return true }

// opener is the progress of this node towards writing the opening balance.
type opener struct {
	wasAwaited bool // the ledger awaited an opening at the last step
	sharing    sharing
	hasOpened  bool      // this node has written an opening, and has seen no older node since
	readySince time.Time // since when all nodes have a ledger and are in contact; zero otherwise
	totals     map[billing.Month][]ledger.Entry
	totalsAt   time.Time
	batched    map[ledger.Slot]int64 // nil until the ledger has all batches from before totalsAt
	batchedAt  time.Time
}

// sharing is the progress of this node in giving the ledger's counts to older nodes.
type sharing struct {
	beganAt time.Time
	isDone  bool
}

// openingLoop follows upgrades and downgrades of the mesh until ctx ends.
func (l *Limiter) openingLoop(ctx context.Context) {
	o := opener{wasAwaited: l.state.books.NeedsRecords()}
	loop.Every(ctx, openingInterval, func(time.Time) { l.stepToOpening(&o) })
}

func (l *Limiter) stepToOpening(o *opener) {
	accounts := l.state.books
	peers := l.peersOfLedger.Peers()
	hasOlderPeer := l.noteOlderPeers(peers)
	o.hasOpened = o.hasOpened && !hasOlderPeer
	if !accounts.NeedsRecords() {
		if o.wasAwaited {
			l.state.dropMonthlyRecords()
			l.state.file.Touch()
		}
		*o = opener{hasOpened: o.hasOpened}
		return
	}
	accounts.Activate()
	o.wasAwaited = true
	if hasOlderPeer && l.peersOfLedger.KnowsAllNodes() {
		l.shareCounts(&o.sharing)
	}
	l.sendRecords()
	if hasOlderPeer || !l.peersOfLedger.KnowsAllNodes() || !accounts.HasHeardAll(ledger.LateAfter, peers) {
		*o = opener{wasAwaited: true, sharing: o.sharing, hasOpened: o.hasOpened}
		return
	}
	l.open(o, peers)
}

// noteOlderPeers reports whether a peer has no ledger, and then makes the homes write records.
func (l *Limiter) noteOlderPeers(peers []books.Peer) bool {
	accounts := l.state.books
	hasOlderPeer := len(books.Older(peers)) > 0
	l.state.hasOlderPeer.Store(hasOlderPeer)
	if hasOlderPeer && (accounts.IsActive() || len(accounts.Months()) > 0) {
		accounts.RequireOpening()
	}
	return hasOlderPeer
}

// shareCounts gives the ledger's counts to older nodes twice. The second time adds the requests from just before these
// nodes came, which were too recent the first time. The homes write records of all later requests.
func (l *Limiter) shareCounts(s *sharing) {
	switch {
	case s.beganAt.IsZero():
		s.beganAt = time.Now()
	case !s.isDone && time.Since(s.beganAt) >= 2*olderRecordDelay:
		s.isDone = true
	default:
		return
	}
	l.state.addLedgerRecords()
	l.mesh.Push()
}

// open writes the opening balance in three steps. It reads the records, waits for the batches that were sealed until
// then, and waits for the records to show the refunds in these batches. The difference is what the older nodes have
// served, less the requests between the first two steps.
func (l *Limiter) open(o *opener, peers []books.Peer) {
	wait := firstOpenerWait
	if slices.ContainsFunc(peers, func(p books.Peer) bool { return p.IsAlive && p.Name < l.name }) {
		wait = otherOpenerWait
	}
	// An older node's record can require a further opening. The other records have been taken over by then, and lack the
	// refunds between the two openings.
	var takenOver map[books.Run]bool
	if o.hasOpened {
		takenOver = l.state.books.KnownProcesses()
	}
	if o.totals != nil {
		lowerTotals(o.totals, l.state.recordedTotals(takenOver))
	}
	switch {
	case o.readySince.IsZero():
		o.readySince = time.Now()
	case time.Since(o.readySince) < wait:
	case o.totals == nil:
		o.totals = l.state.recordedTotals(takenOver)
		o.totalsAt = time.Now()
	case o.batched == nil:
		if l.state.books.HasHeardAll(time.Since(o.totalsAt), peers) {
			o.batched = l.state.books.Batched()
			o.batchedAt = time.Now()
		}
	case time.Since(o.batchedAt) >= refundDelay:
		l.state.books.Open(o.totals, o.batched)
		*o = opener{wasAwaited: true, hasOpened: true}
		l.log.Info().Msg("the ledger has taken over the counts of monthly quotas")
	}
}

// lowerTotals lowers each total to its amount in a later reading. A total that has fallen included a request that has
// since been refunded.
func lowerTotals(totals, later map[billing.Month][]ledger.Entry) {
	for month, entries := range totals {
		amounts := make(map[ledger.Slot]int64, len(later[month]))
		for _, e := range later[month] {
			amounts[e.Slot] = e.Amount
		}
		for i, e := range entries {
			if amount, ok := amounts[e.Slot]; ok {
				entries[i].Amount = min(e.Amount, amount)
			}
		}
	}
}

// recordedTotals returns each key's largest record that no reset has made void, except for those of the ignored homes.
func (s *State) recordedTotals(ignored map[books.Run]bool) map[billing.Month][]ledger.Entry {
	totals := map[billing.Month][]ledger.Entry{}
	s.noteResets(s.records())
	current := billing.MonthAt(s.now())
	for month := current - 1; month <= current+1; month++ {
		for key, count := range s.countsExcept(month, ignored) {
			e := ledger.Entry{Slot: s.books.SlotOf(key), Limit: count.Limit, Amount: count.Used}
			totals[month] = append(totals[month], e)
		}
	}
	return totals
}

// noteResets passes the resets of monthly quotas among records to the ledger.
func (s *State) noteResets(records []quota.Record) {
	for i := range records {
		if r := &records[i]; r.Monthly && r.IsReset() {
			s.books.NoteReset(r.Key, r.Charged)
		}
	}
}

func isMonthlyCount(r *quota.Record) bool { return r.Monthly && !r.IsReset() }

// reviewRecords is called with the records that were loaded or have arrived. If one of them shows use that the ledger
// lacks, the ledger needs an opening. Otherwise the monthly counts among them are dropped.
func (s *State) reviewRecords(records []quota.Record) {
	s.noteResets(records)
	if s.books.NeedsRecords() ||
		!slices.ContainsFunc(records, func(r quota.Record) bool { return isMonthlyCount(&r) }) {
		return
	}
	hasLedger := s.books.KnownProcesses()
	for i := range records {
		r := &records[i]
		// The records that homes write during an opening exceed the ledger by the requests that the opening has lost.
		if isMonthlyCount(r) && s.exceedsLedger(r) && !hasLedger[writerOf(r)] {
			s.books.RequireOpening()
			return
		}
	}
	for i := range records {
		if r := &records[i]; isMonthlyCount(r) {
			s.Drop(recordKey(r))
		}
	}
}

func (s *State) exceedsLedger(r *quota.Record) bool {
	used := s.books.UsedNow(r.Key)
	if r.Taken <= used || s.hasEnded(s.now(), r) || isAhead(s.now(), r) || monthOf(r) > billing.MonthAt(s.now())+1 {
		return false
	}
	reset, wasReset := s.resetOf(r.Key)
	return !wasReset || r.At.After(reset.At)
}

func (s *State) resetOf(k quota.Key) (reset quota.Record, ok bool) {
	key := recordKey(&quota.Record{Key: k})
	value, _ := s.Get(key)
	return recordOf(key, value)
}

// dropMonthlyRecords is called after an opening.
func (s *State) dropMonthlyRecords() { s.reviewRecords(s.records()) }

// eachLedgerRecord calls do with a record for each count of the ledger. A home of 0.8.0 must not add requests that it
// has charged itself. So Charged is zero, and the records leave out what such a home may not have recorded yet. That
// home also ignores a record unless Charged has grown, so each amount gets an incarnation of its own.
func (s *State) eachLedgerRecord(do func(*quota.Record)) {
	var minAge time.Duration
	if s.hasOlderPeer.Load() {
		minAge = olderRecordDelay
	}
	now := s.now().Truncate(time.Second)
	for _, month := range s.books.Months() {
		for key, count := range s.books.CountsBefore(month, minAge) {
			r := quota.Record{
				Key:         key,
				Limit:       count.Limit,
				Home:        ledgerHome,
				Incarnation: uint32(count.Used),
				Monthly:     true,
				Taken:       count.Used,
				At:          now,
			}
			if count.WasReset {
				reset, _ := s.resetOf(key)
				r.At = time.Unix(max(now.Unix(), reset.At.Unix()+1), 0)
			}
			do(&r)
		}
	}
}

// addLedgerRecords gives older nodes the counts that no record shows yet.
func (s *State) addLedgerRecords() {
	recorded := map[quota.Key]int64{}
	for _, entries := range s.recordedTotals(nil) {
		for _, e := range entries {
			recorded[quota.Key(e.Key)] = e.Amount
		}
	}
	s.eachLedgerRecord(func(r *quota.Record) {
		if r.Taken > recorded[r.Key] {
			s.Put(recordKey(r), 0, r.Append(nil))
		}
	})
}

// fileSnapshot returns the content of the State's file. The last file of a process also has the counts of the ledger,
// in case the next process is of an older release.
func (s *State) fileSnapshot() []byte {
	data := append(s.Snapshot(), *s.unsent.Load()...)
	if s.hasStopped.Load() {
		s.eachLedgerRecord(func(r *quota.Record) {
			data = crdt.Entry{Key: recordKey(r), Version: 1, Value: r.Append(nil)}.Append(data)
		})
	}
	return data
}

// fileDigest returns nil if the file has to be written although the State has not changed.
func (s *State) fileDigest() []byte {
	if s.hasStopped.Load() && len(s.books.Months()) > 0 {
		return nil
	}
	if len(*s.unsent.Load()) > 0 {
		return nil
	}
	return s.Digest()
}
