package main

import (
	"fmt"
	"time"
)

// A load is how many requests/s one of n nodes gets at a time.
type load func(n, node int, at time.Duration) float64

// equal is a load that is the same at all nodes.
func equal(total float64) load { return from(0, total) }

// from is an equal load that begins at start.
func from(start time.Duration, total float64) load {
	return func(n, _ int, at time.Duration) float64 {
		if at < start {
			return 0
		}
		return total / float64(n)
	}
}

// skewed is a load of which the first node gets nine tenths.
func skewed(total float64) load {
	return func(n, node int, _ time.Duration) float64 {
		if node == 0 {
			return 0.9 * total
		}
		return 0.1 * total / float64(n-1)
	}
}

// hopping is a load that goes to one node, and to another every two seconds.
func hopping(total float64) load {
	return func(n, node int, at time.Duration) float64 {
		if int(at/(2*time.Second))*7%n == node {
			return total
		}
		return 0
	}
}

func every(step, end time.Duration) (ts []time.Duration) {
	for t := step; t < end; t += step {
		ts = append(ts, t)
	}
	return ts
}

// scenarios returns all scenarios. R in a name is the limit's rate, B its burst, N the
// number of nodes. The limit is 1000/s with a burst of 100, and the duration 30 s, unless they say
// otherwise.
func scenarios() []scenario {
	const sec = time.Second
	hops := every(2*sec, 30*sec)
	var all []scenario
	add := func(s scenario) { all = append(all, s) }
	for _, n := range []int{3, 10, 50, 200, 1000} {
		add(scenario{
			name:         fmt.Sprintf("steady-2R-N%d", n),
			nodes:        n,
			demand:       equal(2000),
			disturbances: []time.Duration{0},
		})
		add(scenario{
			name:         fmt.Sprintf("skew90-2R-N%d", n),
			nodes:        n,
			demand:       skewed(2000),
			disturbances: []time.Duration{0},
		})
	}
	add(scenario{name: "steady-0.8R-N50", nodes: 50, demand: equal(800)})
	add(scenario{name: "skew90-0.8R-N50", nodes: 50, demand: skewed(800)})
	add(scenario{name: "hop-2R-N10", nodes: 10, demand: hopping(2000), disturbances: hops})
	add(scenario{name: "hop-2R-N50", nodes: 50, demand: hopping(2000), disturbances: hops})
	add(scenario{name: "hop-0.5R-N50", nodes: 50, demand: hopping(500)})
	for _, n := range []int{10, 50, 200, 1000} {
		add(scenario{
			name:         fmt.Sprintf("flash-10R-N%d", n),
			nodes:        n,
			demand:       from(5*sec, 10000),
			disturbances: []time.Duration{5 * sec},
		})
	}
	add(scenario{
		name:         "crash-skew-N10",
		nodes:        10,
		duration:     40 * sec,
		disturbances: []time.Duration{10 * sec},
		demand: func(n, node int, at time.Duration) float64 {
			if at >= 10*sec { // the load balancer sends the dead node's load to the others
				return 2000.0 / 9
			}
			return skewed(2000)(n, node, at)
		},
		faults: []fault{{10 * sec, crash, 0}},
	})
	for i := range 10 {
		add(scenario{
			name:         fmt.Sprintf("crash-equal-N10-%d", i),
			nodes:        10,
			duration:     40 * sec,
			disturbances: []time.Duration{10 * sec},
			demand:       equal(2000),
			faults:       []fault{{10 * sec, crash, i}},
		})
	}
	for i := range 3 {
		add(scenario{
			name:         fmt.Sprintf("killed-N3-%d", i),
			nodes:        3,
			duration:     40 * sec,
			disturbances: []time.Duration{10 * sec},
			demand:       equal(2000),
			faults:       []fault{{10 * sec, kill, i}},
		})
	}
	add(scenario{
		name:         "join-N10",
		nodes:        10,
		disturbances: []time.Duration{10 * sec},
		joinsLater:   map[int]bool{0: true},
		demand:       skewed(2000),
		faults:       []fault{{10 * sec, join, 0}},
	})
	parted := func(n int) []fault { return []fault{{10 * sec, partition, n}, {40 * sec, heal, 0}} }
	add(scenario{
		name:         "part50-equal-N10",
		nodes:        10,
		duration:     60 * sec,
		demand:       equal(2000),
		disturbances: []time.Duration{40 * sec},
		faults:       parted(5),
	})
	add(scenario{
		name:            "part50-late-N10",
		nodes:           10,
		duration:        60 * sec,
		demand:          equal(2000),
		detectionSpread: 10 * sec,
		disturbances:    []time.Duration{40 * sec},
		faults:          parted(5),
	})
	add(scenario{
		name:         "part50-skew-N10",
		nodes:        10,
		duration:     60 * sec,
		demand:       skewed(2000),
		disturbances: []time.Duration{40 * sec},
		faults:       parted(5),
	})
	add(scenario{
		name:         "isolated1-N10",
		nodes:        10,
		duration:     60 * sec,
		demand:       equal(2000),
		disturbances: []time.Duration{40 * sec},
		faults:       parted(1),
	})
	for _, loss := range []float64{0.1, 0.3} {
		net := network{loss: loss, dup: 0.05}
		add(scenario{
			name:         fmt.Sprintf("loss%.0f-skew-N50", loss*100),
			nodes:        50,
			demand:       skewed(2000),
			net:          net,
			disturbances: []time.Duration{0},
		})
		add(scenario{
			name:         fmt.Sprintf("loss%.0f-hop-N50", loss*100),
			nodes:        50,
			demand:       hopping(2000),
			net:          net,
			disturbances: hops,
		})
	}
	add(scenario{name: "clock5s-hop-N50", nodes: 50, demand: hopping(2000), disturbances: hops, clockSkew: 5 * sec})
	add(scenario{name: "sync1s-steady-N50", nodes: 50, duration: 40 * sec, demand: equal(2000), sync: sec})
	add(scenario{name: "sync1s-hop-N50", nodes: 50, duration: 40 * sec, demand: hopping(2000), sync: sec})
	add(scenario{
		name:   "wan80ms-hop-N50",
		nodes:  50,
		demand: hopping(2000),
		net:    network{minDelay: 30 * time.Millisecond, maxDelay: 80 * time.Millisecond},
	})
	for _, n := range []int{10, 50} {
		add(scenario{
			name:        fmt.Sprintf("R1-B1-5x-N%d", n),
			nodes:       n,
			limit:       limit{1, 1},
			duration:    120 * sec,
			demand:      equal(5),
			shortWindow: 10 * sec,
			longWindow:  60 * sec,
		})
	}
	add(scenario{
		name:        "R10pm-B1-6x-N50",
		nodes:       50,
		limit:       limit{1. / 6, 1},
		duration:    600 * sec,
		demand:      equal(1),
		shortWindow: 60 * sec,
		longWindow:  300 * sec,
	})
	add(scenario{
		name:        "R10pm-B10-0.5x-N50",
		nodes:       50,
		limit:       limit{1. / 6, 10},
		duration:    600 * sec,
		demand:      equal(1. / 12),
		shortWindow: 60 * sec,
		longWindow:  300 * sec,
	})
	add(scenario{
		name:     "R50k-B5k-skew-N50",
		nodes:    50,
		limit:    limit{50000, 5000},
		duration: 12 * sec,
		demand:   skewed(100000),
	})
	add(scenario{
		name:         "R50k-B5k-flash-N50",
		nodes:        50,
		limit:        limit{50000, 5000},
		duration:     12 * sec,
		demand:       from(2*sec, 500000),
		disturbances: []time.Duration{2 * sec},
	})
	far := network{minDelay: 45 * time.Millisecond, maxDelay: 120 * time.Millisecond}
	for _, n := range []int{3, 6, 50} {
		add(scenario{
			name:        fmt.Sprintf("far-R5-B5-0.8x-N%d", n),
			nodes:       n,
			limit:       limit{5, 5},
			duration:    120 * sec,
			demand:      equal(4),
			net:         far,
			shortWindow: 10 * sec,
			longWindow:  60 * sec,
		})
		add(scenario{
			name:        fmt.Sprintf("far-R10pm-B1-0.5x-N%d", n),
			nodes:       n,
			limit:       limit{1. / 6, 1},
			duration:    1200 * sec,
			demand:      equal(1. / 12),
			net:         far,
			shortWindow: 60 * sec,
			longWindow:  300 * sec,
		})
	}
	add(scenario{name: "cost5-2R-N50", nodes: 50, demand: equal(400), cost: 5})
	add(scenario{name: "cost5-skew-2R-N10", nodes: 10, demand: skewed(400), cost: 5})
	add(scenario{
		name:     "restart-N10",
		nodes:    10,
		duration: 40 * sec,
		demand:   equal(2000),
		faults: []fault{
			{10 * sec, restart, 0},
			{15 * sec, restart, 1},
			{20 * sec, restart, 2},
			{25 * sec, restart, 3},
		},
	})
	for i := range 10 { // one of the ten is the home
		kinds := map[string]faultKind{"unheard": dropOutbound, "deaf": dropInbound, "overloaded": overload}
		for name, kind := range kinds {
			add(scenario{
				name:     fmt.Sprintf("%s-N10-%d", name, i),
				nodes:    10,
				duration: 60 * sec,
				demand:   equal(2000),
				faults:   []fault{{10 * sec, kind, i}, {30 * sec, heal, 0}},
			})
		}
	}
	for _, burst := range []float64{400, 1000} { // large enough for initial tokens
		add(scenario{
			name:       fmt.Sprintf("rare-B%.0f-2R-N50", burst),
			nodes:      50,
			limit:      limit{100, burst},
			duration:   60 * sec,
			demand:     equal(200),
			longWindow: 30 * sec,
		})
		add(scenario{
			name:     fmt.Sprintf("rare-B%.0f-0.8R-N50", burst),
			nodes:    50,
			limit:    limit{100, burst},
			duration: 60 * sec,
			demand:   equal(80),
		})
	}
	add(scenario{name: "budget16k-N50", nodes: 50, demand: equal(2000), budget: 16000})
	return all
}

func scenarioNamed(name string) scenario {
	for _, s := range scenarios() {
		if s.name == name {
			return s
		}
	}
	panic("no scenario " + name)
}
