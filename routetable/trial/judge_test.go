package trial_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable/trial"
)

// clients sends requests of many clients at 25 %, and returns what was counted. outcome says what
// a request meets.
func clients(requests int, outcome func(r *rand.Rand, client int, candidate bool) (trial.Outcome, time.Duration)) trial.Counts {
	r := rand.New(rand.NewPCG(1, 2))
	var c trial.Counter
	split := of5(1, "a").Split(2500)
	for range requests {
		client := r.IntN(1000)
		bucket := split.Bucket(uint64(client) * 0x9e3779b97f4a7c15)
		if bucket < 0 {
			continue
		}
		what, latency := outcome(r, client, bucket < trial.CandidateBuckets)
		c.Add(&trial.Request{Bucket: bucket, Outcome: what, Latency: latency, Route: "orders", Error: "reset", RequestID: []byte("id")})
	}
	return c.Counts()
}

func TestACandidateThatDoesWorseIsNoticed(t *testing.T) {
	const usual = 10 * time.Millisecond
	for name, c := range map[string]struct {
		outcome func(r *rand.Rand, client int, candidate bool) (trial.Outcome, time.Duration)
		expect  trial.Outcome
		want    trial.Outcome
	}{
		"the same": {func(r *rand.Rand, _ int, _ bool) (trial.Outcome, time.Duration) {
			if r.IntN(50) == 0 {
				return trial.Failed, usual
			}
			return "", usual
		}, "", ""},
		"one client in a thousand always fails": {func(_ *rand.Rand, client int, candidate bool) (trial.Outcome, time.Duration) {
			if candidate && client%250 == 7 {
				return trial.Failed, usual
			}
			return "", usual
		}, "", ""},
		"all fail": {func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if candidate {
				return trial.Failed, usual
			}
			return "", usual
		}, "", trial.Failed},
		"all are refused": {func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if candidate {
				return trial.Refused, usual
			}
			return "", usual
		}, "", trial.Refused},
		"all are refused, as expected": {func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if candidate {
				return trial.Refused, usual
			}
			return "", usual
		}, trial.Refused, ""},
		"twice as slow": {func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if candidate {
				return "", 2 * usual
			}
			return "", usual
		}, "", trial.Slow},
		"a tenth slower": {func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if candidate {
				return "", 11 * usual / 10
			}
			return "", usual
		}, "", ""},
		"fewer fail": {func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if !candidate {
				return trial.Failed, usual
			}
			return "", usual
		}, "", ""},
	} {
		of := of5(1, "a")
		of.Expect = c.expect
		j := of.NewJudge()
		j.Hear(1, clients(4000, c.outcome))
		if got := j.Look(); got != c.want || !j.CanTell() {
			t.Errorf("%s: got %q, want %q; can tell: %v", name, got, c.want, j.CanTell())
		}
	}
}

func TestWithoutClientsNothingCanBeTold(t *testing.T) {
	j := of5(1, "a").NewJudge()
	var c trial.Counter
	for range 1000 {
		c.Add(&trial.Request{Bucket: 3, Outcome: trial.Failed}) // all are one client
	}
	j.Hear(1, c.Counts())
	if got := j.Look(); got != "" || j.CanTell() {
		t.Errorf("got %q, can tell: %v", got, j.CanTell())
	}
}

func TestATrialGrowsAndIsAppliedInTime(t *testing.T) {
	began := time.Unix(1000, 0)
	of := of5(13, "a")
	of.StepFor = time.Minute
	h := trial.NewHome(began, of, 500)
	same := clients(4000, func(*rand.Rand, int, bool) (trial.Outcome, time.Duration) { return "", time.Millisecond })
	hear := func(share trial.Share) { h.Hear(&trial.Report{Node: 1, Share: share, Counts: same}) }
	hear(500)
	if d := h.Decide(began.Add(59*time.Second), true); d != (trial.Decision{}) {
		t.Errorf("before the end of the step: %+v", d)
	}
	if d := h.Decide(began.Add(time.Minute), false); d != (trial.Decision{}) {
		t.Errorf("while cut off: %+v", d)
	}
	if d := h.Decide(began.Add(time.Minute), true); d.Grow != 2500 {
		t.Errorf("after the first step: %+v, want 25%%", d)
	}
	h.SetShare(began.Add(time.Minute), 2500)
	hear(500) // is late
	if d := h.Decide(began.Add(2*time.Minute), true); d.End == nil || d.End.Kind != trial.Undecided {
		t.Errorf("after a step without requests: %+v", d)
	}
	hear(2500)
	if d := h.Decide(began.Add(2*time.Minute), true); !d.Apply {
		t.Errorf("after the last step: %+v", d)
	}
}

func TestWithTooFewClientsAUsualTrialIsApplied(t *testing.T) {
	began := time.Unix(1000, 0)
	few := clients(40, func(*rand.Rand, int, bool) (trial.Outcome, time.Duration) { return "", time.Millisecond })
	for _, tt := range []struct {
		name     string
		requests bool
		after    time.Duration // when all clients get the change
	}{{"nobody uses the routes", false, 10 * time.Second}, {"few requests", true, 10 * time.Minute}} {
		of := of5(13, "a")
		of.Steps, of.StepFor, of.Usual = of.Steps[:1], 10*time.Minute, true
		h := trial.NewHome(began, of, 500)
		if tt.requests {
			h.Hear(&trial.Report{Node: 1, Share: 500, Counts: few})
		}
		if d := h.Decide(began.Add(tt.after-time.Second), true); d != (trial.Decision{}) {
			t.Errorf("%s: %+v before %v", tt.name, d, tt.after)
		}
		if d := h.Decide(began.Add(tt.after), true); !d.Apply {
			t.Errorf("%s: %+v after %v", tt.name, d, tt.after)
		}
	}
}

func TestAUsualTrialThatEndsAnOutageIsAppliedAtOnce(t *testing.T) {
	began := time.Unix(1000, 0)
	for _, usual := range []bool{true, false} {
		of := of5(13, "a")
		of.Steps, of.StepFor, of.Usual = of.Steps[:1], 10*time.Minute, usual
		h := trial.NewHome(began, of, 500)
		h.Hear(&trial.Report{Node: 1, Share: 500, Counts: clients(1000, func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
			if !candidate {
				return trial.Failed, time.Millisecond // an error is fast
			}
			return "", 20 * time.Millisecond
		})})
		if d := h.Decide(began.Add(2*time.Second), true); d.Apply != usual {
			t.Errorf("usual %v: %+v", usual, d)
		}
	}
}

func TestABadTrialEndsWithFiguresAndExamples(t *testing.T) {
	began := time.Unix(1000, 0)
	h := trial.NewHome(began, of5(13, "a"), 2500)
	h.Hear(&trial.Report{Node: 1, Share: 2500, Counts: clients(4000, func(_ *rand.Rand, _ int, candidate bool) (trial.Outcome, time.Duration) {
		if candidate {
			return trial.Failed, time.Millisecond
		}
		return "", time.Millisecond
	})})
	e := h.Decide(began.Add(3*time.Second), true).End
	if e == nil {
		t.Fatal("it goes on")
	}
	if e.Kind != trial.TakenBack || e.After != 3*time.Second || e.Share != 2500 || e.Candidate.Failed != e.Candidate.Requests || e.Current.Failed != 0 || e.Current.Requests == 0 ||
		len(e.Examples) != 1 || e.Examples[0].Route != "orders" || e.Examples[0].RequestID != "id" {
		t.Errorf("got %+v", e)
	}
}
