package kong

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// scope selects the requests that a plugin applies to. Nil fields select all.
type scope struct {
	service  *service
	route    *route
	consumer *consumer
	group    *consumerGroup
	missing  string // a reference to an object that is not in the file, such as "service shop"
}

// index finds objects by ID and name.
type index struct {
	services  map[string]*service
	routes    map[string]*route
	consumers map[string]*consumer
	groups    map[string]*consumerGroup
	upstreams map[string]*upstream
}

// resolve links all objects. Nested objects are added to the top-level lists, and
// references become pointers.
func (d *document) resolve() {
	x := d.index()
	for _, s := range d.Services {
		for n, r := range s.Routes {
			r.to = s
			r.title = cmp.Or(r.Name, s.title()+"-"+strconv.Itoa(n+1))
			d.Routes = append(d.Routes, r)
		}
		d.adopt(s.Plugins, scope{service: s})
	}
	for _, r := range d.Routes {
		if r.to == nil {
			r.to = find(x.services, r.Service)
		}
		if r.title == "" && r.to != nil {
			r.title = r.to.title()
		}
		r.title = cmp.Or(r.Name, r.title, "route")
		d.adopt(r.Plugins, scope{route: r})
	}
	d.resolveConsumers(x)
	d.Plugins = append(d.Plugins, d.GroupPlugins...)
	for _, p := range d.Plugins {
		p.scope.add(p, x)
	}
	for _, p := range d.GroupPlugins {
		if g := p.scope.group; g != nil {
			g.Plugins = append(g.Plugins, p)
		}
	}
	d.resolveOverrides(x)
	for _, t := range d.Targets {
		if u := find(x.upstreams, t.Upstream); u != nil {
			u.Targets = append(u.Targets, t)
		}
	}
}

// title returns a name of the service for notes and new objects.
func (s *service) title() string { return cmp.Or(s.Name, s.Host, s.ID, "service") }

// adopt adds plugins that are nested in another object, which is their scope.
func (d *document) adopt(plugins []*plugin, s scope) {
	for _, p := range plugins {
		p.scope = s
		d.Plugins = append(d.Plugins, p)
	}
}

func (d *document) resolveConsumers(x index) {
	for _, c := range d.Consumers {
		for _, name := range c.Groups {
			c.join(d.groupNamed(x, name))
		}
		d.adopt(c.Plugins, scope{consumer: c})
	}
	for _, g := range d.ConsumerGroups {
		for _, name := range g.Consumers {
			find(x.consumers, name).join(g)
		}
		d.adopt(g.Plugins, scope{group: g})
	}
	for _, m := range d.Memberships {
		find(x.consumers, m.Consumer).join(d.groupNamed(x, m.Group))
	}
	for _, k := range d.Keys {
		if c := find(x.consumers, k.Consumer); c != nil {
			c.Keys = append(c.Keys, k)
		}
	}
	for _, s := range d.JWTSecrets {
		if c := find(x.consumers, s.Consumer); c != nil {
			c.JWTSecrets = append(c.JWTSecrets, s)
		}
	}
	for _, c := range d.Consumers {
		for _, s := range c.JWTSecrets {
			s.owner = c
			d.jwtSecrets = append(d.jwtSecrets, s)
		}
	}
	for _, a := range d.ACLs {
		if c := find(x.consumers, a.Consumer); c != nil {
			c.ACLs = append(c.ACLs, a)
		}
	}
}

// groupNamed returns the group that a membership refers to. It adds a group that is defined outside the file, because
// the file may still have plugins for that group.
func (d *document) groupNamed(x index, name reference) *consumerGroup {
	isIndexed := func(key string) bool {
		_, is := x.groups[key]
		return is
	}
	if len(name) > 0 && !slices.ContainsFunc(name, isIndexed) {
		g := &consumerGroup{Name: name[len(name)-1]} // a reference lists the ID before the name
		d.ConsumerGroups = append(d.ConsumerGroups, g)
		put(x.groups, g, "", name...)
	}
	return find(x.groups, name)
}

// join adds a consumer to a group. Both may be nil if they are not in the file.
func (c *consumer) join(g *consumerGroup) {
	if c != nil && g != nil && !slices.Contains(c.in, g) {
		c.in = append(c.in, g)
	}
}

// add narrows the scope by the references in the plugin itself.
func (s *scope) add(p *plugin, x index) {
	narrow(s, &s.service, x.services, "service", p.Service)
	narrow(s, &s.route, x.routes, "route", p.Route)
	narrow(s, &s.consumer, x.consumers, "consumer", p.Consumer)
	narrow(s, &s.group, x.groups, "consumer_group", p.ConsumerGroup)
}

func narrow[T any](s *scope, to **T, known map[string]*T, kind string, name reference) {
	if found := find(known, name); found != nil {
		*to = found
	} else if len(name) > 0 && *to == nil {
		s.missing = kind + " " + strings.Join(name, " ")
	}
}

func (d *document) index() index {
	x := index{
		services:  map[string]*service{},
		routes:    map[string]*route{},
		consumers: map[string]*consumer{},
		groups:    map[string]*consumerGroup{},
		upstreams: map[string]*upstream{},
	}
	for _, s := range d.Services {
		put(x.services, s, s.ID, s.Name)
		for _, r := range s.Routes {
			put(x.routes, r, r.ID, r.Name)
		}
	}
	for _, r := range d.Routes {
		put(x.routes, r, r.ID, r.Name)
	}
	for _, c := range d.Consumers {
		put(x.consumers, c, c.ID, c.Username, c.CustomID)
	}
	for _, g := range d.ConsumerGroups {
		put(x.groups, g, g.ID, g.Name)
	}
	for _, u := range d.Upstreams {
		put(x.upstreams, u, u.ID, u.Name)
	}
	return x
}

// put indexes an object by ID, and by those names that no other object has. A name of several, which
// Kong rejects, refers to none: a guard for it could be for any.
func put[T any](known map[string]*T, object *T, id string, names ...string) {
	if id != "" {
		known[id] = object
	}
	for _, name := range names {
		if other, taken := known[name]; taken && other != object {
			known[name] = nil
		} else if name != "" {
			known[name] = object
		}
	}
}

func find[T any](known map[string]*T, name reference) *T {
	for _, key := range name {
		if found := known[key]; found != nil {
			return found
		}
	}
	return nil
}

// settings returns the configuration of a plugin, merged with the shared one in _config.
// known is false if that is not in the file.
func (d *document) settings(p *plugin) (config yaml.Node, known bool) {
	if p.SharedConfig == "" {
		return p.Config, true
	}
	shared, known := d.PluginConfigs[p.SharedConfig]
	if p.Config.Kind == 0 || p.Config.Tag == "!!null" {
		return shared, known
	}
	own := deepCopy(&p.Config)
	mergeMissing(own, &shared)
	return *own, known
}

// deepCopy returns a deep copy of n in which aliases are resolved.
func deepCopy(n *yaml.Node) *yaml.Node {
	c := *followAlias(n)
	c.Content = make([]*yaml.Node, len(c.Content))
	for i, child := range followAlias(n).Content {
		c.Content[i] = deepCopy(child)
	}
	return &c
}
