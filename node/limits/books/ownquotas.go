package books

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// OwnAmounts describes a key whose tenant has its own quota or its own overage cap.
type OwnAmounts struct {
	Burst    int64  // the quota and the overage cap together
	Account  uint64 // see statement.Account
	Month    billing.Month
	OwnQuota bool // as in billing.Terms
}

// ownQuotas has the keys with amounts of their own. Requests read the published maps, which are immutable.
type ownQuotas struct {
	amounts atomic.Pointer[map[quota.Key]OwnAmounts]

	// shares has the keys with an own quota whose statements also have rows of other keys.
	shares atomic.Pointer[map[quota.Key]statement.Share]

	isUpgraded func() bool // see MarkOwnQuotasIf

	// Books.mu guards the rest.
	keysOf   map[uint64][]quota.Key // the keys with an own quota, by account
	outdated map[quota.Key]bool     // the keys whose shares may have changed
	isMarked bool                   // whether new headings get Terms.OwnQuota
}

func (o *ownQuotas) init() {
	o.amounts.Store(&map[quota.Key]OwnAmounts{})
	o.shares.Store(&map[quota.Key]statement.Share{})
	o.isUpgraded = func() bool { return true }
	o.outdated = map[quota.Key]bool{}
}

// MarkOwnQuotasIf makes headings lack Terms.OwnQuota while isUpgraded returns false. Release 0.10.0 ignores that mark,
// and would bill other amounts. It must be called before the replica is used concurrently.
func (b *Books) MarkOwnQuotasIf(isUpgraded func() bool) { b.own.isUpgraded = isUpgraded }

// HasIgnoredShares reports whether rows share an own quota although a member ignores that.
func (b *Books) HasIgnoredShares() bool {
	if b.own.isUpgraded() {
		return false
	}
	for _, share := range *b.own.shares.Load() {
		if share.UsedElsewhere > 0 {
			return true
		}
	}
	return false
}

// followUpgrade starts or stops the marking of own quotas. The caller holds mu.
func (b *Books) followUpgrade(isUpgraded bool) {
	if isUpgraded && !b.own.isMarked {
		for k := range *b.own.amounts.Load() {
			b.tally.noteAgain(k) // its heading may lack the mark
		}
	}
	b.own.isMarked = isUpgraded
}

// SetOwnAmounts replaces the keys whose tenants have amounts of their own. It keeps the map, and computes the shares
// only of the keys that have changed.
func (b *Books) SetOwnAmounts(byKey map[quota.Key]OwnAmounts) {
	keysOf := make(map[uint64][]quota.Key, len(byKey))
	for k, own := range byKey {
		if own.OwnQuota {
			keysOf[own.Account] = append(keysOf[own.Account], k)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := *b.own.amounts.Load()
	for k, own := range byKey {
		if own != before[k] {
			b.own.outdated[k] = true
		}
	}
	for k := range *b.own.shares.Load() {
		if _, stays := byKey[k]; !stays {
			b.own.outdated[k] = true
		}
	}
	b.own.keysOf = keysOf
	b.followShares(byKey) // first, so that no request finds a new key without its share
	b.own.amounts.Store(&byKey)
}

// shareInForce returns the extra amount of any key, with what the other rows of its group have used.
func (b *Books) shareInForce(k quota.Key) statement.Share {
	if share, ok := (*b.own.shares.Load())[k]; ok {
		return share
	}
	return statement.Share{Extra: b.Extra(k)}
}

// accountOf returns the account of a key that has a heading or an own quota, and otherwise zero. The caller holds mu.
func (b *Books) accountOf(month billing.Month, k quota.Key) uint64 {
	if own, ok := (*b.own.amounts.Load())[k]; ok {
		return own.Account
	}
	if x := b.index[month]; x != nil {
		return x.byKey[uint64(k)].account
	}
	return 0
}

// reviewShares notes that a statement has changed for all its keys but except, which may be zero. The caller holds mu.
func (b *Books) reviewShares(account uint64, except quota.Key) {
	for _, k := range b.own.keysOf[account] {
		if k != except {
			b.own.outdated[k] = true
		}
	}
}

// reviewSharesAfterUse notes a new count in a slot. What a key has used since its last reset does not change its own
// share, so the usual request causes no work. The caller holds mu.
func (b *Books) reviewSharesAfterUse(month billing.Month, slot ledger.Slot) {
	if len(b.own.keysOf) == 0 {
		return
	}
	k := quota.Key(slot.Key)
	account := b.accountOf(month, k)
	if slot != b.SlotOf(k) {
		k = 0
	}
	b.reviewShares(account, k)
}

// followShares brings the shares up to date. The caller holds mu.
func (b *Books) followShares(amounts map[quota.Key]OwnAmounts) {
	if len(b.own.outdated) == 0 {
		return
	}
	current := *b.own.shares.Load()
	var next map[quota.Key]statement.Share
	for k := range b.own.outdated {
		var share statement.Share
		isShared := false
		if own := amounts[k]; own.OwnQuota {
			share, isShared = b.shareOf(own.Month, own.Account, k)
		}
		if was, wasShared := current[k]; was == share && wasShared == isShared {
			continue
		}
		if next == nil {
			next = maps.Clone(current)
		}
		if isShared {
			next[k] = share
		} else {
			delete(next, k)
		}
	}
	b.own.outdated = map[quota.Key]bool{}
	if next != nil {
		b.own.shares.Store(&next)
	}
}

// shareOf computes the share of a key under an own quota. isShared is false if no other key of the statement has a
// heading, which is known without decoding any. The caller holds mu.
func (b *Books) shareOf(month billing.Month, account uint64, k quota.Key) (share statement.Share, isShared bool) {
	tenant, isNamed := b.tenantOf(month, account)
	if !isNamed {
		return share, false
	}
	x := b.index[month]
	isOfOtherKey := func(entry string) bool {
		key := keyOfEntry(entry)
		return key != uint64(k) && x.byKey[key].account == account
	}
	if !slices.ContainsFunc(x.byTenant[tenant], isOfOtherKey) {
		return share, false
	}
	sheet := b.partOfSheet(month, tenant)
	return sheet.ShareOf(sheet.Bill().Rows, account, b.SlotOf(k)), true
}

// Running is what the statement of a running period says about one of its keys.
type Running struct {
	statement.Share

	Overage int64 // of all rows of the statement
}

// RunningUnder returns the state of a key's statement, given today's terms. The key need not have a heading yet. Like
// UsedNow, the result includes the requests that are not sealed yet.
func (b *Books) RunningUnder(k quota.Key, terms *billing.Terms) (running Running) {
	if b.tally.hasNewTerms(k) {
		b.change(b.seal)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	sheet := b.partOfSheet(terms.Period().Month, xxhash.Sum64String(terms.Tenant))
	b.addUnsealed(sheet)
	rows := sheet.Bill().Rows
	account := statement.Account(terms)
	for i := range rows {
		if statement.Account(&rows[i].Terms) == account {
			running.Overage += rows[i].BilledOverage()
		}
	}
	if terms.OwnQuota {
		running.Share = sheet.ShareOf(rows, account, b.SlotOf(k))
	} else {
		running.Extra = sheet.ExtraLeft(rows, account, b.SlotOf(k))
	}
	if _, hasAmount := b.ledger.Extra(account); !hasAmount {
		running.Extra = b.Extra(k) // 0.9.0 sets the amount of a key, which works without a heading
	}
	return running
}

// addUnsealed adds the counts of the current second to the keys of a sheet. The caller holds mu.
func (b *Books) addUnsealed(sheet *statement.Sheet) {
	isAdded := map[uint64]bool{}
	for h := range sheet.Headings {
		k := quota.Key(h.Key)
		if amount := b.tally.of(k); amount != 0 && !isAdded[h.Key] {
			isAdded[h.Key] = true
			slot := b.SlotOf(k)
			sheet.Sums[slot] = max(0, sheet.Sums[slot]+amount)
		}
	}
}
