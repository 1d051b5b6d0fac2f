package node

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/enroll"
)

// connectEnrollment gives the enrollment the parts that it works with. It needs more of the node than other features do.
func (n *Node) connectEnrollment(enrollment *enroll.Node) {
	enrollment.Connect(enroll.Parts{
		Mesh:         n.mesh.Mesh,
		TLS:          n.meshTLS,
		Dir:          n.self.Dir,
		Reseal:       n.states.Reseal,
		Exposed:      n.sharedSecrets,
		RetireKey:    n.retiredKeys.Retire,
		RecheckLinks: n.plane.RecheckClientCertificates,
	})
	if n.self.Config.MeshTLS.Auto {
		n.mesh.SetEnrollment(gossip.Enrollment{ServeTLS: enrollment.ServeJoin, KeysFrozen: enrollment.IsRotating})
	}
}

// sharedSecrets describes the secrets that every node can read and that a revocation does not replace.
func (n *Node) sharedSecrets() (all []string) {
	var names []string
	for _, secret := range n.secrets.Secrets() {
		names = append(names, secret.Name)
	}
	slices.Sort(names)
	if len(names) > 0 {
		all = append(all, "the secrets of the mesh, which 'meshgw secret put' replaces: "+strings.Join(names, ", "))
	}
	if n.automatic.Automatic != nil {
		const keys = "the private keys of the ACME certificates and of the ACME account, " +
			"which 'meshgw cert replace' replaces"
		all = append(all, keys)
	}
	return append(all,
		"the keys of login cookies and of TLS session tickets, which 'meshgw logout --all' replaces",
		"passwords and tokens in the route table and its history, and the hashes of API keys",
		"the files and settings on its own machine, such as TLS keys, admin tokens and --rpc-auth")
}
