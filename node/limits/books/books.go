// Package books connects the ledger of monthly quotas to requests, the other nodes, the disk and the clock.
//
// Read books.go first. tally.go collects the counts of requests, and loop.go seals them once a second. exchange.go
// replicates the ledger, and disk.go saves it. report.go reads it. extra.go has the extra amounts of keys, and
// ownquotas.go has the own quotas of tenants. credits.go adds up what tenants have drawn of their prepaid credits, and
// allowances.go gives the limiter the rest.
//
// headings.go records what the counts mean, and nameless.go names the counts that have no heading. sheets.go collects
// both for package statement, and selection.go does so for a few tenants. closing.go moves a month to the archive, and
// thresholds.go logs quotas that run out.
package books

import (
	"crypto/rand"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// MaxKeys is how many counts the ledger keeps, in all months together.
const MaxKeys = 600_000

// Books is a node's replica of the ledger. It implements gossip.State and quota.Ledger, and is safe for concurrent use.
type Books struct {
	wallTime func() time.Time
	began    time.Time
	log      zerolog.Logger
	tally    tally
	extras   extras
	own      ownQuotas
	disk     disk
	headings *Headings
	archive  *archive.Archive

	allowances allowances

	isActive atomic.Bool // this process may count, so it sends heartbeats

	mergeMu sync.Mutex // held while a report has a whole month in memory

	resetsMu sync.RWMutex // guards resets; a writer also holds mu
	resets   map[quota.Key]int64

	mu        sync.Mutex // guards the rest, except for Ledger.Sum and Ledger.SettledSum
	ledger    *ledger.Ledger
	isStopped bool // the ledger no longer changes, so the disk has all of it

	oldest billing.Month // earlier months are closed
	seals  uint64        // how often this process has sealed counts

	index          map[billing.Month]*monthIndex
	nameless       map[billing.Month]map[ledger.Slot]time.Duration // each with the time of the next search for its name
	resetsInLedger map[uint64][]int64                              // the slots of a tenant's key besides the first
	usedUp         []quota.Key                                     // the keys for logUsedUp
	announced      map[ledger.Slot]int64                           // the amounts whose thresholds were logged at a rejection
	hasNewHeadings bool                                            // they have yet to be pushed
}

// New returns an empty replica. wallTime is the node's clock.
func New(wallTime func() time.Time) *Books {
	b := &Books{
		wallTime:       wallTime,
		began:          time.Now(),
		log:            zerolog.Nop(),
		archive:        archive.New(wallTime),
		resets:         map[quota.Key]int64{},
		index:          map[billing.Month]*monthIndex{},
		nameless:       map[billing.Month]map[ledger.Slot]time.Duration{},
		resetsInLedger: map[uint64][]int64{},
		announced:      map[ledger.Slot]int64{},
	}
	b.ledger = ledger.New(ledger.Process{ID: newProcessID(), StartedAt: wallTime().UnixMilli()}, MaxKeys)
	b.headings = newHeadings(b)
	b.initDisk()
	b.extras.init()
	b.own.init()
	b.allowances.init()
	b.archive.OnChange(b.renewAllCredits)
	b.expire(wallTime(), 0)
	return b
}

func newProcessID() ledger.ProcessID {
	var random [8]byte
	_, _ = rand.Read(random[:]) // never fails, see crypto/rand
	return ledger.ProcessID(binary.LittleEndian.Uint64(random[:]) | 1)
}

// Identify says of which node this is a process. It must be called before Activate.
func (b *Books) Identify(node quota.NodeID, incarnation uint32, name string) {
	b.change(func(ledger.Now) { b.ledger.Identify(uint64(node), incarnation, name) })
}

// Activate announces that this process may count requests. From then on, reports at other nodes are incomplete without
// its heartbeats. A mesh without monthly quotas never calls it, so its ledger causes no traffic and no writes.
func (b *Books) Activate() {
	if !b.isActive.Swap(true) {
		b.change(b.ledger.Beat)
	}
}

// IsActive reports whether Activate has been called.
func (b *Books) IsActive() bool { return b.isActive.Load() }

func (b *Books) now() ledger.Now { return ledger.Now{Elapsed: time.Since(b.began), Wall: b.wallTime()} }

// change calls edit with the lock, unless the process has stopped. It then updates what depends on the ledger.
func (b *Books) change(edit func(ledger.Now)) {
	if b.changeLocked(edit) {
		b.headings.push()
	}
}

func (b *Books) changeLocked(edit func(ledger.Now)) (hasNewHeadings bool) {
	isUpgraded := b.own.isUpgraded()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isStopped {
		return false
	}
	now := b.now()
	b.followUpgrade(isUpgraded)
	edit(now)
	b.followExtras(now)
	b.followShares(*b.own.amounts.Load())
	b.followSums(now)
	b.followExtras(now)
	b.followShares(*b.own.amounts.Load())
	b.followCredits(now.Wall)
	b.logUsedUp(now)
	hasNewHeadings = b.hasNewHeadings
	b.hasNewHeadings = false
	return hasNewHeadings
}

// seal turns the counts of requests into batches, and writes the headings that are missing. The caller holds mu.
func (b *Books) seal(now ledger.Now) {
	b.usedUp = append(b.usedUp, b.tally.takeUsedUp()...)
	byMonth := map[billing.Month][]ledger.Entry{}
	b.tally.drain(func(k quota.Key, c count) {
		month := MonthOf(k, now.Wall)
		e := ledger.Entry{Slot: b.SlotOf(k), Limit: c.limit.RecordID(), ByTenant: c.limit.ByTenant, Amount: c.amount}
		byMonth[month] = append(byMonth[month], e)
		if c.estimated > 0 {
			part := ledger.Entry{Slot: e.Estimates(), Limit: e.Limit, Amount: c.estimated}
			byMonth[month] = append(byMonth[month], part)
		}
	})
	// The terms are taken after the counts, so that each count's terms are among them.
	for _, dated := range b.tally.takeTerms() {
		b.writeHeading(dated.since, &dated.Heading)
	}
	for month, entries := range byMonth {
		b.ledger.Seal(now, month, entries)
		b.seals++
	}
}

// MonthOf returns the month of a monthly quota's key, given a time within half a year of that month.
func MonthOf(k quota.Key, near time.Time) billing.Month {
	r := quota.Record{Key: k, At: near}
	return billing.MonthAt(r.MonthStart())
}

// SlotOf returns the slot in which a key is counted since its last reset.
func (b *Books) SlotOf(k quota.Key) ledger.Slot {
	b.resetsMu.RLock()
	defer b.resetsMu.RUnlock()
	return ledger.Slot{Key: uint64(k), Reset: b.resets[k]}
}

// NoteReset starts a new count for a key. id orders the resets of the key.
func (b *Books) NoteReset(k quota.Key, id int64) {
	b.change(func(now ledger.Now) {
		if id <= b.resets[k] {
			return
		}
		b.seal(now) // the earlier requests belong to the earlier count
		b.tally.noteAgain(k)
		b.resetsMu.Lock()
		defer b.resetsMu.Unlock()
		b.resets[k] = id
		month := MonthOf(k, now.Wall)
		b.reviewExtras(month, uint64(k))
		b.reviewCredits(month, uint64(k))
		b.reviewShares(b.accountOf(month, k), 0)
	})
}

// ForgetReset frees the memory of a reset for which there is no room. The reset of a month that has ended stays until
// the month is closed, because it has a row there.
func (b *Books) ForgetReset(k quota.Key) {
	b.change(func(now ledger.Now) {
		if month := b.monthOfKey(uint64(k), now); month >= b.oldest && month < billing.MonthAt(now.Wall)-1 {
			return
		}
		b.resetsMu.Lock()
		defer b.resetsMu.Unlock()
		delete(b.resets, k)
	})
}

// Used implements quota.Ledger. It leaves out the requests of the last two or three seconds.
func (b *Books) Used(k quota.Key) (used int64, ok bool) {
	used, ok = b.ledger.SettledSum(b.SlotOf(k))
	return max(0, used), ok
}

// LatestUse implements quota.Ledger. It includes the counts of this process that are not sealed yet.
func (b *Books) LatestUse(k quota.Key) int64 {
	// The ledger is read first, so that a concurrent seal can't make a count appear twice.
	sealed, _ := b.ledger.Sum(b.SlotOf(k))
	return max(0, sealed+b.tally.amountOf(k))
}
