package tenants

import (
	"cmp"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/terms"
)

// The history of a name consists of its h/ entries, which are never rewritten, and of its t/, p/ and o/ entries. This
// file reads them as the changes of package terms, and history_write.go writes them.

// Bounds of the history.
const (
	maxHistory        = 600_000 // h/ entries in the mesh
	maxHistoryPerName = 200     // every change of a tenant reads all of them
	historyMonths     = 15      // covers the oldest period that has a statement
)

// termKinds are the kinds of entries besides h/ that have a plan or own quotas.
var termKinds = []string{kindCreation, kindPlan, kindQuotas}

// recordedChanges returns the changes in the h/ entries of a name, for all IDs that it has had.
func (x *index) recordedChanges(name string) (changes []terms.Change) {
	for _, entry := range x.history.entries[name] {
		if r, version := x.read(entry); version != 0 {
			_, id, _ := parseUniqueEntry(kindHistory, entry)
			c := r.change(id, terms.Setting(r.setting), cmp.Or(r.copiedVersion, version))
			c.Entry = entry
			changes = append(changes, c)
		}
	}
	return changes
}

// recordedChangesOf is like recordedChanges for some IDs.
func (x *index) recordedChangesOf(name string, ids []uint64) []terms.Change {
	return slices.DeleteFunc(x.recordedChanges(name), func(c terms.Change) bool { return !slices.Contains(ids, c.ID) })
}

// changesOf returns all changes of some existing IDs.
func (x *index) changesOf(name string, ids []uint64) []terms.Change {
	return append(x.recordedChangesOf(name, ids), x.changesIn(name, ids, termKinds...)...)
}

// changesIn returns the changes in the entries of some of the termKinds.
func (x *index) changesIn(name string, ids []uint64, kinds ...string) (changes []terms.Change) {
	for _, id := range ids {
		for _, kind := range kinds {
			r, version := x.read(tenantEntry(kind, name, id))
			changes = x.appendChange(changes, kind, name, id, r, version)
		}
	}
	return changes
}

// appendChange adds the change in an entry, if it has one.
func (x *index) appendChange(
	all []terms.Change, kind, name string, id uint64, r record, version uint64,
) []terms.Change {
	if version == 0 || (kind != kindQuotas && r.plan == "") {
		return all
	}
	// The entries of one write have the same version, so undated quotas may be part of the creation.
	if kind == kindCreation || (r.written == 0 && version == x.values.Version(tenantEntry(kindCreation, name, id))) {
		r.written = createdAt(id)
	}
	return append(all, r.change(id, settingOf(kind), version))
}

func settingOf(kind string) terms.Setting {
	if kind == kindQuotas {
		return terms.Quotas
	}
	return terms.Plan
}

func createdAt(id uint64) int64 { return int64(id >> randomBits) }

// change returns the change that a record has. An undated change begins at its version, which follows the clock.
func (r *record) change(id uint64, setting terms.Setting, version uint64) terms.Change {
	written := cmp.Or(r.written, int64(min(version, lastSecond*1000)))
	c := terms.Change{
		ID:        id,
		Setting:   setting,
		Value:     r.plan,
		Version:   version,
		Written:   written,
		Begins:    max(r.begins, written),
		Decided:   cmp.Or(r.decided, written),
		IsUndated: r.written == 0,
	}
	if setting == terms.Quotas {
		c.Value = string(r.quotas)
	}
	return c
}

// lifetimesOf returns the lifetime of each ID that exists or has recorded changes, ordered by ID.
func (x *index) lifetimesOf(name string, existing []uint64, recorded []terms.Change) (all []terms.Lifetime) {
	ids := slices.Clone(existing)
	removed := map[uint64]int64{}
	lastWritten := map[uint64]int64{}
	for _, c := range recorded {
		ids = append(ids, c.ID)
		lastWritten[c.ID] = max(lastWritten[c.ID], c.Written)
		if c.Setting == terms.Removal {
			removed[c.ID] = min(cmp.Or(removed[c.ID], c.Written), c.Written)
		}
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		l := terms.Lifetime{ID: id, From: createdAt(id), Until: removed[id]}
		switch {
		case slices.Contains(existing, id):
			l.Until = terms.Forever
		case l.Until == 0:
			// The tombstone has the time of the removal, but only the latest tombstones are kept.
			tombstone := x.values.Version(tenantEntry(kindCreation, name, id))
			l.Until = max(lastWritten[id], int64(min(tombstone, lastSecond*1000)))
			l.HasVanished = true
		}
		all = append(all, l)
	}
	return all
}

// idsOf returns the existing IDs of a name.
func (x *index) idsOf(name string) []uint64 {
	if a := x.find(name); a != nil {
		return a.ids
	}
	return nil
}

// historyBegins returns the time before which the history may be incomplete.
func historyBegins(now time.Time) time.Time {
	year, month, day := now.UTC().Date()
	return time.Date(year, month-historyMonths, day, 0, 0, 0, 0, time.UTC)
}

// Spans returns the spans of all tenants that have had a name, in the order of time, cut to the given times and to the
// last 15 months. If until is in the future, they follow the pending changes. The result is nil for an unknown name.
func (s *Store) Spans(name string, from, until time.Time) []api.TenantSpan {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.appendSpans(nil, name, from, until)
}

func (x *index) appendSpans(spans []api.TenantSpan, name string, from, until time.Time) []api.TenantSpan {
	ids := x.idsOf(name)
	changes := x.recordedChanges(name)
	lifetimes := x.lifetimesOf(name, ids, changes)
	changes = append(changes, x.changesIn(name, ids, termKinds...)...)
	first := max(from.UnixMilli(), historyBegins(x.now()).UnixMilli())
	for _, span := range terms.Spans(changes, lifetimes, first, until.UnixMilli()) {
		spans = append(spans, api.TenantSpan{
			Tenant:        name,
			TenantID:      formatID(span.ID),
			Plan:          span.Plan,
			Quotas:        describeQuotas(decodeQuotas([]byte(span.Quotas))),
			From:          timeOfMilliseconds(span.From),
			Until:         timeOfMilliseconds(span.Until),
			Reconstructed: span.IsReconstructed,
		})
	}
	return spans
}

// timeOfMilliseconds is the inverse of millisecondsOf.
func timeOfMilliseconds(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(min(ms, lastSecond*1000)).UTC()
}
