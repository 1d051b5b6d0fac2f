// Package confirm waits until the nodes of a mesh have confirmed a change. A node confirms a change of a saved state
// only when the change is on its disk.
//
// Wait (wait.go) is the one mechanism, and decides whom to ask and when to give up. Mesh.Await (mesh.go) uses it for a
// service that confirms a change, and Routes (routes.go) for a version of the route table. Envoys (envoys.go) extends
// a wait to the Envoys.
package confirm

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
)

// DefaultTimeout limits a wait for which the user has given no timeout.
const DefaultTimeout = 30 * time.Second

const (
	failedGrace  = 5 * time.Second        // a node that restarts or was falsely accused is back within this time
	pollInterval = 20 * time.Millisecond  // a change usually reaches all nodes within ten of them
	retryPause   = 250 * time.Millisecond // a call can fail at once
	callTimeout  = 3 * time.Second        // enough for a busy node far away
	minParallel  = 32                     // calls at a time; a large mesh gets more
)

// ErrUnsupported means that a node runs a release that cannot confirm the change. Wait does not ask that node again.
var ErrUnsupported = errors.New("the node's release cannot confirm the change")

// Node is a node that a wait counts.
type Node struct {
	Name      string
	Confirmed bool      // the node need not be asked
	Behind    bool      // the node is known to lack the change, so it is not asked yet
	FailedAt  time.Time // zero unless the node has failed
}

// Change is what Wait waits for.
type Change struct {
	// Nodes returns the nodes that should get the change. Wait calls it repeatedly, because nodes come and go.
	Nodes func() []Node

	// Ask returns nil if a node confirms the change. Wait calls it concurrently, and again after an error.
	Ask func(ctx context.Context, node string) error

	// AwaitsJoins keeps Wait waiting while the mesh has fewer nodes than the user wants.
	AwaitsJoins bool
}

// WithTimeout returns a context that ends when a wait with these options must end.
func WithTimeout(ctx context.Context, o api.WaitOptions) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(o.Timeout, DefaultTimeout))
}

// Wait returns when all nodes of a change, or the number in o.Wait, have confirmed it, or when the time is up. Unless o
// has a timeout, Wait also returns when all late nodes have been failed for five seconds.
func Wait(ctx context.Context, o api.WaitOptions, c Change) api.Confirmations {
	var callers sync.WaitGroup
	defer callers.Wait()
	ctx, cancel := WithTimeout(ctx, o)
	defer cancel()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	answers := make(chan answer)
	p := progress{options: o, nodes: c.Nodes(), calls: map[string]call{}}
	for {
		result := p.count()
		mayJoin := c.AwaitsJoins && result.Wanted > len(p.nodes)
		if result.Done() || ctx.Err() != nil || (!mayJoin && p.isHopeless(time.Now())) {
			return result
		}
		for _, node := range p.beginCalls(time.Now()) {
			callers.Go(func() { c.ask(ctx, node, answers) })
		}
		select {
		case a := <-answers:
			p.endCall(time.Now(), a)
		case <-poll.C:
			p.nodes = c.Nodes()
		case <-ctx.Done():
		}
	}
}

type answer struct {
	node string
	err  error
}

func (c Change) ask(ctx context.Context, node string, answers chan<- answer) {
	callCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	select {
	case answers <- answer{node, c.Ask(callCtx, node)}:
	case <-ctx.Done():
	}
}

// progress is the state of one wait.
type progress struct {
	options api.WaitOptions
	nodes   []Node
	calls   map[string]call // the last call of each node
	running int
}

type call struct {
	isRunning, isConfirmed, isUnsupported bool
	retryAt                               time.Time
}

func (p *progress) isLate(n Node) bool { return !n.Confirmed && !p.calls[n.Name].isConfirmed }

func (p *progress) count() api.Confirmations {
	result := api.Confirmations{Wanted: len(p.nodes), Late: []string{}}
	if number, err := strconv.Atoi(p.options.Wait); err == nil {
		result.Wanted = number
	}
	for _, n := range p.nodes {
		if p.isLate(n) {
			result.Late = append(result.Late, n.Name)
		} else {
			result.Held++
		}
	}
	return result
}

// isHopeless reports whether no late node is worth waiting for.
func (p *progress) isHopeless(now time.Time) bool {
	for _, n := range p.nodes {
		isDead := !n.FailedAt.IsZero() && now.Sub(n.FailedAt) >= failedGrace
		isGivenUp := p.calls[n.Name].isUnsupported || (isDead && p.options.Timeout == 0)
		if p.isLate(n) && !isGivenUp {
			return false
		}
	}
	return true
}

// beginCalls returns the nodes to ask now.
func (p *progress) beginCalls(now time.Time) (names []string) {
	limit := max(minParallel, len(p.nodes)/8)
	for _, n := range p.nodes {
		last := p.calls[n.Name]
		isDue := !last.isRunning && !last.isUnsupported && !now.Before(last.retryAt)
		if p.isLate(n) && !n.Behind && isDue && p.running < limit {
			p.calls[n.Name] = call{isRunning: true}
			p.running++
			names = append(names, n.Name)
		}
	}
	return names
}

func (p *progress) endCall(now time.Time, a answer) {
	p.running--
	p.calls[a.node] = call{
		isConfirmed:   a.err == nil,
		isUnsupported: errors.Is(a.err, ErrUnsupported),
		retryAt:       now.Add(retryPause),
	}
}
