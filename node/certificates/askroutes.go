package certificates

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// askRoutes has the tls_ask URL of each host, wildcard and "*" of the route table. The URL is empty if no route of the
// host has that key. The whole map is nil if no route has it.
type askRoutes map[string]string

func newAskRoutes(rules []*routetable.CompiledRoute) askRoutes {
	if !slices.ContainsFunc(rules, func(rule *routetable.CompiledRoute) bool { return rule.Spec.TLSAsk != "" }) {
		return nil
	}
	routes := askRoutes{}
	for _, rule := range rules {
		if (rule.TCP && !rule.Passthrough) || slices.Equal(rule.Spec.Listeners, []string{"http"}) {
			continue // such a route takes no HTTPS requests away from a wider route
		}
		hosts := rule.Spec.Hosts
		if len(hosts) == 0 {
			hosts = []string{"*"}
		}
		for _, host := range hosts {
			host = strings.ToLower(host)
			// Validation rejects two URLs, but concurrent changes can bring them together. All nodes must pick the same.
			routes[host] = max(routes[host], rule.Spec.TLSAsk)
		}
	}
	return routes
}

// leavesRenewalsAlone reports whether a rule says nothing about certificates on demand. Such a rule, for example a rate
// limit for one customer's domain, must not let the certificate of that domain expire.
func leavesRenewalsAlone(rule *routetable.CompiledRoute) bool {
	return rule.Spec.TLSAsk == "" && rule.Spec.TLS != "off" && !rule.Passthrough
}

// urlFor returns the URL of the narrowest wildcard that matches name. It returns the empty string if that wildcard has no
// URL, or if a route lists the name itself.
func (routes askRoutes) urlFor(name string) string {
	if _, listed := routes[name]; listed {
		return ""
	}
	for i := range len(name) {
		if name[i] != '.' {
			continue
		}
		if address, ok := routes["*"+name[i:]]; ok {
			return address
		}
	}
	return routes["*"]
}

// askURL returns the URL that decides whether name gets a certificate on demand, or the empty string if it gets none.
// name is in lower case.
func (n *names) askURL(name string) string {
	if n.wants(wildcardOver(name)) {
		return ""
	}
	return n.urlIn(n.asks, name)
}

func (n *names) urlIn(routes askRoutes, name string) string {
	if routes == nil || !isDomainName(name) || n.wants(name) {
		return ""
	}
	return routes.urlFor(name)
}

// wildcardOver returns the wildcard whose certificate would cover name.
func wildcardOver(name string) string {
	_, parent, _ := strings.Cut(name, ".")
	return "*." + parent
}

// wants reports whether name gets its certificate in advance.
func (n *names) wants(name string) bool {
	_, found := slices.BinarySearch(n.wanted, name)
	return found
}

// isDomainName reports whether a CA could validate name. That excludes IP addresses and names of one label.
func isDomainName(name string) bool {
	dot := strings.LastIndexByte(name, '.')
	isNumeric := strings.Trim(name[dot+1:], "0123456789") == ""
	return dot > 0 &&
		!isNumeric &&
		!strings.ContainsAny(name, "_:") &&
		canonical.IsHost(name) &&
		!strings.HasSuffix(name, ".localhost")
}
