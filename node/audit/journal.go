package audit

import (
	"encoding/binary"
	"fmt"
	"sync"

	"github.com/cespare/xxhash/v2"
)

const (
	journalFile = "audit.journal.snapshot"
	maxJournal  = 1 << 20 // bytes; the journal then begins again
	frameHead   = 4 + 8   // the length and the hash that precede each write
)

// journal makes records durable with one append. A commit to the files of the state would replace two files, as a
// sign-up itself does. Concurrent records share an append.
type journal struct {
	dir  Dir
	save func() error // writes all records of the replica to the files of the state

	queueMu sync.Mutex // guards next
	next    *batch     // nil while no record waits

	mu   sync.Mutex // held during a write, and guards size
	size int        // zero if the next write has to replace the file, which may be missing or end with a torn write
}

// A batch has the records of one write. journal.mu guards the results.
type batch struct {
	records []byte
	done    bool
	err     error
}

// read returns the records of an earlier run. It ignores a write that a crash has interrupted.
func (j *journal) read() (records []byte, err error) {
	file, err := j.dir.Read(journalFile)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", journalFile, err)
	}
	for len(file) >= frameHead {
		size := uint64(binary.BigEndian.Uint32(file))
		sum := binary.BigEndian.Uint64(file[4:])
		file = file[frameHead:]
		if size > uint64(len(file)) || xxhash.Sum64(file[:size]) != sum {
			break
		}
		records = append(records, file[:size]...)
		file = file[size:]
	}
	return records, nil
}

// add returns nil once a record is on disk. The replica must already have it.
func (j *journal) add(record []byte) error {
	j.queueMu.Lock()
	if j.next == nil {
		j.next = &batch{}
	}
	b := j.next
	b.records = append(b.records, record...)
	j.queueMu.Unlock()

	j.mu.Lock()
	defer j.mu.Unlock()
	if !b.done {
		j.queueMu.Lock()
		j.next = nil
		j.queueMu.Unlock()
		b.err = j.write(b.records)
		b.done = true
	}
	return b.err
}

// write appends records, or replaces the file once the state's files have its content. The caller holds j.mu.
func (j *journal) write(records []byte) error {
	frame := binary.BigEndian.AppendUint32(nil, uint32(len(records)))
	frame = binary.BigEndian.AppendUint64(frame, xxhash.Sum64(records))
	frame = append(frame, records...)
	size := j.size
	j.size = 0
	if size > 0 && size < maxJournal && j.dir.Append(journalFile, frame) == nil {
		j.size = size + len(frame)
		return nil
	}
	if err := j.save(); err != nil {
		return err
	}
	if err := j.dir.Write(journalFile, frame); err != nil {
		return fmt.Errorf("save %s: %w", journalFile, err)
	}
	j.size = len(frame)
	return nil
}

// clear removes the file once the state's files have its content, so that no record outlives its time in it.
func (j *journal) clear() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.save() == nil { // the state's file reports a failure
		j.dir.Remove(journalFile)
		j.size = 0
	}
}
