package mesh

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// withoutRefusedSecrets returns a table whose listeners do not use the secrets that the mesh has refused, for example
// because its store is full. Many hosts share a listener, and one missing secret would close the listener for all of them.
func withoutRefusedSecrets(spec *routetable.Spec, refused map[string]string) *routetable.Spec {
	if len(refused) == 0 {
		return spec
	}
	isRefused := func(reference string) bool {
		return refused[strings.Replace(reference, "secret:", "secret/", 1)] != ""
	}
	isUnusable := func(c routetable.CertificateFiles) bool { return isRefused(c.Cert) || isRefused(c.Key) }
	out := *spec
	out.Listeners = slices.Clone(spec.Listeners)
	for i, l := range out.Listeners {
		if l.TLS == nil {
			continue
		}
		tls := *l.TLS
		tls.Certificates = slices.DeleteFunc(slices.Clone(tls.Certificates), isUnusable)
		tls.HostCertificates = maps.Clone(tls.HostCertificates)
		tls.HostClientCAs = maps.Clone(tls.HostClientCAs)
		tls.HostClientCRLs = maps.Clone(tls.HostClientCRLs)
		for host, all := range tls.HostCertificates {
			tls.HostCertificates[host] = slices.DeleteFunc(slices.Clone(all), isUnusable)
			if len(tls.HostCertificates[host]) == 0 {
				delete(tls.HostCertificates, host)
			}
		}
		for host, ca := range tls.HostClientCAs {
			if isRefused(ca) || isRefused(tls.HostClientCRLs[host]) {
				// The routes that need a client certificate then reject every client.
				tls.HostClientCAs[host] = routetable.NoClientCA
				delete(tls.HostClientCRLs, host)
			}
		}
		if !tls.ClientCertRequired && (isRefused(tls.ClientCA) || isRefused(tls.ClientCRL)) {
			tls.ClientCA = ""
			tls.ClientCRL = ""
		}
		// Without any certificate, the listener stays unchanged, and the mesh reports its missing secret.
		if len(tls.Certificates)+len(tls.HostCertificates) > 0 {
			out.Listeners[i].TLS = &tls
		}
	}
	return &out
}
