package routetable

import (
	"iter"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// The kinds in Team.Uses that are no objects of a route file.
const (
	kindSecret      = "secret"
	kindEndpointSet = "endpoint-set"
)

// A verdict is the result of checking a team's object.
type verdict struct {
	breaches []breach      // empty if the object may be served
	home     *compiledArea // of a route, unless it has none among the areas of its team
	joined   *Route        // a route without breaches, with the keys of its home
}

// A breach is a rule that an object breaks.
type breach struct{ field, message string }

// reason returns the first breach as a part of a sentence.
func (v *verdict) reason() string { return v.breaches[0].field + ": " + v.breaches[0].message }

// check applies all rules for teams to an object that has the key team. Validation reports the breaches, and Recompile
// does not serve an object that has any. It does not matter whether the objects that o refers to exist.
func (x *areaIndex) check(o Object) verdict {
	name := TeamOf(o)
	c := teamCheck{team: x.teams[name]}
	if c.team == nil {
		c.breachf("team", "the team %q is not declared", name)
		return c.verdict
	}
	if id := o.ID(); !c.team.Owns(id.Name) {
		c.breachf("name", "must begin with the name of the team: write %s.%s", name, id.Name)
	}
	switch o := o.(type) {
	case *Route:
		c.route(o)
		c.place(o, x)
	case *Upstream:
		c.upstream(o)
	case *Limit:
		c.limit(o)
	}
	return c.verdict
}

// teamCheck is the state of one call of areaIndex.check.
type teamCheck struct {
	verdict
	team *Team
}

func (c *teamCheck) breachf(field, format string, args ...any) {
	c.breaches = append(c.breaches, breach{field, printable.Message(format, args...)})
}

func (c *teamCheck) refuse(field string) {
	c.breachf(field, "a team cannot set this key: ask the operators")
}

func (c *teamCheck) leaveToArea(field string) {
	c.breachf(field, "a team's route gets this key from its area: ask the operators to set it there")
}

// keys reports the keys of an object that teams may not set.
func (c *teamCheck) keys(object any, refused []refusedKey) {
	value := reflect.ValueOf(object).Elem()
	for _, key := range refused {
		switch {
		case value.Field(key.index).IsZero():
		case key.use == AreaSets:
			c.leaveToArea(key.name)
		default:
			c.refuse(key.name)
		}
	}
}

func (c *teamCheck) route(r *Route) {
	c.keys(r, refusedRouteKeys)
	for field, name := range r.allUpstreams() {
		c.reference(field, KindUpstream, name)
	}
	c.reference("respond.monitor.upstream", KindUpstream, r.monitored())
	for i, name := range r.Limits {
		c.reference(check.Element("limits", i), KindLimit, name)
	}
	for i := range r.Auth {
		c.auth(check.Element("auth", i), &r.Auth[i])
	}
	for i := range r.ErrorPages {
		if r.ErrorPages[i].File != "" {
			c.breachf(check.Element("error_pages", i)+".file", "a team cannot use the files of the nodes: set body")
		}
	}
	if p, _ := priority(r.Priority); p < Normal {
		c.breachf("priority", "a team's route can have normal or low, got %s", r.Priority)
	}
	if r.Gather != nil && len(r.Auth) > 0 {
		const why = "because the routes of the parts would trust the headers that it sets"
		c.breachf("auth", "a team's route with gather cannot have its own auth, %s: give auth to those routes", why)
	}
}

func (c *teamCheck) auth(at string, a *Auth) {
	method := a.Method()
	at += "." + method
	c.secret(at+".ca", a.ProviderCA())
	if TenantClaimOf(a) != "" {
		c.leaveToArea(at + ".tenant_claim")
	}
	if (a.JWT != nil && a.JWT.ResourceMetadata) || (a.Introspect != nil && a.Introspect.ResourceMetadata) {
		c.leaveToArea(at + ".resource_metadata")
	}
	switch method {
	case "", "api_key", "mtls":
	case "basic":
		c.secret(at+".file", a.Basic.File)
	case "forward":
		c.url(at+".url", a.Forward.URL)
	case "jwt":
		c.secret(at+".secret", a.JWT.Secret)
		if a.JWT.FetchesKeys() {
			c.provider(at, "jwks", a.JWT.JWKS, a.JWT.DiscoveryURL, a.JWT.Issuer)
		} else {
			c.secret(at+".jwks", a.JWT.JWKS)
		}
	case "introspect":
		c.provider(at, "url", a.Introspect.URL, a.Introspect.DiscoveryURL, a.Introspect.Issuer)
		if name, isRef := strings.CutPrefix(a.ClientSecret(), "secret:"); isRef && !c.team.Owns(name) {
			c.breachf(at+".client_secret", "must be a secret of the team, whose name begins with %q", c.team.Name+".")
		}
	default:
		c.leaveToArea(at)
	}
}

// provider checks the URLs that nodes call to verify a token. direct is the value of key, which replaces the discovery.
func (c *teamCheck) provider(at, key, direct, discovery, issuer string) {
	c.url(at+"."+key, direct)
	c.url(at+".discovery_url", discovery)
	if direct == "" && discovery == "" {
		c.url(at+".issuer", issuer)
	}
}

// place finds the home of a route, and joins the two if the route breaks no rule.
func (c *teamCheck) place(r *Route, x *areaIndex) {
	home := x.homeOf(r)
	if home == nil || home.team != c.team {
		c.homeless(r, home)
		return
	}
	c.home = home
	area := home.rule
	for i := range r.Auth {
		// Logs and side requests treat such a parameter as a secret on every route.
		if name := r.Auth[i].queryKey(); name != "" && !area.IsQueryKey([]byte(name)) {
			c.leaveToArea(check.Element("auth", i) + ".api_key.query")
		}
	}
	if len(r.Auth) > 0 && len(area.Auth) > 0 {
		const both = "a request must pass the auth of both the area and the route"
		if !area.Spec.needsAllMethods() {
			c.breachf("auth", "%s, so the route cannot add to an area that offers several methods", both)
		} else if !r.needsAllMethods() {
			c.breachf("auth", "%s, so the route cannot offer alternatives: set satisfy: all", both)
		}
	}
	if len(c.breaches) > 0 {
		return
	}
	joined := home.spec.join(r)
	if r.Allow != nil || len(r.Tenants)+len(r.Plans) > 0 { // join itself keeps the other guards
		c.narrows(joined, area)
	}
	if len(c.breaches) == 0 {
		c.joined = joined
	}
}

// narrows checks that the lists of a joined route admit nobody whom its area rejects.
func (c *teamCheck) narrows(joined *Route, area *CompiledRoute) {
	lists := *joined
	lists.Respond = nil // a refusal counts as having every guard, but its body is still the team's
	lists.Deny = nil    // a long list could not be compared
	own := guardsOf(&lists)
	own.Deny = area.Deny
	switch missing := own.MissingGuard(area); {
	case missing == guardAllow:
		c.breachf("allow", "admits clients that the area's allow list does not: a route can only narrow that list")
	case missing != noGuard && len(joined.Plans) > 0:
		c.breachf("plans", "admits tenants that the area does not: a route can only narrow its plans and tenants")
	case missing != noGuard:
		c.breachf("tenants", "admits tenants that the area does not: a route can only narrow its plans and tenants")
	}
}

// countedHeader says why a route is refused if its own auth would choose the value by which a limit of the area counts.
// Otherwise it returns "". It is the one rule that depends on other objects, so it is not part of areaIndex.check.
func (a *compiledArea) countedHeader(r *Route, limits iter.Seq[*Limit]) string {
	if len(r.Auth) == 0 || len(a.spec.Limits) == 0 {
		return ""
	}
	own, ofArea := guardsOf(&Route{Auth: r.Auth}).identityHeaders(), a.rule.identityHeaders()
	for l := range limits {
		if !slices.Contains(a.spec.Limits, l.Name) {
			continue
		}
		for _, text := range l.Key {
			if part, _ := keyPart(text); slices.Contains(own, part.Header) && !slices.Contains(ofArea, part.Header) {
				const format = "the auth of route %q cannot set the header %s, because its area's limit %q counts by it"
				return printable.Message(format, r.Name, part.Header, l.Name)
			}
		}
	}
	return ""
}

// homeless reports a route that lies in no area of its team. narrowest is the other team's area that has it, if any.
func (c *teamCheck) homeless(r *Route, narrowest *compiledArea) {
	field := "match"
	if len(r.Match) == 0 {
		field = "hosts"
	}
	fault := "lies in no single area of the team"
	switch {
	case narrowest != nil:
		fault = "lies in an area of the team " + narrowest.team.Name
	case len(r.Hosts) == 0:
		fault += ", and a route without hosts is for every host"
	}
	c.breachf(field, "the route %s. The areas of the team %s are: %s", fault, c.team.Name, c.team.areaList())
}

// areaList returns the first hosts and prefixes of the team for a message.
func (t *Team) areaList() string {
	const maxShown = 12
	var all []string
	for i := range t.Areas {
		for _, host := range match.Hosts(t.Areas[i].Hosts) {
			for _, prefix := range t.Areas[i].prefixes() {
				if len(all) == maxShown {
					return strings.Join(all, ", ") + ", ..."
				}
				all = append(all, host+prefix)
			}
		}
	}
	if all == nil {
		return "none"
	}
	return strings.Join(all, ", ")
}

func (c *teamCheck) upstream(u *Upstream) {
	c.keys(u, refusedUpstreamKeys)
	if u.Protocol == protocolTCP {
		c.breachf("protocol", "a team cannot forward TCP connections")
	}
	for i := range u.Endpoints {
		field := check.Element("endpoints", i) + ".url"
		switch a, err := parseAddress(u.Endpoints[i].URL); {
		case err != nil: // the upstream's own validation reports it
		case a.Socket != "":
			c.breachf(field, "a team cannot use the unix sockets of the nodes")
		case a.Set:
			c.reference(field, kindEndpointSet, a.Host)
		default:
			c.host(field, a.Host)
		}
	}
	if t := u.TLS; t != nil {
		c.secret("tls.ca", t.CA)
		c.secret("tls.cert", t.Cert)
		c.secret("tls.key", t.Key)
	}
	if u.Credentials != nil {
		c.secret("credentials.secret", u.Credentials.Secret)
	}
	if d := u.OnDemand; d != nil {
		c.url("on_demand.start", d.Start)
		c.url("on_demand.stop", d.Stop)
	}
}

func (c *teamCheck) limit(l *Limit) {
	c.keys(l, refusedLimitKeys)
	hasMonthly := func(rates map[string]Rate) bool {
		for _, rate := range rates {
			if rate.Per == Month {
				return true
			}
		}
		return false
	}
	for _, rates := range []choice{
		{"rate", l.Rate != nil && l.Rate.Per == Month},
		{"tenant_rates", hasMonthly(l.TenantRates)},
		{"plan_rates", hasMonthly(l.PlanRates)},
	} {
		if rates.isSet {
			c.breachf(rates.name, "a team cannot set a monthly rate, because such rates appear on invoices")
		}
	}
}

// reference checks that the team may use the object that a field names, if it names one.
func (c *teamCheck) reference(field, kind, name string) {
	if name == "" || c.team.Owns(name) {
		return
	}
	if id := (ID{kind, name}).String(); !slices.Contains(c.team.Uses, id) {
		const format = "%s is not in uses of the team: name one that begins with %q, or ask the operators to add it"
		c.breachf(field, format, id, c.team.Name+".")
	}
}

// secret checks a field that names a file or a secret, if it is set.
func (c *teamCheck) secret(field, value string) {
	if name, isRef := strings.CutPrefix(value, "secret:"); isRef {
		c.reference(field, kindSecret, name)
	} else if value != "" {
		c.breachf(field, "a team cannot use the files of the nodes: store a secret, and write secret:NAME")
	}
}

// url checks a URL that nodes would call, if it is set.
func (c *teamCheck) url(field, address string) {
	if address == "" {
		return
	}
	if u, err := url.Parse(address); err == nil && u.Hostname() != "" {
		c.host(field, u.Hostname())
	} else {
		c.breachf(field, "a team needs a URL with a host here")
	}
}

func (c *teamCheck) host(field, host string) {
	if !c.team.mayCall(host) {
		c.breachf(field, "the host %s is not in addresses of the team: ask the operators to add it", host)
	}
}

// mayCall reports whether Addresses has a host. A network admits only IP addresses, and a pattern admits only names.
func (t *Team) mayCall(host string) bool {
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	ip, err := netip.ParseAddr(host)
	return slices.ContainsFunc(t.Addresses, func(allowed string) bool {
		if network, notNetwork := check.Network(allowed); notNetwork == nil {
			return network.Contains(ip.Unmap())
		}
		return err != nil && match.HostMatches(strings.ToLower(allowed), host)
	})
}
