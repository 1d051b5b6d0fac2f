package ingress

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// translation makes the routes of a location.
type translation struct {
	*builder
	*location
	route    routetable.Route // for all requests to the location
	isClosed bool             // what may decide who is let in is not translated
	rank     rank
	parts    []*translation // for some of the paths, by snippets

	isUnchanged bool // of a part: its requests need no route

	authVariables [][2]string // variables of snippets, and the headers of the login service that they stand for
}

// addRoutes adds the routes of a host.
func (b *builder) addRoutes(s *server) {
	hasPatterns, hosts := s.hasPatterns(), append([]string{s.host}, s.aliases...)
	unknown := map[*location]string{}
	if hasPatterns {
		for _, l := range s.locations {
			unknown[l] = l.closeUnknownPatterns()
		}
	}
	created := s.createdAt(hasPatterns)
	for _, l := range s.locations {
		t := &translation{builder: b, location: l, rank: rank{length: len(l.path)}}
		t.route = routetable.Route{
			Hosts: hosts, Match: s.matches(l, hasPatterns), Created: created[l], TLS: "off", Listeners: []string{b.listener(httpPort), b.listener(httpsPort)},
		}
		if why := unknown[l]; why != "" {
			t.close("path "+l.path, "what follows is a pattern that RE2 does not have: %s", why)
		}
		t.translate()
	}
	if s.needsRanks {
		orderByRank(b.plan.Table.Routes, s.routes)
	}
	takesAll := func(l *location) bool {
		return l.path == "/" && (hasPatterns || l.kind != networkingv1.PathTypeExact)
	}
	if !slices.ContainsFunc(s.locations, takesAll) && slices.ContainsFunc(hosts, b.hasWiderServer) {
		b.plan.Table.Routes = append(b.plan.Table.Routes, routetable.Route{
			Name: b.name("none", hostName(s.host)), Hosts: hosts, Listeners: []string{b.listener(httpPort), b.listener(httpsPort)}, TLS: "off",
			Respond: &routetable.Respond{Status: http.StatusNotFound},
		})
	}
}

// name returns the name of an object of the table.
func (b *builder) name(parts ...string) string {
	return derive.TableName(append([]string{b.Region, "ingress"}, parts...)...)
}

// hostName returns a host as a part of a name.
func hostName(host string) string { return strings.Replace(host, "*", "any", 1) }

// close has the location respond with 503: subject may decide who is let in, and is not translated.
func (t *translation) close(subject, format string, args ...any) {
	t.isClosed = true
	t.of.note(Note{Subject: subject, Message: fmt.Sprintf(format, args...), Closed: true})
}

// isValid reports whether the table takes an upstream or limit, and notes why not: it would refuse everything. Routes
// that it refuses are left out later.
func (t *translation) isValid(o routetable.Object) bool {
	problems := routetable.ValidateObject(o).Errors()
	for _, p := range problems {
		t.of.tell(o.ID().String(), "%s: %s", p.Path, p.Message)
	}
	return len(problems) == 0
}

// translate adds the routes of the location.
func (t *translation) translate() {
	t.guard()
	t.changeHeaders()
	t.limitTraffic()
	t.redirect()
	t.send()
	t.runSnippets()
	r := t.route
	if r.Respond != nil || r.Redirect != nil {
		r.Split, r.Rewrite, r.Mirror, r.Timeouts, r.Retries = nil, nil, nil, nil, nil
	}
	if t.isClosed {
		r = t.closed()
	}
	t.addServed("", r)
	t.addParts()
	t.redirectRoot()
	t.redirectWWW()
}

// addServed adds a route, and the redirect to HTTPS that comes before it.
func (t *translation) addServed(kind string, r routetable.Route) {
	if t.redirectsToHTTPS() {
		t.addRedirectToHTTPS(kind, r)
		r.Listeners = []string{t.listener(httpsPort)}
	}
	t.add(kind, r)
}

// subKind joins kinds of routes, of which the first may be empty.
func subKind(kind, sub string) string { return strings.TrimPrefix(kind+"-"+sub, "-") }

// isFirst reports whether something was not added yet, and notes that it is now.
func (b *builder) isFirst(what string) bool {
	was := b.added[what]
	b.added[what] = true
	return !was
}

// bare returns a route for the same requests that does nothing yet.
func (t *translation) bare() routetable.Route {
	return routetable.Route{Hosts: t.route.Hosts, Match: t.route.Match, Created: t.route.Created, TLS: t.route.TLS, Listeners: t.route.Listeners}
}

// closed returns a route for the same requests that lets nobody in.
func (t *translation) closed() routetable.Route {
	r := t.bare()
	r.Respond = &routetable.Respond{Status: http.StatusServiceUnavailable, Body: "The gateway cannot guard this path as its Ingress asks. The events of the Ingress say why.\n"}
	return r
}

// add adds a route, and those for clients that choose the canary.
func (t *translation) add(kind string, r routetable.Route) {
	if t.canary != nil && len(r.Split) > 0 {
		t.addCanary(kind, &r)
	}
	t.addOne(kind, r)
}

func (t *translation) addOne(kind string, r routetable.Route) {
	number := fmt.Sprintf("%02d", t.number)
	if kind != "" {
		number += "-" + kind
	}
	r.Name = t.name(t.of.Namespace, t.of.Name, number)
	t.server.routes = append(t.server.routes, rankedRoute{len(t.plan.Table.Routes), t.rank})
	t.plan.Table.Routes = append(t.plan.Table.Routes, r)
	t.of.routes = append(t.of.routes, r.Name)
}

// with returns matches with a further condition.
func with(all []routetable.Match, add func(*routetable.Match)) []routetable.Match {
	out := slices.Clone(all)
	for i := range out {
		out[i].Headers, out[i].Cookies = slices.Clone(out[i].Headers), slices.Clone(out[i].Cookies)
		add(&out[i])
	}
	return out
}

// addCanary splits the requests of r with the canary, and adds routes for the clients that choose by a header or a
// cookie.
func (t *translation) addCanary(kind string, r *routetable.Route) {
	c, primary := t.canary.of, r.Split[0].Upstream
	second := t.addUpstream(t.canary)
	choose := func(name, upstream string, condition func(*routetable.Match)) {
		chosen := *r
		chosen.Match, chosen.Split = with(r.Match, condition), []routetable.Split{{Upstream: upstream, Weight: 1}}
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
		case c.own("canary-by-header-pattern") == "":
			choose("canary-header", second, is("always"))
			choose("canary-header-never", primary, is("never"))
		}
	}
	if cookie := c.own("canary-by-cookie"); cookie != "" {
		for value, upstream := range map[string]string{"always": second, "never": primary} {
			choose("canary-cookie-"+value, upstream, func(m *routetable.Match) {
				m.Cookies = append(m.Cookies, routetable.NameValue{Name: cookie, Value: value})
			})
		}
	}
	total := max(100, c.number("canary-weight-total", 100))
	if weight := min(c.number("canary-weight", 0), total); weight > 0 {
		r.Split = []routetable.Split{{Upstream: primary, Weight: total - weight}, {Upstream: second, Weight: weight}}
	}
}

// redirectsToHTTPS reports whether clients of plain HTTP are sent to HTTPS: by default where there is a certificate.
func (t *translation) redirectsToHTTPS() bool {
	if t.config.isExempt("no-tls-redirect-locations", t.path) {
		return false
	}
	return t.of.isOn("force-ssl-redirect", false) || t.server.hasTLS && t.of.isOn("ssl-redirect", true)
}

func (t *translation) addRedirectToHTTPS(kind string, served routetable.Route) {
	r := t.bare()
	r.Listeners, r.Redirect = []string{t.listener(httpPort)}, &routetable.Redirect{Scheme: "https", Status: t.redirectCode()}
	t.addOne(subKind(kind, "http"), r)
	if t.config.isOn("use-forwarded-headers", false) { // a proxy in front may have ended TLS
		served.Listeners = r.Listeners
		served.Match = with(served.Match, func(m *routetable.Match) {
			m.Headers = append(m.Headers, routetable.NameValue{Name: "x-forwarded-proto", Value: "https", IgnoreCase: true})
		})
		t.add(subKind(kind, "forwarded"), served)
	}
}

func (t *translation) redirectCode() int {
	if code, err := strconv.Atoi(t.config.value("http-redirect-code", "")); err == nil && slices.Contains([]int{301, 302, 307, 308}, code) {
		return code
	}
	return http.StatusPermanentRedirect
}
