package kong

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/cmd/internal/objectname"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable/check"
)

// plan is one distinct combination of routes and rates, with the consumers that have it.
type plan struct {
	name    string
	members []*consumer
	routes  []*action         // the routes that admit the members
	rates   map[counter]int64 // the requests that a member may send in the window of each counter
}

// planner groups the consumers with API keys into plans.
type planner struct {
	*importer
	routes []*action // the routes with key-auth

	// uniform has the routes' limits that do not count by consumer, and that no admitted consumer replaces.
	uniform   map[routePlugin]bool
	routeSets map[string][]*action // the routes of each value of counter.routes
}

type routePlugin struct {
	route *action
	name  string
}

// assignPlans gives each tenant a plan, and gives the routes with key-auth their plans and limits.
func (i *importer) assignPlans(actions []*action) error {
	p := &planner{importer: i, uniform: map[routePlugin]bool{}, routeSets: map[string][]*action{}}
	p.routes = slices.DeleteFunc(slices.Clone(actions), func(a *action) bool { return !i.hasPlans(a) })
	profiles := p.profiles()
	p.addUniformLimits(profiles)
	plans := p.merge(profiles)
	if len(plans) > check.MaxList {
		return fmt.Errorf(
			"the consumers have %d different combinations of routes and rates, but a route can list only "+
				"%d plans: give the consumers fewer rates of their own, or import without --tenants",
			len(plans),
			check.MaxList,
		)
	}
	namePlans(plans)
	planOf := map[string]string{} // by tenant
	for _, plan := range plans {
		for _, c := range plan.members {
			planOf[i.tenants[c]] = plan.name
		}
		for _, a := range plan.routes {
			a.to.Plans = append(a.to.Plans, plan.name)
		}
	}
	for n := range i.spec.Tenants {
		i.spec.Tenants[n].Plan = planOf[i.spec.Tenants[n].Name]
	}
	p.addPlanLimits(plans)
	for _, a := range p.routes {
		if len(a.to.Plans) == 0 {
			i.closeRoute(a, "it allows no consumer with an API key")
		}
	}
	return nil
}

// hasPlans reports whether plans decide who may use a route.
func (i *importer) hasPlans(a *action) bool {
	return i.usesPlans && len(a.to.Auth) > 0 && a.keyClaim == ""
}

// profiles returns a plan for each cohort, with its routes but without rates.
func (p *planner) profiles() (all []*plan) {
	for _, members := range p.cohorts {
		profile := &plan{members: slices.Clip(members)}
		for _, a := range p.routes {
			if p.admitsCohort(a, members) {
				profile.routes = append(profile.routes, a)
			}
		}
		all = append(all, profile)
	}
	return all
}

// merge finds the rates of the profiles, and combines the profiles that have the same routes and rates. The plan with
// the most members comes first.
func (p *planner) merge(profiles []*plan) (plans []*plan) {
	known := map[string]*plan{}
	for _, profile := range profiles {
		profile.rates = p.ratesOf(profile)
		key := profile.signature()
		if same := known[key]; same != nil {
			same.members = append(same.members, profile.members...)
			continue
		}
		known[key] = profile
		plans = append(plans, profile)
	}
	slices.SortStableFunc(plans, func(a, b *plan) int { return cmp.Compare(len(b.members), len(a.members)) })
	return plans
}

// signature is equal for plans with the same routes and rates.
func (p *plan) signature() string {
	var rates []string
	for c, n := range p.rates {
		rates = append(rates, fmt.Sprint(c, n))
	}
	slices.Sort(rates)
	return routeSetKey(p.routes) + "\n" + strings.Join(rates, "\n")
}

func routeSetKey(routes []*action) string {
	titles := make([]string, len(routes))
	for n, a := range routes {
		titles[n] = a.title
	}
	return strings.Join(titles, " ")
}

// namePlans names each plan after the groups of its members. Smaller plans with the same groups get a suffix from their
// content, so that a name does not pass to other consumers when the file is imported again.
func namePlans(plans []*plan) {
	names := objectname.Names{}
	for _, p := range plans {
		wanted := cmp.Or(strings.Join(p.commonGroups(), "-"), "default")
		if len(p.routes) == 0 {
			wanted = "no-routes"
		}
		if names[wanted] {
			sum := sha256.Sum256([]byte(p.signature()))
			wanted = fmt.Sprintf("%s-%x", wanted, sum[:3])
		}
		p.name = names.Take(wanted)
	}
}

// commonGroups returns the sorted names of the groups that have all members of the plan.
func (p *plan) commonGroups() []string {
	common := p.members[0].groupNames()
	for _, c := range p.members[1:] {
		own := c.groupNames()
		common = slices.DeleteFunc(common, func(name string) bool { return !slices.Contains(own, name) })
	}
	return common
}

// aclNames returns the sorted names of the consumer's ACL groups.
func (c *consumer) aclNames() (names []string) {
	for _, g := range c.ACLs {
		names = append(names, g.Group)
	}
	slices.Sort(names)
	return names
}

// groupNames returns the sorted names of the consumer's ACL groups and consumer groups.
func (c *consumer) groupNames() []string {
	names := map[string]bool{}
	for _, name := range c.aclNames() {
		names[name] = true
	}
	for _, g := range c.in {
		names[g.Name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// describe names the members of a plan in a note.
func (p *plan) describe() string {
	return "plan " + p.name + " (consumer " + prose.ListOf([]string{p.members[0].title()}, len(p.members)) + ")"
}
