package statement

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"
	"iter"
	"slices"
	"sort"
	"strings"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// An index is a copy of a sheet from which a few tenants can be read without the others. It has three parts:
//
//	header     the size and the xxHash64 of the directory, as little-endian numbers of 8 bytes
//	directory  a protobuf field for each block, with its size, its xxHash64 and the name of its first tenant
//	blocks     compressed sheets: the summary, the remainder, and then the tenants in the order of their names
//
// The remainder has all that belongs to no tenant. The summary has the gap, and a sample of the remainder.
const (
	// IndexVersion must be raised when a release changes the index, or reads a field of a sheet that the previous
	// release has skipped.
	IndexVersion = 1

	indexHeader  = 16
	maxDirectory = 16 << 20 // has room for the most tenants, with the longest names

	summaryBlock     = 0
	remainderBlock   = 1
	firstTenantBlock = 2

	// blockTenants is enough for a block to compress well, and lets it be decoded in about a millisecond.
	blockTenants = 128
)

// A Selection is one tenant, or a page of tenants.
//
// The sheet of a selection may have further tenants. It has each text of the month's notes, and a count without a name
// if the month has any. The sheet of a page has either more than Limit tenants after After, or else all of them and all
// that belongs to no tenant.
type Selection struct {
	Tenant string // if empty, the selection is a page
	After  string
	Limit  int
}

// NoTenants selects only what belongs to no tenant. No name comes after this byte, because names are UTF-8.
var NoTenants = Selection{After: "\xff"}

type block struct {
	size  int
	hash  uint64
	first []byte
	at    int64 // not encoded
}

func (b *block) fields() protofields.Message {
	return protofields.Message{1: &b.size, 2: &b.hash, 3: &b.first}
}

// Index returns the index of the sheet, for ReadIndex.
func (s *Sheet) Index() []byte {
	var directory []byte
	var blocks bytes.Buffer
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid, and a buffer takes all writes
	for first, part := range s.divide() {
		start := blocks.Len()
		w.Reset(&blocks)
		_, _ = w.Write(part.Encode())
		_ = w.Close()
		b := block{size: blocks.Len() - start, hash: xxhash.Sum64(blocks.Bytes()[start:]), first: []byte(first)}
		directory = protowire.AppendTag(directory, 1, protowire.BytesType)
		directory = protowire.AppendBytes(directory, b.fields().Append(nil, 0))
	}
	header := binary.LittleEndian.AppendUint64(nil, uint64(len(directory)))
	return slices.Concat(binary.LittleEndian.AppendUint64(header, xxhash.Sum64(directory)), directory, blocks.Bytes())
}

// divide yields the sheets of an index's blocks, each with the name of its first tenant.
func (s *Sheet) divide() iter.Seq2[string, *Sheet] {
	headings := make([]datedHeading, 0, len(s.Headings))
	hasTenant := make(map[uint64]bool, len(s.Sums))
	for h, since := range s.Headings {
		headings = append(headings, datedHeading{h, since})
		if h.Tenant != "" {
			hasTenant[h.Key] = true
		}
	}
	slices.SortFunc(headings, func(a, b datedHeading) int { return strings.Compare(a.Tenant, b.Tenant) })
	remainder := NewSheet(s.Month)
	resets := map[uint64][]int64{} // without the first slot of each key
	for slot := range s.Sums {
		if !hasTenant[slot.Key] {
			remainder.copySlot(s, slot)
		} else if slot.Reset != 0 {
			resets[slot.Key] = append(resets[slot.Key], slot.Reset)
		}
	}
	for len(headings) > 0 && headings[0].Tenant == "" {
		remainder.copyHeading(s, &headings[0], nil)
		headings = headings[1:]
	}
	return func(yield func(string, *Sheet) bool) {
		if !yield("", remainder.summary(s.Gap)) || !yield("", remainder) {
			return
		}
		for some := range chunkByTenant(headings) {
			part := NewSheet(s.Month)
			for i := range some {
				part.copyHeading(s, &some[i], resets[some[i].Key])
			}
			if !yield(some[0].Tenant, part) {
				return
			}
		}
	}
}

// chunkByTenant yields the sorted headings of blockTenants tenants at a time.
func chunkByTenant(headings []datedHeading) iter.Seq[[]datedHeading] {
	return func(yield func([]datedHeading) bool) {
		start := 0
		tenants := 0
		for i := range headings {
			isLast := i+1 == len(headings)
			if isLast || headings[i+1].Tenant != headings[i].Tenant {
				tenants++
			}
			if isLast || tenants == blockTenants {
				if !yield(headings[start : i+1]) {
					return
				}
				start = i + 1
				tenants = 0
			}
		}
	}
}

// copyHeading adds a heading of another sheet. A tenant's heading brings the counts of its key, which has some resets.
func (s *Sheet) copyHeading(from *Sheet, h *datedHeading, resets []int64) {
	s.Add(h.Heading, h.since)
	for _, key := range []uint64{h.Key, Account(&h.Terms)} {
		if e, ok := from.Extras[key]; ok {
			s.Extras[key] = e
		}
	}
	if h.Tenant == "" {
		return
	}
	s.copySlot(from, ledger.Slot{Key: h.Key})
	for _, reset := range resets {
		s.copySlot(from, ledger.Slot{Key: h.Key, Reset: reset})
	}
}

// copySlot adds what another sheet has counted in a slot, if anything.
func (s *Sheet) copySlot(from *Sheet, slot ledger.Slot) {
	if amount, ok := from.Sums[slot]; ok {
		s.Sums[slot] = amount
	}
	if amount, ok := from.Estimates[slot]; ok {
		s.Estimates[slot] = amount
	}
}

// summary returns a sheet with one note for each text, and one count without a name if s has any.
func (s *Sheet) summary(gap string) *Sheet {
	summary := NewSheet(s.Month)
	summary.Gap = gap
	bill := s.Bill()
	for _, text := range bill.Notes {
		summary.Add(NewNote(s.Month, 0, text), 0)
	}
	for slot, amount := range s.Sums {
		if amount > 0 && bill.Nameless[slot.Key] > 0 {
			summary.copySlot(s, slot)
			break
		}
	}
	return summary
}

// ReadIndex returns the sheet of a selection. It checks all that it reads.
func ReadIndex(month billing.Month, index io.ReaderAt, selection Selection) (*Sheet, error) {
	blocks, err := readDirectory(index)
	if err != nil {
		return nil, err
	}
	sheet, err := blocks[summaryBlock].read(month, index)
	if err != nil {
		return nil, err
	}
	gap := sheet.Gap
	for _, b := range selection.blocksIn(blocks) {
		part, err := b.read(month, index)
		if err != nil {
			return nil, err
		}
		sheet.Merge(part)
	}
	sheet.Gap = gap
	return sheet, nil
}

// blocksIn returns the blocks that a selection needs besides the summary.
func (s Selection) blocksIn(blocks []block) []block {
	tenants := blocks[firstTenantBlock:]
	from := func(name string) []block {
		later := sort.Search(len(tenants), func(i int) bool { return string(tenants[i].first) > name })
		return tenants[max(0, later-1):]
	}
	if s.Tenant != "" {
		return from(s.Tenant)[:min(1, len(tenants))]
	}
	page := from(s.After)
	if needed := s.Limit/blockTenants + 2; needed < len(page) { // the first block may have no later tenant
		return page[:needed]
	}
	return append(page, blocks[remainderBlock])
}

func readDirectory(index io.ReaderAt) (blocks []block, err error) {
	var header [indexHeader]byte
	if _, err := index.ReadAt(header[:], 0); err != nil {
		return nil, errMalformed
	}
	size := binary.LittleEndian.Uint64(header[:])
	whole := block{size: int(min(size, maxDirectory)), hash: binary.LittleEndian.Uint64(header[8:]), at: indexHeader}
	directory, err := whole.content(index)
	if err != nil {
		return nil, err
	}
	var b block
	fields := b.fields()
	at := whole.at + int64(whole.size)
	for f, err := range protofields.All(directory) {
		b = block{at: at}
		if err != nil || fields.Read(f.Bytes, 0) != nil {
			return nil, errMalformed
		}
		blocks = append(blocks, b)
		at += int64(b.size)
	}
	if len(blocks) < firstTenantBlock {
		return nil, errMalformed
	}
	return blocks, nil
}

func (b *block) content(index io.ReaderAt) ([]byte, error) {
	data := make([]byte, b.size) // the size is bounded, or comes from a directory whose hash is right
	if _, err := index.ReadAt(data, b.at); err != nil || xxhash.Sum64(data) != b.hash {
		return nil, errMalformed
	}
	return data, nil
}

func (b *block) read(month billing.Month, index io.ReaderAt) (*Sheet, error) {
	packed, err := b.content(index)
	if err != nil {
		return nil, err
	}
	return ReadSheet(month, flate.NewReader(bytes.NewReader(packed)))
}
