package usage

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/limits/books"
)

func (a Admin) findings() []api.Finding { return append(a.ignoredShares(), a.missingCounts()...) }

// missingCounts reports the nodes that keep statements incomplete although the mesh has replaced or forgotten them. The
// doctor already reports failed members.
func (a Admin) missingCounts() (all []api.Finding) {
	if !a.Books.IsActive() {
		return nil
	}
	peers := a.Peers()
	for _, name := range a.Books.LostNodes(peers) {
		hasFailed := slices.ContainsFunc(peers, func(p books.Peer) bool { return p.Name == name && !p.IsAlive })
		if hasFailed || len(all) == doctor.MaxPerCode {
			continue
		}
		all = append(all, api.Finding{
			Code: "counts_missing",
			What: "statements are incomplete, because the mesh waits for the last counts of the former node " + name,
			Next: "meshgw remove " + printable.ShellWord(name) +
				" # only if its disk is gone for good; a running node with this name stays a member",
		})
	}
	return all
}

// ignoredShares reports a member of an earlier release that has joined after tenants began to share their own quotas.
func (a Admin) ignoredShares() []api.Finding {
	if !a.Books.HasIgnoredShares() {
		return nil
	}
	return []api.Finding{{
		Code: "own_quota_ignored",
		What: "a node of an earlier release grants an own quota again with each plan, " +
			"so it serves more requests and bills less overage than the other nodes",
		Next: "meshgw members # upgrade or remove the nodes of the earlier release",
	}}
}
