package usage

import "github.com/meshgw/meshgw/api"

// findings reports a member of an earlier release that has joined after tenants began to share their own quotas.
func (a Admin) findings() []api.Finding {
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
