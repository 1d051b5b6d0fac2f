package combinations

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// guardedPath is the path of the route under test. Its punctuation has a second spelling as percent-escapes.
const guardedPath = "/R&D:x@y"

// The defaults of the route and of its upstreams. Breakers, outlier detection and retries are off, so that a probe
// does not depend on the probes before it.
const (
	baseRoute    = `{name: $ID, hosts: [$HOST], match: [{path_prefix: "$PATH"}], upstream: $UPSTREAM}`
	baseUpstream = `{name: "", endpoints: [{url: "$APP1", region: eu}, {url: "$APP2", region: eu}, {url: "$APP3", region: eu}],
		circuit_breaker: {enabled: false}, outlier: {max_ejected_percent: 0}, retries: {attempts: 1, budget_percent: 100}}`
	// The neighbour leads to the same application without any guard.
	neighbourRoute = `{name: $ID.open, hosts: [$HOST], upstream: open, response_headers: {set: {x-neighbour: "yes"}}}`
)

// object is a block of a route file.
type object = map[string]any

// combination is a route that uses several entries.
type combination struct {
	entries    []*entry
	satisfyAll bool
	leftOut    bool // the route lacks what the entries add, so their effects must be missing

	id        string // the name of the route, which is unique in a run
	route     object
	routes    []object // route, its neighbour and the further routes of the entries
	upstreams []object
	logins    map[string]map[string]string // the cookies of each user
}

func (c *combination) String() string {
	var names []string
	for _, e := range c.entries {
		names = append(names, e.Name)
	}
	if c.satisfyAll {
		return strings.Join(names, " + ") + " (satisfy: all)"
	}
	if len(names) == 0 {
		return "a plain route"
	}
	return strings.Join(names, " + ")
}

// subdomain is what the wildcard matches if an entry asks for one.
const subdomain = "www"

func (c *combination) host() string {
	if slices.ContainsFunc(c.entries, func(e *entry) bool { return e.Wildcard }) {
		return subdomain + "." + c.id + ".test"
	}
	return c.id + ".test"
}

func (c *combination) routeName() string { return fmt.Sprint(c.route["name"]) }

// has reports whether the route has a key.
func (c *combination) has(key string) bool { return c.route[key] != nil }

func (c *combination) isProxied() bool {
	return c.has("upstream") || c.has("split") || c.has("by_model")
}

func (c *combination) uses(name string) bool {
	return slices.ContainsFunc(c.entries, func(e *entry) bool { return e.Name == name })
}

// guards returns the entries that reject strangers.
func (c *combination) guards() []*entry {
	return slices.DeleteFunc(slices.Clone(c.entries), func(e *entry) bool { return e.Stranger == nil })
}

func (e *entry) isAuth() bool { return strings.Contains(e.Route, "auth: [") }

// variants returns the combinations of some entries. Several authentication methods also run in the opposite order,
// and with satisfy: all.
func variants(entries ...*entry) []*combination {
	methods := slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return !e.isAuth() })
	if len(methods) < 2 {
		return []*combination{{entries: entries}}
	}
	reversed := slices.Clone(entries)
	slices.Reverse(reversed)
	all := []*combination{{entries: entries}, {entries: reversed}, {entries: entries, satisfyAll: true}, {entries: reversed, satisfyAll: true}}
	return slices.DeleteFunc(all, (*combination).defeatsTenantClaim)
}

var errConflict = errors.New("the entries configure the same thing in different ways")

// build merges the entries into routes and upstreams. variables has the names and values of the services' variables.
func (c *combination) build(id string, variables []string) error {
	c.id = id
	c.logins = map[string]map[string]string{}
	own := []string{"$ID", id, "$HOST", c.host(), "$PATH", guardedPath, "$UPSTREAM2", id + ".b", "$UPSTREAM", id + ".a"}
	expand := strings.NewReplacer(slices.Concat(own, variables)...).Replace
	c.route = object{}
	c.routes = []object{c.route, parse(expand(neighbourRoute))}
	upstream := object{}
	provided := map[string]bool{}
	for _, e := range c.entries {
		if e.Others != "" && (!c.leftOut || e.Route != "") { // without a Route, the further route is what is left out
			other := parse(expand(e.Others))
			addDefaults(other, object{"name": id + "." + e.Name, "hosts": []string{c.host()}})
			c.routes = append(c.routes, other)
		}
		if c.leftOut {
			continue
		}
		if e.OtherUpstream != "" {
			c.upstreams = append(c.upstreams, parse(expand(e.OtherUpstream)))
		}
		if (e.Provides != "" && provided[e.Provides]) || slices.ContainsFunc(e.Excludes, c.uses) {
			return errConflict
		}
		provided[e.Provides] = true
		if err := errors.Join(merge(c.route, parse(expand(e.Route))), merge(upstream, parse(expand(e.Upstream)))); err != nil {
			return err
		}
	}
	if c.satisfyAll {
		c.route["satisfy"] = "all"
	}
	base := parse(expand(baseRoute))
	if slices.ContainsFunc([]string{"split", "respond", "redirect", "files", "gather", "by_model"}, c.has) {
		delete(base, "upstream")
	}
	addDefaults(c.route, base)
	if !c.isProxied() && len(upstream) > 0 {
		return errConflict // the route does not use the upstream
	}
	addDefaults(upstream, parse(expand(baseUpstream)))
	c.addUpstreams(upstream)
	c.useWildcard()
	c.giveToTeam()
	return nil
}

// giveToTeam gives the routes and upstreams of the combination to a team with its id, if the route has the key team.
func (c *combination) giveToTeam() {
	if !c.has("team") {
		return
	}
	c.route["name"] = c.id + ".route"
	for _, o := range slices.Concat(c.routes, c.upstreams) {
		if strings.HasPrefix(fmt.Sprint(o["name"]), c.id+".") {
			o["team"] = c.id
		}
	}
}

// team returns the declaration of the combination's team, whose area is the whole host. It may use the shared objects.
func (c *combination) team(shared []string) object {
	return object{
		"name":      c.id,
		"areas":     []object{{"hosts": []string{c.id + ".test", "*." + c.id + ".test"}}},
		"addresses": []string{"127.0.0.0/8", "localhost"},
		"uses":      shared,
	}
}

// useWildcard makes the routes match the subdomain of their host by a wildcard, if the host has one.
func (c *combination) useWildcard() {
	domain, hasSubdomain := strings.CutPrefix(c.host(), subdomain+".")
	for _, route := range c.routes {
		if hasSubdomain && fmt.Sprint(route["hosts"]) == "["+c.host()+"]" {
			route["hosts"] = []string{"*." + domain}
		}
	}
}

// addUpstreams adds a copy of upstream for each name that the route refers to.
func (c *combination) addUpstreams(upstream object) {
	for _, name := range []string{c.id + ".a", c.id + ".b"} {
		if strings.Contains(fmt.Sprint(c.route), name) {
			named := maps.Clone(upstream)
			named["name"] = name
			c.upstreams = append(c.upstreams, named)
		}
	}
}

// parse parses a fragment of the catalogue.
func parse(text string) object {
	o := object{}
	if text == "" {
		return o
	}
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(text, "\t", " ")), &o); err != nil {
		panic(fmt.Sprintf("%s: %v", text, err))
	}
	return o
}

func addDefaults(to, defaults object) {
	for key, value := range defaults {
		if to[key] == nil {
			to[key] = value
		}
	}
}

// merge adds the keys of from to to. Only the lists auth, limits and remove are joined.
func merge(to, from object) error {
	for key, value := range from {
		block, isBlock := value.(object)
		switch {
		case to[key] == nil:
			to[key] = value
		case key == "auth" && hasSameMethod(to[key].([]any), value.([]any)):
			return errConflict
		case key == "auth", key == "limits", key == "remove":
			to[key] = slices.Concat(to[key].([]any), value.([]any))
		case isBlock:
			if err := merge(to[key].(object), block); err != nil {
				return err
			}
		case !reflect.DeepEqual(to[key], value):
			return errConflict
		}
	}
	return nil
}

func hasSameMethod(first, second []any) bool {
	for name := range second[0].(object) {
		if slices.ContainsFunc(first, func(method any) bool { return method.(object)[name] != nil }) {
			return true
		}
	}
	return false
}
