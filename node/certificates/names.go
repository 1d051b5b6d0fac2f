package certificates

import (
	"crypto/x509"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/routetable"
)

// Values of the setting --tls besides host names.
const (
	AllRoutes    = "auto"   // all hosts of the route table, except those of routes with tls: off
	MarkedRoutes = "routes" // the hosts of routes with tls: auto
)

// names are the host names that get certificates.
type names struct {
	wanted []string            // sorted: those that this node's setting selects
	words  map[string][]string // by host of the route table: the words that select it
	asks   askRoutes           // nil if this node orders no names on demand
	renews askRoutes           // like asks, for names that already have a certificate on demand
}

// newNames returns the names for the setting --tls and the rules and listeners of a route table.
func newNames(setting []string, rules []*routetable.CompiledRoute, listeners ...*routetable.Listener) *names {
	n := &names{words: map[string][]string{}}
	passed := passthroughHosts(rules)
	isAuto := map[string]bool{}
	for _, l := range listeners {
		isAuto[l.Name] = l.TLS != nil && l.TLS.Auto
	}
	for _, rule := range rules {
		atAutoListener := !rule.Passthrough && slices.ContainsFunc(rule.Spec.Listeners, func(name string) bool {
			return isAuto[name]
		})
		if rule.TCP && !atAutoListener { // TLS ends at the endpoint, or at a listener with its own certificates
			continue
		}
		var words []string
		switch rule.Spec.TLS {
		case "off":
		case "auto":
			words = []string{AllRoutes, MarkedRoutes}
		default:
			words = []string{AllRoutes}
		}
		for _, host := range rule.Spec.Hosts {
			host = strings.ToLower(host)
			if !canHave(host) || len(n.words[host]) >= len(words) {
				continue
			}
			if atAutoListener || !passed.has(host, rule) {
				n.words[host] = words
			}
		}
	}
	if slices.Contains(setting, AllRoutes) || slices.Contains(setting, MarkedRoutes) {
		n.asks = newAskRoutes(rules)
		n.renews = newAskRoutes(slices.DeleteFunc(slices.Clone(rules), leavesRenewalsAlone))
	}
	for host, address := range n.asks {
		if address != "" && isWildcard(host) { // each name below it gets a certificate of its own
			delete(n.words, host)
		}
	}
	for _, name := range setting {
		if name != AllRoutes && name != MarkedRoutes {
			n.wanted = append(n.wanted, name)
		}
	}
	for host, words := range n.words {
		if slices.ContainsFunc(words, func(word string) bool { return slices.Contains(setting, word) }) {
			n.wanted = append(n.wanted, host)
		}
	}
	n.wanted = lowered(n.wanted)
	return n
}

// hostSet has host names and wildcards in lower case.
type hostSet map[string]bool

// passthroughHosts returns the hosts whose TLS connections the HTTPS listener passes through.
func passthroughHosts(rules []*routetable.CompiledRoute) hostSet {
	hosts := hostSet{}
	for _, rule := range rules {
		if !rule.Passthrough || !isServedByHTTPS(rule) {
			continue
		}
		if len(rule.Spec.Hosts) == 0 {
			hosts["*"] = true
		}
		for _, host := range rule.Spec.Hosts {
			hosts[strings.ToLower(host)] = true
		}
	}
	return hosts
}

// has reports whether the passthrough hosts include a host of an HTTP rule. A narrower HTTP rule wins over a wildcard
// if the HTTPS listener serves it.
func (passed hostSet) has(host string, rule *routetable.CompiledRoute) bool {
	if passed[host] || isServedByHTTPS(rule) {
		return passed[host]
	}
	for i := range host {
		if host[i] == '.' && passed["*"+host[i:]] {
			return true
		}
	}
	return passed["*"]
}

func isServedByHTTPS(rule *routetable.CompiledRoute) bool {
	return len(rule.Spec.Listeners) == 0 || slices.Contains(rule.Spec.Listeners, "https")
}

// canHave reports whether certificates are ordered for a host of a route. Addresses are named in
// the setting, because few authorities issue certificates for them.
func canHave(host string) bool {
	isLocalhost := host == "localhost" || strings.HasSuffix(host, ".localhost")
	return !isAddress(strings.Trim(host, "[]")) && host != "*" && !isLocalhost
}

func isWildcard(name string) bool { return strings.HasPrefix(name, "*.") }

// scopeOf returns what a node reports of the names for which it orders certificates.
func scopeOf(setting []string, files []*x509.Certificate, byDNS bool) issuance.Scope {
	scope := issuance.Scope{Select: lowered(setting), DNS: byDNS, Replaces: true, TakesOver: true}
	for _, file := range files {
		scope.Files = append(scope.Files, namesOf(file)...)
	}
	scope.Files = lowered(scope.Files)
	return scope
}

// lowered returns names in lower case, sorted, each once.
func lowered(names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		names[i] = strings.ToLower(name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
