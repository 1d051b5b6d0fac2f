package doctor

import (
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/api"
)

// unfinishedRevocations reports the revocations that have begun and have not finished.
func (r Survey) unfinishedRevocations() []api.Finding {
	revoked := grouped(r, func(a NodeReport) []string {
		if a.Unfinished.Revoking == "" {
			return nil
		}
		return []string{a.Unfinished.Revoking}
	})
	return revoked.findings("revocation_unfinished", func(name string, _ []string) (what, next string) {
		const format = "the revocation of %s has not finished, so that node may still have access to the mesh"
		return fmt.Sprintf(format, name), revokeMember(name)
	})
}

// failedRenewals reports the nodes that cannot renew their automatic mesh certificates.
func (r Survey) failedRenewals() (all []api.Finding) {
	for _, a := range r.Answers {
		if a.RenewalError != "" {
			all = append(all, api.Finding{
				Code:  "renewal_failed",
				What:  fmt.Sprintf("%s cannot renew its mesh certificate: %s", a.Node, a.RenewalError),
				Nodes: []string{a.Node},
				Next:  awaitRenewal,
			})
		}
	}
	return all
}

// areEnrolled reports whether all of the named nodes were set up by init or join.
func (r Survey) areEnrolled(nodes []string) bool {
	return !slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return !a.Enrolled && slices.Contains(nodes, a.Node)
	})
}
