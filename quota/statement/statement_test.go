package statement_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

var january = billing.MonthAt(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC))

func heading(key uint64, plan string, quota int64) statement.Heading {
	terms := billing.Terms{Tenant: "acme", Limit: "calls", Plan: plan, Quota: quota}
	terms.From, terms.Until = january.Start().Unix(), (january + 1).Start().Unix()
	return statement.Heading{Terms: terms, Key: key}
}

func reconstructed(h statement.Heading) statement.Heading {
	h.Reconstructed = true
	return h
}

func afterReset(reset int64, h statement.Heading) statement.Heading {
	h.Reset = reset
	return h
}

func TestRows(t *testing.T) {
	account := statement.Account(new(heading(1, "", 0).Terms))
	for name, c := range map[string]struct {
		headings []statement.Heading // in the order of their dates
		extras   map[uint64]int64
		want     []string
	}{
		"a row has all plans and the highest quota": {
			headings: []statement.Heading{heading(1, "free", 100), heading(1, "basic", 60), heading(2, "pro", 5)},
			want:     []string{"free,basic 110/100+0", "pro 30/5+0"},
		},
		"a later reconstruction yields to a recorded heading": {
			headings: []statement.Heading{heading(1, "basic", 60), reconstructed(heading(1, "free", 500))},
			want:     []string{"basic 110/60+0", "nameless 30"},
		},
		"a quota that is lowered after a reconstruction creates no overage": {
			headings: []statement.Heading{reconstructed(heading(1, "free", 500)), heading(1, "basic", 60)},
			want:     []string{"basic 110/500+0", "nameless 30"},
		},
		"the oldest reconstructed heading wins": {
			headings: []statement.Heading{reconstructed(heading(1, "free", 5)), reconstructed(heading(1, "basic", 60))},
			want:     []string{"free 110/5+0", "nameless 30"},
		},
		"rows use the extra amount in order, and the last has the rest": {
			headings: []statement.Heading{heading(2, "free", 10), heading(1, "pro", 100), heading(3, "max", 200)},
			extras:   map[uint64]int64{account: 500, 2: 9},
			want:     []string{"free 30/10+20", "pro 110/100+10", "max 0/200+470"},
		},
		"an extra amount of 0.9.0 stays with its row": {
			headings: []statement.Heading{heading(2, "free", 10), heading(1, "pro", 100)},
			extras:   map[uint64]int64{2: 50},
			want:     []string{"free 30/10+50", "pro 110/100+0"},
		},
		"a note accepts only its own count": {
			headings: []statement.Heading{statement.NewNote(january, 2, "accepted")},
			want:     []string{"nameless 110"},
		},
	} {
		s := statement.NewSheet(january)
		s.Sums = map[ledger.Slot]int64{{Key: 1}: 110, {Key: 2}: 30}
		for i, h := range c.headings {
			s.Add(h, int64(i))
		}
		for key, amount := range c.extras {
			s.Extras[key] = ledger.Extra{Amount: amount}
		}
		bill := s.Bill()
		var got []string
		for _, r := range bill.Rows {
			got = append(got, fmt.Sprintf("%s %d/%d+%d", r.Plan, r.Used, r.Quota, r.Extra))
		}
		for _, used := range bill.Nameless {
			got = append(got, fmt.Sprint("nameless ", used))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAQuotaThatIsRaisedAfterAResetLeavesTheEarlierRowAlone(t *testing.T) {
	s := statement.NewSheet(january)
	s.Sums = map[ledger.Slot]int64{{Key: 1}: 15, {Key: 1, Reset: 2000}: 2}
	s.Add(heading(1, "free", 10), 1000)
	s.Add(afterReset(2000, heading(1, "basic", 50)), 3000)
	var got []string
	for _, r := range s.Bill().Rows {
		got = append(got, fmt.Sprintf("%s %d/%d", r.Plan, r.Used, r.Quota))
	}
	if want := []string{"free 15/10", "basic 2/50"}; !slices.Equal(got, want) {
		t.Errorf("got the rows %q, want %q", got, want)
	}
}

func TestALowerQuotaCreatesNoOverageOfRequestsWithoutRecordedTerms(t *testing.T) {
	for name, headings := range map[string]map[statement.Heading]int64{
		"the row has no heading": {heading(1, "free", 100): 1000, heading(1, "free", 60): 1500},
		"the reset precedes the reconstruction": {
			reconstructed(heading(1, "free", 100)):   3000,
			afterReset(2000, heading(1, "free", 60)): 4000,
		},
	} {
		s := statement.NewSheet(january)
		s.Sums = map[ledger.Slot]int64{{Key: 1}: 15, {Key: 1, Reset: 2000}: 80}
		s.Headings = headings
		if row := s.Bill().Rows[1]; row.Used != 80 || row.Quota != 100 {
			t.Errorf("%s: got %d/%d, want 80/100", name, row.Used, row.Quota)
		}
	}
}

func randomSheet(r *rand.Rand) *statement.Sheet {
	s := statement.NewSheet(january)
	s.Gap = []string{"", "a", "b"}[r.IntN(3)]
	for range r.IntN(8) {
		h := heading(1+r.Uint64N(3), fmt.Sprint("plan", r.IntN(2)), 1+r.Int64N(2))
		h.Reconstructed = r.IntN(3) == 0
		h.Reset = r.Int64N(2)
		s.Add(h, r.Int64N(3))
		s.Sums[ledger.Slot{Key: 1 + r.Uint64N(4), Reset: r.Int64N(2)}] = r.Int64N(5)
		s.Extras[statement.Account(&h.Terms)] = ledger.Extra{Month: january, Amount: r.Int64N(3), Version: 1 + r.Int64N(2)}
	}
	return s
}

func hasAmountsOf(s, other *statement.Sheet) bool {
	for slot, amount := range other.Sums {
		if s.Sums[slot] != amount {
			return false
		}
	}
	return true
}

func TestTheOrderAndRepetitionOfMergesDoNotMatter(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		files := [][]byte{randomSheet(r).Encode(), randomSheet(r).Encode(), randomSheet(r).Encode()}
		merged := func(order ...int) (all *statement.Sheet) {
			for _, i := range order {
				s, err := statement.ReadSheet(january, bytes.NewReader(files[i]))
				if err != nil {
					t.Fatal(err)
				}
				if all != nil {
					s.Merge(all)
				}
				all = s
			}
			return all
		}
		a, b := merged(0, 1, 2), merged(append(r.Perm(3), r.IntN(3))...)
		isSource := func(i int) bool { return merged(i).Gap == "" && hasAmountsOf(merged(i), a) }
		if a.Gap == "" && !slices.ContainsFunc([]int{0, 1, 2}, isSource) {
			t.Fatalf("seed %d: the merge is complete, but no complete sheet has the sums %v", seed, a.Sums)
		}
		b.Gap = a.Gap // the reason may differ until a and b are merged
		if !bytes.Equal(a.Encode(), b.Encode()) || !reflect.DeepEqual(a.Bill(), b.Bill()) {
			t.Fatalf("seed %d: got %+v and %+v", seed, a.Bill(), b.Bill())
		}
	}
}

func FuzzReadSheet(f *testing.F) {
	f.Add(randomSheet(rand.New(rand.NewPCG(1, 0))).Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := statement.ReadSheet(january, bytes.NewReader(data))
		if err != nil {
			return
		}
		again, err := statement.ReadSheet(january, bytes.NewReader(s.Encode()))
		if err != nil || !reflect.DeepEqual(again.Bill(), s.Bill()) {
			t.Errorf("the sheet %+v comes back as %+v, with the error %v", s, again, err)
		}
	})
}
