package statement_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/quota/ledger"
	"github.com/meshgw/meshgw/quota/statement"
)

// own returns a heading with an own quota and an overage cap.
func own(key uint64, plan string, quota int64) statement.Heading {
	h := heading(key, plan, quota)
	h.OwnQuota = true
	h.Overage = 100
	return h
}

func TestRowsShareAnOwnQuota(t *testing.T) {
	account := statement.Account(new(heading(1, "", 0).Terms))
	withoutMark := own(1, "free", 30)
	withoutMark.OwnQuota = false
	withoutCap := own(2, "pro", 30)
	withoutCap.Overage = 0
	for name, c := range map[string]struct {
		headings []statement.Heading // in the order of their dates
		used     []int64             // by the keys from 1 on, after the reset of their last heading
		extra    int64
		want     []string // used/quota+extra overage
	}{
		"in order, and the last row has the rest": {
			headings: []statement.Heading{own(1, "free", 30), own(2, "pro", 30)},
			used:     []int64{12, 5},
			want:     []string{"12/12+0 0", "5/18+0 0"},
		},
		"before the extra amount": {
			headings: []statement.Heading{own(1, "free", 30), own(2, "pro", 30), own(3, "max", 30)},
			used:     []int64{20, 20, 20},
			extra:    15,
			want:     []string{"20/20+0 0", "20/10+10 0", "20/0+5 15"},
		},
		"a lower quota creates no overage": {
			headings: []statement.Heading{own(1, "free", 100), own(2, "pro", 100), own(2, "pro", 10)},
			used:     []int64{50, 40},
			want:     []string{"50/50+0 0", "40/50+0 0"},
		},
		"a row without the mark keeps its amounts": {
			headings: []statement.Heading{withoutMark, own(2, "pro", 30)},
			used:     []int64{30, 30},
			want:     []string{"30/30+0 0", "30/30+0 0"},
		},
		"a row keeps the higher quota of its plan": {
			headings: []statement.Heading{heading(1, "free", 1000), own(1, "free", 30), own(2, "pro", 30)},
			used:     []int64{500, 7},
			want:     []string{"500/1000+0 0", "7/0+0 7"},
		},
		"a return to a plan from before the own quota creates no overage": {
			headings: []statement.Heading{heading(1, "free", 1000), own(2, "pro", 30), own(1, "free", 30)},
			used:     []int64{500, 30},
			want:     []string{"500/1000+0 0", "30/30+0 0"},
		},
		"the excess is billed on a row whose plan has no cap": {
			headings: []statement.Heading{own(1, "free", 30), withoutCap},
			used:     []int64{60, 20},
			want:     []string{"60/30+0 30", "20/0+0 20"},
		},
		"a reset starts another group": {
			headings: []statement.Heading{own(1, "free", 30), afterReset(1, own(2, "pro", 30)), own(3, "max", 30)},
			used:     []int64{30, 20, 20},
			want:     []string{"30/30+0 0", "20/20+0 0", "20/10+0 10"},
		},
	} {
		s := statement.NewSheet(january)
		for i, h := range c.headings {
			s.Add(h, int64(1+i))
			s.Sums[ledger.Slot{Key: h.Key, Reset: h.Reset}] = c.used[h.Key-1]
		}
		s.Extras[account] = ledger.Extra{Amount: c.extra}
		s, err := statement.ReadSheet(january, bytes.NewReader(s.Encode()))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range s.Bill().Rows {
			got = append(got, fmt.Sprintf("%d/%d+%d %d", r.Used, r.Quota, r.Extra, r.BilledOverage()))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A tenant changes its plan at random, and gets each request that its share allows.
func TestChangesOfPlanChangeNeitherWhatIsServedNorWhatIsBilled(t *testing.T) {
	account := statement.Account(new(heading(1, "", 0).Terms))
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		size := 1 + r.Int64N(100)
		extra := r.Int64N(2) * r.Int64N(50)
		s := statement.NewSheet(january)
		s.Extras[account] = ledger.Extra{Amount: extra}
		var asked, served int64
		for step := range int64(12) {
			h := own(1+r.Uint64N(4), "", size)
			slot := ledger.Slot{Key: h.Key}
			share := s.ShareOf(s.Bill().Rows, account, slot)
			wanted := r.Int64N(40)
			got := min(wanted, size+h.Overage+share.Extra-share.UsedElsewhere-s.Sums[slot])
			s.Add(h, 1+step)
			s.Sums[slot] += got
			asked += wanted
			served += got

			var granted, overage int64
			for _, row := range s.Bill().Rows {
				granted += row.Quota + row.Extra
				overage += row.BilledOverage()
			}
			if want := min(asked, size+extra+h.Overage); served != want {
				t.Fatalf("seed %d, step %d: %d requests were served, want %d", seed, step, served, want)
			}
			if want := max(0, served-size-extra); granted != size+extra || overage != want {
				t.Fatalf("seed %d, step %d: got the quota %d and the overage %d, want %d and %d",
					seed, step, granted, overage, size+extra, want)
			}
		}
	}
}
