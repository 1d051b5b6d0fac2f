package doctor

import (
	"fmt"

	"github.com/meshgw/meshgw/api"
)

// staleEnvoys reports the Envoys that may still serve a route without its newest guards.
func (r Survey) staleEnvoys() (all []api.Finding) {
	for _, e := range r.Envoys {
		if e.Stale != "" && len(all) < MaxPerCode {
			all = append(all, api.Finding{
				Code:  "envoy_stale",
				What:  fmt.Sprintf("%s %s, so it may lack new guards, bans and drains", e.Text(), e.Stale),
				Nodes: []string{e.Node},
				Next:  showStatus,
			})
		}
	}
	return all
}
