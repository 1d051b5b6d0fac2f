// Package plan translates containers and their labels into the objects of a mesh. It does no I/O.
//
// service.go groups containers into services, labels.go reads the labels that begin with "meshgw.", sets.go fills the
// endpoint sets, address.go chooses a container's address, and rivals.go compares the result with the routes of other
// hosts.
package plan

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/engine"
)

// Settings describe the host.
type Settings struct {
	Host  string   // the name of the source, with which the names of all objects begin
	Hosts []string // the host names and wildcards that labels may claim; if empty, they may claim any

	// Networks are the names of the networks that the node reaches. If it is empty, the node reaches the addresses in
	// Subnets.
	Networks []string
	Subnets  []netip.Prefix

	HostAddress netip.Addr // where the node reaches containers on the host's network; may be zero
}

// Plan has the objects that a host wants in the mesh.
type Plan struct {
	Table   routetable.Spec
	Sets    map[string]string // the sorted addresses of each endpoint set, separated by spaces
	Secrets map[string]string
	Notes   []Note

	// Origins names the container and the label from which each object comes, by KIND/NAME.
	Origins map[string]Note

	Services []*Service // ordered by name

	settings Settings
	claims   map[string]*Service // by the scope of a route
	owners   map[string]*Service // by the name of a route
}

// Note reports a fault in a container's labels, or a difference from Traefik.
type Note struct {
	Container, Label, Text string

	IsFault bool // some requests are not served as the labels ask
}

// New translates the containers that have the label meshgw.hosts. The caller can add objects for other labels, and
// then calls PreferReady.
func New(
	containers []engine.Container,
	wanted func(labels map[string]string) bool,
	settings Settings,
	cache *Cache,
) *Plan {
	p := &Plan{
		Sets:     map[string]string{},
		Secrets:  map[string]string{},
		Origins:  map[string]Note{},
		settings: settings,
		claims:   map[string]*Service{},
		owners:   map[string]*Service{},
	}
	p.Services = group(containers, wanted)
	cache.beginPlan()
	for _, s := range p.Services {
		p.addLabels(s, cache)
	}
	return p
}

// Fault records that a label of c is wrong.
func (p *Plan) Fault(c *engine.Container, label, format string, args ...any) {
	p.note(c, Note{Label: label, Text: fmt.Sprintf(format, args...), IsFault: true})
}

// Remark records a difference that does not keep requests from being served.
func (p *Plan) Remark(c *engine.Container, label, format string, args ...any) {
	p.note(c, Note{Label: label, Text: fmt.Sprintf(format, args...)})
}

func (p *Plan) note(c *engine.Container, n Note) {
	n.Container = c.Name
	if !c.IsRemoved && !slices.Contains(p.Notes, n) {
		p.Notes = append(p.Notes, n)
	}
}

// Name returns the name of an object of a service. A service with several objects of one kind tells them apart by part.
func (p *Plan) Name(s *Service, part string) string {
	name := component(p.settings.Host) + "." + s.id()
	if part != "" {
		name += "." + component(part)
	}
	return name
}

// AddRoute adds a route that comes from a label of s. It leaves out the hosts that labels may not claim.
func (p *Plan) AddRoute(s *Service, label string, r routetable.Route) {
	if len(p.settings.Hosts) > 0 {
		r.Hosts = slices.DeleteFunc(hostsOf(&r), func(host string) bool {
			isAllowed := slices.ContainsFunc(p.settings.Hosts, func(pattern string) bool {
				return covers(pattern, host)
			})
			if !isAllowed {
				p.Fault(s.Newest, label, "--hosts does not allow the host %q, so it is not served", host)
			}
			return !isAllowed
		})
		if len(r.Hosts) == 0 {
			return
		}
	}
	r.Created = s.created()
	// Each host of a service writes an equal route.
	r.IgnoreWarnings = append(slices.Clone(r.IgnoreWarnings), "shadowed")
	claim := scopeOf(&r)
	other := p.claims[claim]
	isClaimed := other != nil && other != s
	if isClaimed && other.Newest.IsRunning && s.Newest.IsRunning {
		p.Remark(
			s.Newest,
			label,
			"the container %s has a route for the same requests, and the route of the newer container wins",
			other.Newest.Name,
		)
	}
	p.claims[claim] = s
	p.owners[r.Name] = s
	p.Table.Routes = append(p.Table.Routes, r)
	p.Origins[r.ID().String()] = Note{Container: s.Newest.Name, Label: label}
}

// PreferReady takes a host name away from a service without a ready container, if a ready service has a route for the
// same requests. Otherwise a new version that is starting, or that was stopped for a rollback, would hide the old version.
func (p *Plan) PreferReady() {
	served := map[string]bool{}
	var waiting []*routetable.Route
	for i := range p.Table.Routes {
		r := &p.Table.Routes[i]
		if !p.owners[r.Name].isReady() {
			waiting = append(waiting, r)
			continue
		}
		for _, host := range hostsOf(r) {
			served[scopeAt(r, host)] = true
		}
	}
	hidden := map[string]bool{}
	for _, r := range waiting {
		left := slices.DeleteFunc(hostsOf(r), func(host string) bool { return served[scopeAt(r, host)] })
		hidden[r.Name] = len(left) == 0
		if len(r.Hosts) > 0 {
			r.Hosts = left
		}
	}
	p.Table.Routes = slices.DeleteFunc(p.Table.Routes, func(r routetable.Route) bool { return hidden[r.Name] })
}

// hostsOf returns a copy of a route's hosts, or "*" if it has none.
func hostsOf(r *routetable.Route) []string {
	if len(r.Hosts) == 0 {
		return []string{"*"}
	}
	return slices.Clone(r.Hosts)
}

// AddLimit adds a limit that comes from a label of s, unless the plan has a limit of that name.
func (p *Plan) AddLimit(s *Service, label string, l routetable.Limit) {
	if _, ok := p.Origins[l.ID().String()]; !ok {
		p.Table.Limits = append(p.Table.Limits, l)
		p.Origins[l.ID().String()] = Note{Container: s.Newest.Name, Label: label}
	}
}

// AddUpstream adds an upstream that comes from a label of s.
func (p *Plan) AddUpstream(s *Service, label string, u routetable.Upstream) {
	p.Table.Upstreams = append(p.Table.Upstreams, u)
	p.Origins[u.ID().String()] = Note{Container: s.Newest.Name, Label: label}
}

// AddSecret adds a secret that comes from a label of s, and returns the reference to it.
func (p *Plan) AddSecret(s *Service, label, part, content string) string {
	name := p.Name(s, part)
	p.Secrets[name] = content
	p.Origins["secret/"+name] = Note{Container: s.Newest.Name, Label: label}
	return "secret:" + name
}

// StandIn returns a route that responds to the requests of r with 503, so that they do not reach another route.
func StandIn(r *routetable.Route) routetable.Route {
	standIn := routetable.Route{
		Name:           r.Name,
		Hosts:          r.Hosts,
		Match:          r.Match,
		Listeners:      r.Listeners,
		Precedence:     r.Precedence,
		Created:        r.Created,
		IgnoreWarnings: r.IgnoreWarnings,
		Respond:        &routetable.Respond{Status: 503},
	}
	if r.TLS == "auto" || r.TLS == "off" {
		standIn.TLS = r.TLS
	}
	return standIn
}

// covers reports whether pattern includes every name that host stands for. Both can be wildcards.
func covers(pattern, host string) bool {
	suffix, isWildcard := strings.CutPrefix(pattern, "*")
	return pattern == host || (isWildcard && strings.HasSuffix(host, suffix))
}

// scopeOf returns a text that is equal for routes that compete for the same requests.
func scopeOf(r *routetable.Route) string {
	scope := routetable.Route{Hosts: r.Hosts, Match: r.Match, Listeners: r.Listeners, Precedence: r.Precedence}
	text, _ := json.Marshal(scope) // never fails
	return string(text)
}

// scopeAt is like scopeOf for one of the route's hosts.
func scopeAt(r *routetable.Route, host string) string {
	return scopeOf(&routetable.Route{
		Hosts:      []string{host},
		Match:      r.Match,
		Listeners:  r.Listeners,
		Precedence: r.Precedence,
	})
}
