package ledger

import (
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota/billing"
)

// Merge merges a result of Delta. The higher version of a book wins, and a batch is kept unless its book includes it.
// After an error, nothing has changed. data is not kept.
func (l *Ledger) Merge(now Now, data []byte) error { return l.merge(now, data, true) }

// Restore is like Merge for a snapshot or a delta that was stored, whose heartbeats are therefore of unknown age.
func (l *Ledger) Restore(now Now, data []byte) error { return l.merge(now, data, false) }

// Check returns the error that Restore would return, without the memory of a ledger.
func Check(data []byte) error {
	var unused Ledger // only the steps would use it
	for f, err := range protofields.All(data) {
		if _, ok := unused.readField(Now{}, f, false); err != nil || !ok {
			return errMalformed
		}
	}
	return nil
}

func (l *Ledger) merge(now Now, data []byte, isCurrent bool) error {
	var steps []func()
	for f, err := range protofields.All(data) {
		if err != nil {
			return errMalformed
		}
		step, ok := l.readField(now, f, isCurrent)
		if !ok {
			return errMalformed
		}
		steps = append(steps, step)
	}
	for _, step := range steps {
		step()
	}
	return nil
}

// readField decodes and checks a field, and returns the function that merges it.
func (l *Ledger) readField(now Now, f protofields.Field, isCurrent bool) (step func(), ok bool) {
	read := func(m protofields.Message) bool {
		return f.Type == protowire.BytesType && m.Read(f.Bytes, maxName) == nil
	}
	switch f.Num {
	case fieldBook:
		var m bookMessage
		ok = read(m.fields()) && m.totals.isValid()
		runs, err := readRows(m.runs, numbersPerRun)
		return func() { l.mergeBook(&m, runs) }, ok && err == nil
	case fieldBatch:
		var m batchMessage
		ok = read(m.fields()) && m.counts.isValid()
		return func() { l.mergeBatch(now, &m, isCurrent) }, ok
	case fieldOpening:
		var m openingMessage
		ok = read(m.fields()) && m.counts.isValid()
		return func() { l.mergeOpening(billing.Month(m.month), m.counts) }, ok
	case fieldExtra:
		var e extra
		ok = read(e.fields())
		return func() { l.mergeExtra(e) }, ok
	case fieldProcess:
		var m processMessage
		ok = read(m.fields()) && m.ID != 0
		m.heardAt = never
		if isCurrent && m.age > 0 {
			m.heardAt = now.Elapsed - time.Duration(m.age)*time.Millisecond
		}
		return func() { l.mergeProcess(&m.process) }, ok
	case fieldEra:
		return func() { l.mergeEra(f.Number) }, f.Type == protowire.VarintType
	default:
		return func() {}, true
	}
}

func (l *Ledger) mergeEra(era uint64) {
	if era > l.era {
		l.era = era
		l.changes++
	}
}

func (l *Ledger) mergeBatch(now Now, m *batchMessage, isCurrent bool) {
	if m.book.month >= l.oldest {
		m.counts = slices.Clone(m.counts)
		m.arrivedAt = now.Elapsed
		isYoung := isCurrent && now.Wall.Unix()-m.sealedAt <= 1
		l.addBatch(m.book, m.process, m.number, m.batch, isYoung)
	}
}

// mergeBook adopts a higher version of a book. Each row of runs has a process, through and changedIn.
func (l *Ledger) mergeBook(m *bookMessage, runs [][]uint64) {
	own := l.books[m.id]
	if own == nil {
		own = &book{}
	}
	isUsable := m.isWhole || own.canFold(m.since, runs)
	if m.id.month < l.oldest || m.version <= own.version || !isUsable {
		return
	}
	b := l.book(m.id)
	for _, row := range runs {
		r := b.run(ProcessID(row[0]))
		if !m.isWhole {
			b.include(r, row[1], row[2])
			continue
		}
		for _, included := range r.advance(row[1], row[2]) {
			l.sums.subtract(m.id.month, included.counts)
		}
	}
	if m.isWhole {
		l.replaceTotals(m.id, slices.Clone(m.totals))
	}
	b.heading = m.heading
	l.changes++
}

// canFold reports whether the book has at least the version since, and all batches that the runs include.
func (b *book) canFold(since uint64, runs [][]uint64) bool {
	lacksBatches := func(row []uint64) bool {
		r := b.runs[ProcessID(row[0])]
		return r == nil || r.last() < row[1]
	}
	return b.version >= since && !slices.ContainsFunc(runs, lacksBatches)
}
