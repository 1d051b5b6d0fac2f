package node

import (
	"context"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/internal/members"
	"github.com/meshgw/meshgw/node/table"
	"github.com/meshgw/meshgw/node/trials"
	"github.com/meshgw/meshgw/telemetry"
)

// trialMesh implements trials.Mesh.
type trialMesh struct {
	mesh     *meshRef
	members  *members.List
	requests *telemetry.Ring
	publish  func() // has the data plane serve the current tables
}

// Members returns the living nodes.
func (g trialMesh) Members() (all []trials.Member) {
	for _, info := range g.members.All() {
		if info.Member.Node && info.Alive() {
			all = append(all, trials.Member{Name: info.Member.Name, ID: info.Report.ID, Self: info.Member.Self})
		}
	}
	return all
}

func (g trialMesh) Isolated() bool                  { return g.mesh.Isolated() }
func (g trialMesh) Push()                           { g.mesh.Push(trialsState) }
func (g trialMesh) Send(member string, data []byte) { g.mesh.SendDatagram(member, trialsState, data) }
func (g trialMesh) Publish()                        { g.publish() }
func (g trialMesh) Clients() int                    { return g.requests.Clients() }

// trialRoutes adds trials to the route table. It implements admin.Trials.
type trialRoutes struct {
	meshRoutes
	trials *trials.Trials
}

// fillHooks lets the route table try a change of the route file, and explain the requests that are on trial.
func (m trialRoutes) fillHooks(hooks *table.Hooks) {
	hooks.Try = m.tryFile
	hooks.ExplainTrial = m.trials.Explain
}

// BeginTrial begins a trial of the change that Apply would make. It first asks all nodes, and changes
// nothing if one of them could not serve all of it.
func (m trialRoutes) BeginTrial(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	plan, err := trials.ParsePlan(o.Trial)
	if err != nil {
		return api.Applied{}, err
	}
	o.Force, o.Strict = false, true
	return m.begin(ctx, doc, o, plan)
}

func (m trialRoutes) begin(ctx context.Context, doc []byte, o api.ApplyOptions, plan trials.Plan) (api.Applied, error) {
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
func (m trialRoutes) Trials() api.Trials { return m.trials.Show() }

// GrowTrial raises the share of the clients; "" = to the next step.
func (m trialRoutes) GrowTrial(share, by string) (api.Trial, error) { return m.trials.Grow(share, by) }

// PromoteTrial applies the change on trial for all clients.
func (m trialRoutes) PromoteTrial(by string) (api.Applied, error) { return m.trials.Promote(by) }

// StopTrial ends the trial.
func (m trialRoutes) StopTrial(by string) (api.Trial, error) { return m.trials.Stop("by " + by) }

// Rollback restores the content of an older version. It ends a running trial first: its change was
// made for the table that is replaced.
func (m trialRoutes) Rollback(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error) {
	return m.takeBack(ctx, version, o, m.meshRoutes.Rollback, "a rollback to ")
}

// Undo takes back what one version changed. It ends a running trial first, as Rollback does.
func (m trialRoutes) Undo(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error) {
	return m.takeBack(ctx, version, o, m.meshRoutes.Undo, "an undo of ")
}

func (m trialRoutes) takeBack(ctx context.Context, version string, o api.ApplyOptions, do func(context.Context, string, api.ApplyOptions) (api.Applied, error), what string) (api.Applied, error) {
	dry := o
	dry.DryRun = true
	applied, err := do(ctx, version, dry)
	if err != nil || o.DryRun {
		return applied, err
	}
	if m.trials.Running() {
		if _, err := m.trials.Stop("by " + what + version); err != nil {
			return api.Applied{}, err
		}
	}
	return do(ctx, version, o)
}

func (n collector) collectTrials(set setter) {
	s := n.trials.Stats()
	set("routes_trial_share", s.Share)
	for end, count := range s.Ends {
		set("routes_trials_total", float64(count), end)
	}
	for labels, count := range s.Requests {
		set("routes_trial_requests_total", float64(count), labels[:]...)
	}
}
