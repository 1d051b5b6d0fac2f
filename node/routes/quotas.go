package routes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// A count belongs to the name of a limit or of one of its own rates, to the values of its key, to its scope, and to
// whether it is monthly. An edit that changes any of these gives clients a new quota.

// restartedQuotas warns of the hourly, daily and monthly quotas whose counts p starts again.
func (r *Routes) restartedQuotas(p *replica.PreparedEdit) routetable.Problems {
	if p.Table() == nil {
		return nil
	}
	e := quotaEdit{
		next:         p.Table(),
		stored:       r.cfg.StoredTenants,
		unlisted:     map[string]bool{},
		deletedRoute: map[string]string{},
		newRoute:     map[string]string{},
	}
	for _, c := range p.Diff() {
		switch c.Kind {
		case routetable.KindLimit:
			e.changeLimit(limitOf(c.Before), limitOf(c.After))
		case routetable.KindTenant:
			e.changeTenant(routetable.ParseTenant(c.Kind, c.Before), routetable.ParseTenant(c.Kind, c.After))
		case routetable.KindRoute:
			e.changeRoute(c)
		}
	}
	e.findRenamedLimits()
	e.findRenamedRoutes()
	return e.warnings
}

// deferredQuotas warns of each monthly quota that p changes in a trial, because the trial does not try that change.
func deferredQuotas(p *replica.PreparedEdit) (warnings []api.Mistake) {
	for _, c := range p.Diff() {
		if !changesMonthlyQuota(c) {
			continue
		}
		warnings = append(warnings, api.Mistake{
			Object: routetable.ID{Kind: c.Kind, Name: c.Name}.String(),
			Detail: fmt.Sprintf(
				"a trial shares the monthly quota of %s %s with the table in use, "+
					"so its change begins at the promotion",
				c.Kind,
				c.Name,
			),
		})
	}
	return warnings
}

func changesMonthlyQuota(c replica.Change) bool {
	if c.Before == nil || c.After == nil || bytes.Equal(c.Before, c.After) {
		return false
	}
	if c.Kind == routetable.KindLimit {
		l := limitOf(c.Before)
		return l != nil && l.Spec.HasMonthlyRate()
	}
	before := routetable.ParseTenant(c.Kind, c.Before)
	after := routetable.ParseTenant(c.Kind, c.After)
	return before != nil && after != nil && before.HasMonthlyRate() && ownLimitOf(before).N != ownLimitOf(after).N
}

// quotaEdit collects what an edit does to long quotas.
type quotaEdit struct {
	next     *routetable.Table
	stored   StoredTenants // may be nil
	warnings routetable.Problems

	added, deleted []*routetable.CompiledLimit
	// These are by the name of a limit.
	unlisted               map[string]bool   // a route no longer lists the limit
	deletedRoute, newRoute map[string]string // a route that lists the limit
}

func (e *quotaEdit) warn(kind, name, format string, args ...any) {
	e.warnings = append(e.warnings, routetable.Problem{
		Severity: routetable.Warning,
		Object:   routetable.ID{Kind: kind, Name: name}.String(),
		Message:  fmt.Sprintf(format, args...),
	})
}

// limitOf returns the limit in the content of an object, or nil if there is no content.
func limitOf(content []byte) *routetable.CompiledLimit {
	var l routetable.Limit
	if json.Unmarshal(content, &l) != nil {
		return nil
	}
	return l.Compiled()
}

func hasLongQuota(l *routetable.CompiledLimit) bool {
	return l.IsLongQuota() || slices.ContainsFunc(l.OwnRates(), (*routetable.CompiledLimit).IsLongQuota)
}

func (e *quotaEdit) changeLimit(before, after *routetable.CompiledLimit) {
	e.changeCredits(before, after)
	switch {
	case before == nil && after == nil:
	case before == nil:
		e.added = append(e.added, after)
	case after == nil:
		e.deleted = append(e.deleted, before)
	case !hasLongQuota(before) || !hasLongQuota(after):
	case !slices.Equal(before.Key, after.Key):
		e.warn(routetable.KindLimit, after.Name,
			"the counts of limit %s start again, because its key changes", after.Name)
	case before.PerNode != after.PerNode:
		e.warn(routetable.KindLimit, after.Name,
			"the counts of limit %s start again, because its scope changes", after.Name)
	default:
		e.changeRates(before, after)
	}
}

// changeRates compares the rates of a limit for each plan and tenant that has or had a rate of its own.
func (e *quotaEdit) changeRates(before, after *routetable.CompiledLimit) {
	compare := func(t *routetable.CompiledTenant, whom string) {
		if reason := restartReason(before.For(t), after.For(t)); reason != "" {
			e.warn(routetable.KindLimit, after.Name,
				"the counts of limit %s start again%s, because %s", after.Name, whom, reason)
		}
	}
	compare(nil, "")
	for _, plan := range namesIn(before.PlanRates, after.PlanRates) {
		if e.hasTenants(plan) {
			compare(&routetable.CompiledTenant{Plan: plan}, " for the plan "+plan)
		}
	}
	for _, name := range namesIn(before.TenantRates, after.TenantRates) {
		if t := e.next.Tenant(name); t != nil {
			compare(t, " for tenant "+name)
		}
	}
}

func namesIn(a, b map[string]*routetable.CompiledLimit) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	return slices.Compact(names)
}

func (e *quotaEdit) hasTenants(plan string) bool {
	if e.stored != nil && e.stored.CountPlan(plan) > 0 {
		return true
	}
	return slices.ContainsFunc(e.next.Tenants(), func(t *routetable.CompiledTenant) bool { return t.Plan == plan })
}

// restartReason explains why a long quota's counts do not carry over to another rate. It is empty if they do.
func restartReason(before, after *routetable.CompiledLimit) string {
	switch {
	case !before.IsLongQuota() || !after.IsLongQuota():
		return ""
	case before.Name != after.Name:
		return "each entry of plan_rates and tenant_rates has its own counts"
	case (before.Per == routetable.Month) != (after.Per == routetable.Month):
		return "the unit changes to or from month"
	}
	return ""
}

func (e *quotaEdit) changeTenant(before, after *routetable.Tenant) {
	if before == nil || after == nil {
		return
	}
	if reason := restartReason(ownLimitOf(before), ownLimitOf(after)); reason != "" {
		e.warn(routetable.KindTenant, after.Name, "the quota of tenant %s starts again, because %s", after.Name, reason)
	}
	if before.Plan == after.Plan {
		return
	}
	former := &routetable.CompiledTenant{Name: before.Name, Plan: before.Plan}
	for _, l := range e.next.Limits() {
		if reason := restartReason(l.For(former), l.For(e.next.Tenant(after.Name))); reason != "" {
			e.warn(routetable.KindTenant, after.Name,
				"the counts of limit %s start again for tenant %s, because %s", l.Name, after.Name, reason)
		}
	}
}

func ownLimitOf(t *routetable.Tenant) *routetable.CompiledLimit {
	var l routetable.Limit
	if t.Limits != nil {
		l.Rate = t.Limits.Rate
		l.Burst = t.Limits.Burst
	}
	return l.Compiled()
}

func (e *quotaEdit) changeRoute(c replica.Change) {
	after := limitsOfRoute(c.After)
	for _, name := range limitsOfRoute(c.Before) {
		if !slices.Contains(after, name) {
			e.unlisted[name] = true
		}
		if c.After == nil {
			e.deletedRoute[name] = c.Name
		}
	}
	if c.Before == nil {
		for _, name := range after {
			e.newRoute[name] = c.Name
		}
	}
}

func limitsOfRoute(content []byte) []string {
	var route struct {
		Limits []string `json:"limits"`
	}
	if !bytes.Contains(content, []byte(`"limits"`)) || json.Unmarshal(content, &route) != nil {
		return nil
	}
	return route.Limits
}

// findRenamedLimits warns of each new limit that takes the place of a limit with the same key. Without pruning, the
// former limit stays in the table, and only the routes show that it is replaced.
func (e *quotaEdit) findRenamedLimits() {
	replaced := e.deleted
	for _, l := range e.next.Limits() {
		if e.unlisted[l.Name] {
			replaced = append(replaced, l)
		}
	}
	replaced = slices.DeleteFunc(replaced, func(l *routetable.CompiledLimit) bool { return !hasLongQuota(l) })
	for _, l := range e.added {
		i := slices.IndexFunc(
			replaced,
			func(old *routetable.CompiledLimit) bool { return slices.Equal(old.Key, l.Key) },
		)
		if i < 0 || !hasLongQuota(l) {
			continue
		}
		format := "the counts start again under limit %s, because those of limit %s stay with that name"
		if replaced[i].Credits {
			format += ", as do the balances of credits, extra calls and the tenants' own quotas"
		} else if replaced[i].HasStatements() {
			format += ", as do extra calls and the tenants' own quotas"
		}
		e.warn(routetable.KindLimit, l.Name, format, l.Name, replaced[i].Name)
	}
}

// findRenamedRoutes warns of each new route that takes the place of another route in a limit that counts by route.
func (e *quotaEdit) findRenamedRoutes() {
	for _, l := range e.next.Limits() {
		former := e.deletedRoute[l.Name]
		route := e.newRoute[l.Name]
		isByRoute := slices.Contains(l.Key, routetable.KeyPart{Kind: routetable.KeyRoute})
		if former != "" && route != "" && isByRoute && hasLongQuota(l) {
			e.warn(routetable.KindRoute, route,
				"the counts of limit %s start again for route %s, because those of route %s stay with that name",
				l.Name, route, former)
		}
	}
}
