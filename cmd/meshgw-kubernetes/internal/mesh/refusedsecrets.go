package mesh

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// withoutRefusedSecrets returns a table whose listeners and routes do not use the secrets that the mesh has refused, for example
// because its store is full. Many hosts share a listener, and one missing secret would close the listener for all of them.
// A refused secret may also keep its previous content, with users or CAs that the cluster has removed.
func withoutRefusedSecrets(spec *routetable.Spec, refused map[string]string) *routetable.Spec {
	if len(refused) == 0 {
		return spec
	}
	isRefused := func(reference string) bool {
		return refused[strings.Replace(reference, "secret:", "secret/", 1)] != ""
	}
	isUnusable := func(c routetable.CertificateFiles) bool { return isRefused(c.Cert) || isRefused(c.Key) }
	out := *spec
	out.Routes = slices.Clone(spec.Routes)
	hasRefusedUsers := func(a routetable.Auth) bool { return a.Basic != nil && isRefused(a.Basic.File) }
	for i := range out.Routes {
		if r := &out.Routes[i]; slices.ContainsFunc(r.Auth, hasRefusedUsers) {
			*r = derive.Failing(r)
		}
	}
	// A listener that requires client certificates cannot be served without its CAs.
	out.Listeners = slices.DeleteFunc(slices.Clone(spec.Listeners), func(l routetable.Listener) bool {
		return l.TLS != nil && l.TLS.ClientCertRequired && (isRefused(l.TLS.ClientCA) || isRefused(l.TLS.ClientCRL))
	})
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
		if isRefused(tls.ClientCA) || isRefused(tls.ClientCRL) {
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
