package tenants

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// A tenant's credits for one limit are three totals. Each write of a total adds an m/ entry with a new key, and readers
// take the largest amount. Concurrent writes therefore never hide each other, in whatever order they arrive. A write
// deletes the entries of its total that the node knows, so a total usually has one entry for each ID.

// Bounds of the credits.
const (
	maxTotals = 600_000 // m/ entries in the mesh
	// maxCreditLimits is for how many limits a tenant can have credits. Every change of the tenant reads all of them.
	maxCreditLimits = 16
)

// totalKind says which total an m/ entry has. The numbers are stored.
type totalKind uint8

const (
	totalGranted   totalKind = 1
	totalWithdrawn totalKind = 2
	totalImported  totalKind = 3 // what the tenant had drawn before an import created it
)

// total is an m/ entry.
type total struct {
	entry  string
	id     uint64
	limit  string
	kind   totalKind
	amount int64
}

// totalsOf returns the m/ entries of some IDs.
func (x *index) totalsOf(name string, ids []uint64) (all []total) {
	for _, entry := range x.totals.entries[name] {
		_, id, _ := parseUniqueEntry(kindTotal, entry)
		if r, version := x.read(entry); version != 0 && slices.Contains(ids, id) {
			all = append(all, total{entry, id, r.limit, totalKind(r.total), min(r.amount, api.MaxCredits)})
		}
	}
	return all
}

// creditsOf returns the credits of a tenant with these IDs, sorted by limit.
func (x *index) creditsOf(name string, ids []uint64) []routetable.Credits {
	totals := x.totalsOf(name, ids)
	if len(totals) == 0 {
		return nil
	}
	byLimit := map[string]routetable.Credits{}
	for _, t := range totals {
		c := byLimit[t.limit]
		c.Limit = t.limit
		switch {
		case t.kind == totalGranted:
			c.Granted = max(c.Granted, t.amount)
		case t.kind == totalWithdrawn:
			c.Withdrawn = max(c.Withdrawn, t.amount)
		case t.kind == totalImported && t.id == ids[0]:
			// A later ID comes from an import at a node that did not know the tenant. The statements or the import of
			// the first ID already have that amount.
			c.Imported = max(c.Imported, t.amount)
		default:
			continue
		}
		byLimit[t.limit] = c
	}
	return slices.SortedFunc(maps.Values(byLimit), func(a, b routetable.Credits) int {
		return cmp.Compare(a.Limit, b.Limit)
	})
}

// setTotal raises a total to amount, or also lowers it if mayLower is set. It returns the total before the change.
func (d *draft) setTotal(name string, ids []uint64, limit string, kind totalKind, amount int64, mayLower bool) int64 {
	known := slices.DeleteFunc(d.totalsOf(name, ids), func(t total) bool { return t.limit != limit || t.kind != kind })
	var stored int64
	for _, t := range known {
		stored = max(stored, t.amount)
	}
	if amount == stored || (amount < stored && !mayLower) {
		for _, t := range known {
			d.relied = append(d.relied, t.entry)
		}
		return stored
	}
	d.deleteTotals(known)
	// Even zero gets an entry, so that exports still have the tenant's debt.
	for _, id := range ids {
		d.writes[newUniqueEntry(kindTotal, name, id)] = &record{limit: limit, total: uint8(kind), amount: amount}
	}
	d.newTotals += len(ids)
	return stored
}

func (d *draft) deleteTotals(totals []total) {
	for _, t := range totals {
		d.writes[t.entry] = nil
	}
	d.newTotals -= len(totals)
}

// checkCanHaveCredits returns an error if a tenant cannot get credits for some limits.
func (d *draft) checkCanHaveCredits(name string, ids []uint64, limits ...string) error {
	if err := d.checkUpgraded("a tenant with credits"); err != nil {
		return err
	}
	stored := d.creditsOf(name, ids)
	all := slices.Clone(limits)
	for _, c := range stored {
		all = append(all, c.Limit)
	}
	slices.Sort(all)
	if len(slices.Compact(all)) > max(maxCreditLimits, len(stored)) {
		return api.NewProblem(http.StatusConflict,
			"nothing was changed, because a tenant can have credits for at most %d limits", maxCreditLimits)
	}
	return nil
}

// hasCreditLimit reports whether a table in service has a limit with this name and with credits.
func (d *draft) hasCreditLimit(name string) bool {
	isWanted := func(l *routetable.CompiledLimit) bool { return l.Name == name && l.Credits }
	hasLimit := func(t *routetable.Table) bool { return slices.ContainsFunc(t.Limits(), isWanted) }
	return slices.ContainsFunc(d.tables, hasLimit)
}
