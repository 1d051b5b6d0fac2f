package routetable

// Users read the comments of the route file's types. See object.go for how to write them.

import "strings"

// Team gives a team the areas in which it deploys its own routes. The names of the team's routes, upstreams, limits and
// secrets begin with the team's name and a dot.
type Team struct {
	// The team's name, as in the role `team:NAME`.
	// Allowed: up to 63 letters, digits, dashes and underscores.
	Name string `json:"name"`

	// The hosts and paths whose requests only this team's routes get, with the guards that apply to them.
	// Allowed: up to 100 areas.
	// Default: the team's routes get no requests.
	Areas []Area `json:"areas,omitempty"`

	// The hosts that the team's objects may make the nodes call, such as endpoints, auth services and webhooks. Each element
	// is a network such as `10.1.0.0/16`, an address, a host name, or a pattern such as `*.orders.internal`. Names are
	// compared as written, and are not resolved.
	// Default: none.
	Addresses []string `json:"addresses,omitempty"`

	// The objects of others that the team's objects may refer to.
	// Allowed: `upstream/NAME`, `limit/NAME`, `secret/NAME` or `endpoint-set/NAME`.
	// Default: only the team's own objects.
	Uses []string `json:"uses,omitempty"`
}

// Area is a set of hosts and path prefixes that belongs to one team. Its keys apply to all of the team's routes there.
// If several areas contain a request, the most specific host decides, and then the longest prefix. An area inherits
// nothing from a wider area.
type Area struct {
	// The host names, without ports. `*.example.com` stands for all subdomains.
	// Default: every host.
	Hosts []string `json:"hosts,omitempty"`

	// The beginnings of the paths, in whole segments: `/a` contains `/a` and `/a/b`, but not `/ab`.
	// Default: every path.
	PathPrefixes []string `json:"path_prefixes,omitempty"`

	// The names of the listeners on which the area's routes are served. Requests on other listeners get 404.
	// Default: all listeners except TCP listeners.
	Listeners []string `json:"listeners,omitempty"`

	// Whether the nodes get certificates for the area's hosts by ACME.
	// Default: as the node setting `--tls` says.
	TLS string `json:"tls,omitempty"`

	// The URL that allows certificates on demand, as in a route. It requires `tls: auto`.
	// Default: no certificates on demand.
	TLSAsk string `json:"tls_ask,omitempty"`

	// Serves the area over plain HTTP even if it would be redirected to HTTPS.
	AllowHTTP bool `json:"allow_http,omitempty"`

	// Only clients from these networks may use the area. A route can narrow the list.
	// Default: all clients.
	Allow *CIDRs `json:"allow,omitempty"`

	// Clients from these networks get 403. A route can add networks.
	Deny *CIDRs `json:"deny,omitempty"`

	// The methods of authentication that the area accepts. If a route has `auth` too, a request must pass both.
	// Default: no authentication.
	Auth []Auth `json:"auth,omitempty"`

	// Whether one method in `auth` must accept the request (`any`) or every method (`all`).
	// Default: `any`.
	Satisfy string `json:"satisfy,omitempty"`

	// The names of the tenants in route files that may use the area. A route can narrow the list.
	// Default: all requests.
	Tenants []string `json:"tenants,omitzero"`

	// The plans whose tenants may use the area. A route can narrow the list.
	// Default: all requests, but no stored tenants.
	Plans []string `json:"plans,omitzero"`

	// The names of the limits that apply to every route in the area. A route can add limits.
	Limits []string `json:"limits,omitempty"`

	// The protected routes and wider areas whose requests this area may take without their guards. Write `team/NAME` for
	// the wider areas of a team.
	// Default: the area is refused if it would open a protected path.
	ExemptFrom []string `json:"exempt_from,omitempty"`

	// The names of the warnings about this area that are not reported. A warning shows its name in brackets.
	IgnoreWarnings []string `json:"ignore_warnings,omitempty"`
}

// Owns reports whether the name of a route, upstream, limit or secret has the team's prefix.
func (t *Team) Owns(name string) bool {
	prefix, rest, _ := strings.Cut(name, ".")
	return prefix == t.Name && rest != ""
}

// TeamOf returns the key team of an object, or "" if the object belongs to no team.
func TeamOf(o Object) string {
	switch o := o.(type) {
	case *Route:
		return o.Team
	case *Upstream:
		return o.Team
	case *Limit:
		return o.Team
	}
	return ""
}
