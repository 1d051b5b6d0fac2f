package routes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// ListRoutes implements admin.Routes.
func (r *Routes) ListRoutes() []api.RouteSummary { return r.listRoutes("") }

// listRoutes lists the routes of a team, or all routes if team is empty.
func (r *Routes) listRoutes(team string) []api.RouteSummary {
	all := []api.RouteSummary{}
	for _, rule := range r.store.Table().CompiledRoutes() {
		route := rule.Spec
		if team != "" && route.Team != team {
			continue
		}
		s := api.RouteSummary{
			Name:       route.Name,
			Hosts:      append([]string{}, route.Hosts...),
			Match:      []string{},
			Action:     actionText(rule),
			Auth:       []string{},
			Limits:     append([]string{}, route.Limits...),
			Source:     r.store.ProgramOf(route.ID()),
			Team:       route.Team,
			Conditions: []string{},
		}
		for i := range route.Match {
			s.Match = append(s.Match, matchText(&route.Match[i], shortPathText))
			s.Conditions = append(s.Conditions, matchText(&route.Match[i], filePathText))
		}
		if rule.TCP {
			s.Match = append(s.Match, connectionText(rule))
			s.Conditions = append(s.Conditions, connectionText(rule))
		}
		if route.Allow != nil {
			s.Allow = slices.Clone(route.Allow.CIDRs)
		}
		if route.Deny != nil {
			s.Deny = slices.Clone(route.Deny.CIDRs)
		}
		for i := range route.Auth {
			s.Auth = append(s.Auth, route.Auth[i].Method())
		}
		all = append(all, s)
	}
	return all
}

// connectionText describes the connections that a TCP route gets.
func connectionText(rule *routetable.CompiledRoute) string {
	text := "TCP"
	if rule.Passthrough {
		text = "TLS passthrough"
	}
	if listeners := rule.Spec.Listeners; len(listeners) > 0 {
		text += " at " + strings.Join(listeners, ", ")
	}
	return text
}

// matchText describes a match. It names headers, query parameters and cookies without their values, which may be secret.
func matchText(m *routetable.Match, pathText func(routetable.Paths) string) string {
	paths := []string{pathText(routetable.Paths{Path: m.Path, PathPrefix: m.PathPrefix, PathRegex: m.PathRegex})}
	for _, excluded := range m.Exclude {
		paths = append(paths, pathText(excluded))
	}
	text := strings.TrimSpace(strings.Join(m.Methods, "|") + " " + strings.Join(paths, " except "))
	var names []string
	for _, condition := range slices.Concat(m.Headers, m.Query, m.Cookies) {
		names = append(names, condition.Name)
	}
	if len(names) > 0 {
		text += " with " + strings.Join(names, " and ")
	}
	if m.ClientIP != nil {
		text += " from " + strings.Join(m.ClientIP.CIDRs, " or ")
	}
	return text
}

// filePathText returns a path with its key, as a route file has it.
func filePathText(p routetable.Paths) string {
	switch {
	case p.PathRegex != "":
		return "path_regex: " + p.PathRegex
	case p.Path != "":
		return "path: " + p.Path
	}
	return "path_prefix: " + cmp.Or(p.PathPrefix, "/")
}

// shortPathText returns a path in the notation of api.RouteSummary.Match.
func shortPathText(p routetable.Paths) string {
	if p.PathRegex != "" {
		return "~" + p.PathRegex
	}
	return cmp.Or(p.Path, strings.TrimSuffix(p.PathPrefix, "/")+"/*")
}

func actionText(rule *routetable.CompiledRoute) string {
	if files := rule.Spec.Files; files != nil && files.PassMissing {
		return "files, then " + lastActionText(rule)
	}
	return lastActionText(rule)
}

func lastActionText(rule *routetable.CompiledRoute) string {
	var parts []string
	if len(rule.Spec.CellUpstreams) > 0 {
		parts = append(parts, "by cell")
	}
	if len(rule.Spec.PlanUpstreams) > 0 {
		parts = append(parts, "by plan")
	}
	if text := commonActionText(rule); text != "" {
		parts = append(parts, text)
	}
	return strings.Join(parts, ", else ")
}

// commonActionText describes the action for the tenants that have no upstream of their own. It may be empty.
func commonActionText(rule *routetable.CompiledRoute) string {
	switch route := rule.Spec; {
	case route.Upstream != "":
		return "upstream " + route.Upstream
	case rule.RoutesByModel():
		return "by model " + upstreamsOf(rule.Targets)
	case len(route.Split) > 0:
		var targets []string
		for _, s := range route.Split {
			targets = append(targets, cmp.Or(s.Upstream, "(response)"))
		}
		return "split " + strings.Join(targets, ", ")
	case rule.Redirect != nil:
		return fmt.Sprint("redirect ", rule.Redirect.Status)
	case rule.Respond != nil:
		return fmt.Sprint("respond ", rule.Respond.Status)
	case route.RateLimits:
		return "rate_limits"
	case len(route.Gather) > 0:
		return "gather"
	default:
		return route.FeatureAction()
	}
}
