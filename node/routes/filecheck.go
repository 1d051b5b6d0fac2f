package routes

import (
	"encoding/json"
	"errors"

	"github.com/meshgw/meshgw/api"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// Results of Trials.Try.
var (
	ErrOnTrial   = errors.New("the change is on trial")
	ErrTakenBack = errors.New("the change was rolled back")
)

// check returns an error as long as a change of the file is not to be applied: a node could not serve it, or
// some clients try it first. It is checked again with the next look at the file. If there are no routes yet,
// nothing that works would be replaced.
func (f *routeFile) check(part *routefile.File, edit replica.Edit) error {
	if f.routes.Table().Version() == 0 {
		return nil
	}
	p, _, err := f.routes.prepare(part, edit, true)
	if err != nil {
		return err
	}
	if f.isAnyOverruled() {
		return replica.ErrStale // the next look drops that change
	}
	question, err := checkRequest(p)
	if err != nil {
		return err
	}
	if proposal := f.routes.propose(p, part, false); proposal != nil && !proposal.IsImmediate {
		switch isChanged, err := f.applyLosses(p, edit); {
		case err != nil:
			return err
		case isChanged:
			return f.check(part, edit) // for the rest
		}
		return f.try(proposal, question)
	}
	if question == nil {
		return nil
	}
	obstacle := f.routes.trials.Obstacle(question)
	if obstacle == nil {
		return nil
	}
	// If the losses cannot be applied by themselves, the obstacle is what the operator has to remove.
	if isChanged, _ := f.applyLosses(p, edit); isChanged {
		return f.check(part, edit) // for the rest
	}
	return PendingErrorf(api.PendingAwaitsNodes, "the change waits until all nodes can serve it: %w", obstacle)
}

// checkClashes returns an error if the change has a URL that would replace the upstream of a route outside the file.
func (f *routeFile) checkClashes(file *routefile.File, c sourceChange) error {
	if !file.HasUpstreamURLs() {
		return nil
	}
	isRemoved := make(map[routetable.ID]bool, len(c.remove))
	for _, object := range c.remove {
		isRemoved[routetable.ParseID(object)] = true
	}
	stored := f.routes.storedRoutes()
	remaining := new(routetable.Spec)
	for i := range stored.Routes {
		if route := &stored.Routes[i]; !isRemoved[route.ID()] {
			remaining.Add(route)
		}
	}
	written := file.Part(func(id routetable.ID) bool { return id.Kind == routetable.KindRoute || c.write[id] })
	return written.Clashes(remaining).Err()
}

// ownObstacle returns why this node could not serve a change of its route file. It is Trials.Obstacle until Start,
// when there is nobody else to ask.
func (r *Routes) ownObstacle(question []byte) error {
	answer, err := r.ServeCheck(question)
	if err != nil {
		return err
	}
	own := api.NodeCheck{Node: r.cfg.Node}
	if err := json.Unmarshal(answer, &own.Problems); err != nil {
		return err
	}
	if p := (api.RoutesCheck{Nodes: []api.NodeCheck{own}}).Obstacle(); p != nil {
		return errors.New(p.Errors[0].Detail)
	}
	return nil
}

// try tries a change, but not again after it was taken back.
func (f *routeFile) try(proposal *Proposal, question []byte) error {
	if f.takenBack.sum == f.sum && f.takenBack.err != nil {
		return f.takenBack.err
	}
	err := f.routes.trials.Try(proposal, question, author(f.path))
	if errors.Is(err, ErrOnTrial) && f.warnedOfTrial != f.sum {
		f.warnedOfTrial = f.sum
		for _, w := range proposal.Warnings {
			f.log.Warn().Str("file", f.path).Msg(w.Detail)
		}
	}
	if errors.Is(err, ErrTakenBack) {
		f.takenBack = rejectedFile{sum: f.sum, err: err}
	}
	return err
}
