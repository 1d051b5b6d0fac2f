package meshroutes

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/trials"
)

// Routes adds trials and the checks of all nodes to the route table. It implements admin.Trials.
type Routes struct {
	checkedRoutes
	trials *trials.Trials
}

// New returns the route table with its checks and trials. callAll calls a service of all nodes.
func New(routes *routes.Routes, running *trials.Trials, callAll calls.Caller) Routes {
	return Routes{checkedRoutes: checkedRoutes{Routes: routes, callAll: callAll}, trials: running}
}

// Obstacle implements routes.Trials.
func (m Routes) Obstacle(question []byte) error { return obstacle(m.callAll, question) }

// Withdraw implements routes.Trials.
func (m Routes) Withdraw(author string) { m.trials.Withdraw(author) }

// ExplainTrial implements routes.Trials.
func (m Routes) ExplainTrial(q api.ExplainRequest, e api.Explanation) (api.Explanation, error) {
	return m.trials.Explain(q, e)
}

// BeginTrial begins a trial of the change that Apply would make. It first asks all nodes, and changes
// nothing if one of them could not serve all of it.
func (m Routes) BeginTrial(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	plan, err := trials.ParsePlan(o.Trial)
	if err != nil {
		return api.Applied{}, err
	}
	o.Force = false
	o.Strict = true
	return m.begin(ctx, doc, o, plan)
}

func (m Routes) begin(ctx context.Context, doc []byte, o api.ApplyOptions, plan trials.Plan) (api.Applied, error) {
	if o.Team != "" {
		var err error
		if plan, err = plan.ForTeam(o.Team, m.Table().Trial()); err != nil {
			return api.Applied{}, err
		}
	}
	changes, applied, err := m.TrialChanges(doc, o)
	applied.DryRun = o.DryRun
	if err != nil || o.DryRun || len(changes) == 0 {
		return applied, err
	}
	var check api.RoutesCheck
	if !o.Force {
		if check, err = m.CheckMesh(ctx, doc, o); err != nil {
			return api.Applied{}, err
		}
		refusal := check.Obstacle()
		if o.Strict {
			refusal = check.Refusal()
		}
		if refusal != nil {
			return api.Applied{}, refusal
		}
	}
	begun, err := m.trials.Begin(ctx, plan, changes, applied.Version, o.By, o.Message)
	if err != nil {
		return api.Applied{}, err
	}
	applied.Trial = &begun
	applied.Warnings = append(applied.Warnings, check.Warnings()...)
	return applied, nil
}

// Trials returns the running trial and those that have ended.
func (m Routes) Trials() api.Trials { return m.trials.Show() }

// GrowTrial raises the share of the clients; "" = to the next step.
func (m Routes) GrowTrial(share, by string) (api.Trial, error) { return m.trials.Grow(share, "", by) }

// PromoteTrial applies the change on trial for all clients.
func (m Routes) PromoteTrial(by string) (api.Applied, error) { return m.trials.Promote("", by) }

// StopTrial ends the trial.
func (m Routes) StopTrial(by string) (api.Trial, error) { return m.trials.Stop("", "by "+by) }

// Rollback restores the content of an older version. It ends a running trial first: its change was
// made for the table that is replaced.
func (m Routes) Rollback(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error) {
	return m.takeBack(ctx, version, o, m.checkedRoutes.Rollback, "a rollback to ")
}

// Undo takes back what one version changed. It ends a running trial first, as Rollback does.
func (m Routes) Undo(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error) {
	return m.takeBack(ctx, version, o, m.checkedRoutes.Undo, "an undo of ")
}

func (m Routes) takeBack(
	ctx context.Context,
	version string,
	o api.ApplyOptions,
	do func(context.Context, string, api.ApplyOptions) (api.Applied, error),
	what string,
) (api.Applied, error) {
	dry := o
	dry.DryRun = true
	applied, err := do(ctx, version, dry)
	if err != nil {
		return applied, err
	}
	running, _ := m.trials.Find("")
	if running != nil && !o.DryRun && (o.Team == "" || o.Team == running.Team) {
		if _, err := m.trials.Stop(o.Team, "by "+what+version); err != nil {
			return api.Applied{}, err
		}
	}
	if o.DryRun {
		return applied, nil
	}
	return do(ctx, version, o)
}
