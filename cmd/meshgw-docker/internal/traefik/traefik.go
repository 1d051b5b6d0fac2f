// Package traefik translates Traefik's labels into the objects of a plan. It does no I/O.
//
// Nothing that Traefik guards may open: a router that cannot be translated completely responds with 503. If it is unclear
// which requests a label was meant to guard, all routers of its container respond with 503.
//
// container.go reads the labels, and file.go and decode.go read the dynamic configuration. router.go parses routers,
// order.go decides how they compete, route.go builds the routes, and service.go builds the upstreams. rule.go parses rules, and
// paths.go and pattern.go convert path conditions. chain.go resolves the middlewares, which middleware.go, auth.go,
// headers.go and redirect.go translate. proxied.go adds the routes for a load balancer that ends TLS. static.go
// handles the middlewares of entry points.
package traefik

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// Prefix begins the names of Traefik's labels.
const Prefix = "traefik."

// Caveat names the differences that no label shows.
const Caveat = "the redirects and TLS options of Traefik's entry points, and the routers of its other providers, do not apply"

// Slashes names a difference that applies to all routers.
const Slashes = "Traefik merges repeated slashes in a path, but meshgw passes them on, and can reject a path that begins with // with 400"

// Settings replace parts of Traefik's static configuration.
type Settings struct {
	ExposedByDefault bool
	EntryPoints      map[string]string // the listener for each entry point, in addition to the usual names

	DefaultEntryPoints []string // the entry points for routers that name none

	// Middlewares has the middlewares of each entry point, by its name in lower case.
	Middlewares map[string][]string

	TLS  routetable.UpstreamTLS // the settings for containers that speak HTTPS
	File *File                  // nil if the user has named no file
}

// definition is a router, service or middleware.
type definition struct {
	name    string
	options options
	owner   *container // nil for a definition in the file
}

// translator has the definitions of all containers, because a router can use those of another container.
type translator struct {
	plan     *plan.Plan
	settings Settings

	services    map[string][]definition
	middlewares map[string][]definition

	upstreams map[string]bool    // the names of those that are in the plan
	ownRoutes []routetable.Route // the routes of the containers with the label meshgw.hosts
}

// Add adds the routers of the plan's services. A service with the label meshgw.hosts keeps only its middlewares.
func Add(p *plan.Plan, settings Settings) {
	t := &translator{
		plan:        p,
		settings:    settings,
		services:    map[string][]definition{},
		middlewares: map[string][]definition{},
		upstreams:   map[string]bool{},
	}
	t.ownRoutes = slices.Clone(p.Table.Routes)
	newest := map[*plan.Service]*container{}
	for _, s := range p.Services {
		if c := t.read(s, s.Newest); c != nil {
			newest[s] = c
			register(t.middlewares, c, c.middlewares)
			register(t.services, c, c.services)
		}
	}
	var routers []*router
	for _, s := range p.Services {
		if c := newest[s]; c != nil {
			c.digest = t.digest(c)
			for _, name := range slices.Sorted(maps.Keys(c.routers)) {
				if r := t.parseRouter(definition{name, c.routers[name], c}); r != nil {
					routers = append(routers, r)
				}
			}
		}
		t.fillSets(s, newest[s])
	}
	t.order(routers)
	for _, r := range routers {
		t.addRoutes(r, routers)
	}
	t.addProxiedRoutes(routers)
}

func register(all map[string][]definition, owner *container, own map[string]options) {
	for name, o := range own {
		all[name] = append(all[name], definition{name, o, owner})
	}
}

// current returns the definitions of ready containers. If none is ready, it returns that of the newest container.
func current(all []definition) []definition {
	ready := slices.DeleteFunc(slices.Clone(all), func(d definition) bool { return !d.owner.IsReady })
	if len(ready) > 0 || len(all) == 0 {
		return ready
	}
	newest := slices.MaxFunc(all, func(a, b definition) int {
		return plan.CompareAge(a.owner.Container, b.owner.Container)
	})
	return []definition{newest}
}
