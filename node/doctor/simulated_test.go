package doctor_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/node/doctor"
)

// simulatedRoute describes the requests of a route on all nodes together.
type simulatedRoute struct {
	name, upstream string
	rate           float64 // requests per second

	// The shares of the requests.
	failed, rejected, unrouted, slow float64

	wait, slowWait time.Duration // of most requests, and of the slow share
	scanner        float64       // further rejected requests per second
	changes        []trend.Change
}

// simulatedMesh feeds random requests into the counts of some nodes, in virtual time.
type simulatedMesh struct {
	random   *rand.Rand
	now      time.Time
	trackers []trend.Tracker
	routes   []*simulatedRoute
	load     float64 // multiplies the rates of all routes
	scanner  float64 // requests per second that match no route
	version  int
}

func newSimulatedMesh(seed uint64, nodes int, routes ...*simulatedRoute) *simulatedMesh {
	return &simulatedMesh{
		random: rand.New(rand.NewPCG(seed, 0)), now: now, trackers: make([]trend.Tracker, nodes), routes: routes, load: 1, version: 1,
	}
}

// poisson draws a count with this mean.
func (m *simulatedMesh) poisson(mean float64) uint32 {
	if mean == 0 {
		return 0
	}
	if mean > 20 {
		return uint32(max(0, mean+math.Sqrt(mean)*m.random.NormFloat64()+0.5))
	}
	var n uint32
	for sum := m.random.ExpFloat64(); sum < mean; sum += m.random.ExpFloat64() {
		n++
	}
	return n
}

func (m *simulatedMesh) pass(d time.Duration) {
	perSlot := trend.SlotLength.Seconds() / float64(len(m.trackers))
	for range d / trend.SlotLength {
		m.now = m.now.Add(trend.SlotLength)
		for i := range m.trackers {
			unrouted := m.poisson(perSlot * m.scanner)
			for _, r := range m.routes {
				mean := perSlot * m.load * r.rate
				s := trend.Slot{Failed: m.poisson(mean * r.failed), Rejected: m.poisson(mean*r.rejected + perSlot*r.scanner)}
				slow := m.poisson(mean * r.slow)
				rest := m.poisson(mean * max(0, 1-r.failed-r.rejected-r.unrouted-r.slow))
				s.Waits[trend.ClassOf(r.wait)] += rest
				s.Waits[trend.ClassOf(r.slowWait)] += slow
				s.Requests = s.Failed + s.Rejected + slow + rest
				m.trackers[i].Add(r.name, s)
				unrouted += m.poisson(mean * r.unrouted)
			}
			m.trackers[i].Add("", trend.Slot{Requests: unrouted, Rejected: unrouted})
			m.trackers[i].Advance(m.now)
		}
	}
}

// change records a new version that concerns some routes.
func (m *simulatedMesh) change(c trend.Change, routes ...*simulatedRoute) {
	m.version++
	c.Version = fmt.Sprint(m.version, "@a")
	c.Since = m.now
	for _, r := range routes {
		r.changes = slices.Insert(r.changes, 0, c)
	}
}

func (m *simulatedMesh) survey() doctor.Survey {
	byName := map[string]*simulatedRoute{"": {}}
	for _, r := range m.routes {
		r.changes = slices.DeleteFunc(r.changes, func(c trend.Change) bool { return m.now.Sub(c.Since) > trend.ChangeWindow })
		byName[r.name] = r
	}
	s := doctor.Survey{Now: m.now}
	for i := range m.trackers {
		f := doctor.Facts{Node: fmt.Sprint("node-", i), Clock: m.now}
		f.Trends = m.trackers[i].Report(m.now, nil, func(route string) []trend.Change { return byName[route].changes })
		for j := range f.Trends {
			f.Trends[j].Upstream = byName[f.Trends[j].Name].upstream
		}
		s.Answers = append(s.Answers, doctor.NodeReport{Facts: f, Asked: m.now, Answered: m.now})
	}
	return s
}

func (m *simulatedMesh) problems() []api.Finding { return problemsOf(m.survey()) }

func problemsOf(s doctor.Survey) (all []api.Finding) {
	for _, c := range doctor.Diagnose(s).Checks {
		all = append(all, c.Findings...)
	}
	return all
}

// ordinaryRoutes returns 200 routes with 50,000 requests per second, of which 0.1 % fail. Their rates range from a request
// every few seconds to thousands per second. Some are always slow, and some have a slow tail.
func ordinaryRoutes() (all []*simulatedRoute) {
	for i := range 200 {
		r := &simulatedRoute{
			name: fmt.Sprint("route-", i), upstream: fmt.Sprint("service-", i), rate: 2500 * math.Pow(0.95, float64(i)),
			failed: 0.001, rejected: 0.01 * float64(i%7), wait: 20 * time.Millisecond,
		}
		switch i % 10 {
		case 3:
			r.wait = 6 * time.Second
		case 5, 7:
			r.slow = 0.03 * float64(i%10)
			r.slowWait = 2 * time.Second
		}
		all = append(all, r)
	}
	return all
}
