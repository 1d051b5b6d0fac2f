package crdt

import (
	"iter"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A record is an encoded entry: changes and deltas contain the value, digests only its
// hash. A message is a sequence of records, each a protobuf message in field 1. Unknown
// fields are skipped.
type record struct {
	key     string
	version uint64
	deleted bool
	value   []byte
	sum     uint32
	id      writeID
}

const (
	fieldRecord = 1

	fieldKey     = 1
	fieldVersion = 2
	fieldDeleted = 3
	fieldValue   = 4
	fieldSum     = 5
	fieldWriter  = 6
	fieldNumber  = 7
)

// recordOverhead is enough for the tags, lengths and numbers of a record.
const recordOverhead = 40

func appendRecord(b []byte, r record) []byte {
	m := make([]byte, 0, 512) // most records fit, and then need no allocation
	m = protowire.AppendTag(m, fieldKey, protowire.BytesType)
	m = protowire.AppendString(m, r.key)
	m = protowire.AppendTag(m, fieldVersion, protowire.VarintType)
	m = protowire.AppendVarint(m, r.version)
	if r.deleted {
		m = protowire.AppendTag(m, fieldDeleted, protowire.VarintType)
		m = protowire.AppendVarint(m, 1)
	}
	if len(r.value) > 0 {
		m = protowire.AppendTag(m, fieldValue, protowire.BytesType)
		m = protowire.AppendBytes(m, r.value)
	}
	if r.sum != 0 {
		m = protowire.AppendTag(m, fieldSum, protowire.Fixed32Type)
		m = protowire.AppendFixed32(m, r.sum)
	}
	if r.id != (writeID{}) {
		m = protowire.AppendVarint(protowire.AppendTag(m, fieldWriter, protowire.VarintType), r.id.writer)
		m = protowire.AppendVarint(protowire.AppendTag(m, fieldNumber, protowire.VarintType), r.id.number)
	}
	b = protowire.AppendTag(b, fieldRecord, protowire.BytesType)
	return protowire.AppendBytes(b, m)
}

// records yields the records of data. At the first malformed one it yields an error and
// stops.
func records(data []byte) iter.Seq2[record, error] {
	return func(yield func(record, error) bool) {
		for f, err := range protofields.All(data) {
			if err != nil {
				yield(record{}, ErrMalformed)
				return
			}
			if f.Num != fieldRecord || f.Type != protowire.BytesType {
				continue
			}
			r, err := parseRecord(f.Bytes)
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

func parseRecord(data []byte) (r record, err error) {
	for f, err := range protofields.All(data) {
		switch {
		case err != nil:
			return r, ErrMalformed
		case f.Num == fieldKey && f.Type == protowire.BytesType:
			r.key = string(f.Bytes)
		case f.Num == fieldVersion && f.Type == protowire.VarintType:
			r.version = f.Number
		case f.Num == fieldDeleted && f.Type == protowire.VarintType:
			r.deleted = f.Number != 0
		case f.Num == fieldValue && f.Type == protowire.BytesType:
			r.value = f.Bytes
		case f.Num == fieldSum && f.Type == protowire.Fixed32Type:
			r.sum = uint32(f.Number)
		case f.Num == fieldWriter && f.Type == protowire.VarintType:
			r.id.writer = f.Number
		case f.Num == fieldNumber && f.Type == protowire.VarintType:
			r.id.number = f.Number
		}
	}
	isValidKey := r.key != "" && utf8.ValidString(r.key)
	isValidID := (r.id.writer == 0) == (r.id.number == 0) && r.id.number <= maxNumber
	if !isValidKey || r.version == 0 || !isValidID {
		return r, ErrMalformed
	}
	return r, nil
}
