package enroll

import (
	"fmt"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/doctor"
)

// Findings reports an unfinished revocation, and a mesh certificate that cannot be renewed.
func (n *Node) Findings() []api.Finding { return n.Problems().Findings(n.cfg.Node.Name) }

// Problems is what is wrong with the enrollment of a node.
type Problems struct {
	Revoking     string // the node whose revocation has begun and has not finished
	RenewalError string // why the node cannot renew its mesh certificate
}

// Problems returns what is wrong with the enrollment of this node.
func (n *Node) Problems() Problems {
	return Problems{Revoking: n.Revoking(), RenewalError: n.RenewalError()}
}

// Findings describes the problems of a node for the doctor.
func (p Problems) Findings(node string) (all []api.Finding) {
	if p.Revoking != "" {
		const format = "the revocation of %s has not finished, so that node may still have access to the mesh"
		all = append(all, api.Finding{
			Code: "revocation_unfinished",
			What: fmt.Sprintf(format, p.Revoking),
			Next: "meshgw remove " + printable.ShellWord(p.Revoking) +
				" --revoke # unless that command is still running",
		})
	}
	if p.RenewalError != "" {
		all = append(all, api.Finding{
			Code: "renewal_failed",
			What: fmt.Sprintf("%s cannot renew its mesh certificate: %s", node, p.RenewalError),
			Next: doctor.AwaitRenewal,
		})
	}
	return all
}
