package traffic

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
)

// Service is called by other nodes and answered by Reports.Serve. It takes a trafficQuery and
// returns the nodeCounts of the node.
const Service = "traffic"

// Config is what the reports need of their node.
type Config struct {
	Node, Region string
	Now          func() time.Time // wall clock
	CPU          func() float64   // share of the CPU that the process uses
	Members      func() int       // number of members of the mesh
	CallAll      calls.Caller
	// Call calls a service of one other node. Its error is for the user: there is no such node.
	Call func(ctx context.Context, node, service string, request []byte) (calls.Result, error)
}

// Reports tell of the requests of clients, to one node or all. They are safe for concurrent use.
type Reports struct {
	cfg     Config
	traffic *telemetry.Traffic
	history *History
}

// New returns reports of what traffic counts while Run runs.
func New(cfg Config, traffic *telemetry.Traffic) *Reports {
	return &Reports{cfg: cfg, traffic: traffic, history: NewHistory()}
}

// Run advances the time window of the counts until ctx ends, and adds each complete one to the
// history.
func (r *Reports) Run(ctx context.Context) {
	slots := 0
	loop.Every(ctx, telemetry.SlotLength, func(time.Time) {
		r.traffic.Advance(r.cfg.Now())
		slots++
		if slots%int(telemetry.Window/telemetry.SlotLength) == 0 {
			r.history.Add(r.cfg.Now(), r.traffic.Routes(), r.cfg.CPU())
		}
	})
}

// trafficQuery selects the counts of a node.
type trafficQuery struct {
	Busiest int `json:"busiest"` // number of routes by requests, and by errors; zero means all routes
}

// nodeCounts are the request counts of one node.
type nodeCounts struct {
	Node   string                     `json:"node"`
	Region string                     `json:"region"`
	Routes map[string]telemetry.Count `json:"routes"`

	Elsewhere map[string]uint64 `json:"elsewhere,omitempty"` // requests sent to other regions
	Total     *telemetry.Count  `json:"total,omitempty"`     // the sum of all routes
	Omitted   int               `json:"omitted,omitzero"`    // number of routes that Routes leaves out

	// Brief has the busiest routes that Routes leaves out.
	Brief map[string]briefCount `json:"brief,omitempty"`

	Hanging map[string]uint64 `json:"hanging,omitempty"` // by route; see telemetry.Traffic.Hanging
}

// total returns the sum of all routes.
func (c *nodeCounts) total() (sum telemetry.Count) {
	if c.Total != nil {
		sum.Merge(*c.Total)
		return sum
	}
	for _, count := range c.Routes {
		sum.Merge(count)
	}
	return sum
}

func (r *Reports) counted() nodeCounts {
	return nodeCounts{
		Node:      r.cfg.Node,
		Region:    r.cfg.Region,
		Routes:    r.traffic.Routes(),
		Elsewhere: r.traffic.Elsewhere(),
		Hanging:   r.traffic.Hanging(r.cfg.Now()),
	}
}

// Serve answers calls of Service.
func (r *Reports) Serve(request []byte) ([]byte, error) {
	var q trafficQuery
	if len(request) > 0 {
		if err := json.Unmarshal(request, &q); err != nil {
			return nil, err
		}
	}
	counts := r.counted()
	if q.Busiest > 0 {
		counts.keepBusiest(q.Busiest)
		counts.pack()
	}
	return json.Marshal(counts)
}

// keepBusiest leaves out the routes that are neither among the n busiest nor among the n with the
// most errors.
func (c *nodeCounts) keepBusiest(n int) {
	c.Total = new(c.total())
	if len(c.Routes) <= n {
		return
	}
	names := slices.Collect(maps.Keys(c.Routes))
	kept := map[string]telemetry.Count{}
	for _, of := range []func(telemetry.Count) uint64{
		func(c telemetry.Count) uint64 { return c.Requests },
		func(c telemetry.Count) uint64 { return c.Errors },
	} {
		slices.SortFunc(names, func(a, b string) int {
			return cmp.Or(cmp.Compare(of(c.Routes[b]), of(c.Routes[a])), cmp.Compare(a, b))
		})
		for _, name := range names[:n] {
			if of(c.Routes[name]) > 0 {
				kept[name] = c.Routes[name]
			}
		}
	}
	c.Omitted = len(c.Routes) - len(kept)
	c.Brief = briefCounts(c.Routes, kept, briefPerFull*n)
	c.Routes = kept
}

func (c *nodeCounts) pack() {
	for name, count := range c.Routes {
		count.Pack()
		c.Routes[name] = count
	}
	c.Total.Pack()
}

// Traffic returns the request rates of this node or of the whole mesh.
func (r *Reports) Traffic(ctx context.Context, mesh bool) api.Traffic {
	if !mesh {
		return trafficOf([]nodeCounts{r.counted()}, nil)
	}
	return trafficOf(r.countsOfAll(ctx, math.MaxInt32))
}

// maxRouteCounts limits the counts that BusiestTraffic gets from all nodes together.
const maxRouteCounts = 3000

// BusiestTraffic returns the request rates of the whole mesh. In a large mesh it leaves out
// routes with few requests and no errors, since the counts of thousands of routes on a hundred
// nodes would take much of a CPU. The routes of single nodes are not included.
func (r *Reports) BusiestTraffic(ctx context.Context) api.Traffic {
	counts, silent := r.countsOfAll(ctx, max(20, maxRouteCounts/max(1, r.cfg.Members())))
	return sumOf(counts, silent)
}

func (r *Reports) countsOfAll(ctx context.Context, busiest int) ([]nodeCounts, []api.Unanswered) {
	query, err := json.Marshal(trafficQuery{busiest})
	if err != nil {
		panic(err) // cannot happen
	}
	return calls.Values[nodeCounts](r.cfg.CallAll(ctx, Service, query))
}

// trafficOf adds the counts of several nodes, and has the routes of each.
func trafficOf(counts []nodeCounts, silent []api.Unanswered) api.Traffic {
	t := sumOf(counts, silent)
	for i, c := range counts {
		for name, count := range c.Routes {
			count.Unpack()
			c.Routes[name] = count
		}
		t.Nodes[i].Routes = byRate(c.Routes)
	}
	return t
}

// sumOf adds the counts of several nodes. Percentiles come from the sum of their sketches.
func sumOf(counts []nodeCounts, silent []api.Unanswered) api.Traffic {
	t := api.Traffic{Nodes: []api.NodeTraffic{}, Unanswered: append([]api.Unanswered{}, silent...)}
	var total telemetry.Count
	routes := map[string]telemetry.Count{}
	regions := map[string]*regionCounts{}
	for _, c := range counts {
		sum := c.total()
		for route, count := range c.Routes {
			all := routes[route]
			all.Merge(count)
			routes[route] = all
		}
		t.OtherRoutes = max(t.OtherRoutes, c.Omitted)
		total.Merge(sum)
		if regions[c.Region] == nil {
			regions[c.Region] = newRegionCounts()
		}
		regions[c.Region].add(sum, &c)
		t.Nodes = append(t.Nodes, api.NodeTraffic{
			Node:         c.Node,
			Region:       c.Region,
			TrafficRates: ratesOf(sum),
			Routes:       []api.RouteTraffic{},
		})
	}
	t.Seconds = total.Seconds
	t.Total = ratesOf(total)
	t.Routes = byRate(routes)
	t.Regions = byRegion(regions)
	return t
}

func byRate(counts map[string]telemetry.Count) []api.RouteTraffic {
	all := []api.RouteTraffic{}
	for route, count := range counts {
		all = append(all, api.RouteTraffic{Route: route, TrafficRates: ratesOf(count)})
	}
	slices.SortFunc(all, func(a, b api.RouteTraffic) int {
		return cmp.Or(cmp.Compare(b.RPS, a.RPS), cmp.Compare(a.Route, b.Route))
	})
	return all
}

// isMeasured reports whether c has rates. Counts of a peer may be invalid.
func isMeasured(c telemetry.Count) bool {
	return c.Seconds >= telemetry.SlotLength.Seconds() && c.Requests > 0
}

func ratesOf(c telemetry.Count) api.TrafficRates {
	if !isMeasured(c) {
		return api.TrafficRates{}
	}
	q := c.Latency.Quantiles(.5, .9, .99)
	rate := func(n uint64) float64 { return float64(n) / c.Seconds }
	return api.TrafficRates{
		RPS:    rate(c.Requests),
		Errors: rate(c.Errors),
		P50:    inMilliseconds(q[0]),
		P90:    inMilliseconds(q[1]),
		P99:    inMilliseconds(q[2]),
		Status: api.StatusCounts{
			None:          rate(c.Classes[0]),
			Informational: rate(c.Classes[1]),
			Success:       rate(c.Classes[2]),
			Redirect:      rate(c.Classes[3]),
			ClientError:   rate(c.Classes[4]),
			ServerError:   rate(c.Classes[5]),
		},
		BytesIn:  rate(c.In),
		BytesOut: rate(c.Out),
	}
}

func inMilliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
