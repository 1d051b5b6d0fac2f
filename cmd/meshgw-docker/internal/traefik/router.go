package traefik

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// router is a parsed router.
type router struct {
	definition
	label       string // the prefix of its labels
	terms       []term
	listeners   []string
	priority    int64
	precedence  int
	usesTLS     bool
	hasResolver bool
	service     string
	err         error // why it responds with 503

	middlewares []definition
	chainErr    error    // the fault that follows the middlewares, if any
	guards      []string // see guardsOf
	// restricts means that the router may keep requests from its container, so they must not get to another router.
	restricts bool

	isEverywhere bool             // the router names no entry points, so Traefik serves it on all of them
	closedOn     map[string]error // why it responds with 503 on a listener

	upgradesScheme bool // the router redirects plain requests to the same URL with HTTPS
	isProxied      bool // the router is a copy for the requests whose TLS a load balancer has ended
}

// parseRouter returns nil for a router that gets no requests.
func (t *translator) parseRouter(d definition) *router {
	c := d.owner
	o := maps.Clone(d.options)
	r := &router{
		definition: d,
		label:      Prefix + "http.routers." + d.name,
		service:    localName(o.take("service")),
		closedOn:   map[string]error{},
	}
	var tls options
	tls, r.usesTLS = o.takeSection("tls")
	entryPoints := t.entryPoints(o.takeList("entrypoints"))
	t.setListeners(r, entryPoints)
	t.setMiddlewares(r, entryPoints, o.takeList("middlewares"))
	if o.take("rule") == "" {
		t.plan.Remark(
			c.Container,
			r.label,
			"the router has no rule, so it gets %s; Traefik's defaultRule is not read",
			c.ruleOf(d.name),
		)
	}
	t.parseTerms(r)
	r.priority, _ = strconv.ParseInt(o.take("priority"), 0, 64) // checkSpelling has checked it
	r.priority = cmp.Or(r.priority, int64(len(c.ruleOf(d.name))))
	if len(r.terms) == 0 || len(r.listeners) == 0 {
		return nil
	}
	t.parseTLS(r, tls)
	o.takeBelow("observability")
	o.take("rulesyntax")
	if len(o) > 0 {
		r.err = fmt.Errorf("the option %s is not supported", o.keys()[0])
	}
	return r
}

// setMiddlewares resolves the middlewares of a router's entry points, followed by its own.
func (t *translator) setMiddlewares(r *router, entryPoints, own []string) {
	c := r.owner
	first, isUniform := t.entryPointMiddlewares(r, entryPoints)
	if !isUniform {
		t.plan.Fault(
			c.Container,
			r.label+".entrypoints",
			"the router's entry points have different middlewares, and it gets all of them everywhere: "+
				"give each entry point a router of its own",
		)
	}
	r.middlewares, r.chainErr = t.resolve(c, append(first, own...))
	r.guards = guardsOf(r.middlewares, r.chainErr)
	hidesPaths := slices.ContainsFunc(r.middlewares, func(d definition) bool {
		return d.hasType("redirectregex", "replacepath", "replacepathregex")
	})
	usesOtherService := r.service != "" && c.services[r.service] == nil
	r.restricts = len(r.guards) > 0 || hidesPaths || usesOtherService
}

// parseTerms keeps the alternatives of the rule that a route can match. If a router that restricts requests loses an
// alternative, no route can take these requests, so the whole container is closed.
func (t *translator) parseTerms(r *router) {
	terms, err := parseRule(r.owner.ruleOf(r.name))
	for _, alternative := range terms {
		route := routetable.Route{Name: "rule", Hosts: []string{alternative.hostOrAny()}, Match: alternative.match()}
		route = plan.StandIn(&route)
		if invalid := plan.Explain(routetable.ValidateObject(&route)); invalid != nil {
			err = invalid
		} else {
			r.terms = append(r.terms, alternative)
		}
	}
	switch {
	case err == nil:
	case r.restricts:
		t.plan.Fault(
			r.owner.Container,
			r.label+".rule",
			"%v; all routers of the container respond with 503, because this router may guard them",
			err,
		)
		r.owner.isClosed = true
	default:
		t.plan.Fault(r.owner.Container, r.label+".rule", "%v; the router does not get these requests", err)
	}
}

func (t *translator) parseTLS(r *router, tls options) {
	c := r.owner.Container
	if !r.usesTLS {
		if slices.Contains(r.listeners, "https") {
			t.plan.Remark(
				c,
				r.label,
				"the router has no tls, so it is served as if Traefik's entry point provided the TLS, without that entry point's options and resolver",
			)
		}
		return
	}
	r.hasResolver = tls.take("certresolver") != ""
	if !r.hasResolver {
		t.plan.Remark(
			c,
			r.label+".tls",
			"the router has no certresolver, and Traefik's certificates are not read: give the node a certificate for its hosts",
		)
	}
	name := tls.take("options")
	if r.err = t.checkTLSOptions(name); r.err == nil && name != "" {
		t.plan.Remark(c, r.label+".tls.options", "the node's TLS versions and ciphers apply instead of these options")
	}
	if len(tls) > 0 {
		t.plan.Remark(
			c,
			r.label+".tls",
			"certificates are requested for the hosts of the rule, and not for tls.domains",
		)
	}
}

// checkTLSOptions fails if a router's TLS options may require client certificates.
func (t *translator) checkTLSOptions(name string) error {
	isDefault := name == "" || name == "default"
	if isDefault {
		name = "default" + fileSuffix
	}
	o, err := t.settings.File.find(tlsSection, name)
	if err != nil && (!isDefault || t.settings.File.mayHideClientAuth()) {
		return fmt.Errorf("the router may require client certificates, because %w", err)
	}
	if asksForCertificates(o) {
		return fmt.Errorf("the TLS options %s ask for client certificates, which is not supported", name)
	}
	return nil
}

// entryPoints returns the entry points that a router names, or else the default entry points.
func (t *translator) entryPoints(named []string) []string {
	if len(named) == 0 {
		return t.settings.DefaultEntryPoints
	}
	return named
}

// listener returns the listener for an entry point, or "" if it is unknown.
func (t *translator) listener(entryPoint string) string {
	usual := map[string]string{
		"web":        "http",
		"http":       "http",
		"websecure":  "https",
		"web-secure": "https",
		"https":      "https",
	}
	return cmp.Or(t.settings.EntryPoints[entryPoint], usual[entryPoint])
}

// setListeners converts entry points. A router with TLS serves only HTTPS.
func (t *translator) setListeners(r *router, entryPoints []string) {
	c := r.owner.Container
	if len(entryPoints) == 0 {
		r.isEverywhere = true
		r.listeners = []string{"http"}
		if r.usesTLS {
			r.listeners = []string{"https"}
		}
	}
	for _, name := range entryPoints {
		switch listener := t.listener(name); {
		case listener == "":
			t.plan.Fault(
				c,
				r.label+".entrypoints",
				"the router is not served on the entry point %s: name its listener with --traefik-entrypoints",
				name,
			)
		case listener == "http" && r.usesTLS:
			t.plan.Remark(
				c,
				r.label+".entrypoints",
				"the router has tls, so it is not served on the entry point %s",
				name,
			)
		case !slices.Contains(r.listeners, listener):
			r.listeners = append(r.listeners, listener)
		}
	}
}
