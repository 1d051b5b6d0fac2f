package ledger

import (
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// Snapshot returns the whole ledger, for Restore.
func (l *Ledger) Snapshot(now Now) []byte { return l.delta(now, &digest{}, math.MaxInt) }

// Delta returns what the replica with a digest lacks, for Merge. It is nil if that replica lacks nothing. Once the
// result has limit bytes, the rest is left for the next call.
func (l *Ledger) Delta(now Now, theirDigest []byte, limit int) ([]byte, error) {
	theirs, err := readDigest(theirDigest)
	if err != nil {
		return nil, err
	}
	return l.delta(now, theirs, limit), nil
}

func (l *Ledger) delta(now Now, theirs *digest, limit int) (data []byte) {
	for _, id := range l.bookIDs() {
		if id.month >= theirs.oldest && len(data) < limit {
			data = l.books[id].appendDelta(data, id, theirs.books[id])
		}
	}
	for _, month := range slices.Sorted(maps.Keys(l.openings)) {
		own := l.openings[month]
		if month >= theirs.oldest && own.hash != theirs.openings[month] && len(data) < limit {
			m := openingMessage{month: int(month), counts: own.counts}
			data = appendMessage(data, fieldOpening, m.fields())
		}
	}
	if len(data) >= limit {
		return data // the heartbeats and the era would claim that nothing is missing
	}
	data = l.appendExtras(data, theirs)
	data = l.appendProcesses(data, now, theirs)
	if l.era > theirs.era {
		data = protowire.AppendVarint(protowire.AppendTag(data, fieldEra, protowire.VarintType), l.era)
	}
	return data
}

func (b *book) appendDelta(data []byte, id bookID, theirs bookDigest) []byte {
	if b.version > theirs.version {
		data = appendMessage(data, fieldBook, b.messageFor(id, theirs).fields())
	}
	if theirs.keptHash != 0 && theirs.keptHash == b.keptHash() {
		return data
	}
	for _, of := range b.processesWithBatches() {
		r := b.runs[of]
		for i, kept := range r.kept {
			if number := r.through + uint64(i) + 1; number > theirs.last[of] {
				m := batchMessage{batch: kept, book: id, process: of, number: number}
				data = appendMessage(data, fieldBatch, m.fields())
			}
		}
	}
	return data
}

// messageFor returns this version of the book for a replica that has an earlier version. It leaves out the totals if
// that replica can add them up from its batches.
func (b *book) messageFor(id bookID, theirs bookDigest) *bookMessage {
	m := &bookMessage{heading: b.heading, id: id, isWhole: b.trimmedIn > theirs.version}
	for of, r := range b.runs {
		m.isWhole = m.isWhole || (r.changedIn > theirs.version && theirs.last[of] < r.through)
	}
	if m.isWhole {
		m.totals = b.addUp()
	} else {
		m.since = theirs.version
	}
	for _, of := range slices.Sorted(maps.Keys(b.runs)) {
		if r := b.runs[of]; r.changedIn > m.since {
			m.runs = appendNumbers(m.runs, uint64(of), r.through, r.changedIn)
		}
	}
	return m
}

func (l *Ledger) appendExtras(data []byte, theirs *digest) []byte {
	if l.extras.hashes == theirs.extras {
		return data
	}
	for _, key := range slices.Sorted(maps.Keys(l.extras.byKey)) {
		e := l.extras.byKey[key]
		if e.month >= theirs.oldest && l.extras.hashes[e.group()] != theirs.extras[e.group()] {
			data = appendMessage(data, fieldExtra, e.fields())
		}
	}
	return data
}

func (l *Ledger) appendProcesses(data []byte, now Now, theirs *digest) []byte {
	haveSameEnded := l.endedHash() == theirs.endedHash
	for _, id := range slices.Sorted(maps.Keys(l.processes)) {
		p := l.processes[id]
		known, isListed := theirs.running[id]
		isUpToDate := isListed && known.revision >= p.revision && known.beat >= p.beat
		if isUpToDate || (p.hasEnded() && haveSameEnded) {
			continue
		}
		m := processMessage{process: *p}
		if p.heardAt != never {
			m.age = uint32(min(max((now.Elapsed-p.heardAt).Milliseconds(), 1), math.MaxUint32))
		}
		data = appendMessage(data, fieldProcess, m.fields())
	}
	return data
}
