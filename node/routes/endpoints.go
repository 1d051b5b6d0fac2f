package routes

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// sharedUpstreams warns if p changes the endpoints of an upstream that both the routes of the file and other routes use.
// Two files may then define different services under one name. A file without such routes only manages the upstream.
func sharedUpstreams(file *routefile.File, p *replica.PreparedEdit) (warnings routetable.Problems) {
	moved := movedUpstreams(p)
	if len(moved) == 0 || p.Table() == nil {
		return nil
	}
	ownUsers := routetable.UpstreamUsers(file.Spec.Routes)
	otherUsers := usersOutside(file.Spec, p)
	for i := range file.Spec.Upstreams {
		u := &file.Spec.Upstreams[i]
		if others := otherUsers[u.Name]; moved[u.Name] && ownUsers[u.Name] != "" && len(others) > 0 {
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Path:     fmt.Sprintf("upstreams[%d].endpoints", i),
				Object:   u.ID().String(),
				Message: fmt.Sprintf(
					"the new endpoints of upstream %s also get the requests of routes outside this file: %s. "+
						"If they belong to another service, use another name",
					u.Name,
					someNames(others),
				),
			})
		}
	}
	return file.Locate(warnings)
}

// movedUpstreams returns the names of the existing upstreams to which p gives other endpoints.
func movedUpstreams(p *replica.PreparedEdit) map[string]bool {
	moved := map[string]bool{}
	for _, c := range p.Diff() {
		isUpdate := c.Kind == routetable.KindUpstream && c.Before != nil && c.After != nil
		if isUpdate && !slices.Equal(endpointURLs(c.Before), endpointURLs(c.After)) {
			moved[c.Name] = true
		}
	}
	return moved
}

// endpointsIn returns the endpoints of an upstream, which is given as JSON.
func endpointsIn(upstream []byte) []routetable.Endpoint {
	var u routetable.Upstream
	_ = json.Unmarshal(upstream, &u) // an upstream that cannot be read has no endpoints here
	return u.Endpoints
}

// endpointURLs returns the sorted URLs of an upstream, which is given as JSON.
func endpointURLs(upstream []byte) (urls []string) {
	for _, e := range endpointsIn(upstream) {
		urls = append(urls, e.URL)
	}
	slices.Sort(urls)
	return urls
}

// usersOutside returns, by upstream, the routes that use it after p and are not in spec. A controller may send only a
// part of its routes, so all its routes count as being in spec.
func usersOutside(spec *routetable.Spec, p *replica.PreparedEdit) map[string][]string {
	isOwn := make(map[string]bool, len(spec.Routes))
	for i := range spec.Routes {
		isOwn[spec.Routes[i].Name] = true
	}
	program, isProgram := replica.ProgramOf(p.Author())
	users := map[string][]string{}
	for _, rule := range p.Table().CompiledRoutes() {
		if isOwn[rule.Name] || (isProgram && rule.Program() == program) {
			continue
		}
		for upstream := range routetable.UpstreamUsers([]routetable.Route{*rule.Spec}) {
			users[upstream] = append(users[upstream], rule.Name)
		}
	}
	return users
}

// someNames lists the first names and counts the rest.
func someNames(names []string) string {
	const most = 20
	return prose.List(names, most)
}

// adminEndpoints warns of each upstream of spec that leads to this node's admin port. next has these upstreams compiled.
func (r *Routes) adminEndpoints(spec *routetable.Spec, next *routetable.Table) (warnings routetable.Problems) {
	admin, err := netip.ParseAddrPort(r.node.AdminAddress())
	if err != nil {
		return nil // the port is not open yet
	}
	for i := range spec.Upstreams {
		service := next.CompiledUpstream(spec.Upstreams[i].Name)
		if service == nil {
			continue
		}
		at := slices.IndexFunc(service.Endpoints, func(e routetable.Address) bool {
			return e.Port == int(admin.Port()) && reaches(e.Host, admin.Addr().Unmap())
		})
		if at >= 0 {
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Path:     fmt.Sprintf("upstreams[%d].endpoints[%d].url", i, at),
				Object:   service.Spec.ID().String(),
				Message: fmt.Sprintf(
					"%s is the admin port of node %s, so clients could reach the admin API: check the port",
					service.Endpoints[at].URL,
					r.cfg.Node,
				),
			})
		}
	}
	return warnings
}

// reaches reports whether a connection from this machine to host arrives at a port that listens on bound. It looks up
// no names.
func reaches(host string, bound netip.Addr) bool {
	ip, err := netip.ParseAddr(host)
	switch {
	case strings.EqualFold(host, "localhost"), ip.IsUnspecified():
		return bound.IsLoopback() || bound.IsUnspecified()
	case err != nil:
		return false
	case !bound.IsUnspecified():
		return ip.Unmap() == bound
	}
	own, _ := net.InterfaceAddrs() // after an error, only loopback addresses are recognized
	return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip.AsSlice())
	})
}
