package books

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

const (
	// MaxHeadings is how many headings the open months can have together.
	MaxHeadings = 1_000_000

	// HeadingsFolder has all files of the headings but the first.
	HeadingsFolder = "headings"

	headingsFile   = HeadingsFolder + ".snapshot"
	headingsInFile = 1024 // about 150 KB
	entrySize      = 32   // the length of entryOf's result
	headingGroups  = 256  // lets a new node fetch the headings in messages of gossip.PartSize
	maxPushed      = 2000 // new headings that are sent one by one; peers fetch more than that at once
	costlyHeadings = 2000 // headings from which a comparison with a peer costs much more than a change
)

// Headings is a node's replica of the headings of the open months. It is a set, in which each member keeps its oldest
// date. It implements gossip.State, and is safe for concurrent use.
type Headings struct {
	books   *Books
	entries *crdt.Map
	file    *saved.File
	oldest  atomic.Int64 // earlier months are closed
	push    func()
}

func newHeadings(b *Books) *Headings {
	h := &Headings{books: b, push: func() {}}
	bounds := crdt.Bounds{Entries: MaxHeadings, Key: entrySize, Value: statement.MaxHeading, MinGroups: headingGroups}
	h.entries = crdt.NewMap(bounds, h.check)
	h.file = saved.NewFile(saved.Content{
		Name:        headingsFile,
		Snapshot:    h.entries.Snapshot,
		Records:     headingRecords{h},
		PartRecords: headingsInFile,
		SameKey:     func(_, _ []byte) bool { return true },
	})
	h.entries.Watch(h.file.Changed)
	return h
}

// Headings returns the state that says what the counts mean. Run saves it.
func (b *Books) Headings() *Headings { return b.headings }

// File returns the copy on disk.
func (h *Headings) File() *saved.File { return h.file }

// PushWith sets the function that sends new headings to the other nodes. It must be called before Books.Run.
func (h *Headings) PushWith(push func()) { h.push = push }

// entryOf returns the key of a heading in the map, which its content decides.
func entryOf(key uint64, encoded []byte) string {
	entry := binary.BigEndian.AppendUint64(make([]byte, 0, entrySize/2), key)
	return hex.EncodeToString(binary.BigEndian.AppendUint64(entry, xxhash.Sum64(encoded)))
}

// keyOfEntry returns the ledger key with which a result of entryOf begins.
func keyOfEntry(entry string) uint64 {
	key, _ := strconv.ParseUint(entry[:entrySize/2], 16, 64) // check has accepted the entry
	return key
}

func (h *Headings) check(entry string, value []byte) error {
	heading, err := statement.ReadHeading(value)
	switch {
	case err != nil:
		return err
	case entry != entryOf(heading.Key, value):
		return errors.New("heading is stored under the key of another one")
	case int64(heading.Period().Month) < h.oldest.Load():
		return crdt.ErrEnded
	}
	return nil
}

// Digest implements gossip.State.
func (h *Headings) Digest() []byte { return h.entries.ShortDigest() }

// Delta implements gossip.State.
func (h *Headings) Delta(digest []byte) ([]byte, error) { return h.entries.Delta(digest) }

// Changes implements gossip.State.
func (h *Headings) Changes(limit int) (data []byte, oversized bool) {
	if h.entries.SkipChanges(maxPushed) {
		return nil, true
	}
	return h.entries.Changes(limit)
}

// IsCostlyToRepair keeps gossip from comparing large replicas that differ only by a heading that is on its way.
func (h *Headings) IsCostlyToRepair() bool {
	entries, _ := h.entries.Size()
	return entries >= costlyHeadings
}

// Merge implements gossip.State.
func (h *Headings) Merge(data []byte) error {
	changed, err := h.entries.Merge(data)
	for some := range slices.Chunk(changed, headingsInFile) { // requests are sealed in between
		h.books.change(func(ledger.Now) {
			for _, entry := range some {
				if heading, _, ok := h.read(entry); ok {
					h.books.indexHeading(entry, &heading)
				}
			}
		})
	}
	return err
}

// read returns a heading with its date, in milliseconds since 1970.
func (h *Headings) read(entry string) (heading statement.Heading, since int64, ok bool) {
	value, ok := h.entries.Get(entry)
	heading, err := statement.ReadHeading(value)
	return heading, crdt.DateOf(h.entries.Version(entry)).UnixMilli(), ok && err == nil
}

// headingRecords implements saved.Records.
type headingRecords struct{ *Headings }

func (r headingRecords) AppendRecord(snapshot []byte, entry string) []byte {
	return r.entries.AppendEntry(snapshot, entry)
}

func (r headingRecords) RestoreRecords(snapshot []byte) (entries []string, err error) {
	if err := r.Merge(snapshot); err != nil {
		return nil, err
	}
	r.entries.SkipChanges(0) // peers have them, or find out that they lack them
	for e, err := range crdt.Entries(snapshot) {
		if err != nil {
			return nil, err
		}
		entries = append(entries, e.Key)
	}
	return entries, nil
}

// monthIndex finds the headings of one month. It has their entries in the map, and decodes them on demand.
type monthIndex struct {
	byKey    map[uint64]namedKey
	byTenant map[uint64][]string // by the hash of the name; notes count as those of the empty name
	tenantOf map[uint64]uint64   // the hash of the tenant's name, by statement.Account
	names    tenantNames
	notes    map[string]bool // their texts
}

// namedKey describes a key that has a heading or a note.
type namedKey struct {
	entry   string // the heading that this node has last used, or one with a higher quota that it has learned since
	account uint64
	quota   int64  // of that heading; zero for a note
	limit   uint64 // the hash of the name
}

func nameKey(entry string, h *statement.Heading) namedKey {
	limit := xxhash.Sum64String(h.Limit)
	return namedKey{entry: entry, account: statement.Account(&h.Terms), quota: h.Quota, limit: limit}
}

// writeHeading adds a heading unless it exists, its month is closed, or there is no room. It sets the Reset of a
// heading whose terms are in force. Only such a heading can be marked as an own quota or for credits, because the
// requests of a reconstructed heading may have been admitted under a larger quota. The caller holds mu.
func (b *Books) writeHeading(now time.Time, heading *statement.Heading) {
	isInForce := heading.Note == "" && !heading.Reconstructed
	if isInForce {
		heading.Reset = b.resets[quota.Key(heading.Key)]
	}
	heading.OwnQuota = heading.OwnQuota && isInForce && b.own.isMarked
	heading.Credits = heading.Credits && isInForce
	h := b.headings
	value := heading.Encode()
	entry := entryOf(heading.Key, value)
	if _, exists := h.entries.Get(entry); !exists {
		entries, _ := h.entries.Size()
		if entries >= MaxHeadings || h.check(entry, value) != nil {
			return // its count has no name, which reports show
		}
		h.entries.PutDated(entry, now, value)
		b.hasNewHeadings = true
	}
	b.indexHeading(entry, heading)
	if isInForce {
		b.useHeading(entry, heading)
	}
}

// useHeading makes an indexed heading that of its key, because its terms are in force. The caller holds mu.
func (b *Books) useHeading(entry string, h *statement.Heading) {
	byKey := b.index[h.Period().Month].byKey
	last := byKey[h.Key]
	byKey[h.Key] = nameKey(entry, h)
	if h.Quota < last.quota {
		used, _ := b.ledger.Sum(b.SlotOf(quota.Key(h.Key)))
		b.logReached(h.Key, byKey[h.Key], progress{used, last.quota}, used)
	}
}

// indexHeading may be called more than once for a heading. The caller holds mu.
func (b *Books) indexHeading(entry string, h *statement.Heading) {
	month := h.Period().Month
	x := b.index[month]
	if x == nil {
		x = &monthIndex{byKey: map[uint64]namedKey{}, byTenant: map[uint64][]string{}, tenantOf: map[uint64]uint64{}}
		x.notes = map[string]bool{}
		b.index[month] = x
	}
	tenant := xxhash.Sum64String(h.Tenant)
	isOfTenant := func(entry string) bool {
		other, _, _ := b.headings.read(entry)
		return other.Tenant == h.Tenant
	}
	if h.Note != "" {
		x.notes[h.Note] = true
	} else if h.Tenant != "" && !slices.ContainsFunc(x.byTenant[tenant], isOfTenant) {
		x.names.add(h.Tenant)
	}
	// A month can have as many notes as counts, so they are not searched. A sheet ignores a repeated heading.
	if h.Note != "" || !slices.Contains(x.byTenant[tenant], entry) {
		x.byTenant[tenant] = append(x.byTenant[tenant], entry)
	}
	account := statement.Account(&h.Terms)
	// Files and peers give the headings in any order. A threshold of the highest quota is never reached too early.
	if last := x.byKey[h.Key]; last.quota == 0 || (!h.Reconstructed && h.Quota > last.quota) {
		x.byKey[h.Key] = nameKey(entry, h)
	}
	if h.Note == "" {
		x.tenantOf[account] = tenant
		b.reviewExtras(month, h.Key)
		b.reviewShares(account, 0)
		b.reviewCredits(month, account)
	}
}

// dropHeadings drops the months before oldest, and rejects them from then on. The caller holds mu.
func (b *Books) dropHeadings(oldest billing.Month) {
	b.headings.oldest.Store(int64(oldest))
	for month, x := range b.index {
		if month >= oldest {
			continue
		}
		for _, entries := range x.byTenant {
			for _, entry := range entries {
				b.headings.entries.Drop(entry)
			}
		}
		delete(b.index, month)
	}
}
