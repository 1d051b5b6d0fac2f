package kong

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/cmd/internal/objectname"
	"github.com/meshgw/meshgw/routetable"
)

// Options change what Import makes of a file.
type Options struct {
	// Plans makes routes and limits refer only to plans, never to tenants. Each tenant of the result has only a name,
	// a plan and API keys, so the tenants can be stored outside the route table.
	Plans bool

	// QueryKeys makes routes accept API keys in the query wherever Kong does.
	QueryKeys bool
}

// Import converts a declarative file. If it cannot be read, the error is a routetable.Problems
// without the name of the file. The notes list everything that was not converted or
// behaves differently, first what closes routes. All objects of the result are valid.
func Import(doc []byte, o Options) (*routetable.Spec, []Note, error) {
	d, err := read(doc)
	if err != nil {
		return nil, nil, err
	}
	d.resolve()
	i := newImporter(d)
	i.usesPlans = o.Plans
	i.usesQueryKeys = o.QueryKeys
	i.findUnknown()
	i.checkUnresolved()
	i.noteUnusedOverrides()
	i.consumers()
	i.cohorts = i.findCohorts()
	if len(i.keyHolders) == 0 {
		i.usesPlans = false // there would be no plan to carry the limits of the routes
	}
	rules, err := i.allRules()
	if err != nil {
		return nil, nil, err
	}
	i.findUnused()
	rules, err = i.inKongsOrder(rules)
	if err != nil {
		return nil, nil, fmt.Errorf("import Kong file: %w", err)
	}
	i.write(rules)
	i.closeInvalid()
	i.acceptWholePathPatterns()
	i.acceptOpenGuards()
	return i.spec, sorted(i.notes), nil
}

// allRules converts the routes that Kong serves.
func (i *importer) allRules() (rules []*rule, err error) {
	var awaitingPlans []*action
	for _, r := range i.doc.Routes {
		switch {
		case !i.isServed(r):
		case i.usesPlans:
			awaitingPlans = append(awaitingPlans, i.action(r))
		default:
			rules = append(rules, i.rules(i.action(r))...)
		}
	}
	if !i.usesPlans {
		return rules, nil
	}
	if err := i.assignPlans(awaitingPlans); err != nil {
		return nil, err
	}
	for _, a := range awaitingPlans {
		rules = append(rules, i.rules(a)...)
	}
	return rules, nil
}

// importer holds the state of one import. It has many methods: one for each kind of object and
// plugin.
type importer struct {
	report
	doc     *document
	plugins *plugins
	kinds   map[string]kind // by name of the plugin
	spec    *routetable.Spec

	usesQueryKeys bool // see Options.QueryKeys

	usesPlans bool                  // see Options.Plans
	limitings map[*plugin]*limiting // the converted rate limiting plugins of routes with plans

	closeAllReasons []string                         // reasons to close all routes
	keyHolders      []*consumer                      // consumers with at least one API key
	lacksKeys       bool                             // some keys are not in the file
	tenants         map[*consumer]string             // name of the tenant of each consumer
	tenantLimits    map[*consumer]*plugin            // the plugin that set the limits of a tenant
	cohorts         []cohort                         // of keyHolders
	allows          map[*plugin]func(*consumer) bool // whether an acl plugin allows a consumer
	balancers       map[string]*upstream             // Kong upstreams by name
	endpoints       map[*service]locateResult
	limits          map[limitKey]string
	names           struct{ routes, upstreams, limits, tenants objectname.Names }
}

func newImporter(d *document) *importer {
	i := &importer{
		doc:          d,
		plugins:      d.plugins(),
		kinds:        kinds(),
		spec:         &routetable.Spec{},
		limitings:    map[*plugin]*limiting{},
		tenants:      map[*consumer]string{},
		tenantLimits: map[*consumer]*plugin{},
		allows:       map[*plugin]func(*consumer) bool{},
		balancers:    map[string]*upstream{},
		endpoints:    map[*service]locateResult{},
		limits:       map[limitKey]string{},
	}
	for _, u := range d.Upstreams {
		put(i.balancers, u, "", u.Name)
	}
	i.names.routes = objectname.Names{}
	i.names.upstreams = objectname.Names{}
	i.names.limits = objectname.Names{}
	i.names.tenants = objectname.Names{}
	return i
}

// findUnknown reports unknown keys at the top of the file. A key that looks like a misspelt
// list of guarding objects closes all routes: Kong would not load such a file.
func (i *importer) findUnknown() {
	for _, field := range i.listUnknown("file", i.doc.Rest, fileAdvice()) {
		_, isList := lists()[field.key] // the list is a template
		if meant := routetable.DidYouMean(field.key, lists()); meant != "" || isList {
			i.closeAllReasons = append(i.closeAllReasons, "at the top of the file "+field.text+meant)
			continue
		}
		i.note("file", "%s", field.text)
	}
}

// findUnused reports services that get no requests, with their unknown keys: one may be a misspelt
// list of routes.
func (i *importer) findUnused() {
	for _, s := range i.doc.Services {
		if _, used := i.endpoints[s]; used {
			continue
		}
		unknown := i.describeUnknown("service/"+s.title(), s.Rest, serviceAdvice())
		why := append([]string{"it has no HTTP route"}, unknown...)
		if disabled(s.Enabled) {
			why = []string{"it is off"}
		}
		i.note("service/"+s.title(), "not imported: %s", strings.Join(why, ", "))
	}
}

// isServed reports whether Kong serves HTTP requests with this route.
func (i *importer) isServed(r *route) bool {
	if !areForHTTP(r.Protocols) {
		i.note(
			"route/"+r.title,
			"not imported: it is for %s, but meshgw forwards only HTTP",
			strings.Join(r.Protocols, ", "),
		)
		return false
	}
	return r.to == nil || !disabled(r.to.Enabled)
}

// closeInvalid closes routes that are not valid in meshgw.
func (i *importer) closeInvalid() {
	for n := range i.spec.Routes {
		r := &i.spec.Routes[n]
		if mistakes := routetable.ValidateObject(r).Err(); mistakes != nil {
			i.noteClosed("route/"+r.Name, "", mistakes.Error())
			*r = routetable.Route{
				Name:      r.Name,
				Hosts:     r.Hosts,
				Match:     r.Match,
				Listeners: r.Listeners,
				Respond:   closed(),
			}
		}
	}
}

// acceptWholePathPatterns silences the warning that a pattern may be meant for a part of the path. The import has
// already added .* to every pattern that Kong matches against a part.
func (i *importer) acceptWholePathPatterns() {
	const name = "partial-regex"
	for n := range i.spec.Routes {
		r := &i.spec.Routes[n]
		isReported := func(p routetable.Problem) bool { return p.Name == name }
		if slices.ContainsFunc(routetable.ValidateObject(r), isReported) {
			r.IgnoreWarnings = []string{name}
		}
	}
}

// acceptOpenGuards accepts the guards that do not hold, and notes each of them. Kong routes these requests in the same
// way. One audit reports only a bounded number of them.
func (i *importer) acceptOpenGuards() {
	routes := map[string]*routetable.Route{}
	for n := range i.spec.Routes {
		routes[i.spec.Routes[n].ID().String()] = &i.spec.Routes[n]
	}
	for {
		table, _ := routetable.Compile(i.spec)
		bypasses := table.Bypasses(func(*routetable.CompiledRoute) bool { return true })
		for _, f := range bypasses {
			id := f.Open.Of.Spec.ID().String()
			i.note(id, "as in Kong, a guard may not hold, which exempt_from accepts: %s", f.Fault)
			routes[id].ExemptFrom = f.ExemptFrom
		}
		if len(bypasses) > 0 {
			continue
		}
		for _, p := range table.AllOpenGuards() {
			const format = "as in Kong, a guard may not hold, which ignore_warnings accepts: %s [%s]"
			i.note(p.Object, format, p.Message, p.Name)
			if r := routes[p.Object]; !slices.Contains(r.IgnoreWarnings, p.Name) {
				r.IgnoreWarnings = append(slices.Clip(r.IgnoreWarnings), p.Name)
			}
		}
		return
	}
}

func closed() *routetable.Respond { return &routetable.Respond{Status: 503, Body: "not imported\n"} }

func lists() map[string]struct{} {
	return map[string]struct{}{
		"services":            {},
		"routes":              {},
		"upstreams":           {},
		"targets":             {},
		"consumers":           {},
		"consumer_groups":     {},
		"plugins":             {},
		"acls":                {},
		"keyauth_credentials": {},
	}
}
