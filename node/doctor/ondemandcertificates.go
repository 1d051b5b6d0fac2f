package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// manyFailedNames is the number of failed names on demand from which their share is judged. A few customers with wrong DNS
// records are normal.
const manyFailedNames = 10

// onDemandSummary returns the summary of the first node that has names on demand. The numbers are those of the mesh.
func (r Survey) onDemandSummary() *api.OnDemandCertificates {
	for _, a := range r.Answers {
		if a.OnDemandNames != nil {
			return a.OnDemandNames
		}
	}
	return nil
}

// onDemandFindings reports what affects all customers: an application that does not answer, a refused account,
// stalled renewals, and mostly failing or refused names.
func (r Survey) onDemandFindings() []api.Finding {
	var problems groups[string]
	for _, a := range r.Answers {
		if a.OnDemandNames != nil && a.OnDemandNames.Problem != "" {
			problems.add(a.OnDemandNames.Problem, a.Node, time.Time{})
		}
	}
	all := problems.findings("tls_ask_failing", func(problem string, _ []string) (what, next string) {
		return "new names get no certificates on demand: " + problem, showTable + " # tls_ask is the URL that the nodes call"
	})
	c := r.onDemandSummary()
	if c == nil {
		return all
	}
	if !r.reachesCA() {
		all = append(all, r.unreachableCA("no certificate on demand can be issued or renewed")...)
	}
	for _, fault := range c.Faults() {
		all = append(all, api.Finding{
			Code: "on_demand_stalled",
			What: fault,
			Next: reloadFiles + " # after you have fixed the cause; retries failed requests immediately",
		})
	}
	var what string
	switch {
	case len(c.Faults()) > 0:
		return all
	case mostFail(c):
		what = fmt.Sprintf(
			"most names that tls_ask allows get no certificate (%s): check that the application refuses unknown names, and that the CA can reach the nodes%s",
			c.Text(),
			firstExample(c),
		)
	case c.Refused >= manyFailedNames && c.Refused > c.Valid:
		what = fmt.Sprintf(
			"tls_ask refuses to renew most certificates on demand (%s): check that the application allows your customers' names",
			c.Text(),
		)
	default:
		return all
	}
	return append(
		all,
		api.Finding{
			Code: "on_demand_failing",
			What: what,
			Next: showTable + " # tls_ask is the URL that the nodes call",
		},
	)
}

// reachesCA reports whether a node with names on demand can reach the CA.
func (r Survey) reachesCA() bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return a.OnDemandNames != nil && a.CAUnreachable == ""
	})
}

// unreachableCA describes the nodes that cannot reach the CA, with the given consequence.
func (r Survey) unreachableCA(consequence string) []api.Finding {
	var problems groups[string]
	for _, a := range r.Answers {
		if a.CAUnreachable != "" {
			problems.add(a.CAUnreachable, a.Node, time.Time{})
		}
	}
	return problems.findings("ca_unreachable", func(problem string, _ []string) (what, next string) {
		return "the ACME CA is unreachable, so " + consequence + ": " + problem, showStatus + " # after you have checked the node's firewall, DNS and proxy"
	})
}

// unreachableCANotes mentions the nodes that cannot reach the CA, unless onDemandFindings reports them.
func (r Survey) unreachableCANotes() []api.Finding {
	if r.onDemandSummary() != nil && !r.reachesCA() {
		return nil
	}
	return r.unreachableCA("these nodes request no certificates")
}

// onDemandNotes mentions single failed names, which are not a fault of the mesh, and new names that have to wait.
func (r Survey) onDemandNotes() []api.Finding {
	c := r.onDemandSummary()
	if c == nil || mostFail(c) {
		return nil
	}
	allRefused := c.Refused > 0 && c.Valid == 0
	if c.Failed == 0 && !c.Throttled && !allRefused {
		return nil
	}
	return []api.Finding{{
		Code: "on_demand_names",
		What: "certificates on demand: " + c.Text() + firstExample(c),
		Next: showStatus + " # lists some of the failed names",
	}}
}

func mostFail(c *api.OnDemandCertificates) bool {
	return c.Failed >= manyFailedNames && c.Failed > c.Valid
}

func firstExample(c *api.OnDemandCertificates) string {
	if len(c.Examples) == 0 {
		return ""
	}
	return "; for example, " + c.Examples[0].Text()
}
