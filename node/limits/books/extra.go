package books

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// extras has the amounts by which keys differ from their limits, in the form that requests read. The map is immutable.
type extras struct {
	left atomic.Pointer[map[quota.Key]int64] // what each key may use beyond its quota

	// outdated has the keys and accounts whose part of left may have changed. Books.mu guards it.
	outdated map[uint64]billing.Month

	mu     sync.RWMutex // guards copies
	copies map[resizing]*quota.Limit
}

type resizing struct {
	limit *quota.Limit
	size
}

// size has the fields of quota.Limit that can differ for a key.
type size struct{ burst, usedElsewhere float64 }

func (e *extras) init() {
	e.left.Store(&map[quota.Key]int64{})
	e.outdated = map[uint64]billing.Month{}
}

// Extra returns what a key may use beyond its quota.
func (b *Books) Extra(k quota.Key) int64 { return (*b.extras.left.Load())[k] }

// SetExtra sets what the statement of a key may use beyond its quota, at all nodes. Its errors are
// ledger.ErrTooManyExtras and saved.ErrUnsaved.
func (b *Books) SetExtra(k quota.Key, terms billing.Terms, amount int64) error {
	return b.commit(func(now ledger.Now) ([]byte, error) {
		change, err := b.ledger.ExtraChange(now, terms.Period().Month, statement.Account(&terms), amount)
		if err == nil {
			b.writeHeading(now.Wall, &statement.Heading{Terms: terms, Key: uint64(k)})
		}
		return change, err
	})
}

// BurstOf returns how much a key may use of a monthly limit with a burst, given its own quota, its extra amount, what
// other keys have used of them, and its credits. Both amounts may be zero.
func (b *Books) BurstOf(k quota.Key, burst float64) float64 {
	if _, c := b.allowances.of(k); c.size > 0 {
		return float64(c.size)
	}
	return b.sizeOf(k, burst).burst
}

// HasNothingLeft reports whether a key may use nothing of a monthly limit, whatever its count. Its quota is then zero, or
// the other rows of its group have used all of it.
func (b *Books) HasNothingLeft(k quota.Key, l *quota.Limit) bool {
	mayBeEmpty := l.IsEmpty || (*b.own.shares.Load())[k].UsedElsewhere > 0
	return mayBeEmpty && b.BurstOf(k, l.Size()) == 0
}

func (b *Books) sizeOf(k quota.Key, burst float64) size {
	own, isOwn := (*b.own.amounts.Load())[k]
	if !isOwn {
		return size{burst: burst + float64(b.Extra(k))}
	}
	share := b.shareInForce(k)
	whole := own.Burst + share.Extra
	left := max(0, whole-share.UsedElsewhere)
	return size{burst: float64(left), usedElsewhere: float64(whole - left)}
}

// LimitOf implements quota.Ledger.
func (b *Books) LimitOf(k quota.Key, l *quota.Limit) *quota.Limit {
	if p, c := b.allowances.of(k); c.size > 0 {
		return p.limitOf(l, float64(c.size))
	}
	s := b.sizeOf(k, l.Size())
	if s == (size{l.Size(), l.UsedElsewhere}) {
		return l
	}
	return b.resize(resizing{l, s})
}

func (b *Books) resize(r resizing) *quota.Limit {
	e := &b.extras
	e.mu.RLock()
	resized := e.copies[r]
	e.mu.RUnlock()
	if resized != nil {
		return resized
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	// Edits of limits and of amounts leave copies that no key uses.
	if e.copies == nil || len(e.copies) > 2*(len(*e.left.Load())+len(*b.own.amounts.Load())) {
		e.copies = map[resizing]*quota.Limit{}
	}
	if e.copies[r] == nil {
		resized = new(*r.limit)
		resized.Burst = max(1, r.burst)
		resized.IsEmpty = r.burst == 0
		resized.UsedElsewhere = r.usedElsewhere
		e.copies[r] = resized
	}
	return e.copies[r]
}

// reviewExtras notes that a key has a new heading, count or slot. The caller holds mu.
func (b *Books) reviewExtras(month billing.Month, key uint64) {
	x := b.index[month]
	if x == nil {
		return
	}
	for _, id := range [...]uint64{key, x.byKey[key].account} {
		if _, hasAmount := b.ledger.Extra(id); hasAmount {
			b.extras.outdated[id] = month
		}
	}
}

// reviewAllExtras frees the amounts of the months that have expired. The caller holds mu.
func (b *Books) reviewAllExtras() {
	for id, e := range b.ledger.Extras {
		b.extras.outdated[id] = e.Month
	}
	b.extras.left.Store(new(b.outdatedExtras()))
}

// followExtras brings extras.left up to date. The caller holds mu.
func (b *Books) followExtras(now ledger.Now) {
	for id := range b.ledger.TakeChangedExtras() {
		e, ok := b.ledger.Extra(id)
		if !ok {
			continue
		}
		b.extras.outdated[id] = e.Month
		b.reviewShares(id, 0)
		b.reviewCredits(e.Month, id)
		if !b.isNamed(e.Month, id) {
			b.noteNameless(e.Month, ledger.Slot{Key: id}, now)
		}
	}
	if len(b.extras.outdated) == 0 {
		return
	}
	current := *b.extras.left.Load()
	changed := b.outdatedExtras()
	maps.DeleteFunc(changed, func(k quota.Key, amount int64) bool { return current[k] == amount })
	if len(changed) > 0 {
		next := maps.Clone(current)
		maps.Copy(next, changed)
		b.extras.left.Store(&next)
	}
}

// outdatedExtras returns the amounts of all keys that share an outdated extra amount, and empties extras.outdated.
func (b *Books) outdatedExtras() map[quota.Key]int64 {
	amounts := map[quota.Key]int64{}
	for id, month := range b.extras.outdated {
		tenant, isNamed := b.tenantOf(month, id)
		if !isNamed { // 0.9.0 sets the amount of a key, which works without a name
			e, _ := b.ledger.Extra(id)
			amounts[quota.Key(id)] = e.Amount
			continue
		}
		sheet := b.partOfSheet(month, tenant)
		rows := sheet.Bill().Rows
		for i := range rows {
			k := quota.Key(rows[i].Key)
			amounts[k] = sheet.ExtraLeft(rows, statement.Account(&rows[i].Terms), b.SlotOf(k))
		}
	}
	b.extras.outdated = map[uint64]billing.Month{}
	return amounts
}

// tenantOf returns the hash of the name of the tenant that has a key or an account.
func (b *Books) tenantOf(month billing.Month, id uint64) (tenant uint64, ok bool) {
	x := b.index[month]
	if x == nil {
		return 0, false
	}
	if named, isKey := x.byKey[id]; isKey {
		id = named.account
	}
	tenant, ok = x.tenantOf[id]
	return tenant, ok
}
