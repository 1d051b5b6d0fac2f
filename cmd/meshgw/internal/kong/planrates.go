package kong

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// counter identifies a count that Kong keeps for each consumer. Each counter becomes one limit, with a rate for each
// plan. A route cannot skip a limit for some plans, so counters that cover different routes are different limits.
type counter struct {
	plugin string // the plugin's name
	period window // without a number of requests
	by     string // the part of the limit's key besides the tenant, or empty
	routes string // the routeSetKey of the routes that share the count
	hidden bool   // clients get no rate limit headers
}

// unlimited is the number of requests for a plan that a limit does not apply to.
const unlimited = 1_000_000_000

func limitingPlugins() []string { return []string{"rate-limiting", "rate-limiting-advanced"} }

// limitingFor returns the rate limiting plugin with a name that applies to a consumer on a route. c is nil for the
// route's own plugin. The result is nil if there is no such plugin, or if it was not converted. In that case the route
// is closed or rejects the consumer.
func (p *planner) limitingFor(name string, a *action, c *consumer) *plugin {
	if source := p.plugins.inForce(name, a.route, c); p.limitings[source] != nil {
		return source
	}
	return nil
}

// owner returns the consumer or the group of a scope, as the object of a note.
func (s scope) owner() string {
	if s.consumer != nil {
		return "consumer/" + s.consumer.title()
	}
	return "consumer_group/" + s.group.Name
}

// addUniformLimits adds the limits that count by something other than the consumer, unless a consumer replaces them.
func (p *planner) addUniformLimits(profiles []*plan) {
	for _, name := range limitingPlugins() {
		isReplaced := map[*action]bool{}
		for _, profile := range profiles {
			for _, a := range profile.routes {
				if p.limitingFor(name, a, profile.members[0]) != p.limitingFor(name, a, nil) {
					isReplaced[a] = true
				}
			}
		}
		for _, a := range p.routes {
			source := p.limitingFor(name, a, nil)
			if source == nil || isReplaced[a] || p.limitings[source].key == tenantKey {
				continue
			}
			p.uniform[routePlugin{a, name}] = true
			if err := p.addLimits(a, source, p.limitings[source]); err != nil {
				p.closeRoute(a, "plugin "+name+": "+err.Error())
			}
		}
	}
}

// ratesOf returns the rates of a profile's consumers on the routes that admit them.
func (p *planner) ratesOf(profile *plan) map[counter]int64 {
	rates := map[counter]int64{}
	c := profile.members[0]
	for _, name := range limitingPlugins() {
		// Routes that reject the consumer count too, so that plans with different routes can share a limit.
		covered := map[*plugin][]*action{}
		isUsed := map[*plugin]bool{}
		for _, a := range p.routes {
			if source := p.limitingFor(name, a, c); source != nil && !p.uniform[routePlugin{a, name}] {
				covered[source] = append(covered[source], a)
			}
		}
		for _, a := range profile.routes {
			source := p.limitingFor(name, a, c)
			if source != nil && !p.uniform[routePlugin{a, name}] && !isUsed[source] {
				isUsed[source] = true
				p.noteRivalGroups(source, c)
				p.addRates(rates, source, covered[source])
			}
		}
	}
	return rates
}

// noteRivalGroups reports a consumer whose groups have several plugins for the same requests.
func (p *planner) noteRivalGroups(source *plugin, c *consumer) {
	for _, g := range c.in {
		rival := source.scope
		rival.group = g
		if source.scope.group != nil && g != source.scope.group && p.plugins.byScope[place{source.Name, rival}] != nil {
			p.note(
				rival.owner(),
				"its %s does not apply to the members that are also in the group %s, whose name comes first",
				source.Name,
				source.scope.group.Name,
			)
		}
	}
}

// addRates adds the windows of a plugin that counts the requests to some routes together.
func (p *planner) addRates(rates map[counter]int64, source *plugin, routes []*action) {
	l := p.limitings[source]
	c := counter{plugin: source.Name, routes: routeSetKey(routes), hidden: l.hidden}
	p.routeSets[c.routes] = routes
	switch {
	case l.by == "credential":
		p.note("plugin/"+source.Name, "limit_by credential: all keys of a consumer share one count")
	case l.key != tenantKey:
		p.note("plugin/"+source.Name, "limit_by %s: where consumers have different limits, each consumer is counted "+
			"separately, but in Kong they share a count", l.by)
		if l.key != "none" {
			c.by = l.key
		}
	}
	for _, w := range l.windows {
		c.period = w.withCount(0)
		rates[c] = min(w.n, cmp.Or(rates[c], w.n))
	}
}

// addPlanLimits adds a limit for each counter. The counters of the most consumers come first.
func (p *planner) addPlanLimits(plans []*plan) {
	users := map[counter]int{}
	for _, plan := range plans {
		for c := range plan.rates {
			users[c] += len(plan.members)
		}
	}
	counters := slices.SortedFunc(maps.Keys(users), func(a, b counter) int {
		return cmp.Or(
			users[b]-users[a],
			cmp.Compare(a.period.of, b.period.of),
			cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)),
		)
	})
	for _, c := range counters {
		p.addPlanLimit(c, plans)
	}
}

func (p *planner) addPlanLimit(c counter, plans []*plan) {
	var routes []*action
	admitted := map[string]bool{} // the plans of these routes
	for _, a := range p.routeSets[c.routes] {
		limited := slices.DeleteFunc(slices.Clone(plans), func(plan *plan) bool {
			return plan.rates[c] == 0 || !slices.Contains(a.to.Plans, plan.name)
		})
		switch {
		case len(limited) == 0:
		case len(a.to.Limits) >= maxLimits:
			for _, plan := range limited {
				p.note(a.object, "%s gets 403: with its rate, the route would need more than %d limits",
					plan.describe(), maxLimits)
				a.to.Plans = slices.DeleteFunc(a.to.Plans, func(name string) bool { return name == plan.name })
			}
		default:
			routes = append(routes, a)
			for _, name := range a.to.Plans {
				admitted[name] = true
			}
		}
	}
	if len(routes) == 0 {
		return
	}
	affected := slices.DeleteFunc(slices.Clone(plans), func(plan *plan) bool { return !admitted[plan.name] })
	limit := planLimit(c, affected)
	limit.Name = p.names.limits.Take(p.nameOfRoutes(routes) + c.period.name())
	if slices.ContainsFunc(affected, func(plan *plan) bool { return plan.rates[c] == 0 }) {
		p.note("limit/"+limit.Name, "the plans that this limit does not apply to have a rate of a billion requests")
	}
	if c.period.of > day && !c.period.isMonth && len(limit.PlanRates) > 0 {
		p.note(
			"limit/"+limit.Name,
			"the rates are rounded to whole requests per day, and the bursts of plan_rates are in "+
				"proportion to them, so a plan's quota can differ from Kong's",
		)
	}
	p.spec.Limits = append(p.spec.Limits, limit)
	for _, a := range routes {
		a.to.Limits = append(a.to.Limits, limit.Name)
	}
}

// planLimit returns a limit without a name. Its base rate is the rate of the first plan, which has the most members.
func planLimit(c counter, plans []*plan) routetable.Limit {
	windowOf := func(p *plan) window { return c.period.withCount(cmp.Or(p.rates[c], unlimited)) }
	base := windowOf(plans[0])
	limit := routetable.Limit{Rate: base.rate(), Burst: base.burst(), Key: []string{tenantKey}}
	if c.by != "" {
		limit.Key = append(limit.Key, c.by)
	}
	if c.hidden {
		limit.XHeaders = new(bool)
	}
	for _, p := range plans {
		if own := windowOf(p); own != base {
			if limit.PlanRates == nil {
				limit.PlanRates = map[string]routetable.Rate{}
			}
			limit.PlanRates[p.name] = *own.rate()
		}
	}
	return limit
}

// nameOfRoutes returns the start of the name of a limit that some routes share.
func (p *planner) nameOfRoutes(routes []*action) string {
	first := routes[0]
	hasOtherService := func(a *action) bool { return a.route.to != first.route.to }
	switch {
	case len(routes) == 1:
		return "route-" + first.title
	case first.route.to != nil && !slices.ContainsFunc(routes, hasOtherService):
		return first.route.to.title()
	}
	return "global"
}
