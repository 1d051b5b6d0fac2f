package trial_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable/trial"
)

// scenario is a mesh with its clients, and what the candidate does to them. Each node counts what
// its clients meet and tells the home of the trial, which decides by the gateway's own code.
type scenario struct {
	name    string
	nodes   int
	rate    float64 // requests/s of the changed routes, of all clients
	clients int     // 0 = the table is chosen by request
	errors  float64 // share that fails with both tables; half of it is of a few broken clients
	refused float64 // the same of refused requests, such as those of bots
	bursts  bool    // for 10 s of each minute 20 % fail
	noisy   bool    // a tenth of what one node gets fails, and is slow
	lossy   bool    // reports take up to 10 s, and three nodes take themselves for the home
	dying   bool    // all nodes but the last one die during the trial
	split   bool    // the halves of the mesh do not hear each other

	fails float64 // share of failures that the candidate adds
	slows float64 // log2 of how much slower it is
}

const (
	stepTime     = 300.0 // s at 5 %, and again at 25 %
	reportDelay  = 1.5   // s until the home has a report, at most
	takeover     = 10.0  // s until another node is the home in place of one that died
	simulatedLog = 13    // log2 of the usual time in µs
)

// ended is how a simulated trial ended by itself.
type ended struct {
	yes         bool
	after, hurt float64 // s, and requests that failed or were slow because of the candidate
}

// cell is what the clients of one bucket do at one node.
type cell struct{ weight, broken, latency float64 }

func (sc *scenario) run(seed uint64) (e ended) {
	r := rand.New(rand.NewPCG(seed, 7))
	type client struct {
		weight, hash, latency, broken float64
		node                          int
	}
	var all []client
	total := 0.0
	for range sc.clients { // a few of them send most requests
		c := client{weight: math.Min(math.Pow(r.Float64(), -1/1.3), 300), hash: r.Float64(), latency: .7 * r.NormFloat64(), node: r.IntN(sc.nodes)}
		all = append(all, c)
		total += c.weight
	}
	found := 0.0
	for i := range all {
		if found < sc.errors/2*total {
			found += all[i].weight
			all[i].broken = 1
		}
	}
	for i := range all {
		if found > 0 {
			all[i].broken *= sc.errors / 2 * total / found
		}
	}
	of := of5(1, "a")
	of.StepFor = time.Duration(stepTime) * time.Second
	for step, share := range of.Steps {
		cells := make([][trial.Buckets]cell, sc.nodes)
		size := share.Percent() / 100 / trial.CandidateBuckets
		for _, c := range all {
			if at := int(c.hash / size); at < trial.Buckets {
				w := &cells[c.node][at]
				w.weight += c.weight / total
				w.broken += c.weight / total * c.broken
				w.latency += c.weight / total * c.latency
			}
		}
		for n := range cells {
			for i := range cells[n] {
				if sc.clients == 0 {
					cells[n][i] = cell{weight: size / float64(sc.nodes), broken: sc.errors / 2 * size / float64(sc.nodes)}
				}
			}
		}
		sc.step(r, of, cells, &e)
		if e.yes {
			e.after += float64(step) * stepTime
			return e
		}
	}
	return e
}

// counted is what all nodes have counted at one time of a step.
type counted struct {
	at    float64
	nodes []trial.Counts
}

func (sc *scenario) step(r *rand.Rand, of *trial.Trial, cells [][trial.Buckets]cell, e *ended) {
	longest, resolution := reportDelay, 20.0
	if sc.lossy {
		longest = 10
	}
	if sc.fails+sc.slows == 0 {
		resolution = 4 // when it ends does not matter
	}
	delay, judges, dies := make([][]float64, sc.nodes), make([]*trial.Judge, sc.nodes), make([]float64, sc.nodes)
	for v := range sc.nodes {
		judges[v] = of.NewJudge()
		for n := range sc.nodes {
			switch {
			case v == n:
				delay[v] = append(delay[v], 0)
			case sc.split && v%2 != n%2:
				delay[v] = append(delay[v], math.Inf(1))
			default:
				delay[v] = append(delay[v], r.Float64()*longest)
			}
		}
		dies[v] = math.Inf(1)
		if sc.dying && v < sc.nodes-1 {
			dies[v] = r.Float64() * stepTime
		}
	}
	past := []counted{{nodes: make([]trial.Counts, sc.nodes)}}
	for now := 0.0; now < stepTime; {
		tick := max(.1, now/resolution)
		now += tick
		next := counted{now, slices.Clone(past[len(past)-1].nodes)}
		for n := range cells {
			to := n
			if now > dies[n] {
				to = sc.nodes - 1 // its clients go to the one that lives
			}
			for i, c := range cells[n] {
				if requests := math.Floor(sc.rate*tick*c.weight + r.Float64()); c.weight > 0 && requests > 0 {
					e.hurt += sc.count(r, &next.nodes[to].Buckets[i], c, requests, now, n == 0, i < trial.CandidateBuckets)
				}
			}
		}
		past = append(past, next)
		if len(past) > 200 {
			past = past[1:]
		}
		for v := range sc.nodes {
			if !sc.isHome(v, now, dies) {
				continue
			}
			for n, late := range delay[v] {
				at := len(past) - 1
				for at > 0 && past[at].at > now-late {
					at--
				}
				judges[v].Hear(uint64(n), past[at].nodes[n])
			}
			if judges[v].Look() != "" {
				e.yes, e.after = true, now
				return
			}
		}
	}
}

// isHome reports whether node v decides: it lives, and each node before it is not heard, or died
// some time ago.
func (sc *scenario) isHome(v int, now float64, dies []float64) bool {
	before := 0
	for n := range v {
		if now < dies[n]+takeover && (!sc.split || v%2 == n%2) {
			before++
		}
	}
	return now < dies[v] && (before == 0 || (sc.lossy && before < 3))
}

// count adds requests to a bucket, and returns how many the candidate hurt.
func (sc *scenario) count(r *rand.Rand, b *trial.Bucket, c cell, requests, now float64, first, candidate bool) (hurt float64) {
	fails, latency := c.broken/c.weight+sc.errors/2, c.latency/c.weight
	if sc.bursts && math.Mod(now, 60) < 10 {
		fails += .2
	}
	if sc.noisy && first {
		fails, latency = fails+.1, latency+1
	}
	failed := binomial(r, requests, min(fails, 1))
	refused := binomial(r, requests-failed, min(sc.refused+c.broken/c.weight, 1))
	if candidate {
		hurt = binomial(r, requests-failed-refused, sc.fails)
		failed += hurt
		if sc.slows > 0 {
			latency, hurt = latency+sc.slows, requests
		}
	}
	b.Requests += uint64(requests)
	b.Failed += uint64(failed)
	b.Refused += uint64(refused)
	b.Latency += uint64(16 * max(0, requests*(simulatedLog+latency)+math.Sqrt(requests)*r.NormFloat64()))
	return hurt
}

// binomial draws how many of n happen, each with probability p; where few do, by Poisson's
// distribution.
func binomial(r *rand.Rand, n, p float64) (k float64) {
	mean := n * p
	switch {
	case mean <= 0:
		return 0
	case p >= 1:
		return n
	case mean > 10:
		return min(n, max(0, math.Round(mean+math.Sqrt(mean*(1-p))*r.NormFloat64())))
	case p > .05 && n <= 100:
		for range int(n) {
			if r.Float64() < p {
				k++
			}
		}
		return k
	}
	u := r.Float64()
	if u < 1-mean {
		return 0 // as nearly always, and the exponential is greater
	}
	for limit := math.Exp(-mean); u > limit; k++ {
		u *= r.Float64()
	}
	return min(n, k)
}

// repeat runs sc so often, on all processors.
func (sc *scenario) repeat(runs int) []ended {
	all := make([]ended, runs)
	var wg sync.WaitGroup
	for w := range runtime.NumCPU() {
		wg.Go(func() {
			for i := w; i < runs; i += runtime.NumCPU() {
				all[i] = sc.run(uint64(i))
			}
		})
	}
	wg.Wait()
	return all
}

// trials returns how many trials of a scenario are simulated: MESHGW_TRIALS, or the given number.
func trials(t *testing.T, usual int) int {
	t.Helper()
	text := os.Getenv("MESHGW_TRIALS")
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Each run draws the same values, so the result is the same for the same code.
//
//test:trials
func TestHarmlessTrialsGoOn(t *testing.T) {
	t.Parallel()
	for _, sc := range []scenario{
		{name: "1 % errors", nodes: 3, rate: 500, clients: 1000, errors: .01},
		{name: "few clients", nodes: 3, rate: 500, clients: 100, errors: .01},
		{name: "by request", nodes: 3, rate: 500, errors: .01},
		{name: "bursts of 20 %", nodes: 3, rate: 500, clients: 1000, errors: .001, bursts: true},
		{name: "one noisy node", nodes: 10, rate: 500, clients: 1000, errors: .001, noisy: true},
		{name: "split in two", nodes: 10, rate: 500, clients: 1000, errors: .01, split: true},
		{name: "bursts, a noisy node, lossy gossip, all nodes but one die", nodes: 10, rate: 500, clients: 1000, errors: .01, bursts: true, noisy: true, lossy: true, dying: true},
	} {
		sc.refused = .02
		runs, wrong := trials(t, 30), 0
		for _, e := range sc.repeat(runs) {
			if e.yes {
				wrong++
			}
		}
		t.Logf("%s: %d of %d ended", sc.name, wrong, runs)
		if wrong > max(1, runs/100) {
			t.Errorf("%s: %d of %d harmless trials ended, want 1 in 100 at most", sc.name, wrong, runs)
		}
	}
}

//test:trials
func TestHarmfulTrialsEndSoon(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		scenario
		within, hurt float64 // s and requests, median
	}{
		{scenario{name: "all fail", fails: 1}, 5, 100},
		{scenario{name: "a tenth fails", fails: .1}, 30, 100},
		{scenario{name: "twice as slow", slows: 1}, 60, 1000},
	} {
		sc := c.scenario
		sc.nodes, sc.rate, sc.clients, sc.errors, sc.refused = 10, 400, 1000, .001, .02
		var after, hurt []float64
		runs := trials(t, 30)
		for _, e := range sc.repeat(runs) {
			if !e.yes {
				e.after = 2 * stepTime
			}
			after, hurt = append(after, e.after), append(hurt, e.hurt)
		}
		slices.Sort(after)
		slices.Sort(hurt)
		result := fmt.Sprintf("%s: ended after %.1f s (p95 %.0f), %.0f requests hurt (p95 %.0f)", sc.name, after[runs/2], after[runs*95/100], hurt[runs/2], hurt[runs*95/100])
		t.Log(result)
		if after[runs/2] > c.within || hurt[runs/2] > c.hurt {
			t.Errorf("%s; want %.0f s and %.0f requests at most", result, c.within, c.hurt)
		}
	}
}
