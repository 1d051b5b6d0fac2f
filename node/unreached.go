package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/sched/loop"
)

const (
	// reportsCatchUpTime is how long the reports of a node count as outdated after it could not be reached.
	reportsCatchUpTime = 5 * time.Second

	unreachedInterval = 250 * time.Millisecond
	pausePerProbe     = 50 * time.Millisecond // limits the traffic in a large mesh
)

// unreachedNodes has the nodes that gossip still counts as alive, although this node can't reach them. The smaller side of a
// partition can take a minute to mark them as failed. unreachedNodes is safe for concurrent use.
type unreachedNodes struct {
	mu       sync.Mutex           // guards missedAt
	missedAt map[string]time.Time // by node name
}

// watch pings the other nodes while gossip misses answers, and until they are reached again. It returns when ctx ends.
func (u *unreachedNodes) watch(ctx context.Context, mesh *gossip.Mesh) {
	loop.Every(ctx, unreachedInterval, func(began time.Time) {
		if !mesh.MissesAnswers() && len(u.names()) == 0 {
			return
		}
		results := mesh.ProbeAll(ctx)
		for _, r := range results {
			if !r.Reached {
				u.add(time.Now(), r.Name)
			}
		}
		u.forgetBefore(began.Add(-reportsCatchUpTime))
		loop.Pause(ctx, time.Duration(len(results))*pausePerProbe)
	})
}

// add notes that a node can't be reached now.
func (u *unreachedNodes) add(now time.Time, name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.missedAt == nil {
		u.missedAt = map[string]time.Time{}
	}
	u.missedAt[name] = now
}

func (u *unreachedNodes) forgetBefore(t time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.missedAt, func(_ string, at time.Time) bool { return at.Before(t) })
}

// names returns the sorted names of the nodes.
func (u *unreachedNodes) names() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.missedAt) == 0 { // the usual case allocates nothing
		return nil
	}
	return slices.Sorted(maps.Keys(u.missedAt))
}
