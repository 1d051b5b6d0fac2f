package routes

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/routetable/trial"
)

// The changes of a trial are an edit that is prepared anew for each version of the table, and
// committed only if the trial is applied.

// Reasons why there is no table with the changes of a trial in it.
var (
	ErrApplied     = errors.New("the table has these changes already")
	ErrOverwritten = errors.New("was changed by another edit")
)

// TrialChanges returns the changes that Apply would make. Nothing is changed.
func (r *Routes) TrialChanges(doc []byte, o api.ApplyOptions) ([]trial.Change, api.Applied, error) {
	o.DryRun = true
	p, warnings, err := r.change(doc, o)
	applied, err := r.apiApplied(p, o, err)
	if err != nil {
		return nil, applied, err
	}
	if p.GivesToPrograms() {
		return nil, applied, api.NewProblem(http.StatusUnprocessableEntity,
			"nothing was changed: a trial cannot give objects to controllers. Apply a file with owners without --trial")
	}
	if err := checkNoLoss(p); err != nil {
		return nil, applied, err
	}
	applied.DryRun = false
	applied.Digest = r.store.Table().Digest()
	shown := apiMistakes(warnings[:min(len(warnings), maxDiffs)])
	applied.Warnings = slices.Concat(applied.Warnings, deferredQuotas(p), shown)
	return trialChanges(p), applied, nil
}

func trialChanges(p *replica.PreparedEdit) (all []trial.Change) {
	for _, c := range p.Diff() {
		// If the content is the same, only the file that owns the object changes.
		if c.Before == nil || !bytes.Equal(c.Before, c.After) {
			all = append(all, trial.Change{
				Kind:   c.Kind,
				Name:   c.Name,
				Before: trial.HashContent(c.Before),
				After:  c.After,
			})
		}
	}
	return all
}

// Proposal is a change that the table wants to be tried first.
type Proposal struct {
	Trial   *routetable.Trial // how the change is tried
	Changes []trial.Change    // none if the table has the content already

	// IsImmediate means that the change is for all clients at once, as with api.ApplyOptions.Now. Apart from
	// settings, it only adds, removes or moves tenants, or changes their keys. A change that gives objects to
	// controllers is immediate too.
	IsImmediate bool

	Warnings []api.Mistake // what the user must know if the change begins as a trial
	Refusal  error         // why the change cannot begin as a trial, or nil

	file    map[routetable.ID]bool // the objects that the route file has
	isWhole bool                   // other objects are deleted
	team    string                 // the team for which the change is made; empty if none
	ofKeys  map[routetable.ID]bool // the tenants that are added, removed or moved, or only get other keys
}

// KeyChangesBeside returns what the proposal adds to the changes of a running trial. It returns nil unless the proposal
// has all those changes, and otherwise only adds or removes tenants or their keys.
func (p *Proposal) KeyChangesBeside(running []trial.Change) (added []trial.Change) {
	isRunning := make(map[routetable.ID]bool, len(running))
	for _, c := range running {
		isRunning[routetable.ID{Kind: c.Kind, Name: c.Name}] = true
	}
	var rest []trial.Change
	for _, c := range p.Changes {
		if id := (routetable.ID{Kind: c.Kind, Name: c.Name}); p.ofKeys[id] && !isRunning[id] {
			added = append(added, c)
		} else {
			rest = append(rest, c)
		}
	}
	if trial.HashChanges(rest) != trial.HashChanges(running) {
		return nil
	}
	return added
}

// Covers reports whether the route file says what becomes of all the objects that a trial writes. A team's file covers
// only that team's trials.
func (p *Proposal) Covers(t *trial.Trial) bool {
	isOutside := func(c trial.Change) bool { return !p.file[routetable.ID{Kind: c.Kind, Name: c.Name}] }
	if p.team != t.Team {
		return p.team == "" && !slices.ContainsFunc(t.Changes, isOutside)
	}
	return p.isWhole || !slices.ContainsFunc(t.Changes, isOutside)
}

// Propose returns the change that Apply would make, or nil if it is for all clients at once: the table does
// not say otherwise, nothing is served yet, or only settings change.
func (r *Routes) Propose(doc []byte, o api.ApplyOptions) (*Proposal, error) {
	if r.store.Table().Trial() == nil && !bytes.Contains(doc, []byte("trial")) {
		return nil, nil // the usual case, without the cost of a second edit
	}
	file, p, err := r.prepareDocument(doc, o, true)
	if err != nil {
		return nil, apiError(err)
	}
	proposal := r.propose(p, file, o.Prune)
	if proposal == nil {
		return nil, nil
	}
	proposal.team = o.Team
	if o.DeleteRoute != "" {
		proposal.file[routetable.ID{Kind: routetable.KindRoute, Name: o.DeleteRoute}] = true
	}
	return proposal, nil
}

func (r *Routes) propose(p *replica.PreparedEdit, file *routefile.File, isWhole bool) *Proposal {
	now := r.store.Table()
	how := now.Trial()
	if next := p.Table(); next != nil && next.Trial() != nil {
		how = next.Trial()
	}
	all := &Proposal{Trial: how, Changes: trialChanges(p), file: map[routetable.ID]bool{}, isWhole: isWhole}
	isNoSetting := func(c trial.Change) bool { return c.Kind != routetable.KindSetting }
	isForAll := len(all.Changes) > 0 && !slices.ContainsFunc(all.Changes, isNoSetting)
	if how == nil || now.Version() == 0 || isForAll {
		return nil
	}
	objects := file.Spec.Objects()
	for o := range objects.All {
		all.file[o.ID()] = true
	}
	all.ofKeys = map[routetable.ID]bool{}
	for _, c := range p.Diff() {
		all.ofKeys[routetable.ID{Kind: c.Kind, Name: c.Name}] = onlyChangesKeys(c)
	}
	needsTrial := func(c trial.Change) bool {
		return c.Kind != routetable.KindSetting && !all.ofKeys[routetable.ID{Kind: c.Kind, Name: c.Name}]
	}
	all.IsImmediate = p.GivesToPrograms() || !slices.ContainsFunc(all.Changes, needsTrial)
	if !all.IsImmediate {
		all.Warnings = deferredQuotas(p)
		all.Refusal = checkNoLoss(p)
	}
	return all
}

// Candidate returns the table with the changes of a trial in it, compiled from the current one. The
// error is ErrApplied, wraps ErrOverwritten, or says why this node cannot serve the table.
func (r *Routes) Candidate(changes []trial.Change) (*routetable.Table, error) {
	p, err := r.prepareTrial(changes, replica.Edit{At: r.cfg.Now()})
	switch {
	case err != nil:
		return nil, err
	case p.NoChange():
		return nil, ErrApplied
	case p.Table() == nil:
		return nil, errors.New("this node does not serve the newest table yet")
	}
	return p.Table(), nil
}

// ApplyTrial applies the changes of a trial as one edit. team is empty unless the trial is a team's.
func (r *Routes) ApplyTrial(changes []trial.Change, team, author, message string) (api.Applied, error) {
	edit := replica.Edit{Team: team, Author: author, Message: message, At: r.cfg.Now()}
	if path, isFile := strings.CutPrefix(author, filesync.AuthorPrefix); isFile {
		edit.Source = path
	}
	p, err := r.commitEdit(func() (*replica.PreparedEdit, error) { return r.prepareTrial(changes, edit) }, false)
	return r.apiApplied(p, api.ApplyOptions{}, err)
}

// prepareTrial adds the changes of a trial to an edit and prepares it.
func (r *Routes) prepareTrial(changes []trial.Change, e replica.Edit) (*replica.PreparedEdit, error) {
	e.Spec = new(routetable.Spec)
	e.Part = true // objects to delete may be gone
	before := make(map[routetable.ID]string, len(changes))
	for _, c := range changes {
		id := routetable.ID{Kind: c.Kind, Name: c.Name}
		before[id] = c.Before
		if c.After == nil {
			e.Delete = append(e.Delete, id.String())
			continue
		}
		object := routetable.NewObject(c.Kind)
		if object == nil {
			return nil, fmt.Errorf("%s is not supported by %s", id, thisVersion)
		}
		data := json.NewDecoder(bytes.NewReader(c.After))
		data.DisallowUnknownFields()
		if err := data.Decode(object); err != nil {
			return nil, fmt.Errorf("%s is not supported by %s: %w", id, thisVersion, err)
		}
		e.Spec.Add(object)
	}
	p, err := r.store.Prepare(e)
	if err != nil {
		return nil, err
	}
	for _, c := range p.Diff() {
		if id := (routetable.ID{Kind: c.Kind, Name: c.Name}); trial.HashContent(c.Before) != before[id] {
			return nil, fmt.Errorf("%s %s %w", c.Kind, c.Name, ErrOverwritten)
		}
	}
	return p, nil
}
