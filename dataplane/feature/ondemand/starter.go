package ondemand

import (
	"context"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/routetable"
)

// Names of the services that other nodes call: see Starter.ServeStart and Starter.ServeUse.
const (
	StartService = "start-upstream"
	UseService   = "use-of-upstream"
)

const (
	// callTimeout bounds a call of the start or stop URL, which may answer only when its work is done.
	callTimeout = time.Minute

	// If the calling node goes silent, the next node calls after askInterval and these two timeouts, or within 4 s.
	askTimeout     = 1750 * time.Millisecond // the wait for another node's answer
	recheckTimeout = time.Second             // the wait for the nodes that the asking node could not reach

	// cutOffAfter is when a node that gets no answer from any other makes the call itself. With less, all nodes would call
	// whenever the first few are silent.
	cutOffAfter = 5 * askTimeout
)

// Config is what a Starter needs. All fields are required.
type Config struct {
	Self      string // name of this node
	Nodes     func() []feature.Node
	Call      func(ctx context.Context, node, service string, request []byte) ([]byte, error)
	CallAll   func(ctx context.Context, service string, request []byte) map[string][]byte // answers by node; of some there may be none
	Table     func() *routetable.Table
	OnTrial   func() *routetable.Table // nil unless a trial is running
	Upstreams Upstreams
	Post      func(ctx context.Context, url string) error
	Called    func(upstream, call string, err error) // counts
	Log       zerolog.Logger
}

// Upstreams is what the data plane knows of upstreams that are started on demand.
type Upstreams interface {
	// AwaitWanted returns those for which requests wait, by name: as soon as there are any, and then ten times a second.
	AwaitWanted(ctx context.Context) []string
	// SetCause notes why an upstream does not start; empty = nothing is wrong.
	SetCause(upstream, cause string)
	// Hold makes new requests for an upstream wait until Release, even if its endpoints still answer.
	Hold(upstream string)
	// Release lets requests go on as soon as an endpoint passes its probe.
	Release(upstream string)
	// Runs reports whether an endpoint passes its probe before ctx ends.
	Runs(ctx context.Context, upstream string) bool
	// Rest notes that an upstream may be stopped, if it was not used for idle. It returns how long ago it was used.
	Rest(upstream string, idle time.Duration) (used time.Duration, rests bool)
}

// Starter starts and stops upstreams, together with those of the other nodes.
type Starter struct {
	cfg     Config
	calls   chan string // upstreams to start
	records *records
	holds   holds

	mu       sync.Mutex // guards the rest
	starts   map[string]*start
	stops    map[string]*stop
	asked    map[string]asking
	failedAt map[string]time.Time // since when nodes have failed
}

// NewStarter returns a Starter. Run has to run.
func NewStarter(cfg Config) *Starter {
	s := &Starter{
		cfg:      cfg,
		calls:    make(chan string, 256),
		holds:    holds{upstreams: cfg.Upstreams, latest: map[string]hold{}},
		starts:   map[string]*start{},
		stops:    map[string]*stop{},
		asked:    map[string]asking{},
		failedAt: map[string]time.Time{},
	}
	s.records = newRecords(func(upstream string) {
		if ruleOf(cfg.Table(), upstream) != nil { // otherwise tableChanged follows
			s.holds.follow(upstream, s.records.find(upstream))
		}
	})
	return s
}

// tableChanged applies the records to the on-demand upstreams of a new table, and forgets the upstreams that only
// the previous table had. previous may be nil.
func (s *Starter) tableChanged(previous *routetable.Table) {
	for _, service := range s.cfg.Table().CompiledUpstreams() {
		if service.OnDemand != nil {
			s.holds.follow(service.Name, s.records.find(service.Name))
		}
	}
	if previous == nil {
		return
	}
	for _, service := range previous.CompiledUpstreams() {
		if service.OnDemand != nil && ruleOf(s.cfg.Table(), service.Name) == nil {
			s.records.Delete(service.Name)
			s.records.file.Touch()
			s.holds.forget(service.Name)
		}
	}
}

// Run works until ctx ends.
func (s *Starter) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	all.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case upstream := <-s.calls:
				all.Go(func() { s.start(ctx, upstream) })
			}
		}
	})
	all.Go(func() {
		loop.Every(ctx, time.Second, func(now time.Time) {
			stoppable := s.stoppable()
			s.noteFailed(now, len(stoppable) > 0)
			for _, service := range stoppable {
				if s.mayStop(now, service.Name, service.OnDemand.Idle) {
					all.Go(func() { s.stop(ctx, service.Name, service.OnDemand) })
				}
			}
		})
	})
	for ctx.Err() == nil {
		for _, upstream := range s.cfg.Upstreams.AwaitWanted(ctx) {
			if s.mayAsk(time.Now(), upstream) {
				all.Go(func() { s.ask(ctx, upstream) })
			}
		}
	}
}

// ruleOf returns the on_demand of an upstream in a table, or nil. table may be nil.
func ruleOf(table *routetable.Table, upstream string) *routetable.CompiledOnDemand {
	if table == nil {
		return nil
	}
	if service := table.CompiledUpstream(upstream); service != nil {
		return service.OnDemand
	}
	return nil
}

func (s *Starter) aliveNodes() []string {
	all := []string{s.cfg.Self}
	for _, n := range s.cfg.Nodes() {
		if n.Alive && n.Name != s.cfg.Self {
			all = append(all, n.Name)
		}
	}
	return all
}

func (s *Starter) post(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return s.cfg.Post(ctx, url)
}
