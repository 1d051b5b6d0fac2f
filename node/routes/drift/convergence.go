package drift

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/internal/loop"
)

// Convergence measures how long it takes until all live nodes serve an edit made on this node.
type Convergence struct {
	seconds prometheus.Histogram
	added   chan struct{}

	mu    sync.Mutex // guards the fields below
	edits []edit     // not yet served by all nodes, the oldest first
}

// edit is an edit made on this node.
type edit struct {
	version uint64
	at      time.Time
}

// maxEdits limits the edits that are measured at once. More of them wait only if a node is
// behind for long.
const maxEdits = 256

// NewConvergence registers the metric of the measurements.
func NewConvergence(registry prometheus.Registerer) *Convergence {
	s := &Convergence{
		added: make(chan struct{}, 1),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "meshgw_routes_convergence_seconds",
			Help:    "Histogram: time until all reachable nodes served an edit made on this node.",
			Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300},
		}),
	}
	registry.MustRegister(s.seconds)
	return s
}

// Add starts to measure an edit.
func (s *Convergence) Add(version uint64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.edits) < maxEdits {
		s.edits = append(s.edits, edit{version, now})
		loop.Wake(s.added)
	}
}

// update measures the edits that all live nodes serve now. It returns the time of the oldest
// other edit, or zero if there is none.
func (s *Convergence) update(now time.Time, tables []ServedTable) (oldest time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	served := func(version uint64) bool {
		return !slices.ContainsFunc(tables, func(h ServedTable) bool { return h.Alive && h.Version < version })
	}
	for len(s.edits) > 0 && served(s.edits[0].version) {
		s.seconds.Observe(now.Sub(s.edits[0].at).Seconds())
		s.edits = s.edits[1:]
	}
	if len(s.edits) == 0 {
		return time.Time{}
	}
	return s.edits[0].at
}

// Run measures until ctx ends, with an error of about a tenth.
func (s *Convergence) Run(ctx context.Context, tables func() []ServedTable) {
	const soonest, latest = 5 * time.Millisecond, time.Second
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.added:
		}
		for {
			now := time.Now()
			oldest := s.update(now, tables())
			if oldest.IsZero() {
				break
			}
			if !loop.Pause(ctx, min(max(now.Sub(oldest)/10, soonest), latest)) {
				return
			}
		}
	}
}
