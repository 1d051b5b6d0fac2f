package routetable

import (
	"slices"
	"strings"
)

// tlsAsk checks the URL that allows certificates on demand.
func (v *validator) tlsAsk(r *Route) {
	if r.TLSAsk == "" {
		return
	}
	v.calledURL("tls_ask", r.TLSAsk)
	if r.TLS != "auto" {
		v.errorf("tls_ask", "has no effect without tls: auto: add that key, or remove tls_ask")
	}
	if len(r.hostPatterns()) == 0 {
		v.errorf(
			"tls_ask",
			"has no effect, because exact hosts get their certificates in advance: remove hosts, add a wildcard, or remove tls_ask",
		)
	}
}

// tlsAskConflicts checks that each host pattern has one URL. A handshake has no path that could choose between routes.
func (v *validator) tlsAskConflicts(routes []*Route) {
	first := map[string]*Route{}
	for i, r := range routes {
		if r.TLSAsk == "" {
			continue
		}
		for _, pattern := range r.hostPatterns() {
			if other := first[pattern]; other == nil {
				first[pattern] = r
			} else if other.TLSAsk != r.TLSAsk {
				v.at("routes", i, r)
				v.crossErrorf(
					"tls_ask",
					"route %q has another URL for the hosts %s: use the same URL, or different wildcards",
					other.Name,
					pattern,
				)
			}
		}
	}
}

// hostPatterns returns the wildcards of a route in lower case. A route without hosts has the wildcard "*".
func (r *Route) hostPatterns() []string {
	if len(r.Hosts) == 0 {
		return []string{"*"}
	}
	var patterns []string
	for _, host := range r.Hosts {
		host = strings.ToLower(host)
		if strings.HasPrefix(host, "*") && !slices.Contains(patterns, host) {
			patterns = append(patterns, host)
		}
	}
	return patterns
}
