package enroll

import (
	"crypto/x509"
	"slices"
	"time"
)

// shunFor is how long after a revocation gossip may still list the revoked node as alive.
const shunFor = 5 * time.Minute

// replacement describes the revocations that this process has finished. It is not saved, because it only concerns
// connections, which end with the process.
type replacement struct {
	at        time.Time           // the end of the last revocation
	formerCAs []*x509.Certificate // the CAs that these revocations have dropped
}

// closeRevokedLinks is called at the end of a revocation, with the CAs that the node trusted during it.
func (n *Node) closeRevokedLinks(trusted []*x509.Certificate) {
	_, kept := n.parts.TLS.Certificates()
	former := slices.DeleteFunc(trusted, func(ca *x509.Certificate) bool { return slices.ContainsFunc(kept, ca.Equal) })
	if earlier := n.replaced.Load(); earlier != nil {
		former = append(former, earlier.formerCAs...)
	}
	n.replaced.Store(&replacement{at: n.now(), formerCAs: former})
	n.parts.RecheckLinks()
}

// IsRevokedLink reports whether an incoming link with this verified certificate chain has to be closed. The name
// in a certificate from a former CA proves nothing, because the revoked node has that CA's key. The remaining
// nodes are therefore recognized by their pinned keys.
func (n *Node) IsRevokedLink(chain []*x509.Certificate) bool {
	r := n.replaced.Load()
	if r == nil || !slices.ContainsFunc(r.formerCAs, chain[len(chain)-1].Equal) {
		return false
	}
	_, pinned := n.state.Load().Pins[fingerprint(chain[0].RawSubjectPublicKeyInfo)]
	return !pinned
}

// Shunned returns the name of a node that must get no requests although gossip may list it as alive, or "". That
// node is being revoked, or has just been revoked and has not joined again.
func (n *Node) Shunned() string {
	s := n.state.Load()
	r := n.replaced.Load()
	if !s.Rotating && (r == nil || n.now().Sub(r.at) > shunFor) {
		return ""
	}
	name := s.lastRevoked()
	for _, p := range s.Pins {
		if p.Name == name {
			return ""
		}
	}
	return name
}
