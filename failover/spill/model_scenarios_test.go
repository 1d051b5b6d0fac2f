package spill_test

import (
	"fmt"
	"math"
	"math/rand/v2"
)

func logNormal(random *rand.Rand, median, sigma float64) float64 {
	return median * math.Exp(sigma*random.NormFloat64())
}

// even draws work between half and one and a half times its mean.
func even(mean float64) drawer {
	return func(r *request, _ float64, random *rand.Rand) { r.work = mean * (0.5 + random.Float64()) }
}

// skewed draws work with a long tail.
func skewed(mean, sigma float64) drawer {
	return func(r *request, _ float64, random *rand.Rand) {
		r.work = logNormal(random, mean/math.Exp(sigma*sigma/2), sigma)
	}
}

// sometimes applies d to a share of the requests.
func sometimes(share float64, d drawer) drawer {
	return func(r *request, t float64, random *rand.Rand) {
		if random.Float64() < share {
			d(r, t, random)
		}
	}
}

// from applies d from a time on.
func from(at float64, d drawer) drawer {
	return func(r *request, t float64, random *rand.Rand) {
		if t >= at {
			d(r, t, random)
		}
	}
}

func all(drawers ...drawer) drawer {
	return func(r *request, t float64, random *rand.Rand) {
		for _, d := range drawers {
			d(r, t, random)
		}
	}
}

func uneven(r *request, _ float64, random *rand.Rand) { r.sleep += 0.3 + 1.6*random.Float64() }
func failing(r *request, _ float64, _ *rand.Rand)     { r.fails = true }
func impatient(r *request, _ float64, _ *rand.Rand)   { r.sleep, r.patience = 10, 1 }
func slowRoute(r *request, _ float64, rng *rand.Rand) {
	r.work, r.route = logNormal(rng, 8, 0.1), "report"
}

func longPoll(r *request, _ float64, random *rand.Rand) {
	r.work, r.sleep, r.patience = 0, 2+18*random.Float64(), 30
}

func distantDatabase(r *request, _ float64, random *rand.Rand) {
	if r.isMoved {
		r.sleep = roundTrip * float64(3+random.IntN(13))
	}
}

// rising triples the latency between the tenth and the fiftieth second.
func rising(r *request, t float64, random *rand.Rand) {
	r.work = logNormal(random, 0.3+0.6*min(1, max(0, t-10)/40), 0.3)
}

// steadyScenarios have ample capacity, and a behaviour that does not change.
func steadyScenarios() []scenario {
	fast := even(0.03)
	return withAmpleCapacity([]scenario{
		{name: "even", own: 20, draw: fast},
		{name: "long tail", own: 20, draw: skewed(1.65, 0.8)},
		{name: "long tail, busy", own: 150, moved: 150, length: 30, history: 20, draw: skewed(0.25, 1)},
		{name: "cache misses", own: 20, draw: sometimes(0.05, even(2))},
		{name: "distant database", own: 20, draw: all(fast, distantDatabase)},
		{name: "long polls", own: 20, draw: all(fast, sometimes(0.3, longPoll))},
		{name: "a slow route", own: 20, draw: all(fast, sometimes(0.3, slowRoute))},
		{name: "uneven", own: 20, draw: all(fast, uneven)},
		{name: "flaky", own: 20, draw: all(fast, sometimes(0.25, failing))},
		{name: "impatient clients", own: 20, draw: all(fast, sometimes(0.03, impatient))},
		{name: "standby, long tail", draw: skewed(1.65, 0.8)},
		{name: "standby, distant database", draw: all(fast, distantDatabase)},
	})
}

// changingScenarios have ample capacity, and a behaviour that changes for good during the failover.
func changingScenarios() []scenario {
	fast := even(0.03)
	return withAmpleCapacity([]scenario{
		{name: "turns uneven", own: 10, history: 15, draw: all(fast, from(10, uneven))},
		{name: "turns uneven, 4 nodes", own: 40, receivers: 4, draw: all(fast, from(10, uneven))},
		{name: "turns uneven, impatient clients", own: 50, draw: all(fast, from(10, uneven), sometimes(0.01, impatient))},
		{name: "turns flaky", own: 20, draw: all(fast, from(10, sometimes(0.25, failing)))},
		{name: "triples", own: 10, moved: 15, history: 15, draw: rising, isGradual: true},
		{name: "standby, turns uneven", draw: all(fast, from(10, uneven))},
		{name: "standby, triples", draw: rising, isGradual: true},
	})
}

func withAmpleCapacity(scenarios []scenario) []scenario {
	for i := range scenarios {
		s := &scenarios[i]
		s.patience = 30
		if s.moved == 0 {
			s.moved = 20
		}
	}
	return scenarios
}

// scarceScenarios have less spare capacity than the moved requests need.
func scarceScenarios() []scenario {
	scenarios := []scenario{
		{name: "small", own: 10, moved: 10, capacity: 14, workers: 2},
		{name: "little to spare", own: 40, moved: 40, capacity: 46, workers: 4},
		{name: "four times the load", own: 30, moved: 120, capacity: 42, workers: 4},
		{name: "8 nodes", own: 30, moved: 60, capacity: 42, workers: 4, senders: 8, receivers: 8},
		{name: "patience of a second", own: 30, moved: 30, capacity: 42, workers: 4, patience: 1},
		{name: "long tail", own: 30, moved: 30, capacity: 42, workers: 10, draw: skewed(10.0/42, 1)},
		{name: "slow", own: 10, moved: 20, capacity: 15, workers: 15, patience: 5},
		{name: "standby", moved: 60, capacity: 30, workers: 3},
		{name: "few own clients", own: 2, moved: 60, capacity: 30, workers: 3},
		{name: "80 % hits", own: 100, moved: 100, capacity: 140, workers: 5, server: databasePool, draw: sometimes(0.2, even(5/28.0))},
		{name: "threads", own: 10, moved: 15, capacity: 16.7, workers: 5, server: threaded, history: 20},
		{name: "shedding", own: 30, moved: 30, capacity: 42, workers: 6, server: shedding},
		newPool(),
	}
	for i := range scenarios {
		if s := &scenarios[i]; s.draw == nil {
			s.draw = even(float64(s.workers) / s.capacity)
		}
	}
	return scenarios
}

// newPool is a small service whose cache hits hide its queue, at a node that knows little about it yet.
func newPool() scenario {
	return scenario{
		name: "40 % hits, short history", own: 10, moved: 20, capacity: 15, workers: 3, server: databasePool,
		history: 15, length: 75, draw: sometimes(0.6, even(0.2/0.6)),
	}
}

// drawScenario returns a random scenario. Those with an even number have ample capacity.
func drawScenario(number uint64) scenario {
	random := rand.New(rand.NewPCG(number, 99))
	between := func(a, b float64) float64 { return a * math.Pow(b/a, random.Float64()) }
	s := scenario{own: between(10, 100), senders: 1 + random.IntN(6), receivers: 1 + random.IntN(4)}
	s.moved = s.own * between(0.7, 3)
	mean, sigma, misses := between(0.03, 0.8), 0.2+0.8*random.Float64(), 1.0
	s.server = []serverKind{plainQueue, plainQueue, databasePool, threaded, shedding}[random.IntN(5)]
	if s.server == databasePool {
		misses = between(0.2, 1)
	}
	s.capacity = s.own * between(1.3, 1.7)
	s.workers = max(3, int(s.capacity*misses*mean))
	mean = float64(s.workers) / s.capacity / misses
	s.patience = max(3, 10*mean)
	slower := 0.0 // the median of the extra time that moved requests take
	if number%2 == 0 {
		s.capacity, s.workers, s.server, s.patience = 0, 0, plainQueue, 30
		slower = float64(random.IntN(2)) * between(0.1, 1.5)
	}
	s.draw = all(sometimes(misses, skewed(mean, sigma)), func(r *request, _ float64, random *rand.Rand) {
		r.sleep = 0.005 + count(r.isMoved)*logNormal(random, slower, 0.5)
	})
	s.name = fmt.Sprintf("%d: server %d, %.0f+%.0f of %.0f requests/s, work %.2f s, sigma %.1f, misses %.1f, %d to %d nodes",
		number, s.server, s.own, s.moved, s.capacity, mean, sigma, misses, s.senders, s.receivers)
	return s
}

// withPause adds a pause of up to a second to the random scenario with the given number.
func withPause(s scenario, number uint64) scenario {
	random := rand.New(rand.NewPCG(number, 5))
	s.pause = pause{from: 20, length: 0.3 + 0.7*random.Float64(), stopsService: number%6 != 0, stopsNodes: number%6 != 2}
	return s
}

// withRoom lowers the requests of a scarce random scenario to between 60 and 80 % of its capacity.
func withRoom(s scenario, number uint64) scenario {
	random := rand.New(rand.NewPCG(number, 5))
	s.own = s.capacity * (0.6 + 0.2*random.Float64()) / 2
	s.moved = s.own
	return s
}

// inGroups has the requests of a scarce random scenario arrive in groups of ten, at half of its capacity.
func inGroups(s scenario) scenario {
	s.own, s.moved, s.group = s.capacity/4, s.capacity/4, 10
	return s
}
