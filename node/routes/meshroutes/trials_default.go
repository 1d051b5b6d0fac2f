package meshroutes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/trial"
)

// Apply applies a route file. If the route table has trial, the change begins as a trial, unless o.Now is
// set or the change only concerns the keys of tenants. A file that writes all that is on trial replaces the running trial.
func (m Routes) Apply(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	if running, _ := m.trials.Find(""); o.Now && running == nil {
		return m.applyForAll(ctx, doc, o) // a proposal would decide nothing, and costs a second edit
	}
	proposal, err := m.Propose(doc, o)
	if err != nil || proposal == nil {
		return m.applyForAll(ctx, doc, o)
	}
	running, _ := m.trials.Find("")
	isImmediate := o.Now || proposal.IsImmediate
	var keyChanges []trial.Change
	if running != nil && !isImmediate {
		keyChanges = m.keyChangesBeside(proposal, running)
	}
	if o.DryRun {
		applied, err := m.checkedRoutes.Apply(ctx, doc, o)
		if !isImmediate && keyChanges == nil {
			applied.Warnings = append(applied.Warnings, proposal.Warnings...)
			if proposal.Refusal != nil { // not an error, because a dry run also serves to show the difference
				applied.Warnings = append(applied.Warnings, api.Mistake{Detail: proposal.Refusal.Error()})
			}
		}
		return applied, err
	}
	isSame := running != nil && running.Content == trial.HashChanges(proposal.Changes) && running.Team == o.Team
	replaces := running != nil && !isSame && proposal.Covers(running.Trial)
	switch {
	case isImmediate:
		applied, err := m.applyForAll(ctx, doc, o)
		if err == nil && replaces {
			err = m.endReplaced(&applied, running, o.By, "this file has other content for what it changed")
		}
		return applied, err
	case keyChanges != nil:
		return m.applyBeside(ctx, doc, o, running, keyChanges)
	case isSame:
		_, applied, err := m.TrialChanges(doc, o)
		applied.Trial = new(m.trials.ShowTrial(running))
		return applied, err
	case running != nil && !replaces:
		const advice = " of other objects is running. Wait for its end, end it with `meshgw routes trial promote` or " +
			"`stop`, or add --now to apply this change for all clients at once"
		return api.Applied{}, trials.Occupied(running, o.Team, "trial "+running.ID()+advice)
	}
	plan := m.trials.UsualPlan(proposal.Trial)
	if replaces {
		plan.Replaces = running.Ref()
	}
	return m.begin(ctx, doc, o, plan)
}

// applyForAll applies a route file for all clients at once. It stops a trial that adds API keys which the file does not
// have, because that is the only way to revoke them.
func (m Routes) applyForAll(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	applied, err := m.checkedRoutes.Apply(ctx, doc, o)
	running, _ := m.trials.Find("")
	if err != nil || o.DryRun || running == nil || o.Team != "" {
		return applied, err
	}
	tenants, err := m.KeysOnlyOnTrial(running.Changes, doc, o.Prune)
	if tenants != "" {
		err = m.endReplaced(
			&applied,
			running,
			o.By,
			"it gave these tenants API keys that this file does not have: "+tenants,
		)
	}
	return applied, err
}

// keyChangesBeside returns the changes of keys that a proposal has in addition to those of the running trial.
// It returns nil if the proposal has other changes, or if the changes of keys are not valid without the trial.
func (m Routes) keyChangesBeside(p *routes.Proposal, running *trial.Known) []trial.Change {
	changes := p.KeyChangesBeside(running.Changes)
	if changes == nil {
		return nil
	}
	_, err := m.Candidate(changes)
	if _, isInvalid := errors.AsType[routetable.Problems](err); isInvalid {
		return nil
	}
	return changes
}

// applyBeside applies the changes of keys that a file has in addition to the changes of the running trial. The trial
// continues.
func (m Routes) applyBeside(
	ctx context.Context, doc []byte, o api.ApplyOptions, running *trial.Known, changes []trial.Change,
) (api.Applied, error) {
	dry := o
	dry.DryRun = true
	whole, err := m.Routes.Apply(ctx, doc, dry)
	if err != nil {
		return api.Applied{}, err
	}
	check, err := m.check(ctx, doc, o)
	if err != nil {
		return api.Applied{}, err
	}
	applied, err := m.ApplyTrial(changes, o.Team, o.By, o.Message)
	if err != nil {
		return api.Applied{}, err
	}
	applied.Trial = new(m.trials.ShowTrial(running))
	applied.Warnings = slices.Concat(whole.Warnings, check.Warnings())
	const format = "the changes of tenants were applied for all clients as version %s, " +
		"and trial %s continues with the other changes"
	applied.Warnings = append(applied.Warnings, api.Mistake{Detail: fmt.Sprintf(format, applied.ID, running.ID())})
	return applied, nil
}

// endReplaced ends a trial after a change for all clients has decided what becomes of its objects.
func (m Routes) endReplaced(applied *api.Applied, running *trial.Known, by, why string) error {
	if now, _ := m.trials.Find(""); now == nil || now.Ref() != running.Ref() {
		return nil // the change itself has ended it
	}
	if _, err := m.trials.Stop(running.Team, "by a change of "+by+" for all clients"); err != nil {
		return err
	}
	detail := fmt.Sprintf("trial %s was stopped, because %s", running.ID(), why)
	applied.Warnings = append(applied.Warnings, api.Mistake{Detail: detail})
	return nil
}

// Try tries a change of the route file that this node watches. It implements routes.Trials.
func (m Routes) Try(p *routes.Proposal, question []byte, author string) error {
	running, ended := m.trials.Find(trial.HashChanges(p.Changes))
	wasTakenBack := ended != nil && ended.End.Kind != trial.Applied && ended.End.Kind != trial.Overtaken
	switch {
	case running != nil && running.Content == trial.HashChanges(p.Changes):
		m.trials.Adopt(running)
		return routes.ErrOnTrial
	case running != nil && !p.Covers(running.Trial) && !m.trials.IsOfFile(running, author):
		return routes.PendingErrorf(api.PendingOnTrial, "the change waits for the end of trial %s", running.ID())
	case running == nil && wasTakenBack:
		return routes.PendingErrorf(
			api.PendingOnTrial,
			"%w: trial %s: %s. Correct the file, or run: meshgw routes apply --now FILE",
			routes.ErrTakenBack,
			ended.ID(),
			ended.End.Reason,
		)
	}
	if question != nil {
		if err := obstacle(m.callAll, question); err != nil {
			return routes.PendingErrorf(
				api.PendingAwaitsNodes,
				"the change waits until all nodes can serve it: %w",
				err,
			)
		}
	}
	plan := m.trials.UsualPlan(p.Trial)
	if running != nil {
		if changes := m.keyChangesBeside(p, running); changes != nil {
			_, err := m.ApplyTrial(changes, "", author, "route file changed")
			return cmp.Or(err, routes.ErrOnTrial)
		}
		plan.Replaces = running.Ref()
	}
	version := m.Routes.Table().Version()
	// Begin waits a few seconds at most, so it needs no deadline.
	_, err := m.trials.Begin(context.Background(), plan, p.Changes, version, author, "route file changed")
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusConflict {
		return routes.PendingErrorf(api.PendingOnTrial, "%w", err) // another trial has begun meanwhile
	}
	return cmp.Or(err, routes.ErrOnTrial)
}
