package books

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

const (
	// creditsAtOnce is for how many keys the credit is computed while the lock is held, if that is due for many keys.
	creditsAtOnce = 1024

	// upcomingLead is how long before its period a key follows the use of the period before it. Until then, each request
	// on the last day would cause work.
	upcomingLead = 5 * time.Minute
)

// allowances keeps the credit of each prepaid key up to date, in the form that requests read.
type allowances struct {
	byKey atomic.Pointer[map[quota.Key]*prepaidKey] // the map is immutable

	// Books.mu guards the rest.
	ofTenant   map[uint64][]*prepaidKey // by the hash of the name
	outdated   map[*prepaidKey]bool
	upcoming   map[*prepaidKey]bool // outdated keys whose periods are more than upcomingLead away
	upcomingAt int64                // no such period begins earlier, in seconds since 1970
}

type prepaidKey struct {
	credit  atomic.Pointer[credit]
	resized atomic.Pointer[resizedLimit]

	// Books.mu guards the rest.
	Prepaid
	key   quota.Key
	limit uint64 // the hash of the name
}

// resizedLimit is the last result of limitOf.
type resizedLimit struct {
	from *quota.Limit
	to   quota.Limit
}

func (a *allowances) init() {
	a.byKey.Store(&map[quota.Key]*prepaidKey{})
	a.ofTenant = map[uint64][]*prepaidKey{}
	a.outdated = map[*prepaidKey]bool{}
	a.upcoming = map[*prepaidKey]bool{}
}

// of returns a key with its credit, which is zero if the key is not prepaid.
func (a *allowances) of(k quota.Key) (*prepaidKey, credit) {
	p := (*a.byKey.Load())[k]
	if p == nil {
		return nil, credit{}
	}
	return p, *p.credit.Load()
}

// limitOf returns l with another burst. It returns the same copy while both stay the same.
func (p *prepaidKey) limitOf(l *quota.Limit, burst float64) *quota.Limit {
	for {
		last := p.resized.Load()
		if last != nil && last.from == l && last.to.Burst == burst {
			return &last.to
		}
		next := &resizedLimit{from: l, to: *l}
		next.to.Burst = burst
		next.to.IsEmpty = false
		p.resized.CompareAndSwap(last, next)
	}
}

// Allowance returns what a key may use of a monthly limit.
func (b *Books) Allowance(l *quota.Limit, k quota.Key) billing.Allowance {
	_, c := b.allowances.of(k)
	size := int64(b.LimitOf(k, l).Size())
	return billing.Allowance{Size: size, Left: max(0, size-b.LatestUse(k)), Funds: c.funds, IsCapped: c.isCapped}
}

// SetPrepaid adds or replaces some prepaid keys, and removes those whose value is nil. It returns when their credits
// are in force. It must not be called concurrently with itself.
func (b *Books) SetPrepaid(changes map[quota.Key]*Prepaid) {
	a := &b.allowances
	current := *a.byKey.Load()
	next := current
	for k, p := range changes {
		if (p == nil) != (current[k] == nil) {
			next = maps.Clone(current)
			break
		}
	}
	for some := range slices.Chunk(slices.Collect(maps.Keys(changes)), creditsAtOnce) {
		b.mu.Lock()
		for _, k := range some {
			b.replacePrepaid(next, k, changes[k])
		}
		b.mu.Unlock()
	}
	a.byKey.Store(&next) // last, so that no request finds a key without its credit
}

// replacePrepaid changes byKey only if the key is new or removed. The caller holds mu.
func (b *Books) replacePrepaid(byKey map[quota.Key]*prepaidKey, k quota.Key, terms *Prepaid) {
	a := &b.allowances
	p := byKey[k]
	if terms == nil {
		if p != nil {
			delete(byKey, k)
			a.forget(p)
		}
		return
	}
	if p == nil {
		p = &prepaidKey{key: k, limit: xxhash.Sum64String(terms.Terms.Limit)}
		byKey[k] = p
		tenant := xxhash.Sum64String(terms.Terms.Tenant)
		a.ofTenant[tenant] = append(a.ofTenant[tenant], p)
	}
	if p.Terms == terms.Terms && p.Funds == terms.Funds && slices.Equal(p.IDs, terms.IDs) {
		return
	}
	p.Prepaid = *terms
	b.renewCredit(p)
}

func (a *allowances) forget(p *prepaidKey) {
	tenant := xxhash.Sum64String(p.Terms.Tenant)
	a.ofTenant[tenant] = slices.DeleteFunc(a.ofTenant[tenant], func(other *prepaidKey) bool { return other == p })
	if len(a.ofTenant[tenant]) == 0 {
		delete(a.ofTenant, tenant)
	}
	delete(a.outdated, p)
	delete(a.upcoming, p)
}

// renewCredit publishes the credit of a key. The caller holds mu.
func (b *Books) renewCredit(p *prepaidKey) { p.credit.Store(new(b.creditOf(p.key, &p.Prepaid, false))) }

// renewAllCredits follows a change that concerns all tenants, such as a closed month.
func (b *Books) renewAllCredits() {
	b.mu.Lock()
	all := slices.Concat(slices.Collect(maps.Values(b.allowances.ofTenant))...)
	b.mu.Unlock()
	for some := range slices.Chunk(all, creditsAtOnce) {
		b.mu.Lock()
		for _, p := range some {
			b.renewCredit(p)
		}
		b.mu.Unlock()
	}
}

// reviewCredits notes that the statement with a key or an account has changed. The caller holds mu.
func (b *Books) reviewCredits(month billing.Month, id uint64) {
	for _, p := range b.prepaidKeysOf(month, id) {
		b.allowances.outdated[p] = true
	}
}

// reviewCreditsAfterUse notes a new count of a key that has a heading. What a key has used since its last reset does
// not change its own credit, so the usual request causes no work. The caller holds mu.
func (b *Books) reviewCreditsAfterUse(month billing.Month, slot ledger.Slot) {
	for _, p := range b.prepaidKeysOf(month, slot.Key) {
		if p.limit == b.index[month].byKey[slot.Key].limit && slot != b.SlotOf(p.key) {
			b.allowances.outdated[p] = true
		}
	}
}

// prepaidKeysOf returns the keys of the tenant that has a key or an account. The caller holds mu.
func (b *Books) prepaidKeysOf(month billing.Month, id uint64) []*prepaidKey {
	if len(b.allowances.ofTenant) == 0 {
		return nil
	}
	tenant, isNamed := b.tenantOf(month, id)
	if !isNamed {
		return nil
	}
	return b.allowances.ofTenant[tenant]
}

// followCredits brings the credits up to date. The caller holds mu.
func (b *Books) followCredits(now time.Time) {
	a := &b.allowances
	soon := now.Add(upcomingLead).Unix()
	for p := range a.outdated {
		from := p.Terms.From
		if from <= soon {
			b.renewCredit(p)
			continue
		}
		if len(a.upcoming) == 0 || from < a.upcomingAt {
			a.upcomingAt = from
		}
		a.upcoming[p] = true
	}
	if len(a.outdated) > 0 {
		a.outdated = map[*prepaidKey]bool{}
	}
	if a.upcomingAt > soon {
		return
	}
	renewed := 0
	for p := range a.upcoming {
		if renewed == creditsAtOnce {
			return
		}
		renewed++
		b.renewCredit(p)
		delete(a.upcoming, p)
	}
}
