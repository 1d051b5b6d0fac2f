// Package trials runs trials (canary rollouts) on one node. It builds the candidate table, and reports
// this node's state and counts to the mesh. If this node is the trial's home, it also decides when the
// trial advances or ends.
package trials

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/trial"
)

// StateName is the name of the replicated state. Other nodes know it, so it cannot change.
const StateName = "trials"

// Mesh connects the trials of a node with its other parts.
type Mesh interface {
	// Members returns the living nodes, this one included, sorted by name.
	Members() []Member
	// Isolated reports whether this node sees less than half of the mesh.
	Isolated() bool
	// Push sends changes of the replicated state to other nodes at once.
	Push()
	// Send sends a datagram to Receive of a node. It may be lost.
	Send(member string, data []byte)
	// Publish has the data plane serve what Serving returns.
	Publish()
	// Clients returns how many clients this node has seen lately.
	Clients() int
}

// Member is a living node.
type Member struct {
	Name, ID string // ID is empty until the node has reported
	Self     bool
}

// Routes makes and applies tables with the changes of a trial in them. routes.Routes implements it.
type Routes interface {
	Candidate(changes []trial.Change) (*routetable.Table, error)
	ApplyTrial(changes []trial.Change, team, author, message string) (api.Applied, error)
	ExplainBy(table *routetable.Table, q api.ExplainRequest) (api.Explanation, error)
}

// Config has what New needs. All fields are required.
type Config struct {
	Node        string // the name of this node
	ID          string
	Incarnation uint32
	Routes      Routes
	Mesh        Mesh
	Now         func() time.Time // wall clock, for display only
	Log         zerolog.Logger
}

// Trials are the trials that this node knows of. They are safe for concurrent use.
type Trials struct {
	cfg    Config
	set    *trial.Set
	wakeup chan struct{}

	begin sync.Mutex // held while a user changes a trial, so that two do not begin at this node

	mu      sync.Mutex           // guards the rest
	running *running             // nil = none
	adopted string               // the Trial.Ref of the last call of Adopt
	ended   map[string]time.Time // by Trial.Ref: when this node heard of the end
	// strays has the time at which this node heard of each trial that only other nodes know, by Trial.Ref.
	strays map[string]time.Time
	// ends counts the trials that have ended since this node started.
	ends  map[trial.EndKind]int
	total map[requestKind]uint64 // compared requests of earlier steps
}

// running is the trial that is running.
type running struct {
	trial.Known
	home    *trial.Home
	counter *trial.Counter

	madeFor   *routetable.Table    // the table in service that candidate was made for
	candidate *routetable.Table    // nil = this node cannot serve it
	problem   error                // why there is no candidate
	since     time.Time            // since when there is a problem
	absent    map[string]time.Time // by id: since when a living node has not said that it knows the trial
	told      time.Time            // when figures were last sent to other nodes
	figures   [2]trial.Figures
}

// requestKind labels compared requests for metrics.
type requestKind struct{ Table, Outcome string }

// New returns the trials of a node. Run does the work.
func New(cfg Config) *Trials {
	return &Trials{
		cfg:    cfg,
		set:    trial.NewSet(cfg.ID, cfg.Incarnation),
		wakeup: make(chan struct{}, 1),
		ended:  map[string]time.Time{},
		strays: map[string]time.Time{},
		ends:   map[trial.EndKind]int{},
		total:  map[requestKind]uint64{},
	}
}

const (
	interval = time.Second // between two reports of a node

	// A problem ends the trial only if it lasts. Nodes hear of a change of the table and of a trial
	// in any order.
	problemGrace = 3 * time.Second

	// A living node that does not know of the trial for this long has refused it.
	refusedAfter = 30 * time.Second

	keepContent  = time.Minute     // how long the changes of a trial are kept after its end
	keepEnded    = time.Hour       // how long a trial is known after its end
	keepStrays   = 5 * time.Minute // how long states of an unknown trial are kept, for nodes that know it
	figuresEvery = 2 * time.Second // how often the home tells all nodes the figures, for display
)

// Run follows the trials until ctx ends.
func (t *Trials) Run(ctx context.Context) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.wakeup:
			t.Follow(time.Now())
		case now := <-tick.C:
			t.Follow(now)
			t.report()
			t.decide(now)
			t.forget(now)
		}
	}
}

// Follow brings this node up to date with the states of trials at all nodes: it serves the
// candidate to the share that holds now, or to nobody.
func (t *Trials) Follow(now time.Time) {
	if t.update(now) {
		t.cfg.Mesh.Publish()
	}
	t.publishStates()
}

// update finds out which trial is running, and reports whether the data plane has to change.
func (t *Trials) update(now time.Time) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var next *trial.Known
	for _, k := range t.set.All() {
		switch {
		case k.End != nil:
			t.noteEnd(now, &k)
		case next == nil:
			next = &k
		}
	}
	switch r := t.running; {
	case r != nil && (next == nil || next.Ref() != r.Ref()):
		t.countPast(r.counter)
		t.running = nil
		changed = true
	case r != nil:
		grown := next.Share > r.Share
		r.Known = *next
		if grown {
			t.countPast(r.counter)
			r.home.SetShare(now, r.Share)
			r.counter = new(trial.Counter)
			changed = true
			t.cfg.Log.Info().Str("trial", r.ID()).Float64("percent", r.Share.Percent()).Msg("trial grew")
		}
	}
	if next != nil && t.running == nil {
		t.running = &running{
			Known:   *next,
			home:    trial.NewHome(now, next.Trial, next.Share),
			counter: new(trial.Counter),
		}
		changed = true
		t.cfg.Log.Info().
			Str("trial", next.ID()).
			Str("by", next.Author).
			Int("changes", len(next.Changes)).
			Float64("percent", next.Share.Percent()).
			Msg("trial began")
	}
	return changed
}

// noteEnd logs the end of a trial once. The caller holds t.mu.
func (t *Trials) noteEnd(now time.Time, k *trial.Known) {
	if _, known := t.ended[k.Ref()]; known {
		return
	}
	t.ended[k.Ref()] = now
	if t.running == nil || t.running.Ref() != k.Ref() {
		return // the trial ended before this node heard of it
	}
	t.ends[k.End.Kind]++
	level := zerolog.InfoLevel
	if k.End.Kind == trial.TakenBack || k.End.Kind == trial.Unservable {
		level = zerolog.WarnLevel
	}
	t.cfg.Log.WithLevel(level).
		Str("trial", k.ID()).
		Str("end", string(k.End.Kind)).
		Str("reason", k.End.Reason).
		Str("decided_by", k.End.Node).
		Dur("after_ms", k.End.After).
		Msg("trial ended")
}

// publishStates sends the state of each trial at this node to the others, if it has changed.
func (t *Trials) publishStates() {
	changed := false
	for _, k := range t.set.All() {
		changed = t.set.SetNodeState(k.Ref(), t.stateOf(&k)) || changed
	}
	if changed {
		t.cfg.Mesh.Push()
	}
}

// stateOf returns the state of a trial at this node.
func (t *Trials) stateOf(k *trial.Known) trial.NodeState {
	state := trial.NodeState{Node: t.cfg.Node, Share: k.Share, End: k.End}
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.running
	if k.End != nil || r == nil {
		return state
	}
	if r.Ref() != k.Ref() {
		state.End = &trial.End{
			Kind:   trial.Overtaken,
			Reason: "trial " + r.ID() + " began first",
			Node:   t.cfg.Node,
			At:     t.cfg.Now().UTC(),
		}
		return state
	}
	state.Holds = r.candidate != nil
	if r.problem != nil {
		state.Problem = truncate(r.problem.Error())
	}
	state.Candidate = r.figures[0]
	state.Current = r.figures[1]
	return state
}

// truncate limits a text that all nodes get.
func truncate(text string) string {
	const limit = 500 // bytes
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// Serving is the table on trial as the data plane needs it.
type Serving struct {
	Ref     string
	Table   *routetable.Table
	All     bool   // tenants or access differ
	Team    string // if set, only the requests in this team's areas take part
	Split   trial.Split
	Key     trial.Key
	Preview string
	Counter *trial.Counter
}

// Serving returns what this node serves beside inUse, the table in service, or nil.
func (t *Trials) Serving(inUse *routetable.Table) *Serving {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.running
	if r == nil {
		return nil
	}
	if r.madeFor != inUse {
		r.madeFor = inUse
		r.candidate, r.problem = t.cfg.Routes.Candidate(r.Changes)
		if r.problem == nil {
			r.since = time.Time{}
		} else if r.since.IsZero() {
			r.since = time.Now()
		}
		// The loop sends the new state to the other nodes.
		loop.Wake(t.wakeup)
	}
	if r.candidate == nil {
		return nil
	}
	s := &Serving{
		Ref:     r.Ref(),
		Table:   r.candidate,
		Team:    r.Team,
		Split:   r.Split(r.Share),
		Key:     r.Key,
		Preview: r.PreviewSecret(),
		Counter: r.counter,
	}
	s.All = slices.ContainsFunc(r.Changes, func(c trial.Change) bool {
		return c.Kind == routetable.KindTenant || c.Kind == routetable.KindAccess
	})
	return s
}

// Holders returns the running trial, as Trial.Ref, by the name of each node that has its table.
func (t *Trials) Holders() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[string]string{}
	if t.running != nil {
		for _, state := range t.running.Nodes {
			if state.Holds {
				all[state.Node] = t.running.Ref()
			}
		}
	}
	return all
}

// home returns the home of a trial: the first living node that has the candidate, or if none has, the
// first that knows of it. It returns false if there is none.
func (t *Trials) home(k *trial.Known) (Member, bool) {
	var first Member
	for _, m := range t.cfg.Mesh.Members() {
		state, known := k.Nodes[m.ID]
		switch {
		case known && state.Holds:
			return m, true
		case known && first.Name == "":
			first = m
		}
	}
	return first, first.Name != ""
}

// report sends the counts of this node to the home of the running trial.
func (t *Trials) report() {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.running
	if r == nil || r.Share == 0 {
		return
	}
	home, ok := t.home(&r.Known)
	if !ok {
		return
	}
	report := trial.Report{
		Trial:  trial.HashRef(r.Ref()),
		Node:   trial.HashRef(t.cfg.ID),
		Share:  r.Share,
		Counts: r.counter.Counts(),
	}
	if home.Self {
		r.home.Hear(&report)
	} else {
		t.cfg.Mesh.Send(home.Name, report.Encode())
	}
}

// Receive takes a report of another node.
func (t *Trials) Receive(data []byte) {
	report, err := trial.DecodeReport(data)
	if err != nil {
		return // the report is from a later release
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.running; r != nil && report.Trial == trial.HashRef(r.Ref()) {
		r.home.Hear(&report)
	}
}

// decide decides on the running trial if this node is its home.
func (t *Trials) decide(now time.Time) {
	isolated := t.cfg.Mesh.Isolated()
	t.mu.Lock()
	r := t.running
	if r == nil {
		t.mu.Unlock()
		return
	}
	if home, ok := t.home(&r.Known); !ok || !home.Self {
		t.mu.Unlock()
		return
	}
	if name := r.refusedBy(now, t.cfg.Mesh.Members()); name != "" {
		end := r.home.NewEnd(now, trial.Unservable, name+" does not take the trial; its log says why")
		ref := r.Ref()
		t.mu.Unlock()
		t.end(ref, end)
		return
	}
	if r.problem != nil {
		end := r.home.NewEnd(now, kindOf(r.problem), r.problem.Error())
		lasting := now.Sub(r.since) >= problemGrace
		ref := r.Ref()
		t.mu.Unlock()
		if lasting {
			t.end(ref, end)
		}
		return
	}
	d := r.home.Decide(now, !isolated)
	if now.Sub(r.told) >= figuresEvery {
		sum := r.home.Counts()
		r.told = now
		r.figures = [2]trial.Figures{sum.Candidate(), sum.Current()}
	}
	known := r.Known
	t.mu.Unlock()
	switch {
	case d.End != nil:
		t.end(known.Ref(), d.End)
	case d.Grow > 0:
		t.grow(&known, d.Grow)
	case d.Apply:
		if _, err := t.apply(&known, d.Why); err != nil {
			t.cfg.Log.Error().Err(err).Str("trial", known.ID()).Msg("trial not applied, will try again")
		}
	}
}

// refusedBy returns the name of a living node that has refused the trial, or "".
func (r *running) refusedBy(now time.Time, members []Member) string {
	absent := map[string]time.Time{}
	for _, m := range members {
		if _, knows := r.Nodes[m.ID]; knows || m.ID == "" {
			continue
		}
		since := cmp.Or(r.absent[m.ID], now)
		if now.Sub(since) >= refusedAfter {
			return m.Name
		}
		absent[m.ID] = since
	}
	r.absent = absent
	return ""
}

func kindOf(problem error) trial.EndKind {
	switch {
	case errors.Is(problem, routes.ErrApplied):
		return trial.Applied
	case errors.Is(problem, routes.ErrOverwritten):
		return trial.Overtaken
	}
	return trial.Unservable
}

// end ends a trial on all nodes.
func (t *Trials) end(ref string, e *trial.End) {
	e.Node = t.cfg.Node
	e.At = t.cfg.Now().UTC()
	e.Reason = truncate(e.Reason)
	t.set.SetNodeState(ref, trial.NodeState{Node: t.cfg.Node, Share: e.Share, End: e})
	t.cfg.Mesh.Push()
	t.Follow(time.Now())
}

// grow begins the next step on all nodes.
func (t *Trials) grow(k *trial.Known, share trial.Share) {
	k.Share = share
	t.set.SetNodeState(k.Ref(), t.stateOf(k))
	t.cfg.Mesh.Push()
	t.Follow(time.Now())
}

// apply applies the change for all clients, and ends the trial.
func (t *Trials) apply(k *trial.Known, when string) (api.Applied, error) {
	applied, err := t.cfg.Routes.ApplyTrial(k.Changes, k.Team, k.Author, cmp.Or(k.Message, "trial "+k.ID()))
	if err != nil {
		return applied, err
	}
	if e := t.newEnd(k.Ref(), trial.Applied, when); e != nil {
		e.Version = applied.ID
		t.end(k.Ref(), e)
	}
	return applied, nil
}

// newEnd returns an end of the running trial with its figures; nil if it is not running any more.
func (t *Trials) newEnd(ref string, kind trial.EndKind, reason string) *trial.End {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running == nil || t.running.Ref() != ref {
		return nil
	}
	return t.running.home.NewEnd(time.Now(), kind, reason)
}

// forget deletes trials that ended long ago, and earlier the content of those that began here.
func (t *Trials) forget(now time.Time) {
	t.mu.Lock()
	var old, ended []string
	for ref, since := range t.ended {
		if now.Sub(since) >= keepContent {
			ended = append(ended, ref)
		}
		if now.Sub(since) >= keepEnded {
			old = append(old, ref)
			delete(t.ended, ref)
		}
	}
	strays := map[string]time.Time{}
	for _, ref := range t.set.Strays() {
		since := cmp.Or(t.strays[ref], now)
		if now.Sub(since) >= keepStrays {
			old = append(old, ref)
		} else {
			strays[ref] = since
		}
	}
	t.strays = strays
	t.mu.Unlock()
	for _, k := range t.set.All() {
		if k.Node == t.cfg.Node && slices.Contains(ended, k.Ref()) && t.set.DropContent(k.Ref()) {
			t.cfg.Mesh.Push()
		}
	}
	for _, ref := range old {
		t.set.Forget(ref)
	}
}

// Digest implements gossip.State.
func (t *Trials) Digest() []byte { return t.set.Digest() }

// Delta implements gossip.State.
func (t *Trials) Delta(digest []byte) ([]byte, error) { return t.set.Delta(digest) }

// Changes implements gossip.State.
func (t *Trials) Changes(limit int) (data []byte, oversized bool) { return t.set.Changes(limit) }

// Merge implements gossip.State.
func (t *Trials) Merge(data []byte) error {
	err := t.set.Merge(data)
	loop.Wake(t.wakeup)
	return err
}
