package admin

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// healthWatch signals when members, endpoints, the route table or the requests of a route get better
// or worse, so that the next diagnosis does not wait for its turn.
type healthWatch struct {
	changed chan struct{}
	hangs   int // the routes that hanging requests harm; only observeTraffic uses it

	mu                      sync.Mutex // guards the rest
	members, table, traffic string
}

func (h *healthWatch) observeMembers(m api.Mesh) {
	var b strings.Builder
	for _, member := range m.Members {
		fmt.Fprintln(&b, member.Node.Name, member.Status, member.Node.State)
	}
	h.observe(&h.members, b.String())
}

func (h *healthWatch) observeTable(s api.Status) {
	var b strings.Builder
	routes := s.Routes
	fmt.Fprintln(&b, s.Isolated, routes.Conflicts, len(routes.Pending), routes.Blamed != nil, len(s.Drift.Nodes))
	for _, u := range s.Upstreams {
		for _, e := range u.Endpoints {
			if !e.Healthy || e.Trouble != "" {
				fmt.Fprintln(&b, u.Name, e.URL, e.State)
			}
		}
	}
	h.observe(&h.table, b.String())
}

func (h *healthWatch) observeTraffic(t api.Traffic) {
	const notable = .01 // share of requests that fail
	harmed := []string{fmt.Sprint(t.Total.Errors > notable*t.Total.RPS)}
	hangs := 0
	for _, region := range t.Regions {
		for _, r := range region.Routes {
			requests := trend.Route{Hanging: uint64(r.Hanging)}
			requests.Latest[trend.All] = uint64(math.Round(r.RPS * t.Seconds))
			requests.Latest[trend.Failed] = uint64(math.Round(r.Errors * t.Seconds))
			if requests.WithHanging().IsFailing() {
				harmed = append(harmed, region.Region+" "+r.Route)
				hangs += min(1, int(requests.Hanging))
			}
		}
	}
	if hangs < h.hangs {
		// The requests that hung have just ended as slow requests, so the doctor sees the recovery a little later.
		time.AfterFunc(2*trend.SlotLength, func() { loop.Wake(h.changed) })
	}
	h.hangs = hangs
	slices.Sort(harmed)
	h.observe(&h.traffic, strings.Join(harmed, "\n"))
}

func (h *healthWatch) observe(last *string, now string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if *last == now {
		return
	}
	*last = now
	loop.Wake(h.changed)
}
