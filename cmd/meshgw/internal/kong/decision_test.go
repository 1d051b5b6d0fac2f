package kong_test

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/kong"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// A second, simple implementation of Kong's rules to compare the import with: which route a
// request gets, which plugins run, and whether the client is accepted. It shares no code
// with the importer.

type object = map[string]any

// request is sent to both gateways.
type request struct{ method, host, path, version, key, client string }

// kongFile is a Kong file as data, before it is written in one of the forms that Kong
// accepts.
type kongFile struct {
	old       bool
	services  []object
	routes    []object // "service" is an index of services
	consumers []object
	plugins   []object // "route", "service" and "consumer" are indexes
}

// outcome is the result of a request in Kong: the service that it reaches, or none.
type outcome struct {
	service int
	path    string
	in      bool
}

// decide returns the possible results in Kong. There are several if Kong does not define
// which route gets the request.
func (f *kongFile) decide(r request) (all []outcome) {
	best := []int(nil)
	for n, route := range f.routes {
		for _, path := range pathsOf(route) {
			if !f.fits(route, path, r) {
				continue
			}
			rank := f.rank(route, path)
			switch order := slices.Compare(rank, best); {
			case order > 0:
				best, all = rank, nil
				fallthrough
			case order == 0:
				all = append(all, f.run(n, path, r))
			}
		}
	}
	return all
}

func pathsOf(route object) []string {
	if paths, ok := route["paths"].([]string); ok {
		return paths
	}
	return []string{""}
}

func isPattern(path string) bool { return strings.ContainsAny(path, `~\(`) }

func (f *kongFile) fits(route object, path string, r request) bool {
	if hosts, ok := route["hosts"].([]string); ok && !slices.ContainsFunc(hosts, func(h string) bool {
		return h == r.host || (strings.HasPrefix(h, "*") && strings.HasSuffix(r.host, h[1:])) || (strings.HasSuffix(h, "*") && strings.HasPrefix(r.host, h[:len(h)-1]))
	}) {
		return false
	}
	if methods, ok := route["methods"].([]string); ok && !slices.Contains(methods, r.method) {
		return false
	}
	if headers, ok := route["headers"].(map[string][]string); ok && !slices.ContainsFunc(headers["x-version"], func(v string) bool { return strings.EqualFold(v, r.version) }) {
		return false
	}
	if isPattern(path) {
		return regexp.MustCompile("^(?:" + strings.TrimPrefix(path, "~") + ")").MatchString(r.path)
	}
	if path != "" && path[0] != '/' {
		path = "/" + path // Kong rejects it; whom the route turns away must not get in by another
	}
	return strings.HasPrefix(r.path, path)
}

// rank is the priority of a route. The number of kinds of conditions comes first.
func (f *kongFile) rank(route object, path string) []int {
	kinds, which := 0, 0
	for _, kind := range []string{"hosts", "headers", "paths", "methods"} {
		which *= 2
		if _, there := route[kind]; there {
			kinds, which = kinds+1, which+1
		}
	}
	if !f.old {
		which = 0
	}
	plain := 0
	if hosts, ok := route["hosts"].([]string); ok && !strings.Contains(strings.Join(hosts, ""), "*") {
		plain = 1
	}
	headers, _ := route["headers"].(map[string][]string)
	if isPattern(path) {
		priority, _ := route["regex_priority"].(int)
		return []int{kinds, which, plain, len(headers), 1, priority, 0}
	}
	return []int{kinds, which, plain, len(headers), 0, 0, len(path)}
}

// run applies the plugins of a route.
func (f *kongFile) run(n int, path string, r request) outcome {
	route := f.routes[n]
	service := route["service"].(int)
	consumer := -1
	if p := f.pluginFor("key-auth", n, service, -1); p != nil {
		for c, who := range f.consumers {
			if who["key"] == r.key {
				consumer = c
			}
		}
		if consumer < 0 {
			return outcome{}
		}
	}
	if p := f.pluginFor("jwt", n, service, -1); p != nil {
		return outcome{} // no client has a token here
	}
	if p := f.pluginFor("ip-restriction", n, service, consumer); p != nil {
		config := p["config"].(object)
		in := func(list string) bool {
			networks, _ := config[list].([]string)
			return slices.ContainsFunc(networks, func(n string) bool { return netip.MustParsePrefix(n).Contains(netip.MustParseAddr(r.client)) })
		}
		if _, allows := config["allow"]; in("deny") || (allows && !in("allow")) {
			return outcome{}
		}
	}
	if p := f.pluginFor("acl", n, service, -1); p != nil {
		config := p["config"].(object)
		if consumer < 0 {
			return outcome{}
		}
		group := f.consumers[consumer]["group"].(string)
		if allow, there := config["allow"].([]string); there && !slices.Contains(allow, group) {
			return outcome{}
		}
		if deny, _ := config["deny"].([]string); slices.Contains(deny, group) {
			return outcome{}
		}
	}
	if f.pluginFor("request-termination", n, service, consumer) != nil {
		return outcome{}
	}
	return outcome{service, f.sentOn(route, service, path, r.path), true}
}

// pluginFor returns the plugin that applies: the enabled one with the narrowest scope.
func (f *kongFile) pluginFor(name string, route, service, consumer int) (found object) {
	best := -1
	for _, p := range f.plugins {
		if p["name"] != name || p["enabled"] == false {
			continue
		}
		at, fits := 0, true
		for _, part := range []struct {
			field  string
			is     int
			weight int
		}{{"route", route, 2}, {"service", service, 1}, {"consumer", consumer, 0}} {
			if want, there := p[part.field]; there {
				fits = fits && want == part.is
				at += 1 << part.weight
			}
		}
		// first with a consumer, then route and service, route, service
		_, hasConsumer := p["consumer"]
		order := map[int]int{0: 0, 2: 1, 4: 2, 6: 4}[at]
		if hasConsumer {
			order = map[int]int{1: 3, 3: 5, 5: 6, 7: 7}[at]
		}
		if fits && order > best {
			best, found = order, p
		}
	}
	return found
}

// sentOn returns the path that the service gets.
func (f *kongFile) sentOn(route object, service int, path, asked string) string {
	base, _ := f.services[service]["path"].(string)
	rest := asked
	if route["strip_path"] != false {
		taken := len(path)
		if isPattern(path) {
			taken = len(regexp.MustCompile("^(?:" + strings.TrimPrefix(path, "~") + ")").FindString(asked))
		}
		rest = asked[taken:]
	}
	slash := strings.HasSuffix(base, "/")
	base = strings.TrimSuffix(base, "/")
	switch {
	case base == "" && rest == "":
		return "/"
	case asked == "/" && slash:
		return base + "/"
	case asked == "/" && base != "":
		return base
	case rest == "" && strings.HasSuffix(asked, "/"):
		return base + "/"
	case rest == "" || rest[0] == '/':
		return base + rest
	}
	return base + "/" + rest
}

// write returns the file in one of the usual forms: nested or flat, with names or IDs.
func (f *kongFile) write(t *rapid.T) []byte {
	doc := object{"_format_version": "3.0"}
	if f.old {
		doc["_format_version"] = "2.1"
	}
	named := map[string][]object{"service": nil, "route": nil, "consumer": nil}
	for kind, all := range map[string][]object{"service": f.services, "route": f.routes, "consumer": f.consumers} {
		for n, from := range all {
			o := maps.Clone(from)
			name := map[string]string{"consumer": "username"}[kind]
			if name == "" {
				name = "name"
			}
			o[name], o["id"] = fmt.Sprintf("%s%d", kind, n), fmt.Sprintf("00000000-0000-4000-8000-%s%04d", map[string]string{"service": "00000001", "route": "00000002", "consumer": "00000003"}[kind], n)
			named[kind] = append(named[kind], o)
		}
	}
	reference := func(kind string, n int) any {
		o := named[kind][n]
		name := o["name"]
		if kind == "consumer" {
			name = o["username"]
		}
		return rapid.SampledFrom([]any{name, o["id"], object{"id": o["id"]}, object{"name": name}}).Draw(t, "reference")
	}
	nest := func(in object, list string, o object) { in[list] = append(in[list].([]object), o) }
	for _, all := range named {
		for _, o := range all {
			o["plugins"] = []object{}
		}
	}
	doc["plugins"], doc["routes"], doc["keyauth_credentials"], doc["acls"] = []object{}, []object{}, []object{}, []object{}
	for _, p := range f.plugins {
		p = maps.Clone(p)
		owner := ""
		for _, kind := range []string{"route", "service", "consumer"} {
			if n, there := p[kind].(int); there {
				p[kind] = reference(kind, n)
				if owner == "" && rapid.Bool().Draw(t, "nested") {
					delete(p, kind)
					owner = kind
					nest(named[kind][n], "plugins", p)
				}
			}
		}
		if config, there := p["config"]; there && rapid.Bool().Draw(t, "shared") {
			shared, _ := doc["_plugin_configs"].(object)
			if shared == nil {
				shared = object{}
			}
			name := fmt.Sprintf("shared%d", len(shared))
			shared[name] = config
			doc["_plugin_configs"], p["_config"] = shared, name
			delete(p, "config")
		}
		if owner == "" {
			nest(doc, "plugins", p)
		}
	}
	return f.rest(t, doc, named, reference, nest)
}

func (f *kongFile) rest(t *rapid.T, doc object, named map[string][]object, reference func(string, int) any, nest func(object, string, object)) []byte {
	for _, s := range named["service"] {
		s["routes"] = []object{}
	}
	for n, r := range named["route"] {
		service := f.routes[n]["service"].(int)
		r["service"] = reference("service", service)
		if rapid.Bool().Draw(t, "nested") {
			delete(r, "service")
			nest(named["service"][service], "routes", r)
		} else {
			nest(doc, "routes", r)
		}
	}
	for n, c := range named["consumer"] {
		key, group := object{"key": c["key"]}, object{"group": c["group"]}
		delete(c, "key")
		delete(c, "group")
		if rapid.Bool().Draw(t, "nested") {
			c["keyauth_credentials"], c["acls"] = []object{key}, []object{group}
			continue
		}
		key["consumer"], group["consumer"] = reference("consumer", n), reference("consumer", n)
		nest(doc, "keyauth_credentials", key)
		nest(doc, "acls", group)
	}
	doc["services"], doc["consumers"] = named["service"], named["consumer"]
	text, err := yaml.Marshal(doc)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// ours returns the result of a request in meshgw.
func ours(table *routetable.Table, r request) (o outcome, route string) {
	hit, found := table.Match(&routetable.Request{Listener: "http", Method: []byte(r.method), Host: []byte(r.host), Path: []byte(r.path), Fields: fields{r}})
	if !found {
		return outcome{}, ""
	}
	rule := hit.Rule
	client := netip.MustParseAddr(r.client)
	in := func(networks []netip.Prefix) bool {
		return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(client) })
	}
	switch {
	case rule.Broken != "" || rule.Respond != nil || rule.Redirect != nil || in(rule.Deny) || (len(rule.Allow) > 0 && !in(rule.Allow)):
		return outcome{}, rule.Name
	case len(rule.Auth) > 0:
		tenant := table.TenantByAPIKey(hash(r.key))
		if tenant == nil || (len(rule.Tenants) > 0 && !slices.Contains(rule.Tenants, tenant.Name)) {
			return outcome{}, rule.Name
		}
	}
	up := rule.Targets[0].Upstream
	service := int(up.Endpoints[0].HostPort[len("10.0.0.")] - '0')
	return outcome{service, up.Endpoints[0].BasePath + string(rule.RewritePath(nil, []byte(r.path), hit.Prefix)), true}, rule.Name
}

func TestNobodyIsLetInWhomKongTurnsAway(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := drawFile(t)
		doc := f.write(t)
		spec, notes, err := kong.Import(doc, kong.Options{})
		if err != nil {
			t.Fatalf("%v\n%s", err, doc)
		}
		if mistakes := routetable.Validate(spec).Err(); mistakes != nil {
			t.Fatalf("not valid: %v\n%s", mistakes, doc)
		}
		table, _ := routetable.Compile(spec)
		for range 40 {
			r := drawRequest(t)
			got, route := ours(table, r)
			wanted := f.decide(r)
			if !got.in {
				continue
			}
			if slices.ContainsFunc(wanted, func(o outcome) bool { return !o.in }) {
				text, _ := routefile.EncodeYAML(spec)
				t.Fatalf("%+v is let in by %s, and Kong may turn it away: %+v\n%s\n%s\n%v", r, route, wanted, doc, text, notes)
			}
		}
	})
}

// If there is no note about its routes, a request must reach the same service with the same
// path.
func TestRequestsGoWhereKongSendsThem(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := drawFile(t)
		f.plugins = nil
		doc := f.write(t)
		spec, notes, err := kong.Import(doc, kong.Options{})
		if err != nil {
			t.Fatalf("%v\n%s", err, doc)
		}
		if slices.ContainsFunc(notes, func(n kong.Note) bool { return strings.HasPrefix(n.Object, "route/") }) {
			t.Skip("told")
		}
		table, _ := routetable.Compile(spec)
		for range 40 {
			r := drawRequest(t)
			if f.isAtBorder(r.path) {
				continue
			}
			got, route := ours(table, r)
			wanted := f.decide(r)
			if (len(wanted) == 0 && !got.in) || slices.Contains(wanted, got) {
				continue
			}
			text, _ := routefile.EncodeYAML(spec)
			t.Fatalf("%+v goes to %+v by %s, in Kong to %+v\n%s\n%s\n%v", r, got, route, wanted, doc, text, notes)
		}
	})
}

// isAtBorder reports whether a prefix in the file ends within a segment of path, or differs
// only in a trailing slash. There meshgw differs by design, because its prefixes match
// whole segments.
func (f *kongFile) isAtBorder(path string) bool {
	return slices.ContainsFunc(f.routes, func(route object) bool {
		return slices.ContainsFunc(pathsOf(route), func(p string) bool {
			rest, longer := strings.CutPrefix(path, p)
			return p == path+"/" || (longer && p != "" && !strings.HasSuffix(p, "/") && rest != "" && rest[0] != '/')
		})
	})
}
