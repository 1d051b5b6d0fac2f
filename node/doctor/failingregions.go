package doctor

import (
	"fmt"

	"github.com/meshgw/meshgw/api"
)

// failingRegions reports the regions that fail the requests for an upstream, whatever their health checks say.
func (r Survey) failingRegions() []api.Finding {
	type failing struct{ upstream, region, reason string }
	var found groups[failing]
	keepsRequests := map[failing]bool{}
	for _, a := range r.Answers {
		for _, u := range a.Upstreams {
			for _, region := range u.Failing {
				key := failing{u.Name, region.Region, region.Reason}
				found.add(key, a.Node, region.Since)
				keepsRequests[key] = keepsRequests[key] || region.Share > 0
			}
		}
	}
	all := found.findings("region_failing", func(key failing, _ []string) (what, next string) {
		fate := "its requests go to other regions"
		if keepsRequests[key] {
			fate = "it still gets requests, because no other region can serve them all"
		}
		what = fmt.Sprintf("%s is failing in %s: %s; %s", key.upstream, key.region, key.reason, fate)
		return what, showUpstream(key.upstream)
	})
	for i, key := range found.keys {
		all[i].Upstream = key.upstream
		all[i].Region = key.region
		all[i].Requests = failuresOf(key.upstream)
	}
	return all
}
