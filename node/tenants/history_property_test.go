package tenants_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// setting models the plan or the own quota of a tenant as the manual describes it.
type setting struct {
	value, next string
	begins      time.Time
}

func (s *setting) at(now time.Time) string {
	if !s.begins.IsZero() && !now.Before(s.begins) {
		return s.next
	}
	return s.value
}

func (s *setting) put(value string, now, from time.Time) {
	if from.IsZero() {
		*s = setting{value: value}
	} else {
		*s = setting{s.at(now), value, from}
	}
}

// randomRequest changes the plan, the own quota or both. It repeats the current values often.
func randomRequest(rng *rand.Rand, now time.Time, mayWait bool) (r api.TenantRequest, from time.Time) {
	which := rng.IntN(3)
	if which != 0 {
		r.Plan = []string{"free", "pro", "gold"}[rng.IntN(3)]
	}
	if which != 1 {
		r.Quotas = ownCalls(int64(rng.IntN(3)))
	}
	if mayWait && rng.IntN(2) == 0 {
		from = now.Add(time.Duration(1+rng.IntN(40)) * day)
		r.From = from.Format(time.RFC3339Nano)
	}
	return r, from
}

// termsAt returns what some spans say about a moment, in the form of replica.served.
func termsAt(spans []api.TenantSpan, at time.Time) string {
	for _, s := range spans {
		if !at.Before(s.From) && at.Before(s.Until) {
			return s.Plan + callsOf(s.Quotas)
		}
	}
	return "removed"
}

func TestTheHistoryHasTheTermsThatRequestsHad(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		rng := rand.New(rand.NewPCG(seed, 0))
		r := newSeller(t)
		var plan, quota setting
		var exports [][]api.TenantBatch
		exists := false
		served := map[time.Time]string{}
		observe := func() {
			want := "removed"
			if exists {
				want = plan.at(r.now) + quota.at(r.now)
			}
			if served[r.now] = r.served("acme"); served[r.now] != want {
				t.Fatalf("seed %d: at %v, requests have %q, want %q", seed, r.now, served[r.now], want)
			}
		}
		for range 120 { // about 20 months, so that old entries are deleted
			switch action := rng.IntN(12); {
			case action == 0 && exists:
				r.remove("acme")
				exists = false
			case action == 1:
				exports = append(exports, r.export())
			case action == 2 && len(exports) > 0:
				r.load(exports[max(0, len(exports)-1-rng.IntN(3))]...) // changes nothing
			case action == 3:
				r.crash()
			default:
				ask, from := randomRequest(rng, r.now, exists)
				if !exists {
					ask.Plan = "free"
					quota = setting{}
					exists = true
				}
				r.change("acme", ask)
				if ask.Plan != "" {
					plan.put(ask.Plan, r.now, from)
				}
				if ask.Quotas != nil {
					quota.put(callsOf(*ask.Quotas), r.now, from)
				}
			}
			observe()
			for range 1 + rng.IntN(9) {
				r.now = r.now.Add(day)
				observe()
			}
			spans := r.Spans("acme", start, r.now)
			for at, want := range served {
				isKept := at.After(r.now.AddDate(0, -15, 0)) && at.Before(r.now)
				if got := termsAt(spans, at); isKept && got != want {
					t.Fatalf("seed %d: at %v, the history has %q, but requests had %q", seed, at, got, want)
				}
			}
			for _, s := range spans {
				if s.Reconstructed {
					t.Fatalf("seed %d: got the reconstructed span %+v", seed, s)
				}
			}
		}
	}
}

func TestNodesThatHaveMetReportTheSameDates(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{0, 1, 2, 36} { // with 36, a repeated value overrules the change of another ID
		rng := rand.New(rand.NewPCG(seed, 1))
		nodes := []*replica{newSeller(t), newSeller(t), newSeller(t)}
		skews := []time.Duration{0, -time.Minute, time.Minute}
		now := start
		act := func(r *replica) {
			exists := r.Has("acme")
			ask, _ := randomRequest(rng, r.now, exists)
			switch action := rng.IntN(12); {
			case !exists:
				r.put("acme", "free")
			case action == 0:
				r.remove("acme")
			case action == 1 && ask.Plan != "":
				r.putUndated("acme", ask.Plan)
			default:
				r.change("acme", ask)
			}
		}
		for range 10 {
			for range 6 {
				now = now.Add([]time.Duration{0, time.Second, 9 * day}[rng.IntN(3)])
				for i, r := range nodes {
					r.now = now.Add(skews[i])
				}
				act(nodes[rng.IntN(3)])
				if i := rng.IntN(9); i < 3 {
					exchange(nodes[i], nodes[(i+1)%3])
				}
			}
			now = now.Add(time.Hour)
			for _, r := range nodes {
				r.now = now
			}
			exchange(nodes[0], nodes[1])
			exchange(nodes[1], nodes[2])
			exchange(nodes[0], nodes[1])
			if err := checkAgreement(nodes, now); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}

			r := nodes[rng.IntN(3)]
			before := r.Spans("acme", start, now)
			if ask, _ := randomRequest(rng, now, true); r.Has("acme") && rng.IntN(4) > 0 {
				r.change("acme", ask)
			} else if r.Has("acme") {
				r.remove("acme")
			}
			if after := r.Spans("acme", start, now); !reflect.DeepEqual(after, before) {
				t.Fatalf("seed %d: a call changed the past from\n%+v to\n%+v", seed, before, after)
			}
		}
	}
}

// checkAgreement compares the spans of some nodes with each other, and with what their requests have.
func checkAgreement(nodes []*replica, now time.Time) error {
	end := now.Add(60 * day)
	want := nodes[0].Spans("acme", start, end)
	for i, s := range want {
		if !s.From.Before(s.Until) || (i > 0 && s.From.Before(want[i-1].Until)) {
			return fmt.Errorf("the spans overlap or are empty: %+v", want)
		}
	}
	for _, r := range nodes {
		if got := r.Spans("acme", start, end); !reflect.DeepEqual(got, want) {
			return fmt.Errorf("one node has\n%+v and another has\n%+v", got, want)
		}
		for r.now = now; r.now.Before(end); r.now = r.now.Add(day) {
			if got := r.served("acme"); got != termsAt(want, r.now) {
				return fmt.Errorf("at %v, requests have %q, but the spans are %+v", r.now, got, want)
			}
		}
		r.now = now
	}
	return nil
}
