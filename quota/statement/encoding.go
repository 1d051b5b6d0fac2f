package statement

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// The fields of a sheet, which states.proto describes. Unknown fields are skipped.
const (
	fieldHeading  = 1
	fieldSum      = 2
	fieldExtra    = 3
	fieldGap      = 4
	fieldEstimate = 5
)

const (
	maxField  = 64 << 10  // bytes
	maxFields = 4_000_000 // twice as many headings, sums and extra amounts as a node can hold
)

func headingFields(heading *[]byte, since *int64) protofields.Message {
	return protofields.Message{1: heading, 2: since}
}

func sumFields(slot *ledger.Slot, amount *int64) protofields.Message {
	return protofields.Message{1: &slot.Key, 2: &slot.Reset, 3: amount}
}

func extraFields(key *uint64, e *ledger.Extra) protofields.Message {
	return protofields.Message{1: key, 2: &e.Amount, 3: &e.Version}
}

// Encode returns the sheet without its month, for ReadSheet. It is sorted, so equal sheets have equal encodings.
func (s *Sheet) Encode() []byte {
	records := make([][]byte, 0, len(s.Headings)+len(s.Sums)+len(s.Extras)+1)
	add := func(field protowire.Number, content []byte) {
		records = append(records, protowire.AppendBytes(protowire.AppendTag(nil, field, protowire.BytesType), content))
	}
	for h, since := range s.Headings {
		add(fieldHeading, headingFields(new(h.Encode()), &since).Append(nil, 0))
	}
	for slot, amount := range s.Sums {
		add(fieldSum, sumFields(&slot, &amount).Append(nil, 0))
	}
	for slot, amount := range s.Estimates {
		add(fieldEstimate, sumFields(&slot, &amount).Append(nil, 0))
	}
	for key, e := range s.Extras {
		add(fieldExtra, extraFields(&key, &e).Append(nil, 0))
	}
	if s.Gap != "" {
		add(fieldGap, []byte(s.Gap))
	}
	slices.SortFunc(records, bytes.Compare)
	return slices.Concat(records...)
}

// ReadSheet decodes and checks the sheet of a month. It holds only a few fields at a time, so a small file that unpacks
// to gigabytes costs no memory.
func ReadSheet(month billing.Month, in io.Reader) (*Sheet, error) {
	s := NewSheet(month)
	buffered := bufio.NewReaderSize(in, 4*maxField)
	for range maxFields {
		data, err := buffered.Peek(maxField)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, errMalformed
		}
		if len(data) == 0 {
			return s, nil
		}
		_, _, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil, errMalformed
		}
		for f, err := range protofields.All(data[:size]) {
			if err != nil || !s.readField(f) {
				return nil, errMalformed
			}
		}
		_, _ = buffered.Discard(size) // the buffer has these bytes
	}
	return nil, errMalformed
}

func (s *Sheet) readField(f protofields.Field) (ok bool) {
	read := func(m protofields.Message) bool { return f.Type == protowire.BytesType && m.Read(f.Bytes, 0) == nil }
	var number int64
	switch f.Num {
	case fieldHeading:
		var encoded []byte
		ok = read(headingFields(&encoded, &number))
		h, err := ReadHeading(encoded)
		s.Add(h, number)
		return ok && err == nil && number <= 1000*lastSecond
	case fieldSum:
		var slot ledger.Slot
		ok = read(sumFields(&slot, &number))
		s.Sums[slot] = number
	case fieldEstimate:
		var slot ledger.Slot
		ok = read(sumFields(&slot, &number))
		s.Estimates[slot] = number
	case fieldExtra:
		var key uint64
		e := ledger.Extra{Month: s.Month}
		ok = read(extraFields(&key, &e))
		s.Extras[key] = e
	case fieldGap:
		ok = f.Type == protowire.BytesType
		s.Gap = string(f.Bytes)
	default:
		return true
	}
	return ok
}
