package ledger

import (
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// Deltas, snapshots and the records of the journal are one protobuf message, which states.proto describes. These are
// the numbers of its fields. Unknown fields are skipped.
const (
	fieldBook    = 1
	fieldBatch   = 2
	fieldOpening = 3
	fieldExtra   = 4
	fieldProcess = 5
	fieldEra     = 6
)

// maxName bounds the name of a node, in bytes.
const maxName = 256

var errMalformed = fmt.Errorf("ledger: %w", crdt.ErrMalformed)

// bookMessage is a version of a book. Unless it is whole, it has no totals, and only the runs that have changed after
// the version since.
type bookMessage struct {
	heading

	id      bookID
	isWhole bool
	since   uint64
	runs    []byte // numbers: the process, through and changedIn of each run
	totals  counts
}

const numbersPerRun = 3

func (m *bookMessage) fields() protofields.Message {
	return protofields.Message{
		1:  (*int)(&m.id.month),
		2:  (*uint64)(&m.id.name),
		3:  &m.version,
		4:  (*uint64)(&m.keeper),
		5:  &m.trimmedIn,
		6:  &m.trimmedAt,
		7:  &m.lostTenants,
		8:  &m.isWhole,
		9:  &m.since,
		10: &m.runs,
		11: (*[]byte)(&m.totals),
	}
}

type batchMessage struct {
	batch

	book    bookID
	process ProcessID
	number  uint64
}

func (m *batchMessage) fields() protofields.Message {
	return protofields.Message{
		1: (*int)(&m.book.month),
		2: (*uint64)(&m.book.name),
		3: (*uint64)(&m.process),
		4: &m.number,
		5: &m.sealedAt,
		6: (*[]byte)(&m.counts),
	}
}

type openingMessage struct {
	month  int
	counts counts
}

func (m *openingMessage) fields() protofields.Message {
	return protofields.Message{1: &m.month, 2: (*[]byte)(&m.counts)}
}

func (e *extra) fields() protofields.Message {
	return protofields.Message{1: &e.key, 2: (*int)(&e.month), 3: &e.amount, 4: &e.version}
}

type processMessage struct {
	process

	// age is how old the last heartbeat is at the sender, in milliseconds and at least 1. Zero means that it is unknown.
	// Unlike a time, an age does not depend on the clocks of the two nodes.
	age uint32
}

func (m *processMessage) fields() protofields.Message {
	return protofields.Message{
		1: (*uint64)(&m.ID),
		2: &m.Node,
		3: &m.Incarnation,
		4: &m.Name,
		5: &m.StartedAt,
		6: &m.revision,
		7: &m.beat,
		8: &m.beatAt,
		9: &m.age,
	}
}

func appendMessage(data []byte, field protowire.Number, m protofields.Message) []byte {
	data = protowire.AppendTag(data, field, protowire.BytesType)
	return protowire.AppendBytes(data, m.Append(nil, maxName))
}

func appendNumbers(data []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		data = binary.AppendUvarint(data, n)
	}
	return data
}

// readRows decodes what appendNumbers wrote, as rows of equal width.
func readRows(data []byte, width int) (rows [][]uint64, err error) {
	for len(data) > 0 {
		row := make([]uint64, width)
		for i := range row {
			value, n := binary.Uvarint(data)
			if n <= 0 {
				return nil, errMalformed
			}
			row[i] = value
			data = data[n:]
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func hashOf(numbers ...uint64) uint64 { return xxhash.Sum64(appendNumbers(nil, numbers...)) }
