package spill_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover/spill"
)

var (
	firstDraw = flag.Uint64("first", 0, "the number of the first random scenario")
	draws     = flag.Uint64("draws", 20, "how many random scenarios to play")
)

// playAll plays each scenario through gateways and with via: direct.
func playAll(t *testing.T, scenarios []scenario, check func(*testing.T, scenario, figures)) {
	t.Helper()
	for _, s := range scenarios {
		for _, s.isDirect = range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, direct %t", s.name, s.isDirect), func(t *testing.T) { check(t, s, play(s, 1)) })
		}
	}
}

func TestARegionWithAmpleCapacityRefusesNextToNothing(t *testing.T) {
	t.Parallel()
	playAll(t, steadyScenarios(), func(t *testing.T, _ scenario, f figures) {
		t.Helper()
		if f.refused > 0.02 {
			t.Errorf("%.1f %% of the moved requests are refused", 100*f.refused)
		}
	})
}

func TestALastingChangeCausesRefusalsOnlyForAWhile(t *testing.T) {
	t.Parallel()
	playAll(t, changingScenarios(), func(t *testing.T, s scenario, f figures) {
		t.Helper()
		most := 30.0 // the trial takes 12 seconds, and now and then has to be repeated
		if s.isGradual && s.own == 0 {
			most = 60 // without own clients, the limit may need a trial for each part of the change
		}
		if seconds := 120 * f.refused; seconds > most {
			t.Errorf("the refusals amount to %.0f seconds, want at most %.0f", seconds, most)
		}
	})
}

func TestARegionWithScarceCapacityServesItsOwnClients(t *testing.T) {
	t.Parallel()
	playAll(t, scarceScenarios(), func(t *testing.T, _ scenario, f figures) {
		t.Helper()
		if f.own < 0.85 || f.used < 0.33 {
			t.Errorf("%.0f %% of the own clients are served, and %.0f %% of the spare capacity is used", 100*f.own, 100*f.used)
		}
	})
}

// In a few runs, the own clients of this small service happen to keep its queue long for most of a trial.
func TestASlowlyDrainingQueueDoesNotBecomeUsual(t *testing.T) {
	t.Parallel()
	const runs = 300
	var starved []uint64
	for seed := range uint64(runs) {
		own := play(newPool(), seed).own
		if own < 0.85 {
			starved = append(starved, seed)
		}
		if own < 0.7 {
			t.Errorf("seed %d: %.0f %% of the own clients are served", seed, 100*own)
		}
	}
	if len(starved) > runs/60 {
		t.Errorf("the own clients suffer with the seeds %v", starved)
	}
}

// Try a change of the limit on scenarios that it has not seen, with -v -first N -draws 200.
func TestRandomScenarios(t *testing.T) {
	t.Parallel()
	var refusing, paused, starving, wasteful, ejected, used, roomy, grouped float64
	for number := *firstDraw; number < *firstDraw+*draws; number++ {
		s := drawScenario(number)
		s.clients = []uint64{200, 12, 3}[number%3]
		f := play(s, number)
		if s.capacity == 0 {
			refusing += count(f.refused > 0.01)
			paused += count(play(withPause(s, number), number).refused > 0.01)
			continue
		}
		starving += count(f.own < 0.85)
		wasteful += count(f.used < 0.33)
		ejected += count(f.isEjected)
		used += f.used
		roomy += play(withRoom(s, number), number).refused
		grouped += play(inGroups(s), number).refused
	}
	each := float64(*draws / 2)
	t.Logf("of %v with ample capacity, %v refuse more than 1 %%, and %v do so after a pause", each, refusing, paused)
	t.Logf("of %v with scarce capacity, %v serve less than 85 %% of their own clients, %v use less than a third of "+
		"their spare capacity, and %v fail three health checks in a row", each, starving, wasteful, ejected)
	t.Logf("on average, they use %.0f %% of their spare capacity", 100*used/each)
	t.Logf("they refuse %.1f %% at 60 to 80 %% of their capacity, and %.1f %% at half of it in groups of ten",
		100*roomy/each, 100*grouped/each)
	if refusing > max(1, 0.03*each) || paused > max(1, 0.05*each) || starving > max(2, 0.12*each) {
		t.Error("too many scenarios break a promise")
	}
}

// hurtLimit returns a limit that has just had a queue, and the time at which it has room for one request.
func hurtLimit(t *testing.T) (*spill.Limit, time.Time) {
	t.Helper()
	l := new(spill.Limit)
	l.Hear(true)
	if _, ok := l.Admit(start, spill.Source{}, spill.Critical); ok {
		t.Fatal("a hurt region admits a moved request")
	}
	l.Hear(false)
	return l, start.Add(time.Second)
}

func TestLowerRanksAreRefusedFirst(t *testing.T) {
	t.Parallel()
	l, now := hurtLimit(t)
	ticket, ok := l.Admit(now, spill.Source{}, spill.Low)
	if _, isSecondAdmitted := l.Admit(now, spill.Source{}, spill.High); !ok || isSecondAdmitted {
		t.Fatalf("the first request is admitted: %t, the second: %t", ok, isSecondAdmitted)
	}
	l.Done(now, ticket, time.Millisecond, spill.Served)
	for _, rank := range []spill.Rank{spill.Low, spill.Normal, spill.High} {
		if _, ok := l.Admit(now, spill.Source{}, rank); ok != (rank == spill.High) {
			t.Errorf("the free slot is for rank %d: %t", rank, ok)
		}
	}
}

func TestOwnRequestsAndProbesAreNeverRefused(t *testing.T) {
	t.Parallel()
	l, now := hurtLimit(t)
	l.Hear(true)
	for i := range 1000 {
		for _, rank := range []spill.Rank{spill.Own, spill.Probe} {
			if _, ok := l.Admit(now.Add(time.Duration(i)*time.Millisecond), spill.Source{}, rank); !ok {
				t.Fatalf("request %d of rank %d is refused", i, rank)
			}
		}
	}
}

func BenchmarkOwnRequest(b *testing.B) {
	var l spill.Limit
	now := time.Now()
	b.ReportAllocs()
	for b.Loop() {
		now = now.Add(20 * time.Microsecond)
		ticket, _ := l.Admit(now, spill.Source{Route: "shop"}, spill.Own)
		l.Done(now, ticket, time.Millisecond, spill.Served)
	}
}
