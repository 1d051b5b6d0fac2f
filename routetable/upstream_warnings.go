package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// oneEndpoint is a result of NoFailoverReason. The validator does not warn about it, because the user knows it.
const oneEndpoint = "it has one endpoint"

// NoFailoverReason returns why requests for u cannot fail over: it has only one endpoint, or all
// endpoints are in one region. It returns "" if they can, if u has no endpoints at all or
// is started on demand, or if the file turns failover off.
func (u *Upstream) NoFailoverReason() string {
	var regions []string
	count := 0
	for _, e := range u.Endpoints {
		if e.Weight != nil && *e.Weight == 0 {
			continue
		}
		count++
		if namesSeveral(e.URL) {
			count++
		}
		if !slices.Contains(regions, e.Region) {
			regions = append(regions, e.Region)
		}
	}
	everywhere := slices.Contains(regions, "")
	switch f := u.Failover; {
	case count == 0, u.OnDemand != nil, f != nil && f.Enabled != nil && !*f.Enabled:
		return ""
	case count == 1:
		return oneEndpoint
	case everywhere:
		return ""
	case len(regions) == 1:
		return "all its endpoints are in region " + regions[0]
	case f != nil && len(f.Regions) > 0 &&
		!slices.ContainsFunc(f.Regions, func(r string) bool { return slices.Contains(regions, r) }):
		return "none of failover.regions has an endpoint"
	}
	return ""
}

// sharedCookies warns of the upstreams of part whose sticky cookie is overwritten by another upstream of the same host.
func (t *Table) sharedCookies(part *Spec) (warnings Problems) {
	rivals := t.cookieRivals()
	for i := range part.Upstreams {
		u := &part.Upstreams[i]
		if rival, found := rivals[u.Name]; found {
			warnings = warnings.withWarning(
				warnSharedCookie,
				u,
				check.Element("upstreams", i)+".balance.sticky",
				"upstream %q sets the same cookie for the same host, so a client that uses both upstreams loses its sessions: "+
					"give each upstream its own balance.sticky.cookie",
				rival,
			)
		}
	}
	return warnings
}

// cookieRivals maps the name of an upstream to another upstream that overwrites its sticky cookie. The upstreams of a
// split can share a cookie, because the cookie also decides between them.
func (t *Table) cookieRivals() map[string]string {
	type scope struct {
		host string
		cookieID
	}
	first := map[scope][]string{}
	rivals := map[string]string{}
	for _, r := range t.rules {
		for cookie, names := range r.upstreamsByCookie() {
			hosts := r.conditions.Hosts
			if cookie.domain != "" {
				hosts = []string{cookie.domain}
			}
			for _, host := range hosts {
				others, found := first[scope{host, cookie}]
				if !found {
					first[scope{host, cookie}] = names
				} else if !slices.Equal(names, others) {
					noteRivals(rivals, names, others)
					noteRivals(rivals, others, names)
				}
			}
		}
	}
	return rivals
}

// noteRivals records a rival from others for each of names.
func noteRivals(rivals map[string]string, names, others []string) {
	for _, name := range names {
		if i := slices.IndexFunc(others, func(other string) bool { return other != name }); i >= 0 {
			rivals[name] = others[i]
		}
	}
}

// cookieID is what a browser tells the cookies of one host apart by.
type cookieID struct{ name, domain, path string }

// upstreamsByCookie returns the sorted names of the upstreams of r that set each sticky cookie. It leaves out cookies
// with the default name, which is unique to the upstream.
func (r *CompiledRoute) upstreamsByCookie() map[cookieID][]string {
	var names map[cookieID][]string
	for _, target := range r.Targets {
		sticky := target.Upstream.Sticky
		if sticky == nil || target.Upstream.Spec.Balance.Sticky.Cookie == "" {
			continue
		}
		if names == nil {
			names = map[cookieID][]string{}
		}
		cookie := cookieID{sticky.Cookie, strings.ToLower(strings.TrimPrefix(sticky.Domain, ".")), sticky.Path}
		names[cookie] = append(names[cookie], target.Upstream.Name)
		slices.Sort(names[cookie])
	}
	return names
}
