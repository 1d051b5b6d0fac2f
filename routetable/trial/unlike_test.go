package trial_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable/trial"
)

// decideAtEnd returns what becomes of a trial of one step after the requests that add counts.
func decideAtEnd(t *testing.T, expect trial.Outcome, add func(*trial.Counter)) trial.Decision {
	t.Helper()
	const share = 2500
	var began time.Time
	home := trial.NewHome(began, &trial.Trial{Steps: []trial.Share{share}, StepFor: time.Minute, Usual: true, Expect: expect}, share)
	var counter trial.Counter
	add(&counter)
	report, err := trial.DecodeReport((&trial.Report{Share: share, Counts: counter.Counts()}).Encode())
	if err != nil {
		t.Fatal(err)
	}
	home.Hear(&report)
	return home.Decide(began.Add(time.Minute), true)
}

func TestAChangeThatMostlyFailsIsNotAppliedWithoutAComparison(t *testing.T) {
	for _, c := range []struct {
		name     string
		expect   trial.Outcome
		oldFails bool
		applied  bool
	}{
		{name: "the old table has no requests"},
		{name: "failures are expected", expect: trial.Failed, applied: true},
		{name: "the old table fails too", oldFails: true, applied: true},
	} {
		d := decideAtEnd(t, c.expect, func(counter *trial.Counter) {
			for bucket := range 3 {
				counter.Add(&trial.Request{Bucket: bucket, Outcome: trial.Failed})
			}
			if c.oldFails {
				counter.Add(&trial.Request{Bucket: trial.CandidateBuckets, Outcome: trial.Failed})
			}
		})
		if d.Apply != c.applied || (d.End == nil) != c.applied {
			t.Errorf("%s: the decision is %+v, want Apply to be %t", c.name, d, c.applied)
		}
	}
}

func TestRequestsWithoutALatencyDoNotMakeATableLookFaster(t *testing.T) {
	for _, candidate := range []time.Duration{50 * time.Millisecond, 100 * time.Millisecond} {
		d := decideAtEnd(t, "", func(counter *trial.Counter) {
			for bucket := range trial.Buckets {
				if bucket < trial.CandidateBuckets {
					counter.Add(&trial.Request{Bucket: bucket, Latency: candidate})
					continue
				}
				for range 9 {
					counter.Add(&trial.Request{Bucket: bucket})
				}
				if bucket%2 == 0 {
					counter.Add(&trial.Request{Bucket: bucket, Latency: 50 * time.Millisecond})
				}
			}
		})
		if want := candidate == 50*time.Millisecond; d.Apply != want {
			t.Errorf("with %v against 50ms, the decision is %+v, want Apply to be %t", candidate, d, want)
		}
	}
}
