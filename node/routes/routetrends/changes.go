package routetrends

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// maxChanges is the number of a route's latest changes that can be blamed.
const maxChanges = 5

// change is a recent version of the route table.
type change struct {
	version      string
	since        time.Time
	actions      map[routetable.ID]string // as in replica.Change
	editsTenants bool                     // it changes or deletes a tenant
	editsAccess  bool                     // it changes the access rules, which apply to all routes
	edits        func() edits             // the first call is costly
	blocked      func() trend.Blocked     // the clients that are denied since, on any route; the first call is costly
}

// recentChanges returns the versions that this node began to serve within trend.ChangeWindow, newest first. The first
// version is left out, because there would be no routes without it.
func (r Reporter) recentChanges(now time.Time) (all []*change) {
	if now.Sub(r.ServedSince(r.Table.Version())) > trend.ChangeWindow {
		return nil
	}
	history := r.Store.Outline()
	var since, madeAt time.Time
	for _, rev := range history[:max(0, len(history)-1)] {
		own := r.ServedSince(rev.Stamp.Version)
		cameWithNewer := madeAt.Sub(rev.At).Abs() < time.Minute // the node has skipped this version
		if !own.IsZero() || !cameWithNewer {
			since = own
			madeAt = rev.At
		}
		if now.Sub(since) <= trend.ChangeWindow {
			all = append(all, r.changeOf(rev, since))
		}
	}
	return all
}

func (r Reporter) changeOf(rev replica.Revision, since time.Time) *change {
	c := &change{version: rev.Stamp.String(), since: since, actions: map[routetable.ID]string{}}
	c.edits = sync.OnceValue(func() edits { return editsOf(r.Store, rev.Stamp) })
	c.blocked = sync.OnceValue(func() trend.Blocked { return r.countBlocked("", since) })
	for _, object := range rev.Changes {
		c.actions[routetable.ID{Kind: object.Kind, Name: object.Name}] = object.Action
		if object.Kind == routetable.KindTenant && object.Action != "added" {
			c.editsTenants = true
		}
		if object.Kind == routetable.KindAccess {
			c.editsAccess = true
		}
	}
	return c
}

// edits says what a version changes inside of the routes and the access rules.
type edits struct {
	routes      map[string]replica.Change
	accessDeny  bool
	accessAllow bool
}

// routeEdit says which parts of a route a version changes.
type routeEdit struct {
	auth, match bool
	onlyDeny    bool // the deny list changes, and no other rule about who may use the route
	former      scope
}

// editsOf returns the edits of a version. It compares only the access rules, because a version may change thousands of
// routes, of which few are of interest.
func editsOf(store *replica.Store, version crdt.Stamp) edits {
	rev, _ := store.Show(version) // a version that has just left the history has no changes
	all := edits{routes: map[string]replica.Change{}}
	for _, c := range rev.Changes {
		switch c.Kind {
		case routetable.KindRoute:
			all.routes[c.Name] = c
		case routetable.KindAccess:
			differs := compareKeys(c)
			all.accessDeny = all.accessDeny || differs("deny")
			all.accessAllow = all.accessAllow || differs("allow")
		}
	}
	return all
}

// route compares a route with its previous content. The result is zero if the version does not change the route.
func (e edits) route(name string) routeEdit {
	c, isChanged := e.routes[name]
	if !isChanged {
		return routeEdit{}
	}
	differs := compareKeys(c)
	var former scope
	_ = json.Unmarshal(c.Before, &former) // a route that did not exist has no scope
	return routeEdit{
		former:   former,
		auth:     differs("auth"),
		match:    c.After == nil || differs("match", "hosts", "listeners"),
		onlyDeny: differs("deny") && !differs("allow", "auth", "tenants", "plans"),
	}
}

// compareKeys returns a function that reports whether c changes any of the given keys of its object.
func compareKeys(c replica.Change) func(keys ...string) bool {
	var before, after map[string]json.RawMessage
	_ = json.Unmarshal(c.Before, &before) // an object that does not exist has no keys
	_ = json.Unmarshal(c.After, &after)
	return func(keys ...string) bool {
		return slices.ContainsFunc(keys, func(key string) bool { return !bytes.Equal(before[key], after[key]) })
	}
}

// fallbacks returns the routes that can get the requests which a route no longer matches since c.
func (c *change) fallbacks(table *routetable.Table, route string) []string {
	action := c.actions[routetable.ID{Kind: routetable.KindRoute, Name: route}]
	if action == "" {
		return nil
	}
	edit := c.edits().route(route)
	if !edit.match {
		return nil
	}
	return fallbacks(table, route, edit.former)
}

// changesOf returns the changes that concern a route.
func changesOf(route string, table *routetable.Table, changes []*change) (all []trend.Change) {
	rule := table.CompiledRoute(route) // nil if the route does not exist any more
	for _, c := range changes {
		action := c.actions[routetable.ID{Kind: routetable.KindRoute, Name: route}]
		switch {
		case len(all) == maxChanges:
			return all
		case action != "" || c.affects(rule):
			all = append(all, trend.Change{
				Version:   c.version,
				Since:     c.since,
				Deletes:   action == "deleted",
				Fallbacks: func() []string { return c.fallbacks(table, route) },
			})
		case c.editsTenants && rule != nil && len(rule.Auth)+len(rule.Tenants) > 0:
			all = append(all, trend.Change{Version: c.version, Since: c.since, OnlyTenants: true})
		}
	}
	return all
}

// affects reports whether c edits the access rules, or an object that rule uses. rule may be nil.
func (c *change) affects(rule *routetable.CompiledRoute) bool {
	return rule != nil && (c.editsAccess || c.editsPartOf(rule))
}

// editsPartOf reports whether c changes an upstream or a limit that a route uses.
func (c *change) editsPartOf(rule *routetable.CompiledRoute) bool {
	edits := func(kind, name string) bool { return c.actions[routetable.ID{Kind: kind, Name: name}] != "" }
	editsUpstream := func(t routetable.Target) bool { return edits(routetable.KindUpstream, t.Upstream.Name) }
	editsLimit := func(l *routetable.CompiledLimit) bool { return edits(routetable.KindLimit, l.Name) }
	return slices.ContainsFunc(rule.Targets, editsUpstream) || slices.ContainsFunc(rule.Limits, editsLimit)
}
