package node

import (
	"cmp"
	"crypto/x509"
	"slices"

	"github.com/meshgw/meshgw/api"
)

// ServedCertificates implements admin.CertificateLister.
func (n *Node) ServedCertificates() []api.ServedCertificate {
	all := []api.ServedCertificate{}
	for _, leaf := range n.tableListeners.Certificates() {
		all = append(all, api.ServedCertificate{Names: namesIn(leaf), Until: leaf.NotAfter})
	}
	if n.automatic.certificates != nil {
		for name, life := range n.automatic.certificates.Lives() {
			all = append(all, api.ServedCertificate{
				Names:     []string{name},
				Automatic: true,
				Until:     life.Until,
				Renew:     life.Renew,
			})
		}
	}
	slices.SortFunc(all, func(a, b api.ServedCertificate) int {
		return cmp.Or(a.Until.Compare(b.Until), slices.Compare(a.Names, b.Names))
	})
	return all
}

// namesIn returns the host names and addresses that a certificate is valid for. The result is not nil.
func namesIn(c *x509.Certificate) []string {
	names := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
