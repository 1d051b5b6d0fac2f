package books

import (
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// Prepaid describes a key whose terms have the mark for credits.
type Prepaid struct {
	Terms billing.Terms // today's
	IDs   []string      // all of the tenant's IDs
	Funds int64         // as in billing.Allowance
}

// Drawn returns the credits that the statements of a tenant's IDs have drawn for a limit, in all months. Like UsedNow,
// it includes the requests that are not sealed yet.
func (b *Books) Drawn(tenant, limit string, ids []string) int64 {
	b.sealNewTerms(tenant)
	funds := fundsOf(tenant, limit, ids)
	b.mu.Lock()
	defer b.mu.Unlock()
	return sumOfDraws(b.drawsByMonth(tenant, funds, true))
}

// DrawsGap explains why Drawn may be too low. It is empty unless the file of a closed month is damaged. Gaps has the
// reasons that concern the open months.
func (b *Books) DrawsGap() string {
	if b.disk.dir == nil {
		return ""
	}
	for _, name := range b.disk.dir.UnrecoveredFiles() {
		if strings.HasPrefix(name, archive.Folder) {
			return "drawn credits may be missing, because this node has a damaged or incomplete file, see " + name +
				". To accept the loss, run 'meshgw accept-loss'"
		}
	}
	return ""
}

// CreditLeft returns what a key may still use, with its quota and its extra amount. It is zero if the key cannot use
// credits, because the tenant has no balance or the row has an overage cap.
func (b *Books) CreditLeft(k quota.Key, p *Prepaid) int64 {
	b.sealNewTerms(p.Terms.Tenant)
	b.mu.Lock()
	defer b.mu.Unlock()
	sealed, _ := b.ledger.Sum(b.SlotOf(k))
	return max(0, b.creditOf(k, p, true).size-max(0, sealed+b.tally.of(k)))
}

// sealNewTerms gives a tenant's unsealed requests their headings.
func (b *Books) sealNewTerms(tenant string) {
	if b.tally.hasNewTermsOf(tenant) {
		b.change(b.seal)
	}
}

func fundsOf(tenant, limit string, ids []string) []uint64 {
	funds := make([]uint64, len(ids))
	for i, id := range ids {
		funds[i] = statement.Fund(tenant, id, limit)
	}
	slices.Sort(funds)
	return slices.Compact(funds)
}

// drawsByMonth counts each month once. An open month comes from the ledger, unless the archive knows of more use because
// a wrong clock has closed the month early. The caller holds mu.
func (b *Books) drawsByMonth(tenant string, funds []uint64, withUnsealed bool) map[billing.Month]statement.Draw {
	byMonth := b.archive.DrawsOf(funds)
	for month := range b.index {
		open := statement.DrawOf(b.sheetOfTenant(month, tenant, withUnsealed).Bill().Rows, funds)
		if open.Used >= byMonth[month].Used {
			byMonth[month] = open
		}
	}
	return byMonth
}

// sheetOfTenant returns a tenant's part of an open month. The caller holds mu.
func (b *Books) sheetOfTenant(month billing.Month, tenant string, withUnsealed bool) *statement.Sheet {
	sheet := b.partOfSheet(month, xxhash.Sum64String(tenant))
	if withUnsealed {
		b.addUnsealed(sheet)
	}
	return sheet
}

func sumOfDraws(byMonth map[billing.Month]statement.Draw) int64 {
	var sum statement.Draw
	for draw := range maps.Values(byMonth) {
		sum = sum.Plus(draw)
	}
	return sum.Drawn
}

// credit is what the statements and the totals allow a key. It does not depend on the key's own count.
type credit struct {
	size     int64 // the count at which the balance is zero; if zero, the key has only its quota and its extra amount
	funds    int64 // as in billing.Allowance
	isCapped bool
}

// creditOf computes the credit of a key, for which today's terms count as a heading. The caller holds mu.
func (b *Books) creditOf(k quota.Key, p *Prepaid, withUnsealed bool) credit {
	today := statement.Heading{Terms: p.Terms, Key: uint64(k), Reset: b.resets[k]}
	today.OwnQuota = today.OwnQuota && b.own.isMarked
	month := today.Period().Month
	funds := fundsOf(today.Tenant, today.Limit, p.IDs)
	sheet := b.sheetOfTenant(month, today.Tenant, withUnsealed)
	known := statement.DrawOf(sheet.Bill().Rows, funds)
	sheet.Add(today, b.wallTime().UnixMilli())
	if e, ok := b.ledger.Extra(statement.Account(&p.Terms)); ok {
		sheet.Extras[statement.Account(&p.Terms)] = e
	}
	forecast := sheet.Forecast(b.SlotOf(k), funds)
	c := credit{funds: p.Funds, isCapped: !forecast.MayDraw}
	// The forecast replaces the month, except for the draws that only the archive knows.
	elsewhere := sumOfDraws(b.drawsByMonth(today.Tenant, funds, withUnsealed)) - known.Drawn + forecast.Others.Drawn
	if forecast.MayDraw && p.Funds > elsewhere {
		c.size = forecast.Free + p.Funds - elsewhere
	}
	return c
}
