package archive

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

const (
	fieldRecord = 1

	// maxSheet bounds a sheet that is unpacked. It has room for the most headings, with the longest names.
	maxSheet = 1 << 30
)

var errMalformed = fmt.Errorf("closed month: %w", crdt.ErrMalformed)

// A record is one month. A file has one record, and deltas and snapshots have any number. states.proto describes them.
type record struct {
	month    billing.Month
	hash     uint64 // of the sheet, because two releases may compress it differently
	packed   []byte // empty if the month has expired
	checksum uint64 // of the other fields, so that a start need not unpack the files
	draws    statement.Draws
}

// fields has all fields but the draws, which are encoded in draws.
func (r *record) fields(draws *[]byte) protofields.Message {
	return protofields.Message{1: (*int)(&r.month), 2: &r.hash, 3: &r.packed, 4: &r.checksum, 5: draws}
}

func (r *record) sum() uint64 {
	return xxhash.Sum64(r.packed) ^ r.hash ^ uint64(r.month) ^ hashOfDraws(r.draws)
}

// hashOfDraws returns zero if there are no draws, so such a month has the checksum that release 0.10.0 expects.
func hashOfDraws(draws statement.Draws) uint64 {
	if draws.IsEmpty() {
		return 0
	}
	return xxhash.Sum64(draws.Encode())
}

func (r *record) hasSheet() bool { return len(r.packed) > 0 }

// withDraws returns a copy of r that has other draws.
func (r *record) withDraws(draws statement.Draws) record {
	next := *r
	next.draws = draws
	next.checksum = next.sum()
	return next
}

// expiredRecord returns what remains of a month without its sheet.
func expiredRecord(month billing.Month, draws statement.Draws) record {
	return (&record{month: month}).withDraws(draws)
}

// A summary is the part of a record that stays in memory.
type summary struct {
	hasSheet  bool
	hash      uint64
	draws     statement.Draws
	drawsHash uint64
}

func (r *record) summary() summary {
	return summary{r.hasSheet(), r.hash, r.draws, hashOfDraws(r.draws)}
}

func newRecord(sheet *statement.Sheet) record {
	plain := sheet.Encode()
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.BestSpeed) // the level is valid, and a buffer takes all writes
	_, _ = w.Write(plain)
	_ = w.Close()
	r := record{month: sheet.Month, hash: xxhash.Sum64(plain), packed: packed.Bytes()}
	return r.withDraws(sheet.Draws())
}

func (r *record) append(data []byte) []byte {
	content := r.fields(new(r.draws.Encode())).Append(nil, 0)
	return protowire.AppendBytes(protowire.AppendTag(data, fieldRecord, protowire.BytesType), content)
}

func (r *record) sheet() (*statement.Sheet, error) {
	hash := xxhash.New()
	plain := io.LimitReader(flate.NewReader(bytes.NewReader(r.packed)), maxSheet)
	sheet, err := statement.ReadSheet(r.month, io.TeeReader(plain, hash))
	if err != nil || hash.Sum64() != r.hash {
		return nil, errMalformed
	}
	return sheet, nil
}

// readRecords returns records that share memory with data.
func readRecords(data []byte) (records []record, err error) {
	for f, err := range protofields.All(data) {
		if err != nil {
			return nil, errMalformed
		}
		if f.Num != fieldRecord {
			continue
		}
		var r record
		var draws []byte
		if err = r.fields(&draws).Read(f.Bytes, 0); err == nil {
			r.draws, err = statement.ReadDraws(draws)
		}
		if err != nil || r.checksum != r.sum() {
			return nil, fmt.Errorf("%w: the checksum of %s is wrong", errMalformed, r.month)
		}
		if !r.hasSheet() && r.draws.IsEmpty() {
			return nil, errMalformed
		}
		records = append(records, r)
	}
	return records, nil
}

// readOnlyRecord reads the file of a month.
func readOnlyRecord(month billing.Month, file []byte) (record, error) {
	records, err := readRecords(file)
	if err != nil {
		return record{}, err
	}
	if len(records) != 1 || records[0].month != month {
		return record{}, errMalformed
	}
	return records[0], nil
}

// A digest has the oldest month whose sheet a replica accepts, followed by each month with its hash. That is the hash of
// the sheet, or the hash of the draws if the month is older or has no sheet. All are little-endian numbers of 8 bytes. A
// replica without months has an empty digest, whatever its clock says.
type digest struct {
	oldest billing.Month
	hashes map[billing.Month]uint64
}

const numberSize = 8

func (d *digest) encode() []byte {
	data := binary.LittleEndian.AppendUint64(nil, uint64(d.oldest))
	for _, month := range slices.Sorted(maps.Keys(d.hashes)) {
		data = binary.LittleEndian.AppendUint64(data, uint64(month))
		data = binary.LittleEndian.AppendUint64(data, d.hashes[month])
	}
	if len(data) == numberSize {
		return []byte{}
	}
	return data
}

func readDigest(data []byte) (digest, error) {
	d := digest{hashes: map[billing.Month]uint64{}}
	if len(data) == 0 {
		return d, nil
	}
	if len(data)%(2*numberSize) != numberSize {
		return d, errMalformed
	}
	d.oldest = billing.Month(binary.LittleEndian.Uint64(data))
	for pair := range slices.Chunk(data[numberSize:], 2*numberSize) {
		d.hashes[billing.Month(binary.LittleEndian.Uint64(pair))] = binary.LittleEndian.Uint64(pair[numberSize:])
	}
	return d, nil
}
