package derive

import (
	"strings"

	gateway "sigs.k8s.io/gateway-api/apis/v1"
)

// commonHosts returns the intersection of a listener's host and a route's hosts, with the narrower host of each pair. An
// empty listener host matches all hosts.
func commonHosts(listener string, route []gateway.Hostname) (common []string) {
	if len(route) == 0 {
		if listener == "" {
			return []string{"*"}
		}
		return []string{listener}
	}
	for _, h := range route {
		switch host := string(h); {
		case listener == "" || isWithin(host, listener):
			common = append(common, host)
		case isWithin(listener, host):
			common = append(common, listener)
		}
	}
	return common
}

// isWithin reports whether pattern covers all names that host covers.
func isWithin(host, pattern string) bool {
	suffix, wild := strings.CutPrefix(pattern, "*")
	if host == pattern {
		return true
	}
	return wild && strings.HasSuffix(host, suffix) && len(strings.TrimPrefix(host, "*")) >= len(suffix)
}
