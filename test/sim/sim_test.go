package sim

import (
	"iter"
	"os"
	"strconv"
	"testing"

	"github.com/valyala/fasthttp"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	_ = new(fasthttp.ResponseHeader).Header() // starts fasthttp's clock outside all bubbles
	goleak.VerifyTestMain(m, goleak.IgnoreCurrent())
}

// TestSeeds runs new scenarios.
//
//test:race
//test:seeds
func TestSeeds(t *testing.T) {
	for seed := range seeds(t, 20) {
		play(t, seed)
	}
}

// TestLargeSeeds runs some scenarios with 21 to 50 nodes, if many seeds are asked for.
//
//test:seeds
func TestLargeSeeds(t *testing.T) {
	for seed := range seeds(t, 0) {
		if seed%50 == 49 {
			s := draw(seed)
			s.nodes = 21 + int(seed/50)%30
			playScenario(t, s)
		}
	}
}

// TestSeedsThatFailedOnce runs scenarios that have found a bug, which is described beside
// the seed.
func TestSeedsThatFailedOnce(t *testing.T) {
	skipIfShort(t)
	for _, seed := range []uint64{
		94,           // a peer that was cut off while a node changed its address kept the old one
		74, 158, 311, // after a lost disk and a clock set back, peers used the node's former identity
		426,   // a peer that was cut off delayed the exchange with all others
		559,   // a node that had crashed twice set an edit aside, which was taken for its loss
		71,    // a late leave message made a peer mark a returned node as left forever
		50031, // a member that returned after leaving was shown as leaving until the next change of members
	} {
		play(t, seed)
	}
}

// seeds yields count seeds, fewer under -short, or MESHGW_SEEDS of them starting
// at MESHGW_FROM.
func seeds(t *testing.T, count uint64) iter.Seq[uint64] {
	t.Helper()
	if testing.Short() {
		count = max(1, count/10)
	}
	from := number(t, "MESHGW_FROM", 0)
	count = number(t, "MESHGW_SEEDS", count)
	return func(yield func(uint64) bool) {
		for i := range count {
			if !yield(from + i) {
				return
			}
		}
	}
}

// number reads a number from the environment.
func number(t *testing.T, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// play runs the scenario of one seed.
func play(t *testing.T, seed uint64) {
	t.Helper()
	playScenario(t, draw(seed))
}

func playScenario(t *testing.T, s scenario) {
	t.Helper()
	bubble(t, s, func(w *world) {
		for i, step := range s.steps {
			w.step(i, step)
			if w.failed() {
				return
			}
		}
		w.settle()
	})
}

// bubble starts a mesh in a synctest bubble, waits until it is complete, and runs f.
func bubble(t *testing.T, s scenario, f func(*world)) {
	t.Helper()
	inBubble(t, s, func(w *world) {
		if w.begin() {
			f(w)
		}
	})
}

// inBubble runs f in a synctest bubble, with a world whose nodes have not started.
func inBubble(t *testing.T, s scenario, f func(*world)) {
	t.Helper()
	t.Run("seed="+strconv.FormatUint(s.seed, 10), func(t *testing.T) {
		result := runWorld(t, s, f)
		if s.summary != nil {
			s.summary.add(result.Verdicts)
		}
	})
}

// skipIfShort leaves a slow test to make test-long.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow")
	}
}
