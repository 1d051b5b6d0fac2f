package routetable

import (
	"fmt"
	"maps"
	"net"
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
