package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// fillSets puts each ready container of a service in the sets of its own labels. An outdated container stays in its sets,
// which serve requests until the nodes have the new routes. newest is nil if the service is not exposed.
func (t *translator) fillSets(s *plan.Service, newest *container) {
	for _, replica := range s.Containers {
		if !replica.IsReady {
			continue
		}
		c := newest
		if replica != s.Newest {
			c = t.read(s, replica)
		}
		if c == nil || c.isClosed {
			continue
		}
		if c != newest {
			c.digest = t.digest(c)
		}
		if len(c.services) > 0 && (newest == nil || c.digest != newest.digest) {
			t.plan.NoteOutdated(s, replica, Prefix+"http.routers")
		}
		for _, name := range slices.Sorted(maps.Keys(c.services)) {
			t.join(definition{name, c.services[name], c})
		}
	}
}

// addSet adds the endpoint set through which the routers of user reach a container's service, and returns its name. If
// user has other labels than that container, the set is a copy that is named after both. Otherwise these routers would also
// reach the service on a host where its routers have other guards.
func (t *translator) addSet(d definition, user *container) string {
	part := "" // a default name can differ between replicas
	if d.owner.hasServices {
		part = d.name
	}
	own := t.plan.AddSet(d.owner.service, part, d.owner.digest)
	if user.digest == d.owner.digest {
		return own
	}
	borrowed := t.plan.AddSet(d.owner.service, part, plan.Digest(d.owner.digest, user.digest))
	t.plan.Sets[borrowed] = t.plan.Sets[own]
	return borrowed
}

// join adds a container to the set of one of its services. The default port is the lowest exposed port.
func (t *translator) join(d definition) {
	const key = "loadbalancer.server.port"
	if !isPlainBalancer(d.options) {
		return // the routers that use the service report it
	}
	c := d.owner.Container
	text := d.options[key]
	if text == "" && len(c.Ports) > 0 {
		text = strconv.Itoa(c.Ports[0])
	}
	port, err := plan.ParsePort(text)
	if text == "" {
		err = errors.New("the label is needed, because the container exposes no TCP port")
	}
	if err != nil {
		t.plan.Fault(c, Prefix+"http.services."+d.name+"."+key, "%v; the container gets no requests", err)
		return
	}
	t.plan.Join(t.addSet(d, d.owner), c, port, Prefix+"docker.network")
}

// isPlainBalancer reports whether a service only sends requests to a port of its container.
func isPlainBalancer(service options) bool {
	others := maps.Clone(service)
	return others.takeBelow("loadbalancer")["server.url"] == "" && len(others) == 0
}

// upstream adds the upstream for a router's service, unless the plan has it, and returns its name.
func (t *translator) upstream(r *router) (string, error) {
	name := r.service
	if name == "" {
		if len(r.owner.services) != 1 {
			return "", errors.New("the container has several services, and the router names none")
		}
		name = slices.Collect(maps.Keys(r.owner.services))[0]
	}
	definitions, err := t.definitionsOf(name, r)
	if err != nil {
		return "", err
	}
	u, scheme, err := t.parseService(definitions[0])
	if err != nil {
		return "", fmt.Errorf("the service %s: %w", name, err)
	}
	u.Name = t.plan.Name(r.owner.service, name)
	if t.upstreams[u.Name] {
		return u.Name, nil
	}
	for _, d := range definitions {
		u.Endpoints = append(u.Endpoints, routetable.Endpoint{URL: "set+" + scheme + "://" + t.addSet(d, r.owner)})
	}
	if err := plan.Explain(routetable.ValidateObject(&u)); err != nil {
		return "", fmt.Errorf("the service %s: %w", name, err)
	}
	t.upstreams[u.Name] = true
	t.plan.AddUpstream(r.owner.service, Prefix+"http.services."+name, u)
	return u.Name, nil
}

// definitionsOf returns the definitions of a service that a router may use. Traefik merges all services of one name, but
// here another container joins only if its labels have the same routers, or none. The router's own container comes
// first, and stays while it is stopped, because other hosts may still run it.
func (t *translator) definitionsOf(name string, r *router) ([]definition, error) {
	own, ok := r.owner.services[name]
	if !ok {
		return t.borrow(name, r)
	}
	all := []definition{{name, own, r.owner}}
	for _, d := range t.services[name] {
		isReplica := d.owner.digest == r.owner.digest || (r.owner.IsReady && !d.owner.hasRouters)
		isReadyReplica := d.owner != r.owner && d.owner.IsReady && isReplica
		if isReadyReplica && maps.Equal(d.options, own) {
			all = append(all, d)
		}
	}
	return all, nil
}

// borrow returns the definitions of another container's service. The router must have all guards that the container's own
// routers put before that service.
func (t *translator) borrow(name string, r *router) ([]definition, error) {
	all := current(t.services[name])
	if len(all) == 0 {
		return nil, fmt.Errorf("the service %s is not defined by a container's labels", name)
	}
	if !r.owner.IsReady {
		return nil, errClosed
	}
	for _, d := range all {
		for _, router := range slices.Sorted(maps.Keys(d.owner.routers)) {
			o := maps.Clone(d.owner.routers[router])
			if service := localName(o["service"]); service != "" && service != name {
				continue
			}
			guards := guardsOf(t.resolve(d.owner, o.takeList("middlewares")))
			if lacksAny(r.guards, guards) || t.checkTLSOptions(o["tls.options"]) != nil {
				return nil, fmt.Errorf(
					"the service %s belongs to the container %s, whose router %s has a guard that this router lacks",
					name,
					d.owner.Name,
					router,
				)
			}
		}
	}
	return all, nil
}

// parseService returns an upstream with Traefik's defaults, and the scheme of its endpoints.
func (t *translator) parseService(d definition) (u routetable.Upstream, scheme string, err error) {
	if !isPlainBalancer(d.options) {
		return u, "", errors.New("only a load balancer for the container's own port is supported")
	}
	o := maps.Clone(d.options).takeBelow("loadbalancer")
	none := new(routetable.Duration(0))
	u.Balance = &routetable.Balance{Policy: "round_robin"}
	u.Timeouts = &routetable.Timeouts{
		Connect:  new(routetable.Duration(30 * time.Second)),
		Response: none,
		Request:  none,
	}
	o.take("server.port")
	scheme = cmp.Or(strings.ToLower(o.take("server.scheme")), "http")
	if scheme == "h2c" {
		u.Protocol = scheme
		scheme = "http"
	}
	if isTrue(o["passhostheader"]) {
		o.take("passhostheader")
	}
	u.Balance.Sticky = takeSticky(o)
	if path := o.take("healthcheck.path"); path != "" {
		interval, err := parseDuration(cmp.Or(o.take("healthcheck.interval"), "30s"))
		if err != nil {
			return u, "", fmt.Errorf("healthcheck.interval: %w", err)
		}
		timeout, err := parseDuration(cmp.Or(o.take("healthcheck.timeout"), "5s"))
		if err != nil {
			return u, "", fmt.Errorf("healthcheck.timeout: %w", err)
		}
		u.HealthCheck = &routetable.HealthCheck{
			Path:           path,
			Host:           o.take("healthcheck.hostname"),
			Interval:       routetable.Duration(interval),
			Timeout:        routetable.Duration(timeout),
			UnhealthyAfter: 1,
			HealthyAfter:   1,
		}
	}
	if scheme == "https" {
		u.TLS = t.upstreamTLS(d, o.take("serverstransport"))
	}
	for _, key := range o.keys() {
		t.plan.Remark(d.owner.Container, Prefix+"http.services."+d.name+".loadbalancer."+key, "the label is ignored")
	}
	return u, scheme, nil
}

// upstreamTLS returns how the node verifies a container that speaks HTTPS. A servers transport in the file can turn the
// verification off, or name the server.
func (t *translator) upstreamTLS(d definition, transportName string) *routetable.UpstreamTLS {
	label := Prefix + "http.services." + d.name + ".loadbalancer."
	tls := t.settings.TLS
	if transportName != "" {
		transport, err := t.settings.File.find(transportSection, transportName)
		transport = maps.Clone(transport)
		tls.ServerName = cmp.Or(transport.take("servername"), tls.ServerName)
		if transport.takeBool("insecureskipverify") {
			tls.InsecureSkipVerify = true
			tls.CA = ""
		}
		if err != nil {
			t.plan.Remark(d.owner.Container, label+"serverstransport", "the label is ignored, because %v", err)
		}
		for _, key := range transport.keys() {
			t.plan.Remark(
				d.owner.Container,
				label+"serverstransport",
				"the option %s of %s is ignored",
				key,
				transportName,
			)
		}
	}
	if tls == (routetable.UpstreamTLS{}) {
		t.plan.Fault(
			d.owner.Container,
			label+"server.scheme",
			"requests get 502 unless a public CA has issued the container's certificate for its IP address: "+
				"set --traefik-root-ca and --traefik-server-name, or --traefik-insecure-skip-verify",
		)
		return nil
	}
	return &tls
}

// takeSticky returns the sticky sessions of a load balancer, or nil if it has none. It leaves the cookie's attributes in
// o, because they are not supported.
func takeSticky(o options) *routetable.Sticky {
	if _, isOn := maps.Clone(o).takeSection("sticky"); !isOn {
		o.takeBelow("sticky")
		return nil
	}
	o.take("sticky")
	if value := o.take("sticky.cookie"); value != "" && !isTrue(value) {
		return nil
	}
	return &routetable.Sticky{Cookie: o.take("sticky.cookie.name")}
}
