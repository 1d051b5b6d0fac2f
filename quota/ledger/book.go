package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
)

// foldAfter is how long a keeper holds a batch before it folds it. A peer that still lacks the batch by then has to
// fetch the whole book.
const foldAfter = 15 * time.Second

// bookID names a book after its first keeper.
type bookID struct {
	month billing.Month
	name  ProcessID
}

func compareBookIDs(a, b bookID) int {
	return cmp.Or(cmp.Compare(a.month, b.month), cmp.Compare(a.name, b.name))
}

// heading is the part of a book that each version replaces.
type heading struct {
	version     uint64
	keeper      ProcessID // the only process that may write the next version
	trimmedIn   uint64    // the last version that has dropped counts, or zero
	trimmedAt   int64     // when that was, in seconds since 1970
	lostTenants bool      // counts of tenants were dropped
}

// A book has the total of the batches that it includes, and keeps the further batches that are addressed to it.
type book struct {
	heading

	runs   map[ProcessID]*run
	totals counts

	// folded has included batches that are not in totals yet. Adding each fold at once would copy all totals each time.
	folded      []counts
	foldedBytes int
}

// A run is the batches of one process in one book. They are numbered from 1, without gaps.
type run struct {
	through   uint64  // the last batch that the book includes
	changedIn uint64  // the version of the book that has set through
	kept      []batch // the batches after through
}

func (r *run) last() uint64 { return r.through + uint64(len(r.kept)) }

type batch struct {
	sealedAt  int64         // in seconds since 1970
	arrivedAt time.Duration // at this process
	counts    counts
}

// book returns a book, and creates it if it is missing.
func (l *Ledger) book(id bookID) *book {
	if l.books[id] == nil {
		l.books[id] = &book{heading: heading{keeper: id.name}, runs: map[ProcessID]*run{}}
	}
	return l.books[id]
}

func (l *Ledger) bookIDs() []bookID { return slices.SortedFunc(maps.Keys(l.books), compareBookIDs) }

// run returns the run of a process, and creates it if it is missing.
func (b *book) run(of ProcessID) *run {
	if b.runs[of] == nil {
		b.runs[of] = &run{}
	}
	return b.runs[of]
}

// chooseBook returns the book for this process's next batch. That is the most used book whose keeper is running, or
// else a new book at the youngest process. A wrong choice only costs memory.
func (l *Ledger) chooseBook(now Now, month billing.Month) bookID {
	var best *book
	chosen := bookID{month: month, name: cmp.Or(l.youngest(now, true), l.self.ID)}
	for _, id := range l.bookIDs() {
		b := l.books[id]
		if id.month != month || !l.isRunning(now, b.keeper) {
			continue
		}
		if best == nil || b.version > best.version {
			best = b
			chosen = id
		}
	}
	return chosen
}

// addBatch keeps a batch if it is the next of its run.
func (l *Ledger) addBatch(id bookID, of ProcessID, number uint64, next batch, isYoung bool) {
	var last uint64
	if b := l.books[id]; b != nil && b.runs[of] != nil {
		last = b.runs[of].last()
	}
	if number != last+1 {
		return
	}
	r := l.book(id).run(of)
	r.kept = append(r.kept, next)
	if isYoung {
		l.sums.markYoung(next.counts)
	}
	l.sums.add(id.month, next.counts)
	l.changes++
}

// Fold writes a new version of each book that this process keeps, if it has batches that have had time to spread.
func (l *Ledger) Fold(now Now) {
	for _, id := range l.bookIDs() {
		if b := l.books[id]; b.keeper == l.self.ID {
			l.foldBook(now, b)
			l.trim(now, id)
		}
	}
}

func (l *Ledger) foldBook(now Now, b *book) {
	next := b.version + 1
	for _, r := range b.runs {
		due := 0
		for due < len(r.kept) && now.Elapsed-r.kept[due].arrivedAt >= foldAfter {
			due++
		}
		if due > 0 {
			b.include(r, r.through+uint64(due), next)
			b.version = next
			l.changes++
		}
	}
}

// include moves the kept batches up to a number into the book.
func (b *book) include(r *run, through, version uint64) {
	for _, included := range r.advance(through, version) {
		b.folded = append(b.folded, included.counts)
		b.foldedBytes += len(included.counts)
	}
	if b.foldedBytes > len(b.totals)/4 {
		b.addUp()
	}
}

// advance notes that a version of the book includes the batches up to a number. It returns those that were kept.
func (r *run) advance(through, version uint64) (included []batch) {
	if through <= r.through {
		return nil
	}
	n := min(through-r.through, uint64(len(r.kept)))
	included = r.kept[:n]
	r.kept = append([]batch(nil), r.kept[n:]...)
	r.through = through
	r.changedIn = version
	return included
}

// addUp returns the totals of all included batches.
func (b *book) addUp() counts {
	if len(b.folded) == 0 {
		return b.totals
	}
	var entries []Entry
	for _, c := range b.folded {
		entries = slices.AppendSeq(entries, c.all())
	}
	b.totals = combine(b.totals, newCounts(entries), add)
	b.folded = nil
	b.foldedBytes = 0
	return b.totals
}

// handOver makes the youngest other process the keeper of this process's books, if there is such a process.
func (l *Ledger) handOver(now Now) {
	heir := l.youngest(now, false)
	for _, b := range l.books {
		if b.keeper == l.self.ID && heir != 0 {
			b.keeper = heir
			b.version++
		}
	}
}
