package availability

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/members/roster"
)

// rotationRequests are requests of nodes to drain or undrain another node. Each node has at
// most one at a time, stored under its ID. It is a gossip.State, because calls between nodes
// are read-only. The admin API checks permissions; nodes trust each other.
type rotationRequests struct{ *crdt.Map }

func newRotationRequests() rotationRequests {
	bounds := crdt.Bounds{Entries: 4096, Graves: 4096, OldestGraveFirst: true, Key: 64, Value: roster.MaxDrainRequest}
	// Every value is accepted, because ParseDrainRequest ignores what it does not know.
	return rotationRequests{crdt.NewMap(bounds, func(string, []byte) error { return nil })}
}

// Merge implements gossip.State.
func (a rotationRequests) Merge(data []byte) error {
	_, err := a.Map.Merge(data)
	return err
}

// Rotation keeps which requests this node has handled, and since when it is drained.
type Rotation struct {
	requests rotationRequests // the requests of all nodes

	requestMu    sync.Mutex // one request at a time
	requestCount int64      // guarded by requestMu

	changeMu sync.Mutex // held while this node is drained or undrained on request, which may need the disk
	kept     atomic.Pointer[keptDrainAnswer]

	mu    sync.Mutex       // guards the fields below
	done  map[string]int64 // the number of the last handled request, by the ID of the requesting node
	since time.Time        // when this node was drained; zero if it is not
	by    string           // who drained it
}

// NewRotation returns the state of a node that is not drained.
func NewRotation() *Rotation {
	r := &Rotation{requests: newRotationRequests(), done: map[string]int64{}}
	r.kept.Store(new(keptDrainAnswer))
	return r
}

// Requests returns the replicated state that holds the requests of all nodes.
func (r *Rotation) Requests() saved.RowState { return r.requests }

// rotateTimeout limits how long a node may take. Normally it takes about 0.2 s.
const rotateTimeout = 10 * time.Second

// RequestRotation asks another node to drain or undrain itself. It returns the node's new report, and whether its drain is
// kept over restarts. Errors for the user are of type *api.Problem.
func (a *Manager) RequestRotation(
	ctx context.Context,
	name string,
	ask roster.DrainRequest,
) (report roster.Report, isKept bool, err error) {
	to, err := a.members.LiveNode(name, a.self.Config.Node.Name)
	if err != nil {
		return roster.Report{}, false, err
	}
	a.rotation.requestMu.Lock()
	defer a.rotation.requestMu.Unlock()
	a.rotation.requestCount++
	ask.Number = int64(a.self.Identity.Incarnation)<<31 + a.rotation.requestCount
	ask.Of = to.Report.ID
	ask.Incarnation = to.Report.Incarnation
	ask.By += " at " + a.self.Config.Node.Name
	a.rotation.requests.Put(a.self.Identity.ID, uint64(a.self.Identity.Incarnation)<<32, []byte(ask.String()))
	a.pushRequests()
	defer func() {
		a.rotation.requests.Delete(a.self.Identity.ID)
		a.pushRequests()
	}()
	return a.awaitRotation(ctx, name, ask)
}

// awaitRotation waits until another node has carried out a request. The node's report has its phase, but only the node
// itself knows what it has saved.
func (a *Manager) awaitRotation(
	ctx context.Context,
	name string,
	ask roster.DrainRequest,
) (report roster.Report, isKept bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, rotateTimeout)
	defer cancel()
	hint := "Try its own admin port"
	for {
		now, ok := a.members.Roster.ByName(name)
		hasPhase := ok && now.ID == ask.Of && (now.Phase == roster.Draining) == ask.Drain
		if hasPhase || ask.Keep {
			answer := a.askKeptDrain(ctx, name)
			isSaved := answer.Kept == ask.Keep || (ask.Drain && !ask.Keep) // a plain drain leaves the disk alone
			if hasPhase && isSaved {
				return now, answer.Kept, nil
			}
			if answer.Error != "" {
				hint = "It reports: " + answer.Error
			}
		}
		if !loop.Pause(ctx, 50*time.Millisecond) {
			return roster.Report{}, false, api.NewProblem(
				http.StatusGatewayTimeout,
				"%s did not do it within %v, and the request was withdrawn. %s",
				name,
				rotateTimeout,
				hint,
			)
		}
	}
}

// FollowRotationRequests handles the requests for this node, each one once, until ctx ends.
func (a *Manager) FollowRotationRequests(ctx context.Context) {
	loop.Every(ctx, 200*time.Millisecond, func(time.Time) {
		var due []roster.DrainRequest
		for from, text := range a.rotation.requests.All() {
			ask, ok := roster.ParseDrainRequest(string(text))
			isForThisRun := ok && ask.Of == a.self.Identity.ID && ask.Incarnation == a.self.Identity.Incarnation
			if isForThisRun && a.rotation.markDone(from, ask.Number) {
				due = append(due, ask)
			}
		}
		for _, ask := range due {
			_ = a.Rotate(ask) // the requesting node asks for the error
		}
	})
}

// markDone records a request as handled. It returns false if it was handled before.
func (r *Rotation) markDone(from string, number int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if number <= r.done[from] {
		return false
	}
	r.done[from] = number
	return true
}

// Rotate drains or undrains this node, and logs any error that it returns. A drain that cannot be saved changes
// nothing, but a failing disk does not keep the node out of rotation.
func (a *Manager) Rotate(ask roster.DrainRequest) (err error) {
	a.rotation.changeMu.Lock()
	defer a.rotation.changeMu.Unlock()
	if ask.Keep {
		if err := a.keepDrain(ask.By); err != nil {
			a.self.Log.Error().Err(err).Str("by", ask.By).Msg("rotation not changed")
			return err
		}
	}
	if ask.Drain {
		a.Drain()
		a.rotation.setBy(ask.By)
	} else {
		a.undrain()
		err = a.forgetDrain()
	}
	a.self.Log.Err(err).
		Bool("drained", ask.Drain).
		Bool("kept", a.rotation.IsKept()).
		Str("by", ask.By).
		Msg("rotation changed")
	return err
}

func (r *Rotation) setBy(by string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.by = by
}

// Drained returns since when this node is drained and who did it; zero if it is not.
func (r *Rotation) Drained() (since time.Time, by string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.since, r.by
}

// setDrained keeps when this node was drained.
func (r *Rotation) setDrained(drained bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !drained:
		r.since = time.Time{}
		r.by = ""
	case r.since.IsZero():
		r.since = now
	}
}
