package telemetry

import (
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// judged counts the requests of a slot by which the doctor judges a route. A quick, successful request changes nothing here.
type judged struct {
	failed, rejected atomic.Uint32
	waits            [trend.WaitClasses]atomic.Uint32
}

func (j *judged) add(r *Request) {
	switch {
	case r.Excused, r.OnTrial:
	case r.Rejected:
		j.rejected.Add(1)
	case r.Failed:
		j.failed.Add(1)
	default:
		if class := trend.ClassOf(r.Waited); class > 0 {
			j.waits[class].Add(1)
		}
	}
}

func (j *judged) clear() {
	j.failed.Store(0)
	j.rejected.Store(0)
	for i := range j.waits {
		j.waits[i].Store(0)
	}
}

func (s *slot) forTrend() trend.Slot {
	counts := trend.Slot{Failed: s.judged.failed.Load(), Rejected: s.judged.rejected.Load()}
	for i := range counts.Waits {
		counts.Waits[i] = s.judged.waits[i].Load()
	}
	counts.Requests = s.requests() // last, so that it includes the requests above
	return counts
}

// Trends returns the shares of failed, rejected and slow requests of each route. changesOf returns the recent changes of
// a route, newest first, and must not use t.
func (t *Traffic) Trends(now time.Time, changesOf func(route string) []trend.Change) []trend.Route {
	hanging := t.Hanging(now)
	t.mu.Lock()
	defer t.mu.Unlock()
	filling := map[string]trend.Slot{}
	for route, s := range t.all {
		if all := s.slots.Load(); all != nil && all[t.slot.Load()].requests() > 0 {
			filling[route] = all[t.slot.Load()].forTrend()
		}
	}
	routes := t.trends.Report(now, filling, changesOf)
	for i := range routes {
		routes[i].Hanging = hanging[routes[i].Name]
		delete(hanging, routes[i].Name)
	}
	for name, n := range hanging { // none of their requests has ended lately
		routes = append(routes, trend.Route{Name: name, Hanging: n})
	}
	return routes
}
