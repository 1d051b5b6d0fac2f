package tenants

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/tenants/terms"
	"github.com/meshgw/meshgw/routetable"
)

// exportTerms adds the pending changes and the times of the plan and the own quotas to a record.
func (s settings) exportTerms(t *api.TenantRecord, now time.Time) {
	// An import rejects times in the future, and a node with a wrong clock must not make an export useless.
	latest := now.Add(time.Minute).UnixMilli()
	t.Pending = s.describePending()
	t.PlanChanged = timeOfMilliseconds(min(s.planState.Decided, latest))
	t.QuotasChanged = timeOfMilliseconds(min(s.quotasState.Decided, latest))
}

// skipRemoved reports whether a record may describe a tenant that has been removed since. An undated record always may.
func (im *importer) skipRemoved(t api.TenantRecord) bool {
	if im.mayRestore || im.find(t.Name) != nil {
		return false
	}
	var removed int64
	for _, c := range im.recordedChanges(t.Name) {
		if c.Setting == terms.Removal {
			removed = max(removed, c.Decided)
		}
	}
	if removed == 0 || t.Created.UnixMilli() > removed {
		return false
	}
	im.report(api.ImportRemovalKept, t.Name, "", "removed at "+timeOfMilliseconds(removed).Format(time.RFC3339))
	return true
}

// checkTerms checks the times and the pending changes of a record.
func (im *importer) checkTerms(t api.TenantRecord) error {
	switch latest := im.now.Add(maxClockSkew); {
	case t.PlanChanged.After(latest):
		return invalid("plan_changed", errFuture)
	case t.QuotasChanged.After(latest):
		return invalid("quotas_changed", errFuture)
	}
	var plans, quotas int
	for i, c := range t.Pending {
		if c.Plan != "" {
			plans++
		}
		if c.Quotas != nil {
			quotas++
		}
		if field, err := checkPending(c, im.now); err != nil {
			return invalid(fmt.Sprintf("pending[%d]%s", i, field), err)
		}
	}
	if plans > 1 || quotas > 1 {
		return invalid("pending", errors.New("a tenant can have one pending plan, and one pending set of own quotas"))
	}
	return nil
}

// checkPending returns an error with the path of its field.
func checkPending(c api.PendingChange, now time.Time) (field string, err error) {
	switch {
	case c.From.IsZero():
		return ".from", errors.New("expected the time at which the change begins")
	case c.Plan == "" && c.Quotas == nil:
		return "", errors.New("expected a plan or own quotas")
	case c.Plan != "" && !routetable.IsName(c.Plan):
		return ".plan", errName
	}
	if _, err := mergeQuotas(nil, orZero(c.Quotas)); err != nil {
		return ".quotas", err
	}
	return ".from", checkLead(c.From, now.Add(maxClockSkew))
}

// importedPlan returns the plan as a record has it. Value is empty if the record has no plan.
func (im *importer) importedPlan(t api.TenantRecord) terms.State {
	s := terms.State{Value: t.Plan, Decided: millisecondsOf(t.PlanChanged)}
	for _, c := range t.Pending {
		if c.Plan != "" {
			s = im.withPending(s, c.Plan, c.From)
		}
	}
	if s.Value == "" && s.Begins == 0 {
		s.Decided = 0 // there is nothing to date
	}
	return s
}

// importedQuotas returns the own quotas as a record has them. A record with their time has all of them. Any other
// record keeps the stored amounts that it lacks.
func (im *importer) importedQuotas(t api.TenantRecord, stored []routetable.OwnQuota) (terms.State, error) {
	if !t.QuotasChanged.IsZero() {
		stored = nil
	}
	quotas, err := mergeQuotas(stored, t.Quotas)
	if err != nil {
		return terms.State{}, invalid("quotas", err)
	}
	s := terms.State{Value: string(encodeQuotas(quotas)), Decided: millisecondsOf(t.QuotasChanged)}
	for _, c := range t.Pending {
		if c.Quotas != nil {
			s = im.withPending(s, string(encodeQuotas(withQuotas(nil, *c.Quotas))), c.From)
		}
	}
	return s, nil
}

// withPending adds a record's pending change to a state. The change may have begun since the export.
func (im *importer) withPending(s terms.State, value string, from time.Time) terms.State {
	if from.UnixMilli() <= im.now.UnixMilli() {
		s.Value = value
	} else {
		s.Next = value
		s.Begins = from.UnixMilli()
	}
	return s
}

// applies reports whether an imported setting replaces the stored setting. A dated value must be newer. It is then
// written even if it is the same, because its time keeps an export of the meantime from changing the tenant.
func applies(imported, stored terms.State) bool {
	if imported.Decided != 0 {
		return imported.Decided > stored.Decided
	}
	return imported.Value != stored.Value || (imported.Begins != 0 && !haveSamePending(imported, stored))
}

// undoesCall reports whether an undated value is an earlier value of a setting that a call has changed last. The file
// is then probably older than that call. A value that an import has written is not protected, so that a series of
// files can move a tenant back and forth.
func (im *importer) undoesCall(name string, ids []uint64, setting terms.Setting, imported, stored terms.State) bool {
	if im.mayRestore || imported.Decided != 0 || imported.Value == stored.Value {
		return false
	}
	timeline := terms.NewTimeline(im.changesOf(name, ids), setting)
	hadValue := slices.ContainsFunc(timeline, func(c terms.Change) bool { return c.Value == imported.Value })
	if !hadValue || imported.Value == stored.Next {
		return false
	}
	last := timeline[len(timeline)-1]
	return !last.IsUndated && last.Decided >= last.Written
}

func haveSamePending(a, b terms.State) bool { return a.Begins == b.Begins && a.Next == b.Next }

// importTerm writes an imported setting with its pending change. stored has what the tenant has without that write.
func (im *importer) importTerm(name string, ids []uint64, setting terms.Setting, imported, stored terms.State) error {
	if imported.Decided == 0 && im.find(name) != nil {
		// The value was chosen before the import. That distinguishes it from the value of a call; see undoesCall.
		imported.Decided = max(im.now.UnixMilli()-1, stored.Decided+1)
	}
	c := terms.Change{Setting: setting, Value: imported.Value, Decided: imported.Decided}
	pending := terms.Change{Setting: setting, Value: imported.Next, Begins: imported.Begins, Decided: imported.Decided}
	im.warnOfCancellation(name, stored, pending)
	if imported.Value != stored.Value || imported.Begins == 0 {
		im.setTerm(name, ids, c)
	}
	if imported.Begins == 0 {
		return nil
	}
	if err := im.checkCanSchedule(name, ids, 1); err != nil {
		return err
	}
	im.setTerm(name, ids, pending)
	if !haveSamePending(imported, stored) {
		what := "own quotas"
		if setting == terms.Plan {
			what = "plan " + imported.Next
		}
		im.report(api.ImportChangeScheduled, name, "",
			what+" from "+timeOfMilliseconds(imported.Begins).Format(time.RFC3339))
	}
	return nil
}

// importPlan gives an existing tenant the plan of a record, unless its own is newer. It returns the resulting state.
func (im *importer) importPlan(t api.TenantRecord, ids []uint64, stored terms.State) (terms.State, error) {
	imported := im.importedPlan(t)
	imported.Value = cmp.Or(imported.Value, stored.Value)
	if !applies(imported, stored) || im.undoesCall(t.Name, ids, terms.Plan, imported, stored) {
		if isKeptAgainst(imported, stored) {
			im.report(api.ImportPlanKept, t.Name, "", keptInsteadOf(describePlan(stored), describePlan(imported)))
		}
		return stored, nil
	}
	if imported.Value != stored.Value {
		im.warnOfNewPlan(t.Name, imported.Value)
		im.report(api.ImportPlanChanged, t.Name, "", fromTo(stored.Value, imported.Value))
	}
	return imported, im.importTerm(t.Name, ids, terms.Plan, imported, stored)
}

// isKeptAgainst reports whether a stored setting that stays differs from an imported setting.
func isKeptAgainst(imported, stored terms.State) bool {
	return imported.Value != stored.Value || (imported.Decided != 0 && !haveSamePending(imported, stored))
}

func describePlan(s terms.State) string {
	if s.Begins == 0 {
		return s.Value
	}
	return fmt.Sprintf("%s and then %s from %s", s.Value, s.Next, timeOfMilliseconds(s.Begins).Format(time.RFC3339))
}

// importQuotas gives a tenant the own quotas of a record, unless its own are newer.
func (im *importer) importQuotas(t api.TenantRecord, ids []uint64, old settings) error {
	stored := old.quotasState
	imported, err := im.importedQuotas(t, old.billing.quotas)
	if err != nil {
		return err
	}
	if !applies(imported, stored) || im.undoesCall(t.Name, ids, terms.Quotas, imported, stored) {
		if isKeptAgainst(imported, stored) {
			im.report(api.ImportQuotasKept, t.Name, "", "")
		}
		return nil
	}
	if im.find(t.Name) != nil && imported.Value != stored.Value {
		im.report(api.ImportQuotasChanged, t.Name, "", "")
	}
	limits := describeQuotas(decodeQuotas([]byte(imported.Value + imported.Next)))
	for _, limit := range slices.Sorted(maps.Keys(limits)) {
		if !im.hasBilledLimit(limit) { // the routes may be restored after the tenants
			im.warn("own quotas for %q have no effect, because no such monthly limit counts by tenant alone", limit)
		}
	}
	return im.importTerm(t.Name, ids, terms.Quotas, imported, stored)
}
