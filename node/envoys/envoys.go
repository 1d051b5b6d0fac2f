// Package envoys lets commands wait for the Envoys that meshgw-xds configures, although these are not members of the
// mesh.
//
// Each time before meshgw-xds reads its node, it sends a report and gets a mark, which names that moment. Later reports
// have, for each Envoy, the mark of the state that the Envoy has acknowledged. An Envoy therefore has a change if its
// mark is later than the moment at which all nodes had confirmed the change. This holds for every kind of state, and
// needs no versions.
//
// registry.go keeps one node's reports in memory. survey.go combines what several nodes know, because an Envoy can
// change to another replica. handover.go keeps the Envoys of a node known when it stops, and saved.go when it
// restarts. Nodes exchange only durations, so their clocks need not agree.
package envoys

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/routetable"
)

// service returns a node's knowledge. The request is the URL of an endpoint, or empty.
const service = "envoys"

// pollInterval is short compared with the half second between two reports.
const pollInterval = 100 * time.Millisecond

// Config has what the part needs from its node. New calls none of its functions.
type Config struct {
	// Nodes returns the members that have announced a meshgw-xds, and are alive or have failed.
	Nodes func() []Node
	// Announce tells the mesh whether a meshgw-xds reports to this node.
	Announce func(hasReports bool)
	// Call calls a service of a node.
	Call func(ctx context.Context, node, service string, request []byte) ([]byte, error)

	// Table returns the route table in service.
	Table func() *routetable.Table
	// Enforce returns when the endpoints in the node's status are those of that table.
	Enforce func()

	// Saved is the content of File at the start, and Save replaces that file.
	Saved []byte
	Save  func(data []byte)
}

// Node is a member to which a meshgw-xds reports.
type Node struct {
	Name     string
	FailedAt time.Time // zero unless the node has failed
}

// Envoys is a node's view of the Envoys of its mesh. It is safe for concurrent use.
type Envoys struct {
	cfg      Config
	reported chan struct{} // wakes announce

	mu         sync.Mutex
	registry   *registry
	enforced   string // the digest of the last table for which Enforce has returned
	isStopping bool   // HandOver has begun, so Envoys that this node took over now would leave with it
}

// New returns a part that knows the Envoys of the node's last process.
func New(cfg Config) *Envoys {
	now := time.Now()
	e := &Envoys{cfg: cfg, reported: make(chan struct{}, 1), registry: newRegistry(now)}
	if e.registry.restore(now, cfg.Saved) {
		loop.Wake(e.reported)
	}
	e.cfg.Saved = nil
	return e
}

// Part returns what the Envoys add to a node.
func (e *Envoys) Part() part.Part {
	return part.Part{
		Name:     "envoys",
		Services: map[string]part.Service{service: e.serve, handOverService: e.takeOver},
		Calls:    e.calls(),
		Run:      e.announce,
	}
}

// List returns the Envoys of the mesh.
func (e *Envoys) List(ctx context.Context) api.Envoys { return e.ask(ctx, "").list() }

// EndpointUse returns the Envoys that may still send requests to an endpoint, and how long their earlier requests may
// still be waiting for a response.
func (e *Envoys) EndpointUse(ctx context.Context, url string) (late []string, left time.Duration) {
	return e.ask(ctx, url).endpointUse()
}

// Await waits until every known Envoy has acknowledged the state that the nodes have now, or until ctx ends. It returns
// the late Envoys, each with the reason. In a mesh without Envoys, it sends nothing and returns at once.
func (e *Envoys) Await(ctx context.Context) (late []string) {
	since := time.Now()
	for {
		// A round that is cut short would blame the nodes instead of the Envoys. It has its own timeout.
		s := e.ask(context.WithoutCancel(ctx), "")
		late = s.lateFor(since)
		if len(late) == s.failed || !loop.Pause(ctx, pollInterval) {
			return late
		}
	}
}

// ask collects the knowledge of the nodes to which a meshgw-xds reports.
func (e *Envoys) ask(ctx context.Context, url string) survey {
	var alive []string
	failed := []api.Unanswered{}
	for _, n := range e.cfg.Nodes() {
		if n.FailedAt.IsZero() {
			alive = append(alive, n.Name)
		} else if time.Since(n.FailedAt) < knownFor {
			failed = append(failed, api.Unanswered{Node: n.Name, Reason: "it has failed"})
		}
	}
	call := func(ctx context.Context, node string) ([]byte, error) {
		return e.cfg.Call(ctx, node, service, []byte(url))
	}
	answers, silent := calls.Decode[knowledge](calls.All(ctx, alive, time.Now, call))
	s := survey{unanswered: append(failed, silent...), failed: len(failed)}
	for _, a := range answers {
		s.add(a.Node, a.Sent, a.Value)
	}
	s.envoys = slices.DeleteFunc(withoutReplaced(s.envoys), sighting.hasStopped)
	return s
}

func (e *Envoys) serve(url []byte) ([]byte, error) {
	e.mu.Lock()
	k := e.registry.knowledge(time.Now(), string(url))
	e.mu.Unlock()
	return json.Marshal(k)
}

func (e *Envoys) calls() []admincalls.Call {
	return admincalls.Group("Envoys", []admincalls.Call{
		{
			Pattern: "GET /v1/envoys",
			ID:      "listEnvoys",
			Since:   "0.11.0",
			Roles:   admincalls.Readers,
			Needs:   datastate.Any,
			About:   "List the Envoys that meshgw-xds has reported to any node, and whether they are up to date.",
			Query:   admincalls.Strict,
			Result:  api.Envoys{},
			Handle:  func(r *admincalls.Request) (any, error) { return e.List(r.Context()), nil },
		},
		{
			Pattern: "POST /v1/envoys/report",
			ID:      "reportEnvoys",
			Since:   "0.11.0",
			Roles:   admincalls.Readers,
			Needs:   datastate.Any,
			About: "Report what Envoys have acknowledged. meshgw-xds makes this call, so that changes can wait for " +
				"its Envoys. The node keeps a report for five minutes.",
			Query:    admincalls.Strict,
			Body:     api.EnvoyReport{},
			Result:   api.EnvoyMark{},
			Statuses: admincalls.Statuses{422: "A stream is invalid, or the node knows too many Envoys or endpoints."},
			Audit:    admincalls.ChangesNothing(),
			Handle:   admincalls.WithBody(e.report),
		},
	})
}

func (e *Envoys) report(_ *admincalls.Request, r api.EnvoyReport) (api.EnvoyMark, error) {
	now := time.Now()
	digest := e.cfg.Table().Digest()
	e.mu.Lock()
	err := e.registry.add(now, r)
	mark := e.registry.mark(now)
	isEnforced := e.enforced == digest
	e.mu.Unlock()
	if !isEnforced { // a node counts as serving a table a moment before its endpoints follow
		e.cfg.Enforce()
		e.mu.Lock()
		e.enforced = digest
		e.mu.Unlock()
	}
	loop.Wake(e.reported)
	return api.EnvoyMark{Mark: mark}, err
}

// announce tells the mesh when reports begin, and when the last report has expired. It also saves the reports.
func (e *Envoys) announce(ctx context.Context) {
	var expired <-chan time.Time // nil while there are no reports
	for {
		select {
		case <-e.reported:
			if expired == nil {
				e.cfg.Announce(true)
			}
			expired = time.After(knownFor)
			e.mu.Lock()
			data := e.registry.save(time.Now())
			e.mu.Unlock()
			if data != nil {
				e.cfg.Save(data)
			}
		case <-expired:
			expired = nil
			e.mu.Lock()
			e.registry.expire(time.Now())
			e.mu.Unlock()
			e.cfg.Announce(false)
		case <-ctx.Done():
			return
		}
	}
}
