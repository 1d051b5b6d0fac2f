package derive

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// Claim says that a listener of the table has entries, such as certificates, because of a namespace's host.
type Claim struct {
	Namespace string
	Host      string   // "*" claims the client CA and all certificates for unknown hosts except the first
	Others    []string // further hosts whose entries are needed as long as Host is served
}

// AddClaim records a claim to a listener, and returns its key in LeftOut. If a namespace has too many claims, its earlier
// claims are kept.
func (p *Plan) AddClaim(listener string, c Claim) string {
	p.claims[listener] = append(p.claims[listener], c)
	return claimKey(listener, c.Host)
}

func claimKey(listener, host string) string { return "host/" + listener + "/" + host }

// fitListener removes the hosts that do not fit in a listener. Their routes fail, because the hosts would otherwise be
// served with the certificates and client CAs of wider hosts.
func (p *Plan) fitListener(l *routetable.Listener) {
	if jsonSize(l) <= listenerCapacity.bytes {
		return
	}
	claims := p.claims[l.Name]
	sizes := hostSizes(l)
	all := make([]usage, len(claims), len(claims)+1)
	for i, c := range claims {
		all[i].namespace = c.Namespace
		for _, host := range append([]string{c.Host}, c.Others...) {
			all[i].bytes += sizes[host]
			all[i].items++
		}
	}
	bare := withHosts(l, func(string) bool { return false })
	if !slices.ContainsFunc(claims, func(c Claim) bool { return c.Host == "*" }) {
		bare = withHosts(l, func(host string) bool { return host == "*" })
	}
	reasons := map[string]string{}
	isKept := map[string]bool{"*": true}
	for _, i := range listenerCapacity.exceeding(append(all, usage{bytes: jsonSize(bare)})) {
		c := claims[i]
		reasons[c.Host] = listenerCapacity.reason(c.Namespace)
		isKept[c.Host] = false
		p.LeftOut[claimKey(l.Name, c.Host)] = reasons[c.Host]
	}
	for _, c := range claims {
		for _, host := range append([]string{c.Host}, c.Others...) {
			isKept[host] = isKept[host] || reasons[c.Host] == ""
		}
	}
	*l = withHosts(l, func(host string) bool { return isKept[host] })
	for i := range p.Table.Routes {
		if r := &p.Table.Routes[i]; slices.Contains(r.Listeners, l.Name) {
			for _, host := range r.Hosts {
				p.fail(r, reasons[host])
			}
		}
	}
}

// hostSizes returns how many bytes of a listener each host takes.
func hostSizes(l *routetable.Listener) map[string]int {
	sizes := map[string]int{}
	for _, host := range l.Hosts {
		sizes[host] += jsonSize(host)
	}
	if l.TLS == nil {
		return sizes
	}
	sizes["*"] = jsonSize(l.TLS.Certificates) + jsonSize(l.TLS.ClientCA) + jsonSize(l.TLS.ClientCRL)
	for _, host := range l.TLS.SeparateHosts {
		sizes[host] += jsonSize(host)
	}
	for host, files := range l.TLS.HostCertificates {
		sizes[host] += jsonSize(host) + jsonSize(files)
	}
	for _, byHost := range []map[string]string{l.TLS.HostClientCAs, l.TLS.HostClientCRLs} {
		for host, file := range byHost {
			sizes[host] += jsonSize(host) + jsonSize(file)
		}
	}
	return sizes
}

// withHosts returns a copy of a listener that has only the entries of some hosts.
func withHosts(l *routetable.Listener, isKept func(host string) bool) routetable.Listener {
	out := *l
	isDropped := func(host string) bool { return !isKept(host) }
	out.Hosts = slices.DeleteFunc(slices.Clone(l.Hosts), isDropped)
	if l.TLS == nil {
		return out
	}
	tls := *l.TLS
	tls.SeparateHosts = slices.DeleteFunc(slices.Clone(tls.SeparateHosts), isDropped)
	tls.HostCertificates = keepKeys(tls.HostCertificates, isKept)
	tls.HostClientCAs = keepKeys(tls.HostClientCAs, isKept)
	tls.HostClientCRLs = keepKeys(tls.HostClientCRLs, isKept)
	if isDropped("*") {
		tls.Certificates = tls.Certificates[:min(1, len(tls.Certificates))]
		tls.ClientCA = ""
		tls.ClientCRL = ""
	}
	out.TLS = &tls
	return out
}

func keepKeys[V any](all map[string]V, isKept func(string) bool) map[string]V {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(key string, _ V) bool { return !isKept(key) })
	return all
}
