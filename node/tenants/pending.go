package tenants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/node/tenants/terms"
	"github.com/meshgw/meshgw/routetable"
)

// A pending change begins without a write. Lookups choose the terms by the clock, so that a period's first request
// already has them. Run then brings the rest of the index up to date.

// maxLead is how far ahead a change can begin. It allows for the end of a yearly contract.
const maxLead = 400 * 24 * time.Hour

// laterTerms is a tenant as it will be when a pending change has begun.
type laterTerms struct {
	begins int64 // milliseconds since 1970
	tenant *live.Tenant
	next   *laterTerms // nil unless the other setting changes later
}

// tenantNow returns the tenant of an account by the clock. It needs Store.mu or lookupMu.
func (x *index) tenantNow(a *account) *live.Tenant {
	t := a.tenant
	for later := a.later; later != nil && x.now().UnixMilli() >= later.begins; later = later.next {
		t = later.tenant
	}
	return t
}

// pendingDates returns when the pending changes begin, in order.
func (s settings) pendingDates() []int64 {
	dates := slices.DeleteFunc([]int64{s.planState.Begins, s.quotasState.Begins}, func(d int64) bool { return d == 0 })
	slices.Sort(dates)
	return slices.Compact(dates)
}

// at returns the settings with the pending changes that have begun at a later time.
func (s settings) at(later int64) settings {
	s.plan = s.planState.ValueAt(later)
	s.billing.quotas = decodeQuotas([]byte(s.quotasState.ValueAt(later)))
	return s
}

// laterTerms returns nil if nothing is pending.
func (s settings) laterTerms(name string, ids []uint64) (first *laterTerms) {
	for _, begins := range slices.Backward(s.pendingDates()) {
		first = &laterTerms{begins, s.at(begins).tenant(name, ids), first}
	}
	return first
}

func (s settings) describePending() (pending []api.PendingChange) {
	for _, begins := range s.pendingDates() {
		c := api.PendingChange{From: timeOfMilliseconds(begins)}
		if s.planState.Begins == begins {
			c.Plan = s.planState.Next
		}
		if s.quotasState.Begins == begins {
			c.Quotas = &map[string]api.OwnQuota{}
			if quotas := describeQuotas(s.at(begins).billing.quotas); quotas != nil {
				c.Quotas = &quotas
			}
		}
		pending = append(pending, c)
	}
	return pending
}

// withPendingPlan returns the tenant with its pending plan, or nil if the plan stays.
func (a *account) withPendingPlan() *routetable.CompiledTenant {
	for later := a.later; later != nil; later = later.next {
		if later.tenant.Plan != a.tenant.Plan {
			return later.tenant.CompiledTenant
		}
	}
	return nil
}

// countPending follows the arrival (+1) or the departure (-1) of an account's pending changes. The checks of routes
// count a tenant under both of its plans.
func (x *index) countPending(a *account, change int) {
	if a.isScheduled {
		x.scheduled += change
	}
	if t := a.withPendingPlan(); t != nil {
		x.countPlan(t, change)
	}
	switch {
	case a.later == nil:
	case change < 0:
		delete(x.pending, a.name)
	default:
		x.pending[a.name] = a
		x.nextDue = min(x.nextDue, a.later.begins)
	}
}

// Run updates the index when pending changes begin, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	const longest = time.Second // the clock may be set, and other changes may arrive
	for pause := longest; loop.Pause(ctx, pause); {
		s.mu.Lock()
		s.beginDueChanges()
		left := min(s.index.nextDue-s.cfg.Now().UnixMilli(), longest.Milliseconds())
		s.mu.Unlock()
		pause = time.Duration(max(left, 1)) * time.Millisecond
	}
}

// beginDueChanges loads the tenants again whose pending changes have begun. The caller holds s.mu.
func (s *Store) beginDueChanges() {
	x := s.index
	now := x.now().UnixMilli()
	if now < x.nextDue {
		return
	}
	var due []*account
	x.nextDue = math.MaxInt64
	for _, a := range x.pending {
		if a.later.begins <= now {
			due = append(due, a)
		} else {
			x.nextDue = min(x.nextDue, a.later.begins)
		}
	}
	for _, a := range due {
		x.loadAccount(a, a.ids)
	}
	if len(due) > 0 {
		s.cfg.Changed()
	}
}

// setBeginning checks the field From of a request, and sets d.begins.
func (d *draft) setBeginning(a *account, r api.TenantRequest) error {
	if r.From == "" {
		return nil
	}
	hasOthers := r.Priority != nil || r.BillingDay != nil || r.Cell != nil || r.Regions != nil
	changes := min(len(r.Plan), 1) + min(len(orZero(r.Quotas)), 1)
	switch {
	case hasOthers:
		return invalid("from", errors.New("only the plan and the own quotas can change later: "+
			"change the other settings in another call"))
	case changes == 0:
		return invalid("from", errors.New("expected a plan or own quotas that begin then"))
	}
	from, err := parseFrom(r.From, a, d.now)
	if err != nil {
		return invalid("from", err)
	}
	if err := d.checkCanSchedule(a.name, a.ids, changes); err != nil {
		return err
	}
	if from.UnixMilli() <= d.now.UnixMilli() {
		d.warn("%s is in the past, so the change applies now", from.Format(time.RFC3339))
		return nil
	}
	d.begins = from.UnixMilli()
	return nil
}

func parseFrom(text string, a *account, now time.Time) (time.Time, error) {
	if text == api.PeriodEnd {
		return live.TenantCycle(a.tenant.CompiledTenant).PeriodAt(now).End, nil
	}
	from, err := parseDate(text)
	if err != nil {
		return from, fmt.Errorf("expected %s, %s", api.PeriodEnd, dateForms)
	}
	return from, checkLead(from, now)
}

func checkLead(from, now time.Time) error {
	if from.Sub(now) > maxLead {
		return errors.New("a change can begin at most 400 days from now")
	}
	return nil
}

const dateForms = "a date such as 2030-01-31, or a time such as 2030-01-31T12:00:00Z"

// parseDate reads a date in UTC, or a time with its zone.
func parseDate(text string) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		at, err = time.Parse(time.DateOnly, text)
	}
	return at.UTC().Truncate(time.Millisecond), err
}

// logTerms adds the terms of a tenant to a log line, as they are from the given time on.
func logTerms(t api.Tenant, from time.Time) func(*zerolog.Event) {
	for _, c := range t.Pending {
		if c.From.After(from) {
			break
		}
		t.Plan = cmp.Or(c.Plan, t.Plan)
		if c.Quotas != nil {
			t.Quotas = *c.Quotas
		}
	}
	return func(line *zerolog.Event) {
		line.Str("plan", t.Plan).Str("from", from.Format(time.RFC3339)).Func(logBilling(t))
	}
}

// putTerm writes a value of PutTenant or CreateTenant, which begins at d.begins.
func (d *draft) putTerm(name string, ids []uint64, setting terms.Setting, value string) {
	c := terms.Change{Setting: setting, Value: value, Begins: d.begins}
	d.warnOfCancellation(name, d.stateOf(name, setting), c)
	d.setTerm(name, ids, c)
}

// stateOf returns a setting of a tenant without the draft. The tenant need not exist.
func (d *draft) stateOf(name string, setting terms.Setting) terms.State {
	return terms.NewTimeline(d.changesOf(name, d.idsOf(name)), setting).At(d.now.UnixMilli())
}

// warnOfCancellation warns if c replaces a pending change with anything else.
func (d *draft) warnOfCancellation(name string, old terms.State, c terms.Change) {
	if old.Begins == 0 || (old.Begins == c.Begins && old.Next == c.Value) {
		return
	}
	what := "the own quotas of tenant " + name
	if c.Setting == terms.Plan {
		what = fmt.Sprintf("tenant %s to the plan %s", name, old.Next)
	}
	d.warn("the pending change of %s at %s is cancelled", what, timeOfMilliseconds(old.Begins).Format(time.RFC3339))
}

// notePendingPlan is notePlacement for the plan that a tenant will have. It does nothing if plan is empty.
func (d *draft) notePendingPlan(before *account, plan, cell, regions string) {
	if plan == "" {
		return
	}
	var from placement.Group
	if before != nil {
		from = placement.GroupOf(cmp.Or(before.withPendingPlan(), before.tenant.CompiledTenant))
	}
	d.noteMove(from, plan, cell, regions)
}

// ignoredSchedules describes the problem if a member would ignore scheduled changes.
func (s *Store) ignoredSchedules() []string {
	s.mu.Lock()
	count := s.index.scheduled
	s.mu.Unlock()
	if count == 0 || s.cfg.CheckUpgraded("") == nil {
		return nil
	}
	return []string{"a node of an earlier release ignores the changes that were scheduled with 'tenant put --from', " +
		"so it serves and bills those tenants with their earlier plans and own quotas"}
}
