package routetable

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/match"
)

// Listeners returns the listeners that nodes open besides those of their settings, sorted by name.
func (t *Table) Listeners() []*Listener { return t.listeners }

// Refusal returns the status with which a listener refuses a request for a host; 0 if it serves it. 404 means that the host
// is none of its own, 421 that the client has opened the connection for serverName, which has others. Only listeners of
// the table refuse any.
func (t *Table) Refusal(listener, serverName string, host []byte) (status int) {
	if len(t.listenerHosts) == 0 {
		return 0
	}
	return t.listenerHosts[listener].refusal(serverName, host)
}

// listenerHosts are the hosts of a listener. Each pattern has a number, by what it has behind the asterisk if there is
// one: a host is found by its labels, however many patterns there are.
type listenerHosts struct {
	served   map[string]int // nil = all
	separate map[string]int // see ListenerTLS.SeparateHosts
}

// hostsOf returns the hosts of listeners that don't serve all alike; nil if there is none.
func hostsOf(listeners []*Listener) (all map[string]*listenerHosts) {
	for _, l := range listeners {
		hosts := listenerHosts{served: numbered(l.Hosts)}
		if l.TLS != nil {
			hosts.separate = numbered(l.TLS.SeparateHosts)
		}
		if hosts.served != nil || hosts.separate != nil {
			if all == nil {
				all = map[string]*listenerHosts{}
			}
			all[l.Name] = &hosts
		}
	}
	return all
}

// numbered returns a number above 0 for each pattern; nil if there is none.
func numbered(patterns []string) map[string]int {
	if len(patterns) == 0 {
		return nil
	}
	all := map[string]int{}
	for i, p := range match.Hosts(patterns) {
		all[strings.TrimPrefix(p, "*")] = i + 1
	}
	return all
}

// refusal is Table.Refusal. l may be nil.
func (l *listenerHosts) refusal(serverName string, host []byte) (status int) {
	switch {
	case l == nil:
		return 0
	case l.served != nil && narrowest(l.served, host) == 0:
		return 404
	case l.separate != nil && serverName != "" && narrowest(l.separate, strings.ToLower(serverName)) != narrowest(l.separate, host):
		return 421
	}
	return 0
}

// narrowest returns the value of the narrowest pattern that covers a host; zero if none does.
func narrowest[V any, T string | []byte](patterns map[string]V, host T) V {
	if value, found := patterns[string(host)]; found {
		return value
	}
	for i := 1; i < len(host); i++ {
		if host[i] == '.' {
			if value, found := patterns[string(host[i:])]; found {
				return value
			}
		}
	}
	return patterns[""]
}

func (v *validator) listener(l *Listener) {
	if slices.Contains([]string{"http", "https", "mesh", "admin"}, l.Name) {
		v.errorf("name", "%s is reserved for a listener in the node settings: use another name", l.Name)
	}
	host, port, err := net.SplitHostPort(l.Address)
	number, portErr := strconv.Atoi(port)
	if err != nil || portErr != nil || number < 1 || number > 65535 || host != "" && !canonical.IsHost(host) {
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
		v.errorf("tls.any_client_cert", "cannot be combined with client_ca or host_client_cas, which refuse other certificates")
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
			v.errorf(field, `expected a host name or "*." and a host name, in lower case and without port, got %q`, host)
		case len(all[host]) == 0:
			v.errorf(field, "expected at least one certificate, with cert and key")
		default:
			v.certificateFiles(field, all[host])
		}
	}
}
