package ledger

import (
	"cmp"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota/billing"
)

// detailedBooks is for how many books a digest lists each run. The others have only a hash, because the books of
// crashed keepers keep their last batches for weeks.
const detailedBooks = 8

// digestMessage is the encoded form of a digest. Each list has rows of numbers.
type digestMessage struct {
	oldest    int
	era       uint64
	books     []byte // month, name, version, and the hash of the kept batches unless they are in runs
	runs      []byte // the index in books, process, and last batch
	openings  []byte // month and hash
	extras    []byte // group and hash
	running   []byte // process, revision and heartbeat
	endedHash uint64
}

func (m *digestMessage) fields() protofields.Message {
	return protofields.Message{
		1: &m.oldest,
		2: &m.era,
		3: &m.books,
		4: &m.runs,
		5: &m.openings,
		6: &m.extras,
		7: &m.running,
		8: &m.endedHash,
	}
}

// Digest summarises the ledger. Equal replicas have equal digests.
func (l *Ledger) Digest() []byte {
	m := digestMessage{oldest: int(l.oldest), era: l.era, endedHash: l.endedHash()}
	l.digestBooks(&m)
	for _, month := range slices.Sorted(maps.Keys(l.openings)) {
		m.openings = appendNumbers(m.openings, uint64(month), l.openings[month].hash)
	}
	for group, hash := range l.extras.hashes {
		if hash != 0 {
			m.extras = appendNumbers(m.extras, uint64(group), hash)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(l.processes)) {
		if p := l.processes[id]; !p.hasEnded() {
			m.running = appendNumbers(m.running, uint64(id), p.revision, p.beat)
		}
	}
	return m.fields().Append(nil, 0)
}

// digestBooks lists the books, beginning with those that have the latest batches.
func (l *Ledger) digestBooks(m *digestMessage) {
	ids := l.bookIDs()
	latest := make(map[bookID]int64, len(ids))
	for _, id := range ids {
		latest[id] = l.books[id].latestBatch()
	}
	slices.SortStableFunc(ids, func(a, b bookID) int { return cmp.Compare(latest[b], latest[a]) })
	for i, id := range ids {
		b := l.books[id]
		var hash uint64
		if i < detailedBooks {
			for _, of := range b.processesWithBatches() {
				m.runs = appendNumbers(m.runs, uint64(i), uint64(of), b.runs[of].last())
			}
		} else {
			hash = b.keptHash()
		}
		m.books = appendNumbers(m.books, uint64(id.month), uint64(id.name), b.version, hash)
	}
}

func (b *book) latestBatch() (sealedAt int64) {
	for _, r := range b.runs {
		if len(r.kept) > 0 {
			sealedAt = max(sealedAt, r.kept[len(r.kept)-1].sealedAt)
		}
	}
	return sealedAt
}

func (b *book) processesWithBatches() (ids []ProcessID) {
	for id, r := range b.runs {
		if len(r.kept) > 0 {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

func (b *book) keptHash() (hash uint64) {
	for id, r := range b.runs {
		if len(r.kept) > 0 {
			hash ^= hashOf(uint64(id), r.last())
		}
	}
	return hash
}

func (l *Ledger) endedHash() (hash uint64) {
	for id, p := range l.processes {
		if p.hasEnded() {
			hash ^= hashOf(uint64(id), p.revision)
		}
	}
	return hash
}

// A digest is what another replica has.
type digest struct {
	oldest    billing.Month
	era       uint64
	books     map[bookID]bookDigest
	openings  map[billing.Month]uint64
	extras    [extraGroups]uint64
	running   map[ProcessID]process // with only the revision and the heartbeat
	endedHash uint64
}

type bookDigest struct {
	version  uint64
	keptHash uint64
	last     map[ProcessID]uint64 // of the runs that have kept batches, unless keptHash is set
}

func readDigest(data []byte) (*digest, error) {
	var m digestMessage
	if m.fields().Read(data, 0) != nil {
		return nil, errMalformed
	}
	var err error
	rowsOf := func(list []byte, width int) [][]uint64 {
		rows, failure := readRows(list, width)
		err = cmp.Or(err, failure)
		return rows
	}
	d := &digest{
		oldest:    billing.Month(m.oldest),
		era:       m.era,
		books:     map[bookID]bookDigest{},
		openings:  map[billing.Month]uint64{},
		running:   map[ProcessID]process{},
		endedHash: m.endedHash,
	}
	var books []bookDigest
	for _, row := range rowsOf(m.books, 4) {
		b := bookDigest{version: row[2], keptHash: row[3], last: map[ProcessID]uint64{}}
		d.books[bookID{month: billing.Month(row[0]), name: ProcessID(row[1])}] = b
		books = append(books, b)
	}
	for _, row := range rowsOf(m.runs, 3) {
		if row[0] >= uint64(len(books)) {
			return nil, errMalformed
		}
		books[row[0]].last[ProcessID(row[1])] = row[2]
	}
	for _, row := range rowsOf(m.openings, 2) {
		d.openings[billing.Month(row[0])] = row[1]
	}
	for _, row := range rowsOf(m.extras, 2) {
		d.extras[row[0]%extraGroups] = row[1]
	}
	for _, row := range rowsOf(m.running, 3) {
		d.running[ProcessID(row[0])] = process{revision: row[1], beat: row[2]}
	}
	return d, err
}
