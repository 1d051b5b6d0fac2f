package doctor

import (
	"time"

	"github.com/meshgw/meshgw/api"
)

// outdatedInitialKeyrings reports initial keyrings with which a new node could not join, as after a key rotation.
func (r Survey) outdatedInitialKeyrings() (all []api.Finding) {
	var outdated groups[string]
	for _, a := range r.Answers {
		if why := a.Unfinished.InitialKeyring; why != "" {
			outdated.add(why, a.Node, time.Time{})
		}
	}
	for _, why := range outdated.keys {
		nodes := outdated.nodes[why]
		what := joinSome(nodes) + ": a new node could not join, because " + why
		all = append(all, api.Finding{Code: "initial_keyring_outdated", What: what, Nodes: nodes, Next: exportKeys})
	}
	return all
}
