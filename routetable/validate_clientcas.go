package routetable

import (
	"maps"
	"slices"
	"strings"
)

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
