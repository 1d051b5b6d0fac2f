package telemetry

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// Rates and percentiles cover a sliding window, which is divided into slots.
const (
	SlotLength = trend.SlotLength
	slots      = 5
	Window     = slots * SlotLength
)

// Traffic counts the requests of the last Window by route. It is safe for concurrent use,
// but one goroutine must call Advance every SlotLength.
type Traffic struct {
	slot      atomic.Uint32 // current slot
	waitSlot  atomic.Uint32 // current slot of waiting
	elsewhere regionCounts
	series    sync.Map // of *Series, by route
	// slotsSincePrune counts the slots that form the idle baseline of a new series.
	slotsSincePrune atomic.Int64

	mu       sync.Mutex // guards filled, advanced, trends and the baselines; requests never take it
	filled   int        // complete slots, at most slots
	advanced time.Time  // when the current slot began
	trends   *trend.Tracker
}

// NewTraffic returns an empty Traffic.
func NewTraffic() *Traffic { return &Traffic{trends: new(trend.Tracker)} }

// all yields the series by route.
func (t *Traffic) all(next func(route string, s *Series) bool) {
	t.series.Range(func(route, s any) bool { return next(route.(string), s.(*Series)) })
}

// Series counts the requests of one route. It allocates most of its memory with the first
// request.
type Series struct {
	traffic *Traffic
	slots   atomic.Pointer[[slots + 1]slot] // one more than Window has: the current slot
	waiting atomic.Pointer[waiting]

	failures atomic.Uint64 // not a sum of the slots, which would miss a request that ends together with its slot

	baseline baseline // guarded by Traffic.mu
}

// StatusClasses is the number of classes of a status: 1 to 5 for its first digit, 0 for
// requests without a response.
const StatusClasses = 6

type slot struct {
	classes [StatusClasses]atomic.Uint32 // requests by the class of their status
	errors  atomic.Uint32
	in, out atomic.Uint64
	latency Sketch
	judged  judged
}

func (s *slot) requests() (n uint32) {
	for i := range s.classes {
		n += s.classes[i].Load()
	}
	return n
}

func (s *slot) clear() {
	if s.requests() == 0 {
		return
	}
	for i := range s.classes {
		s.classes[i].Store(0)
	}
	s.errors.Store(0)
	s.in.Store(0)
	s.out.Store(0)
	s.latency.clear()
	s.judged.clear()
}

// Request is what Traffic counts of a client request that has ended.
type Request struct {
	Took    time.Duration
	Failed  bool  // the same as Record.Failed
	Status  int   // 0 = no response was sent
	In, Out int64 // bytes of the bodies

	// These fields do not affect the rates.
	Rejected bool // the client is at fault, even if Failed is set
	Excused  bool // its outcome says nothing about the route's health
	OnTrial  bool // a route table on trial has served it, and that trial judges it
	// Waited is the time spent waiting for the upstream's response header.
	Waited time.Duration
}

// Series returns the counters of a route, and creates them on first use. The baseline of
// new counters has no requests since the last Prune, because the route cannot be older
// than that.
func (t *Traffic) Series(route string) *Series {
	s, ok := t.series.Load(route)
	if !ok {
		s, _ = t.series.LoadOrStore(route, &Series{traffic: t, baseline: idleBaseline(int(t.slotsSincePrune.Load()))})
	}
	return s.(*Series)
}

// Prune removes the series of routes that no longer exist, after their last requests have
// left the window.
func (t *Traffic) Prune(has func(route string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.slotsSincePrune.Store(0)
	for route, s := range t.all {
		if !has(route) && s.count(t.filled).Requests == 0 {
			t.series.Delete(route)
		}
	}
}

// Add counts a request of which neither status nor size are known. See AddRequest.
func (s *Series) Add(took time.Duration, failed bool) {
	s.AddRequest(Request{Took: took, Failed: failed})
}

// AddRequest counts a request. It never blocks, and does not allocate after the first call.
func (s *Series) AddRequest(r Request) {
	all := s.slots.Load()
	if all == nil {
		s.slots.CompareAndSwap(nil, new([slots + 1]slot))
		all = s.slots.Load()
	}
	now := &all[s.traffic.slot.Load()]
	class := r.Status / 100
	if class < 0 || class >= StatusClasses {
		class = 0
	}
	now.classes[class].Add(1)
	if r.Failed {
		now.errors.Add(1)
		s.countFailure(&r)
	}
	if r.In > 0 {
		now.in.Add(uint64(r.In))
	}
	if r.Out > 0 {
		now.out.Add(uint64(r.Out))
	}
	now.latency.Add(r.Took)
	now.judged.add(&r)
}

// Advance ends the current slot at now, and adds it to the baseline. Trends needs the time to place the changes of
// routes.
func (t *Traffic) Advance(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ended := t.slot.Load()
	next := (ended + 1) % (slots + 1)
	nextWait := (t.waitSlot.Load() + 1) % waitSlots
	for route, s := range t.all {
		if w := s.waiting.Load(); w != nil {
			w.reuse(nextWait)
		}
		all := s.slots.Load()
		if all == nil {
			s.baseline.add(0, 0)
			continue
		}
		s.baseline.add(all[ended].requests(), all[ended].errors.Load())
		t.trends.Add(route, all[ended].forTrend())
		all[next].clear()
	}
	t.trends.Advance(now)
	t.elsewhere.clear(next)
	t.slot.Store(next)
	t.waitSlot.Store(nextWait)
	t.advanced = now
	t.filled = min(t.filled+1, slots)
	t.slotsSincePrune.Add(1)
}

// Count has the requests of one window.
type Count struct {
	Seconds  float64 `json:"seconds"` // length of the window; 0 before the first slot has ended
	Requests uint64  `json:"requests"`
	Errors   uint64  `json:"errors"`
	Latency  Buckets `json:"latency,omitempty"`

	Classes [StatusClasses]uint64 `json:"classes,omitzero"` // requests by the class of their status
	In      uint64                `json:"in,omitzero"`      // bytes of the bodies
	Out     uint64                `json:"out,omitzero"`

	// Packed replaces Latency between nodes that know it: see Pack.
	Packed []byte `json:"packed,omitempty"`
}

// Pack moves Latency to Packed, which takes less time to encode and to decode as JSON.
func (c *Count) Pack() {
	c.Packed = c.Latency.pack()
	c.Latency = nil
}

// Unpack undoes Pack. It does nothing if c is not packed.
func (c *Count) Unpack() {
	if c.Packed != nil {
		c.Latency = Buckets{}
		c.Latency.addPacked(c.Packed)
		c.Packed = nil
	}
}

// Merge adds the requests of another node.
func (c *Count) Merge(o Count) {
	c.Seconds = max(c.Seconds, o.Seconds)
	c.Requests += o.Requests
	c.Errors += o.Errors
	for i, n := range o.Classes {
		c.Classes[i] += n
	}
	c.In += o.In
	c.Out += o.Out
	if c.Latency == nil {
		c.Latency = Buckets{}
	}
	c.Latency.Add(o.Latency)
	c.Latency.addPacked(o.Packed)
}

// count adds up the complete slots. Traffic.mu must be held.
func (s *Series) count(filled int) Count {
	c := Count{Seconds: float64(filled) * SlotLength.Seconds(), Latency: Buckets{}}
	all := s.slots.Load()
	if all == nil {
		return c
	}
	filling := s.traffic.slot.Load()
	for i := range all {
		if uint32(i) != filling && all[i].requests() > 0 {
			all[i].addTo(&c)
		}
	}
	return c
}

func (s *slot) addTo(c *Count) {
	for i := range s.classes {
		n := uint64(s.classes[i].Load())
		c.Classes[i] += n
		c.Requests += n
	}
	c.Errors += uint64(s.errors.Load())
	c.In += s.in.Load()
	c.Out += s.out.Load()
	s.latency.addTo(c.Latency)
}

// Routes returns the requests of the last Window by route. Routes without requests are
// left out.
func (t *Traffic) Routes() map[string]Count {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[string]Count{}
	for route, s := range t.all {
		if c := s.count(t.filled); c.Requests > 0 {
			all[route] = c
		}
	}
	return all
}
