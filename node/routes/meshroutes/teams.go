package meshroutes

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/trials"
)

// Team adds a team's trials to its part of the route table. It implements admin.TeamRoutes.
type Team struct {
	routes.Team
	name   string
	trials *trials.Trials
}

// OfTeam returns what a team reaches of the route table and its trials.
func (m Routes) OfTeam(name string) Team {
	return Team{Team: m.Routes.OfTeam(name), name: name, trials: m.trials}
}

// Trials returns the team's trials, and whether another trial is running.
func (t Team) Trials() api.Trials {
	all := t.trials.Show()
	if all.Running != nil && all.Running.Team != t.name {
		all.Running = nil
		all.Busy = true
	}
	all.Ended = slices.DeleteFunc(all.Ended, func(ended api.Trial) bool { return ended.Team != t.name })
	return all
}

// GrowTrial raises the share of the team's trial. An empty share is the next step.
func (t Team) GrowTrial(share, by string) (api.Trial, error) { return t.trials.Grow(share, t.name, by) }

// PromoteTrial applies the team's change on trial for all clients.
func (t Team) PromoteTrial(by string) (api.Applied, error) { return t.trials.Promote(t.name, by) }

// StopTrial ends the team's trial.
func (t Team) StopTrial(by string) (api.Trial, error) { return t.trials.Stop(t.name, "by "+by) }
