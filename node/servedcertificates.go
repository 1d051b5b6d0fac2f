package node

import (
	"cmp"
	"crypto/x509"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/smallsort"
)

// listenerCertificates returns the certificates from files, for the listeners of the settings and of the route table.
func (n *Node) listenerCertificates() []*x509.Certificate {
	leaves := n.tableListeners.leaves()
	for _, certificates := range n.ports.certificates {
		leaves = append(leaves, certificates.Leaves()...)
	}
	smallsort.SortFunc(leaves, func(a, b *x509.Certificate) int { return slices.Compare(a.Signature, b.Signature) })
	return slices.CompactFunc(leaves, (*x509.Certificate).Equal) // several listeners may have the same certificate
}

// ServedCertificates implements admin.CertificateLister.
func (n *Node) ServedCertificates() []api.ServedCertificate {
	all := []api.ServedCertificate{}
	for _, leaf := range n.listenerCertificates() {
		all = append(all, api.ServedCertificate{Names: namesIn(leaf), Until: leaf.NotAfter})
	}
	if n.automatic.certificates != nil {
		for name, life := range n.automatic.certificates.Lives() {
			all = append(all, api.ServedCertificate{Names: []string{name}, Automatic: true, Until: life.Until, Renew: life.Renew})
		}
	}
	smallsort.SortFunc(all, func(a, b api.ServedCertificate) int {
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

// leaves returns the certificates of the open listeners.
func (l *tableListeners) leaves() (all []*x509.Certificate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, open := range l.open {
		if open.certificates != nil {
			all = append(all, open.certificates.Leaves()...)
		}
	}
	return all
}
