package trials

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/trial"
)

// Plan is what a user wants of a trial.
type Plan struct {
	Steps   []trial.Share
	StepFor time.Duration
	Key     trial.Key
	Expect  trial.Outcome
	Usual   bool // see trial.Trial

	Team  string        // see trial.Trial
	Limit time.Duration // see trial.Trial

	Replaces string // the running trial, as Trial.Ref, which ends when this one begins
}

// minClients is how many clients with the new table a decision needs, at least.
const minClients = 10

// UsualPlan returns the plan of a trial as the route table has it. If there are too few clients to compare,
// each request counts by itself.
func (t *Trials) UsualPlan(of *routetable.Trial) Plan {
	p := Plan{Steps: []trial.Share{trial.Share(of.Share)}, StepFor: of.Duration(), Usual: true}
	p.Key, _ = trial.ParseKey(of.By) // the table is valid
	if of.By == "" && float64(t.cfg.Mesh.Clients())*p.Steps[0].Percent()/100 < minClients {
		p.Key = trial.ByRequest
	}
	return p
}

// ParsePlan parses the options of a trial. Its errors are of type *api.Problem.
func ParsePlan(o *api.TrialOptions) (p Plan, err error) {
	bad := func(name string, err error) error { return api.NewProblem(http.StatusBadRequest, "%s: %v", name, err) }
	if p.Steps, err = trial.ParseSteps(o.Steps); err != nil {
		return p, bad("trial", err)
	}
	if p.Key, err = trial.ParseKey(o.By); err != nil {
		return p, bad("by", err)
	}
	if p.Expect, err = trial.ParseOutcome(o.Expect); err != nil {
		return p, bad("expect", err)
	}
	p.StepFor = o.For
	return p, nil
}

// teamLimit is how long a team may keep the mesh's only trial, unless the route table asks for longer trials.
const teamLimit = time.Hour

// ForTeam returns the plan for a team's trial, or an *api.Problem if it would take too long. usual is the trial block
// of the route table, and may be nil.
func (p Plan) ForTeam(team string, usual *routetable.Trial) (Plan, error) {
	p.Team = team
	p.Limit = teamLimit
	if usual != nil {
		p.Limit = max(p.Limit, usual.Duration())
	}
	if p.StepFor > p.Limit/time.Duration(len(p.Steps)) {
		const format = "nothing was changed: all steps of a team's trial may last up to %s together: shorten --for"
		return p, api.NewProblem(http.StatusUnprocessableEntity, format, routetable.Duration(p.Limit))
	}
	return p, nil
}

// Occupied returns the error for a change that has to wait for a running trial. team is the team of the change, and may
// be empty. advice is for callers who may end the trial.
func Occupied(running *trial.Known, team, advice string) *api.Problem {
	p := api.NewProblem(http.StatusConflict, "nothing was changed: %s", advice)
	if team != "" || running.Team != "" {
		p.Type = api.TypeTrialRunning
	}
	if team != "" && team != running.Team {
		p.Detail = "nothing was changed: another trial is running, and only one can run at a time. " +
			"Try again later, or add --wait all to wait for your turn"
	}
	return p
}

// holdTimeout is how long Begin waits until all nodes have the new table. It takes milliseconds.
const holdTimeout = 2 * time.Second

// Begin begins a trial. Until all living nodes have the new table, or holdTimeout has passed, no
// client gets it. Errors are of type *api.Problem.
func (t *Trials) Begin(
	ctx context.Context,
	p Plan,
	changes []trial.Change,
	base uint64,
	by, message string,
) (api.Trial, error) {
	t.begin.Lock()
	defer t.begin.Unlock()
	running := t.current()
	if running != nil && running.Ref() == p.Replaces {
		if e := t.newEnd(running.Ref(), trial.Overtaken, "by another change of the same objects"); e != nil {
			t.end(running.Ref(), e)
		}
		running = t.current()
	}
	if running != nil {
		const advice = " is running. End it first with `meshgw routes trial stop` or `promote`"
		return api.Trial{}, Occupied(running, p.Team, "trial "+running.ID()+advice)
	}
	next := &trial.Trial{
		Number:  base + 1,
		Node:    t.cfg.Node,
		Seed:    newSeed(),
		Changes: changes,
		Base:    base,
		Team:    p.Team,
		Limit:   p.Limit,
		Author:  by,
		Message: message,
		At:      t.cfg.Now().UTC(),
		Steps:   p.Steps,
		StepFor: p.StepFor,
		Key:     p.Key,
		Expect:  p.Expect,
		Usual:   p.Usual,
		Content: trial.HashChanges(changes),
	}
	for _, k := range t.set.All() {
		next.Number = max(next.Number, k.Number+1)
	}
	if err := t.set.Begin(next); err != nil {
		return api.Trial{}, api.NewProblem(http.StatusUnprocessableEntity, "nothing was changed: %v", err)
	}
	t.cfg.Mesh.Push()
	t.Follow(time.Now())
	t.awaitHolders(ctx, next.Ref())
	running = t.current()
	if running == nil || running.Ref() != next.Ref() {
		winner := cmp.Or(running, &trial.Known{Trial: next})
		return api.Trial{}, Occupied(winner, p.Team, "another trial began at the same time")
	}
	if next.Steps[0] > running.Share {
		t.grow(running, next.Steps[0])
	}
	begun := t.ShowTrial(running)
	begun.Preview = next.PreviewSecret()
	return begun, nil
}

func newSeed() string {
	var seed [16]byte
	_, _ = rand.Read(seed[:]) // never fails, see crypto/rand
	return hex.EncodeToString(seed[:])
}

// awaitHolders waits until each living node has the new table or has said why not.
func (t *Trials) awaitHolders(ctx context.Context, ref string) {
	confirm.Wait(ctx, api.WaitOptions{Timeout: holdTimeout}, confirm.Change{Nodes: func() (nodes []confirm.Node) {
		running := t.current()
		if running == nil || running.Ref() != ref {
			return nil
		}
		for _, m := range t.cfg.Mesh.Members() {
			state := running.Nodes[m.ID]
			hasAnswered := state.Holds || state.Problem != ""
			nodes = append(nodes, confirm.Node{Name: m.Name, Confirmed: hasAnswered, Behind: !hasAnswered})
		}
		return nodes
	}})
}

// current returns the running trial with its newest states; nil if there is none.
func (t *Trials) current() *trial.Known {
	for _, k := range t.set.All() {
		if k.End == nil {
			return &k
		}
	}
	return nil
}

// Find returns the running trial; nil if there is none. ended is the last one of those that ended with this
// content, as of trial.HashChanges; nil if there is none.
func (t *Trials) Find(content string) (running, ended *trial.Known) {
	for _, k := range t.set.All() {
		switch {
		case k.End == nil && running == nil:
			running = &k
		case k.End != nil && k.Content == content:
			if ended == nil || ended.End.At.Before(k.End.At) {
				ended = &k
			}
		}
	}
	return running, ended
}

// Running reports whether a trial is running.
func (t *Trials) Running() bool { return t.current() != nil }

// find returns the running trial for a user. A team can find only its own trial.
func (t *Trials) find(team string) (*trial.Known, error) {
	running := t.current()
	if running == nil {
		return nil, api.NewProblem(http.StatusNotFound, "no trial is running")
	}
	if team != "" && running.Team != team {
		return nil, api.NewProblem(http.StatusForbidden, "the running trial does not belong to team %s", team)
	}
	return running, nil
}

// Grow raises the share of the clients. An empty share is the next step. Here and in Promote and Stop, team is
// the team for which the user acts, and may be empty.
func (t *Trials) Grow(share, team, by string) (api.Trial, error) {
	t.begin.Lock()
	defer t.begin.Unlock()
	running, err := t.find(team)
	if err != nil {
		return api.Trial{}, err
	}
	next, ok := running.Next(running.Share)
	if share != "" {
		next, err = trial.ParseShare(share)
		ok = true
	}
	switch {
	case err != nil:
		return api.Trial{}, api.NewProblem(http.StatusUnprocessableEntity, "%v", err)
	case !ok:
		return api.Trial{}, api.NewProblem(
			http.StatusConflict,
			"%s was the last step: name a share, or apply the change for all with `meshgw routes trial promote`",
			running.Share,
		)
	case next > trial.MaxShare:
		return api.Trial{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"a trial can have up to %s of the clients: apply the change for all with `meshgw routes trial promote`",
			trial.MaxShare,
		)
	case next <= running.Share:
		return api.Trial{}, api.NewProblem(
			http.StatusConflict,
			"%s of the clients have the new table already, and a share can only grow",
			running.Share,
		)
	}
	t.cfg.Log.Info().
		Str("trial", running.ID()).
		Str("by", by).
		Float64("percent", next.Percent()).
		Msg("trial grown by a user")
	t.grow(running, next)
	return t.ShowTrial(running), nil
}

// Promote applies the change for all clients.
func (t *Trials) Promote(team, by string) (api.Applied, error) {
	t.begin.Lock()
	defer t.begin.Unlock()
	running, err := t.find(team)
	if err != nil {
		return api.Applied{}, err
	}
	return t.apply(running, "by "+by)
}

// Stop ends the running trial. All clients get the old table again.
func (t *Trials) Stop(team, reason string) (api.Trial, error) {
	t.begin.Lock()
	defer t.begin.Unlock()
	running, err := t.find(team)
	if err != nil {
		return api.Trial{}, err
	}
	if e := t.newEnd(running.Ref(), trial.Stopped, reason); e != nil {
		t.end(running.Ref(), e)
	}
	for _, k := range t.set.All() {
		if k.Ref() == running.Ref() {
			return t.ShowTrial(&k), nil
		}
	}
	return t.ShowTrial(running), nil
}

// Adopt records that this node's route file has the same changes as a trial. Several nodes may watch copies of one
// file, and each of them must be able to take the trial back.
func (t *Trials) Adopt(k *trial.Known) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.adopted = k.Ref()
}

// IsOfFile reports whether this node's route file, which has this author, began or adopted a trial.
func (t *Trials) IsOfFile(k *trial.Known, author string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return k.Ref() == t.adopted || (k.Node == t.cfg.Node && k.Author == author)
}

// Withdraw ends the running trial if it belongs to this node's route file. Unlike after Stop, a file may try the
// same changes again.
func (t *Trials) Withdraw(author string) {
	t.begin.Lock()
	defer t.begin.Unlock()
	running := t.current()
	if running == nil || !t.IsOfFile(running, author) {
		return
	}
	if _, err := t.cfg.Routes.Candidate(running.Changes); errors.Is(err, routes.ErrApplied) {
		return // the trial is about to end as applied
	}
	if e := t.newEnd(running.Ref(), trial.Overtaken, "the route file no longer has this change"); e != nil {
		t.end(running.Ref(), e)
	}
}

// Show returns all trials that this node knows of.
func (t *Trials) Show() api.Trials {
	shown := api.Trials{Ended: []api.Trial{}}
	for _, k := range slices.Backward(t.set.All()) {
		if k.End != nil {
			shown.Ended = append(shown.Ended, t.ShowTrial(&k))
		} else {
			shown.Running = new(t.ShowTrial(&k)) // the first one to begin is the last here
		}
	}
	slices.SortStableFunc(shown.Ended, func(a, b api.Trial) int { return b.End.At.Compare(a.End.At) })
	return shown
}

// ShowRunning returns the running trial without its changes; nil if there is none.
func (t *Trials) ShowRunning() *api.Trial {
	running := t.current()
	if running == nil {
		return nil
	}
	shown := t.ShowTrial(running)
	shown.Changes = []api.Change{}
	return &shown
}

// ShowTrial returns a trial for users.
func (t *Trials) ShowTrial(k *trial.Known) api.Trial {
	s := api.Trial{
		ID:        k.ID(),
		At:        k.At,
		By:        k.Author,
		Team:      k.Team,
		Message:   k.Message,
		Share:     k.Share.Percent() / 100,
		Steps:     []float64{},
		ForMillis: k.StepFor.Milliseconds(),
		Key:       string(k.Key),
		Usual:     k.Usual,
		Changes:   []api.Change{},
		Nodes:     []api.TrialNode{},
	}
	for _, step := range k.Steps {
		s.Steps = append(s.Steps, step.Percent()/100)
	}
	for _, c := range k.Changes {
		change := api.Change{Op: api.OpUpdate, Kind: c.Kind, Name: c.Name}
		switch {
		case c.After == nil:
			change.Op = api.OpDelete
		case c.Before == "":
			change.Op = api.OpCreate
		}
		s.Changes = append(s.Changes, change)
	}
	if e := k.End; e != nil {
		s.Candidate = apiFigures(e.Candidate)
		s.Current = apiFigures(e.Current)
		s.End = &api.TrialEnd{
			Kind:        string(e.Kind),
			Reason:      e.Reason,
			Node:        e.Node,
			At:          e.At,
			AfterMillis: e.After.Milliseconds(),
			Version:     e.Version,
		}
		for _, x := range e.Examples {
			s.End.Examples = append(s.End.Examples, api.TrialExample{
				Route:     x.Route,
				Error:     x.Error,
				RequestID: x.RequestID,
				Count:     x.Count,
			})
		}
		return s
	}
	for _, m := range t.cfg.Mesh.Members() {
		state, known := k.Nodes[m.ID]
		node := api.TrialNode{Node: m.Name, Holds: state.Holds, Reason: state.Problem}
		if !known {
			node.Reason = "it has not heard of the trial"
		}
		s.Nodes = append(s.Nodes, node)
	}
	if home, ok := t.home(k); ok {
		s.Candidate = apiFigures(k.Nodes[home.ID].Candidate)
		s.Current = apiFigures(k.Nodes[home.ID].Current)
	}
	return s
}

func apiFigures(f trial.Figures) api.TrialFigures {
	return api.TrialFigures{
		Requests:      f.Requests,
		Failed:        f.Failed,
		Refused:       f.Refused,
		TypicalMillis: float64(f.Typical.Microseconds()) / 1000,
	}
}
