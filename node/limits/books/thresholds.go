package books

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// thresholds are the percentages of a quota at which a node writes a log line.
var thresholds = [...]int64{80, 100}

// logThresholds logs each threshold that a count has reached since it was at before. The caller holds mu.
func (b *Books) logThresholds(month billing.Month, slot ledger.Slot, before int64) {
	used, _ := b.ledger.Sum(slot)
	if before == 0 {
		if settled, _ := b.ledger.SettledSum(slot); settled == used {
			return // this node has only just loaded or fetched the count
		}
	}
	named := b.index[month].byKey[slot.Key]
	b.logReached(slot.Key, named, progress{before, named.quota}, used)
}

// progress is how much of a quota has been used.
type progress struct{ used, quota int64 }

func (p progress) hasReached(percent, extra int64) bool {
	size := p.quota + extra
	return p.used >= size-size/100*(100-percent)-size%100*(100-percent)/100 // rounded up, without an overflow
}

// shareForThresholds is like shareInForce, but also has the share of an earlier plan's key, whose last requests can
// still take the group past a threshold. The caller holds mu.
func (b *Books) shareForThresholds(k quota.Key, named namedKey) statement.Share {
	inUse := b.own.keysOf[named.account]
	if len(inUse) == 0 || slices.Contains(inUse, k) {
		return b.shareInForce(k)
	}
	if h, _, ok := b.headings.read(named.entry); ok && h.OwnQuota {
		if share, isShared := b.shareOf(h.Period().Month, named.account, k); isShared {
			return share
		}
	}
	return b.shareInForce(k)
}

// logReached logs each threshold that a key has reached by more use or by a lower quota. Under an own quota, the
// use of the key's whole group counts. The caller holds mu.
func (b *Books) logReached(key uint64, named namedKey, before progress, used int64) {
	share := b.shareForThresholds(quota.Key(key), named)
	extra := share.Extra
	before.used += share.UsedElsewhere
	used += share.UsedElsewhere
	now := progress{used, named.quota}
	for _, percent := range thresholds {
		isNew := !before.hasReached(percent, extra) && now.hasReached(percent, extra)
		if isNew && !b.isAnnounced(quota.Key(key), named.quota+extra) {
			b.logThreshold(named, percent, progress{used, named.quota + extra}, false)
		}
	}
}

// logUsedUp logs the thresholds that keys have not reached, although their requests are rejected until the period ends.
// That happens if less is left than a request must reserve. The caller holds mu.
func (b *Books) logUsedUp(now ledger.Now) {
	keys := b.usedUp
	b.usedUp = nil
	for _, k := range keys {
		month := MonthOf(k, now.Wall)
		if !b.isNamed(month, uint64(k)) {
			continue
		}
		named := b.index[month].byKey[uint64(k)]
		used, _ := b.ledger.Sum(b.SlotOf(k))
		share := b.shareForThresholds(k, named)
		p := progress{used + share.UsedElsewhere, named.quota + share.Extra}
		if _, c := b.allowances.of(k); named.quota == 0 && (c.size > 0 || share.Extra == 0) {
			b.logNoCredits(k, named, progress{used, c.size})
			continue
		}
		if b.isAnnounced(k, p.quota) {
			continue
		}
		b.announced[b.SlotOf(k)] = p.quota
		for _, percent := range thresholds {
			if !p.hasReached(percent, 0) {
				b.logThreshold(named, percent, p, true)
			}
		}
	}
}

// logNoCredits logs all thresholds of a key whose quota is zero, because its use reaches none. It logs them again only
// after the allowance, which is the quota of p, has grown. The caller holds mu.
func (b *Books) logNoCredits(k quota.Key, named namedKey, p progress) {
	announced, isAnnounced := b.announced[b.SlotOf(k)]
	b.announced[b.SlotOf(k)] = p.quota
	if isAnnounced && p.quota <= announced {
		return
	}
	for _, percent := range thresholds {
		b.logThreshold(named, percent, p, true)
	}
}

// isAnnounced reports whether logUsedUp has logged the thresholds of a key with this amount. The caller holds mu.
func (b *Books) isAnnounced(k quota.Key, amount int64) bool {
	announced, ok := b.announced[b.SlotOf(k)]
	return ok && announced == amount
}

// logThreshold writes the line for a threshold. The quota of p includes the extra amount.
func (b *Books) logThreshold(named namedKey, percent int64, p progress, isRejected bool) {
	h, _, ok := b.headings.read(named.entry)
	if !ok || h.Tenant == "" {
		return
	}
	period := h.Period()
	line := b.log.Info().
		Str("tenant", h.Tenant).
		Str("name", h.Limit).
		Int64("percent", percent).
		Int64("used", p.used).
		Int64("quota", p.quota).
		Str("period", period.Start.Format(time.DateOnly)+"/"+period.End.Format(time.DateOnly))
	if isRejected {
		line = line.Bool("rejected", true)
	}
	line.Msg("quota threshold reached")
}
