package routetable

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
)

func (v *validator) listener(l *Listener) {
	if slices.Contains([]string{"http", "https", "mesh", "admin"}, l.Name) {
		v.errorf("name", "%s is reserved for a listener in the node settings: use another name", l.Name)
	}
	host, port, err := net.SplitHostPort(l.Address)
	number, portErr := strconv.Atoi(port)
	isValidPort := portErr == nil && number >= 1 && number <= 65535
	isValidHost := host == "" || canonical.IsHost(host)
	if err != nil || !isValidPort || !isValidHost {
		v.errorf("address", "expected :PORT or ADDRESS:PORT, got %q", l.Address)
	}
	if l.Region != "" && !IsName(l.Region) {
		v.errorf("region", "expected the name of a region, got %q", l.Region)
	}
	v.hosts("hosts", l.Hosts)
	v.OptionalRange("public_port", int64(l.PublicPort), 65535)
	if l.PublicPort != 0 && !l.IsTCP() {
		v.errorf("public_port", "needs a listener with protocol: tcp")
	}
	v.tcpListener(l)
	v.http3(l)
	if l.TLS == nil {
		return
	}
	v.hosts("tls.separate_hosts", l.TLS.SeparateHosts)
	v.hostClientCAs(l.TLS.HostClientCAs)
	v.clientCRLs(l.TLS)
	v.hostCertificates(l.TLS.HostCertificates)
	if l.TLS.ClientCertRequired && l.TLS.ClientCA == "" {
		v.errorf("tls.client_cert_required", "needs client_ca, which verifies the certificates")
	}
	if l.TLS.AnyClientCert && len(l.TLS.CAs().files) > 0 {
		v.errorf(
			"tls.any_client_cert",
			"cannot be combined with client_ca or host_client_cas, which refuse other certificates",
		)
	}
	if len(l.TLS.Certificates)+len(l.TLS.HostCertificates) == 0 && !l.TLS.Auto {
		v.errorf("tls.certificates", "expected at least one certificate, with cert and key, or auto: true")
	}
	v.certificateFiles("tls.certificates", l.TLS.Certificates)
}

func (v *validator) http3(l *Listener) {
	switch {
	case l.HTTP3 == nil:
		return
	case l.IsTCP():
		v.errorf("http3", "only HTTPS listeners can have this key, and this listener has protocol: tcp")
	case l.TLS == nil:
		v.errorf("http3", "HTTP/3 is always encrypted: add tls to the listener")
	}
	v.OptionalRange("http3.port", int64(l.HTTP3.Port), 65535)
}

func (v *validator) certificateFiles(field string, all []CertificateFiles) {
	for i, c := range all {
		if c.Cert == "" || c.Key == "" {
			v.errorf(fmt.Sprintf("%s[%d]", field, i), "expected cert and key")
		}
	}
}

func (v *validator) hostCertificates(all map[string][]CertificateFiles) {
	for _, host := range slices.Sorted(maps.Keys(all)) {
		switch field := "tls.host_certificates." + host; {
		case host == "*":
			v.errorf(field, "* is not allowed here: list the certificates for all other hosts in certificates")
		case !IsHostPattern(host) || host != strings.ToLower(host):
			v.errorf(
				field,
				`expected a host name or "*." and a host name, in lower case and without port, got %q`,
				host,
			)
		case len(all[host]) == 0:
			v.errorf(field, "expected at least one certificate, with cert and key")
		default:
			v.certificateFiles(field, all[host])
		}
	}
}

// SharesPort reports whether a node that has l open cannot also open other, whatever their regions are.
func (l *Listener) SharesPort(other *Listener) bool {
	a, b := socketOf(l), socketOf(other)
	sharesHost := a.host == b.host || a.host == "" || b.host == ""
	return a.port == b.port && sharesHost
}

// socket is the place that a listener takes, in one spelling. An empty host or region means all of them.
type socket struct {
	host, region string
	port         int // zero if the address is malformed
}

func socketOf(l *Listener) socket {
	host, number, _ := net.SplitHostPort(l.Address)
	port, _ := strconv.Atoi(number)
	switch ip, err := netip.ParseAddr(host); {
	case strings.EqualFold(host, "localhost"):
		host = "127.0.0.1" // the address that Go prefers
	case err != nil:
		host = strings.ToLower(host)
	case ip.Unmap().IsUnspecified(): // Go listens on both IP versions
		host = ""
	default:
		host = ip.Unmap().String()
	}
	return socket{host, l.Region, port}
}

// ports reports listeners that want the same port on one node. The first listeners, as many as written, are those of
// an edit. They are checked last, so that a conflict is reported at the listener that the user can correct.
func (v *validator) ports(all []*Listener, written int) {
	// Each listener is also recorded with anything in place of its host and region, so that a listener for all
	// hosts or all regions finds it without a search.
	const anything = "*"
	rivals := func(value string) []string {
		if value == "" {
			return []string{anything}
		}
		return []string{value, ""}
	}
	taken := map[socket]*Listener{}
	for n := range all {
		i := (n + written) % len(all)
		l := all[i]
		s := socketOf(all[i])
		var other *Listener
		for _, host := range rivals(s.host) {
			for _, region := range rivals(s.region) {
				other = cmp.Or(other, taken[socket{host, region, s.port}])
			}
		}
		if other != nil && s.port != 0 {
			v.at("listeners", i, l)
			v.crossErrorf("address", "listener %s already uses the address %s", other.Name, other.Address)
		}
		for _, host := range []string{s.host, anything} {
			for _, region := range []string{s.region, anything} {
				taken[socket{host, region, s.port}] = l
			}
		}
	}
}

func (v *validator) hostClientCAs(files map[string]string) {
	for _, host := range slices.Sorted(maps.Keys(files)) {
		switch field := "tls.host_client_cas." + host; {
		case host == "*":
			v.errorf(field, "* is not allowed here: set the CAs for all other hosts in client_ca")
		case !IsHostPattern(host) || host != strings.ToLower(host):
			v.errorf(
				field,
				`expected a host name or "*." and a host name, in lower case and without port, got %q`,
				host,
			)
		case files[host] == "":
			v.errorf(field, "expected a PEM file or secret with CAs, or none")
		}
	}
}

// clientCRLs checks the revocation lists, and the other keys that need CAs for a host.
func (v *validator) clientCRLs(l *ListenerTLS) {
	if l.ClientCertRequired && slices.Contains(slices.Collect(maps.Values(l.HostClientCAs)), NoClientCA) {
		v.errorf("tls.client_cert_required", "cannot be combined with none in host_client_cas")
	}
	if l.ClientCRL != "" && l.ClientCA == "" {
		v.errorf("tls.client_crl", "needs client_ca; for the CAs in host_client_cas, use host_client_crls instead")
	}
	for _, host := range slices.Sorted(maps.Keys(l.HostClientCRLs)) {
		switch field := "tls.host_client_crls." + host; {
		case l.HostClientCAs[host] == "" || l.HostClientCAs[host] == NoClientCA:
			v.errorf(field, "needs CAs for %q in host_client_cas", host)
		case l.HostClientCRLs[host] == "":
			v.errorf(field, "expected a file or secret with revocation lists")
		}
	}
}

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
