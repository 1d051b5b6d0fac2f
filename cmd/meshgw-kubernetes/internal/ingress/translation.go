package ingress

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/routetable"
)

// translation builds the routes of a location.
type translation struct {
	*builder
	*location
	route      routetable.Route // the route for all requests to the location
	isClosed   bool             // a setting that may control access could not be translated
	rank       rank
	cors       *corsRule      // nil without CORS
	parts      []*translation // routes that snippets add for some of the paths
	conditions []condition    // the if blocks of snippets

	isUnchanged bool // set on a part whose requests need no route of their own

	authVariables [][2]string // pairs of a snippet variable and the login service's header that it holds
}

// close makes the location respond with 503, because subject may control access and cannot be translated.
func (t *translation) close(subject, format string, args ...any) {
	t.isClosed = true
	t.of.report(Closed, subject, format, args...)
}

// isValid reports whether the table accepts an upstream or limit, and notes why not.
func (t *translation) isValid(o routetable.Object) bool {
	problems := routetable.ValidateObject(o).Errors()
	for _, p := range problems {
		t.of.tell(o.ID().String(), "%s: %s", p.Path, p.Message)
	}
	return len(problems) == 0
}

// firstError returns why the table refuses a route, or "" if the route is valid.
func firstError(r *routetable.Route) string {
	problems := routetable.ValidateObject(r).Errors()
	if len(problems) == 0 {
		return ""
	}
	return problems[0].Path + ": " + problems[0].Message
}

// translate adds the routes of the location.
func (t *translation) translate() {
	t.guard()
	t.changeHeaders()
	t.limitTraffic()
	t.redirect()
	t.send()
	t.errorPages()
	t.runSnippets()
	r := t.route
	if r.Respond != nil || r.Redirect != nil {
		r.Split = nil
		r.Rewrite = nil
		r.Mirror = nil
		r.Timeouts = nil
		r.Retries = nil
		r.BufferBody = nil
	}
	if redirects(&r) { // nginx redirects before it checks access
		r.Auth = t.answered().Auth
		r.Satisfy = ""
		r.Allow = nil
		r.Deny = nil
	}
	if t.isClosed {
		r = t.closed()
		t.cors = nil
	}
	t.addServed("", r)
	t.addParts()
	t.cors = nil // nginx redirects the root before it chooses a location
	t.redirectRoot()
}

// redirects reports whether a route responds with a redirect.
func redirects(r *routetable.Route) bool {
	return r.Redirect != nil || (r.Respond != nil && r.Respond.Headers["location"] != "")
}

// addServed adds a route, and the routes that come before it: for preflight requests and for plain HTTP.
func (t *translation) addServed(kind string, r routetable.Route) {
	if t.cors != nil {
		t.addPreflight(kind, r)
	}
	isRedirectedFirst := redirects(&r) && len(r.Auth) == 0 // nginx does not redirect such a request to HTTPS first
	switch {
	case t.redirectsToHTTPS() && !isRedirectedFirst:
		t.addRedirectToHTTPS(kind, r)
		r.Listeners = []string{t.listener(httpsPort)}
	case t.hsts() != "" && !t.isClosed:
		t.add(subKind(kind, "http"), t.overHTTP(r))
		r.Listeners = []string{t.listener(httpsPort)}
	}
	t.add(kind, r)
}

// subKind joins kinds of routes, of which the first may be empty.
func subKind(kind, sub string) string { return strings.TrimPrefix(kind+"-"+sub, "-") }

// isFirst reports whether something still has to be added, and records it as added.
func (b *builder) isFirst(what string) bool {
	was := b.added[what]
	b.added[what] = true
	return !was
}

// bare returns a route for the same requests that does nothing yet.
func (t *translation) bare() routetable.Route {
	return routetable.Route{
		Hosts:           t.route.Hosts,
		Match:           t.route.Match,
		Created:         t.route.Created,
		TLS:             t.route.TLS,
		Listeners:       t.route.Listeners,
		ResponseHeaders: t.addedHeaders(),
	}
}

// closed returns a route that matches the same requests and rejects all of them.
func (t *translation) closed() routetable.Route {
	r := t.bare()
	r.Respond = closedResponse()
	return r
}

func closedResponse() *routetable.Respond {
	return &routetable.Respond{
		Status: http.StatusServiceUnavailable,
		Body:   "The gateway cannot guard this path as its Ingress asks. The events of the Ingress say why.\n",
	}
}

// answered returns a route that only sends the response of a snippet. As in nginx, only a client certificate is checked first.
func (t *translation) answered() routetable.Route {
	r := t.bare()
	r.Respond = t.route.Respond
	r.Redirect = t.route.Redirect
	if len(t.route.Auth) > 0 && t.route.Auth[0].MTLS != nil {
		r.Auth = t.route.Auth[:1]
	}
	return r
}

// add adds a route, and the routes for clients that select the canary.
func (t *translation) add(kind string, r routetable.Route) {
	if len(r.Split) > 0 && t.hasCanary() {
		t.addCanary(kind, &r)
	}
	t.addOne(kind, r)
}

// hasCanary reports whether the location has a canary that can take requests. As in ingress-nginx, the main Service gets all
// requests while the canary has no pod.
func (t *translation) hasCanary() bool {
	if t.canary == nil {
		return false
	}
	key := t.canary.of.Namespace + "/" + t.canary.service.Name
	service := t.services[key]
	isMissing := service == nil ||
		(service.Spec.Type != corev1.ServiceTypeExternalName && portOf(service, t.canary) == nil)
	if !t.IsPart && isMissing {
		t.canary.of.ignore(
			"canary",
			"there is no Service %s with the port %s, so the canary gets no requests",
			key,
			portName(t.canary),
		)
	}
	return t.IsPart || t.hasEndpoints(t.canary)
}

// addOne adds a route, with CORS if the location has it.
func (t *translation) addOne(kind string, r routetable.Route) {
	switch {
	case t.cors == nil:
	case t.cors.origins == nil:
		r = t.cors.allow(r)
	default:
		t.addWithConditions(subKind(kind, "cors"), t.cors.allow(r))
	}
	t.addWithConditions(kind, r)
}

// addWithConditions adds a route, and the routes for the if blocks of snippets.
func (t *translation) addWithConditions(kind string, r routetable.Route) {
	if t.addValid(kind, r) {
		t.addConditions(kind, &r)
	}
}

// addValid adds a route. If the table would refuse it, its requests get 503, so that they do not fall through to another
// route. It returns false if even the conditions of the route are invalid.
func (t *translation) addValid(kind string, r routetable.Route) bool {
	number := fmt.Sprintf("%02d", t.number)
	if kind != "" {
		number += "-" + kind
	}
	r.Name = t.name(t.of.Namespace, t.of.Name, number)
	r.EncodedSlashes = encodedSlashes
	if len(r.Split) > 0 {
		r.LeadingSlashes = leadingSlashes
	}
	fillLocation(&r)
	if why := firstError(&r); why != "" {
		r = routetable.Route{
			Name:      r.Name,
			Hosts:     r.Hosts,
			Match:     r.Match,
			Created:   r.Created,
			TLS:       r.TLS,
			Listeners: r.Listeners,
			Respond:   closedResponse(),
		}
		if firstError(&r) != "" {
			t.of.tell("path "+t.path, "a route is left out because it is not valid (%s)", why)
			return false
		}
		t.of.report(Closed, "path "+t.path, "the route is not valid (%s)", why)
	}
	t.server.routes = append(t.server.routes, rankedRoute{r, t.rank, t.share})
	t.of.routes = append(t.of.routes, r.Name)
	return true
}

// with returns matches with a further condition.
func with(all []routetable.Match, add func(*routetable.Match)) []routetable.Match {
	out := slices.Clone(all)
	for i := range out {
		out[i].Headers = slices.Clone(out[i].Headers)
		out[i].Cookies = slices.Clone(out[i].Cookies)
		add(&out[i])
	}
	return out
}

// addCanary splits the requests of r with the canary, and adds routes for the clients that choose by a header or a
// cookie.
func (t *translation) addCanary(kind string, r *routetable.Route) {
	c := t.canary.of
	primary := r.Split[0].Upstream
	second := t.addUpstream(t.canary)
	if t.of.own("affinity") == "cookie" && c.own("canary-by-header")+c.own("canary-by-cookie") != "" {
		c.tell(
			"canary",
			"the canary's header or cookie takes precedence over a sticky session, instead of the other way round",
		)
	}
	choose := func(name, upstream string, condition func(*routetable.Match)) {
		chosen := *r
		chosen.Match = with(r.Match, condition)
		chosen.Split = []routetable.Split{{Upstream: upstream, Weight: 1}}
		t.addOne(subKind(kind, name), chosen)
	}
	if header := c.own("canary-by-header"); header != "" {
		is := func(value string) func(*routetable.Match) {
			return func(m *routetable.Match) {
				m.Headers = append(m.Headers, routetable.NameValue{Name: header, Value: value})
			}
		}
		switch value := c.own("canary-by-header-value"); {
		case value != "":
			choose("canary-header", second, is(value))
		case c.own("canary-by-header-pattern") != "":
			if pattern, err := valuePattern("~", c.own("canary-by-header-pattern")); err != nil {
				c.tell("canary-by-header-pattern", "%v", err)
			} else {
				choose("canary-header", second, requireHeader(routetable.NameValue{Name: header, ValueRegex: pattern}))
			}
		default:
			choose("canary-header", second, is("always"))
			choose("canary-header-never", primary, is("never"))
		}
	}
	if cookie := c.own("canary-by-cookie"); cookie != "" {
		for _, choice := range []struct{ value, upstream string }{{"always", second}, {"never", primary}} {
			choose("canary-cookie-"+choice.value, choice.upstream, func(m *routetable.Match) {
				m.Cookies = append(m.Cookies, routetable.NameValue{Name: cookie, Value: choice.value})
			})
		}
	}
	r.Split = t.splitWithCanary(primary, second)
}

// splitWithCanary divides the requests between the upstreams of the location and of its canary. As in ingress-nginx, the
// weight applies only to clients without a sticky session, even if it is 0 or the total.
func (t *translation) splitWithCanary(primary, canary string) []routetable.Split {
	c := t.canary.of
	total := max(100, c.number("canary-weight-total", 100))
	weight := min(c.number("canary-weight", 0), total)
	keepsSessions := t.of.own("affinity") == "cookie" && c.own("affinity-canary-behavior") != "legacy"
	if weight == 0 && !keepsSessions {
		return []routetable.Split{{Upstream: primary, Weight: 1}}
	}
	return []routetable.Split{
		{Upstream: primary, Weight: total - weight, KeepSessions: keepsSessions && weight == total},
		{Upstream: canary, Weight: weight, KeepSessions: keepsSessions && weight == 0},
	}
}

// redirectsToHTTPS reports whether plain HTTP requests are redirected to HTTPS. By default, they are if the host has a
// certificate.
func (t *translation) redirectsToHTTPS() bool {
	if t.config.isExempt("no-tls-redirect-locations", t.path) {
		return false
	}
	return t.of.isOn("force-ssl-redirect", false) || (t.hasTLS() && t.of.isOn("ssl-redirect", true))
}

func (t *translation) addRedirectToHTTPS(kind string, served routetable.Route) {
	r := t.bare()
	r.Listeners = []string{t.listener(httpPort)}
	r.Redirect = &routetable.Redirect{Scheme: "https", Status: t.redirectCode()}
	t.addOne(subKind(kind, "http"), r)
	if t.config.isOn("use-forwarded-headers", false) { // a proxy in front may have ended TLS
		served = t.overHTTP(served)
		served.Match = with(served.Match, func(m *routetable.Match) {
			header := routetable.NameValue{Name: "x-forwarded-proto", Value: "https", IgnoreCase: true}
			m.Headers = append(m.Headers, header)
		})
		t.add(subKind(kind, "forwarded"), served)
	}
}

func (b *builder) redirectCode() int {
	code, err := strconv.Atoi(b.config.value("http-redirect-code", ""))
	if err == nil && slices.Contains([]int{301, 302, 307, 308}, code) {
		return code
	}
	return http.StatusPermanentRedirect
}
