package doctor

import (
	"fmt"

	"github.com/meshgw/meshgw/api"
)

// trial notes the running trial of a route table, and the nodes that do not take part in it.
func (r Survey) trial() []api.Finding {
	var running *api.Trial
	for _, a := range r.Answers {
		if a.Routes.Trial != nil && (running == nil || a.Node == r.Node) {
			running = a.Routes.Trial
		}
	}
	if running == nil {
		return nil
	}
	what := fmt.Sprintf("trial %s is running: %.4g %% of the clients get a new table", running.ID, 100*running.Share)
	notes := []api.Finding{{Code: "trial_running", What: what, Next: showTrial}}
	for _, n := range running.Nodes {
		if !n.Holds {
			notes = append(notes, api.Finding{
				Code:  "trial_not_served",
				What:  n.Node + " serves only the old table: " + n.Reason,
				Nodes: []string{n.Node},
				Next:  showTrial,
			})
		}
	}
	return notes
}
