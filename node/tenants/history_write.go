package tenants

import (
	"cmp"
	"math"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/terms"
)

// No write changes the past. Every write of a plan or of own quotas goes through setTerm, and every removal through
// recordRemoval. They copy what they replace into the history, and delete only entries that have no effect on it.

// setTerm writes a plan or own quotas, and cancels the setting's pending change. c needs only Setting and Value. If
// Begins is zero, the change is immediate. Otherwise checkCanSchedule must have passed.
func (d *draft) setTerm(name string, ids []uint64, c terms.Change) {
	d.dropEndedHistory(name)
	changes := d.changesOf(name, ids)
	c.Version = math.MaxUint64 // the entries will get a version above all others
	c.Written = millisecondsOf(d.now)
	before := terms.NewTimeline(changes, c.Setting).At(c.Written)
	c.Begins = max(c.Begins, c.Written)
	c.Decided = cmp.Or(c.Decided, max(c.Written, before.Decided+1)) // newer than any export, even by a slow clock

	changes = append(changes, c)
	after := terms.NewTimeline(changes, c.Setting)
	cancelled := slices.DeleteFunc(changes, func(old terms.Change) bool {
		return old.Setting != c.Setting || !old.IsScheduled() || after.Has(old)
	})
	written := forEachID(c, ids)
	if d.isSameWithout(name, cancelled, written) { // so that repeated calls do not fill the history
		for _, old := range cancelled {
			d.deleteFromHistory(old.Entry)
		}
	}

	var added []terms.Change
	if c.IsScheduled() || (c.Value != before.Value && d.find(name) != nil) {
		added = written
	}
	if c.IsScheduled() {
		d.addToHistory(name, added)
		return
	}
	kind := kindPlan
	if c.Setting == terms.Quotas {
		kind = kindQuotas
	}
	added = slices.Concat(added, d.copiesBeforeReplacing(kind, name, ids, written))
	if d.hasRoom(name, len(added)) {
		d.addToHistory(name, added)
	} else {
		c.IsUndated = true
		d.warn("the history is full, so the earlier terms of tenant %s count as reconstructed: %s", name, historyBound)
	}
	d.set(kind, name, ids, recordOf(c))
}

// copiesBeforeReplacing returns the changes in the entries of one kind, unless the history is the same without them.
// written has the changes that replace them.
func (d *draft) copiesBeforeReplacing(kind, name string, ids []uint64, written []terms.Change) []terms.Change {
	replaced := d.changesIn(name, ids, kind)
	if d.isSameWithout(name, replaced, written) {
		return nil
	}
	return replaced
}

// isSameWithout reports whether the history of a name, with the written changes, needs none of some other changes.
// It compares all spans, because a change that repeats a value may still have overruled the change of a removed ID.
func (d *draft) isSameWithout(name string, dropped, written []terms.Change) bool {
	if len(dropped) == 0 {
		return true
	}
	ids := d.idsOf(name)
	recorded := slices.DeleteFunc(d.recordedChanges(name), d.isDeleted)
	lifetimes := d.lifetimesOf(name, ids, recorded)
	all := slices.Concat(recorded, d.changesIn(name, ids, termKinds...), written)
	rest := slices.DeleteFunc(slices.Clone(all), func(c terms.Change) bool { return slices.Contains(dropped, c) })
	return slices.Equal(terms.Spans(all, lifetimes, 0, terms.Forever), terms.Spans(rest, lifetimes, 0, terms.Forever))
}

// recordRemoval adds what the history needs once the t/, p/ and o/ entries of a tenant are deleted.
func (d *draft) recordRemoval(a *account) {
	d.dropEndedHistory(a.name)
	now := millisecondsOf(d.now)
	created := d.settingsOf(a.name, a.ids).created * 1000
	added := forEachID(terms.Change{
		Setting: terms.Removal,
		Version: math.MaxUint64,
		Written: now,
		Begins:  now,
		Decided: max(now, created), // later than the tenant's record in any export, even by a slow clock
	}, a.ids)
	added = slices.Concat(
		added,
		d.changesIn(a.name, a.ids, kindCreation),
		d.copiesBeforeReplacing(kindPlan, a.name, a.ids, nil),
		d.copiesBeforeReplacing(kindQuotas, a.name, a.ids, nil),
	)
	// A tenant that has a history gets its end even beyond the bounds, which adds at most four entries for each ID.
	hasHistory := len(d.recordedChangesOf(a.name, a.ids)) > 0
	if !hasHistory && !d.hasRoom(a.name, len(added)) {
		d.warn("the history is full, so it will lack tenant %s, and an import can create that tenant again: %s",
			a.name, historyBound)
		return
	}
	d.addToHistory(a.name, added)
}

func forEachID(c terms.Change, ids []uint64) (all []terms.Change) {
	for _, c.ID = range ids {
		all = append(all, c)
	}
	return all
}

// recordOf is the inverse of record.change.
func recordOf(c terms.Change) *record {
	r := &record{}
	switch c.Setting {
	case terms.Plan:
		r.plan = c.Value
	case terms.Quotas:
		r.quotas = []byte(c.Value)
	}
	if !c.IsUndated {
		r.written = c.Written
	}
	if c.IsScheduled() {
		r.begins = c.Begins
	}
	if c.Decided != r.written {
		r.decided = c.Decided
	}
	return r
}

func (d *draft) addToHistory(name string, changes []terms.Change) {
	for _, c := range changes {
		r := recordOf(c)
		r.setting = uint8(c.Setting)
		if c.Version != math.MaxUint64 {
			r.copiedVersion = c.Version
		}
		d.writes[newUniqueEntry(kindHistory, name, c.ID)] = r
	}
	d.growth.add(name, len(changes))
}

func (d *draft) deleteFromHistory(entry string) {
	name, _, isHistory := parseUniqueEntry(kindHistory, entry)
	if _, isDrafted := d.writes[entry]; isHistory && !isDrafted {
		d.writes[entry] = nil
		d.growth.add(name, -1)
	}
}

// isDeleted reports whether the draft deletes the h/ entry of a change.
func (d *draft) isDeleted(c terms.Change) bool {
	r, isDrafted := d.writes[c.Entry]
	return isDrafted && r == nil
}

// historyGrowth counts the h/ entries that a draft adds, less those that it deletes.
type historyGrowth struct {
	total  int
	byName map[string]int
}

func (g *historyGrowth) add(name string, entries int) {
	if g.byName == nil {
		g.byName = map[string]int{}
	}
	g.total += entries
	g.byName[name] += entries
}

const historyBound = "a mesh keeps 600,000 changes of plans and own quotas for 15 months, and 200 for one name"

func (d *draft) hasRoom(name string, entries int) bool {
	inMesh := d.history.count + d.growth.total + entries
	ofName := len(d.history.entries[name]) + d.growth.byName[name] + entries
	return entries == 0 || (inMesh <= maxHistory && ofName <= maxHistoryPerName)
}

// checkCanSchedule returns an error if a tenant cannot get some pending changes.
func (d *draft) checkCanSchedule(name string, ids []uint64, changes int) error {
	if err := d.checkUpgraded("a pending change of a tenant"); err != nil {
		return err
	}
	d.dropEndedHistory(name)
	if !d.hasRoom(name, changes*len(ids)) {
		return api.NewProblem(http.StatusConflict,
			"nothing was changed, because the history has no room for a pending change: %s", historyBound)
	}
	return nil
}

// dropEndedHistory deletes the h/ entries that ended over 15 months ago, for one name and for a sample of the others.
// Each write that adds entries thereby deletes old entries faster than they accumulate.
func (d *draft) dropEndedHistory(name string) {
	const samples = 8
	d.dropEndedHistoryOf(name)
	left := samples
	for other := range d.history.entries {
		if left == 0 || len(d.growth.byName) >= 2*api.MaxTenantBatch {
			return
		}
		left--
		d.dropEndedHistoryOf(other)
	}
}

func (d *draft) dropEndedHistoryOf(name string) {
	if _, isChecked := d.growth.byName[name]; isChecked {
		return
	}
	d.growth.add(name, 0)
	horizon := historyBegins(d.now).UnixMilli()
	isOld := func(entry string) bool {
		_, id, _ := parseUniqueEntry(kindHistory, entry)
		return createdAt(id) <= horizon
	}
	if !slices.ContainsFunc(d.history.entries[name], isOld) {
		return
	}
	ids := d.idsOf(name)
	recorded := d.recordedChanges(name)
	hasEnded := map[uint64]bool{}
	for _, l := range d.lifetimesOf(name, ids, recorded) {
		hasEnded[l.ID] = l.Until <= horizon
	}
	current := d.changesOf(name, ids)
	endedBefore := map[terms.Setting]uint64{
		terms.Plan:   terms.NewTimeline(current, terms.Plan).EndedBefore(horizon),
		terms.Quotas: terms.NewTimeline(current, terms.Quotas).EndedBefore(horizon),
	}
	for _, c := range recorded {
		if hasEnded[c.ID] || (slices.Contains(ids, c.ID) && c.Version < endedBefore[c.Setting]) {
			d.deleteFromHistory(c.Entry)
		}
	}
}
