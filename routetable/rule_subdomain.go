package routetable

import (
	"slices"
	"strings"
)

// Subdomain returns the part of a canonical host that the wildcard in the route's longest matching host pattern has
// matched. It returns nil if no wildcard matches.
func (r *CompiledRoute) Subdomain(host []byte) (subdomain []byte) {
	for _, pattern := range r.conditions.Hosts {
		suffix, isWildcard := strings.CutPrefix(pattern, "*")
		length := len(host) - len(suffix)
		if !isWildcard || length <= 0 || string(host[length:]) != suffix {
			continue
		}
		if subdomain == nil || length < len(subdomain) {
			subdomain = host[:length]
		}
	}
	return subdomain
}

// hasOnlyWildcardHosts reports whether every request to the route has a subdomain.
func (r *Route) hasOnlyWildcardHosts() bool {
	isOther := func(host string) bool { return !strings.HasPrefix(host, "*.") }
	return len(r.Hosts) > 0 && !slices.ContainsFunc(r.Hosts, isOther)
}
