package traffic

import (
	"maps"
	"math"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
)

// Bounds of the history. A route takes 8 KiB from its first request on.
const (
	Step      = 30 * time.Second
	Steps     = 120
	MaxRoutes = 2000 // requests of further routes are only part of the total
)

// History is safe for concurrent use. Create it with NewHistory.
type History struct {
	mu     sync.Mutex // guards the rest
	first  int64      // step of the first count
	last   int64      // step of the last count
	total  series
	routes map[string]*series
}

// NewHistory returns an empty History.
func NewHistory() *History { return &History{routes: map[string]*series{}} }

// series is a ring buffer: the point of a step is at the number of the step modulo Steps.
type series [Steps]point

type point struct {
	step int64 // steps since 1970; a point of any other step is outdated
	// windows is the number of windows that were counted. Only the series of the total has it.
	windows uint32
	classes [telemetry.StatusClasses]uint32
	errors  uint32
	cpu     float32
	p99     uint32 // µs
	in, out uint64
}

func stepOf(t time.Time) int64 { return t.UnixNano() / int64(Step) }

// Add adds the requests of the last telemetry.Window by route, and the share of the CPU that
// the node uses.
func (h *History) Add(now time.Time, routes map[string]telemetry.Count, cpu float64) {
	step := stepOf(now.Add(-telemetry.Window / 2))
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.first == 0 || step < h.first {
		h.first = step
	}
	if step != h.last {
		h.prune(step)
		h.last = step
	}
	var sum telemetry.Count
	for route, count := range routes {
		sum.Merge(count)
		if s := h.seriesOf(route); s != nil {
			s.at(step).add(count)
		}
	}
	total := h.total.at(step)
	total.add(sum)
	total.windows++
	total.cpu = max(total.cpu, float32(cpu))
}

// seriesOf returns nil if there are too many routes.
func (h *History) seriesOf(route string) *series {
	s := h.routes[route]
	if s == nil && len(h.routes) < MaxRoutes {
		s = new(series)
		h.routes[route] = s
	}
	return s
}

// prune removes the routes without a request in the last hour.
func (h *History) prune(now int64) {
	maps.DeleteFunc(h.routes, func(_ string, s *series) bool { return s.newest() <= now-Steps })
}

func (s *series) newest() (step int64) {
	for i := range s {
		step = max(step, s[i].step)
	}
	return step
}

// at returns the point of a step, which is empty at first.
func (s *series) at(step int64) *point {
	p := &s[step%Steps]
	if p.step != step {
		*p = point{step: step}
	}
	return p
}

func (p *point) add(c telemetry.Count) {
	for i, n := range c.Classes {
		p.classes[i] += uint32(n)
	}
	p.errors += uint32(c.Errors)
	p.in += c.In
	p.out += c.Out
	p.p99 = max(p.p99, uint32(min(c.Latency.Quantiles(.99)[0].Microseconds(), math.MaxUint32)))
}

// Total returns all requests of the last hour.
func (h *History) Total(now time.Time) api.TrafficHistory {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.read(&h.total, now)
}

// Route returns the requests of a route in the last hour; an empty name stands for requests
// that match no route.
func (h *History) Route(name string, now time.Time) api.TrafficHistory {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.routes[name]
	if s == nil {
		s = new(series)
	}
	return h.read(s, now)
}

// read returns the points from the first count on, but at most the last hour.
func (h *History) read(s *series, now time.Time) api.TrafficHistory {
	last := stepOf(now)
	first := max(last-Steps+1, h.first)
	if h.first == 0 || first > last {
		first = last
	}
	t := api.TrafficHistory{
		Start:       time.Unix(0, first*int64(Step)).UTC(),
		StepSeconds: Step.Seconds(),
		Points:      []api.TrafficPoint{},
	}
	for step := first; step <= last; step++ {
		p := s[step%Steps]
		if p.step != step {
			p = point{}
		}
		p.windows = h.total.at(step).windows
		t.Points = append(t.Points, p.api())
	}
	return t
}

func (p *point) api() api.TrafficPoint {
	out := api.TrafficPoint{
		Seconds:  float64(p.windows) * telemetry.Window.Seconds(),
		Errors:   uint64(p.errors),
		BytesIn:  p.in,
		BytesOut: p.out,
		P99:      float64(p.p99) / 1000,
		CPU:      float64(p.cpu),
		Status: api.StatusCounts{
			None:          float64(p.classes[0]),
			Informational: float64(p.classes[1]),
			Success:       float64(p.classes[2]),
			Redirect:      float64(p.classes[3]),
			ClientError:   float64(p.classes[4]),
			ServerError:   float64(p.classes[5]),
		},
	}
	for _, n := range p.classes {
		out.Requests += uint64(n)
	}
	return out
}
