package routes

import (
	"encoding/json"
	"errors"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// Results of Trials.Try.
var (
	ErrOnTrial   = errors.New("the change is on trial")
	ErrTakenBack = errors.New("the change was rolled back")
)

// fileTrials remembers the trials of the file by the checksum of its content.
type fileTrials struct {
	warned    string   // the warnings about this content were logged
	takenBack fileLook // this content is not tried again, not even with another table
}

// edit writes the changes to the table. If a changed route needs an upstream that was deleted
// by another edit, the upstream is created again. sum is the checksum of the file.
func (f *routeFile) edit(file *routefile.File, sum string, c filesync.Edit) (*replica.PreparedEdit, error) {
	if err := f.checkClashes(file, c); err != nil {
		return nil, err
	}
	ifDigest := ""
	if f.isAwaitingMesh() { // the table of the mesh may arrive at any moment
		ifDigest = replica.NewStore("").Table().Digest()
	}
	apply := func(keep func(routetable.ID) bool) (*replica.PreparedEdit, routetable.Problems, error) {
		edit := f.newEdit()
		edit.Delete = c.Remove
		edit.IfDigest = ifDigest
		if err := f.check(file.Part(keep), sum, edit); err != nil {
			return nil, nil, err
		}
		return f.routes.prepare(file.Part(keep), edit, false)
	}
	p, warnings, err := apply(func(id routetable.ID) bool { return c.Write[id] })
	if _, wrong := errors.AsType[routetable.Problems](err); wrong {
		needed := func(id routetable.ID) bool {
			return c.Write[id] || (id.Kind != routetable.KindRoute && !f.routes.store.Trace(id, nil).There)
		}
		if again, more, failed := apply(needed); failed == nil {
			p = again
			warnings = more
			err = nil
		}
	}
	if err != nil || p.NoChange() {
		return p, err
	}
	f.log.Info().
		Str("file", f.path).
		Uint64("routes_version", p.Stamp().Version).
		Int("changes", len(p.Diff())).
		Msg("route file applied")
	for _, w := range sharedUpstreams(file, p) {
		f.log.Warn().Str("file", f.path).Msg(w.Message)
	}
	// With --upstream, the operator has no file in which to act on the warnings.
	if len(warnings) > 0 && f.path != upstreamFlag {
		f.log.Warn().
			Str("file", f.path).
			Int("warnings", len(warnings)).
			Str("reason", printable.RedactProblems(warnings[0].Error())).
			Msg("route file applied with warnings; meshgw routes validate lists them")
	}
	return p, nil
}

// newEdit returns an edit by the file that changes nothing yet.
func (f *routeFile) newEdit() replica.Edit {
	return replica.Edit{
		Source:  f.path,
		Part:    true,
		Author:  filesync.Author(f.path),
		Message: "route file changed",
		At:      f.routes.cfg.Now(),
	}
}

// check returns an error as long as a change of the file is not to be applied: a node could not serve it, or
// some clients try it first. It is checked again with the next look at the file. If there are no routes yet,
// nothing that works would be replaced.
func (f *routeFile) check(part *routefile.File, sum string, edit replica.Edit) error {
	if f.routes.Table().Version() == 0 {
		return nil
	}
	p, _, err := f.routes.prepare(part, edit, true)
	if err != nil {
		return err
	}
	if f.record.IsOverruled(f.routes.store.Table()) {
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
			return f.check(part, sum, edit) // for the rest
		}
		return f.try(proposal, question, sum)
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
		return f.check(part, sum, edit) // for the rest
	}
	return PendingErrorf(api.PendingAwaitsNodes, "the change waits until all nodes can serve it: %w", obstacle)
}

// checkClashes returns an error if the change has a URL that would replace the upstream of a route outside the file.
func (f *routeFile) checkClashes(file *routefile.File, c filesync.Edit) error {
	if !file.HasUpstreamURLs() {
		return nil
	}
	isRemoved := make(map[routetable.ID]bool, len(c.Remove))
	for _, object := range c.Remove {
		isRemoved[routetable.ParseID(object)] = true
	}
	stored := f.routes.storedRoutes()
	remaining := new(routetable.Spec)
	for i := range stored.Routes {
		if route := &stored.Routes[i]; !isRemoved[route.ID()] {
			remaining.Add(route)
		}
	}
	written := file.Part(func(id routetable.ID) bool { return id.Kind == routetable.KindRoute || c.Write[id] })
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
func (f *routeFile) try(proposal *Proposal, question []byte, sum string) error {
	if f.trials.takenBack.sum == sum && f.trials.takenBack.err != nil {
		return f.trials.takenBack.err
	}
	err := f.routes.trials.Try(proposal, question, filesync.Author(f.path))
	if errors.Is(err, ErrOnTrial) && f.trials.warned != sum {
		f.trials.warned = sum
		for _, w := range proposal.Warnings {
			f.log.Warn().Str("file", f.path).Msg(w.Detail)
		}
	}
	if errors.Is(err, ErrTakenBack) {
		f.trials.takenBack = fileLook{sum: sum, err: err}
	}
	return err
}

// withdrawTrial ends a trial of changes that the file no longer has. Otherwise they would reach all clients, and stay.
func (f *routeFile) withdrawTrial() error {
	if !f.routes.started {
		return nil // the node has not joined the mesh yet
	}
	f.routes.trials.Withdraw(filesync.Author(f.path))
	if f.record.Tried == nil {
		return nil
	}
	if !f.record.Tried.IsRecent && !f.routes.mesh.Synced() {
		return nil // the mesh may have promoted the change while this node was down
	}
	next := f.record.WithPromoted(f.table())
	next.Tried = nil
	return f.save(next)
}
