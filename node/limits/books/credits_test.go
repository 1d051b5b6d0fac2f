package books

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// prepaidIn returns acme's key and terms in a month, with a quota of 100 and the mark for credits.
func prepaidIn(month billing.Month) (quota.Key, billing.Terms) {
	marked := terms
	marked.From, marked.Until = month.Start().Unix(), (month + 1).Start().Unix()
	marked.Credits = true
	return new(quota.Secret).KeyAt(calls, []byte("acme"), month.Start()), marked
}

func fund(b *Books, k quota.Key, today billing.Terms, funds int64) {
	b.SetPrepaid(map[quota.Key]*Prepaid{k: {Terms: today, IDs: []string{terms.TenantID, "second"}, Funds: funds}})
}

func wantDrawn(t *testing.T, b *Books, want int64) {
	t.Helper()
	if got := b.Drawn("acme", "calls", []string{terms.TenantID, "second"}); got != want {
		t.Errorf("%d credits were drawn, want %d", got, want)
	}
}

func wantAllowance(t *testing.T, b *Books, k quota.Key, want int64) {
	t.Helper()
	if got := b.Allowance(calls, k).Size; got != want {
		t.Errorf("the key may use %d, want %d", got, want)
	}
}

func sendMonths(t *testing.T, from, to *Books) {
	t.Helper()
	delta, err := from.archive.Delta(to.archive.Digest())
	must(t, err)
	must(t, to.archive.Merge(delta))
}

func TestAnAllowanceFollowsTheStatementAndTheTotals(t *testing.T) {
	b := load(t, t.TempDir())
	_, marked := prepaidIn(january)
	serve(b, acme, terms, 103)
	wantDrawn(t, b, 0)
	fund(b, acme, marked, 50)
	wantAllowance(t, b, acme, 150) // the row will draw its earlier excess too
	serve(b, acme, marked, 17)
	wantDrawn(t, b, 20)

	must(t, b.SetExtra(acme, marked, 5))
	wantDrawn(t, b, 15)
	wantAllowance(t, b, acme, 155)

	lower := marked
	lower.Quota = 10
	fund(b, acme, lower, 50)
	wantAllowance(t, b, acme, 155) // the row keeps its highest quota

	second := marked
	second.TenantID = "second"
	serve(b, acme^1, second, 110)
	wantDrawn(t, b, 25)
	wantAllowance(t, b, acme, 145)

	b.NoteReset(acme, noon.Add(time.Minute).UnixMilli())
	wantDrawn(t, b, 25) // a reset gives the quota again, but no credits
	fund(b, acme, marked, 50)
	wantAllowance(t, b, acme, 125)

	fund(b, acme, marked, 20)
	wantAllowance(t, b, acme, 100) // a debt never reduces a quota
	b.SetPrepaid(map[quota.Key]*Prepaid{acme: nil})
	if a := b.Allowance(calls, acme); a.Funds != 0 || a.Size != 100 {
		t.Errorf("without credits, got %+v", a)
	}
}

func TestARowThatHasHadAnOverageCapDrawsNothing(t *testing.T) {
	b := load(t, t.TempDir())
	_, marked := prepaidIn(january)
	fund(b, acme, marked, 50)
	serve(b, acme, marked, 110)
	capped := marked
	capped.Overage = 30
	serve(b, acme, capped, 0)
	wantDrawn(t, b, 0)
	if a := b.Allowance(calls, acme); a.Size != 100 || !a.IsCapped {
		t.Errorf("after the cap was removed, got %+v", a)
	}
}

func TestTheNextPeriodBeginsWithWhatThisPeriodHasLeft(t *testing.T) {
	now := (january + 1).Start().Add(-10 * time.Hour)
	b := loadAt(t, t.TempDir(), &now)
	_, marked := prepaidIn(january)
	next, nextTerms := prepaidIn(january + 1)
	fund(b, next, nextTerms, 50)
	serve(b, acme, marked, 120)
	now = now.Add(10*time.Hour - time.Minute)
	b.tick(false)
	wantAllowance(t, b, next, 130)
	serve(b, acme, marked, 5)
	wantAllowance(t, b, next, 125)
}

func TestAnEmptyQuotaLogsItsThresholdsOnceForEachPurchase(t *testing.T) {
	b := load(t, t.TempDir())
	var log bytes.Buffer
	b.log = zerolog.New(&log)
	_, marked := prepaidIn(january)
	marked.Quota = 0
	for purchases := 1; purchases <= 2; purchases++ {
		fund(b, acme, marked, 10*int64(purchases))
		serve(b, acme, marked, 10)
		for range 3 {
			b.NoteUsedUp(acme)
			b.tick(false)
		}
		last := fmt.Sprintf(`"percent":100,"used":%[1]d,"quota":%[1]d`, 10*purchases)
		if got := log.String(); strings.Count(got, "\n") != 2*purchases || !strings.Contains(got, last) {
			t.Errorf("after %d purchases, got these lines, want two for each:\n%s", purchases, got)
		}
	}
}

func TestAMonthCountsOnceWhileAWrongClockHasClosedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now, ahead := noon, noon
		here, wrong := loadAt(t, t.TempDir(), &now), loadAt(t, t.TempDir(), &ahead)
		_, marked := prepaidIn(january)
		fund(here, acme, marked, 50)
		serve(here, acme, marked, 105)
		serve(wrong, acme, marked, 110)
		ahead = noon.AddDate(3, 0, 0)
		time.Sleep(time.Hour)
		for range 2 {
			must(t, wrong.closeMonths(pair{}))
		}
		sendMonths(t, wrong, here)
		wantDrawn(t, here, 10)
		wantAllowance(t, here, acme, 145)
		serve(here, acme, marked, 15)
		wantDrawn(t, here, 20)

		now = noon.AddDate(0, 2, 0)
		ahead = now
		must(t, here.closeMonths(pair{}))
		sendMonths(t, wrong, here)
		sendMonths(t, here, wrong)
		for _, b := range []*Books{here, wrong} {
			wantRows(t, b, "acme pro 120/100+0")
			wantDrawn(t, b, 20)
		}
	})
}

func TestOfTwoExpiredCopiesTheLargerUseAndThenTheSmallerDrawWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := noon
		_, marked := prepaidIn(january)
		var all []*Books
		for _, known := range []struct{ used, extra int64 }{{130, 0}, {130, 7}, {101, 0}} {
			b := loadAt(t, t.TempDir(), &now)
			must(t, b.SetExtra(acme, marked, known.extra))
			serve(b, acme, marked, known.used)
			all = append(all, b)
		}
		now = noon.AddDate(0, 14, 0)
		time.Sleep(time.Hour)
		all = append(all, loadAt(t, t.TempDir(), &now))
		for _, b := range []*Books{all[0], all[0], all[1], all[1], all[2]} { // the third node still has its sheet
			must(t, b.closeMonths(pair{}))
		}
		for _, from := range all {
			for _, to := range all {
				sendMonths(t, from, to)
			}
		}
		for _, b := range all {
			wantDrawn(t, b, 23)
			if delta, _ := b.archive.Delta(all[0].archive.Digest()); delta != nil || !bytes.Equal(b.archive.Digest(), all[0].archive.Digest()) {
				t.Error("the replicas differ")
			}
		}
	})
}

// The sample has an expired January, and a closed January of the next year.
func TestTheFirstFilesWithDrawsOpen(t *testing.T) {
	later := noon.AddDate(0, 14, 0)
	if *writeSample != "" {
		synctest.Test(t, func(t *testing.T) {
			now := noon
			b := loadAt(t, *writeSample, &now)
			for month, used := range []int64{0: 130, 12: 104} {
				if k, marked := prepaidIn(january + billing.Month(month)); used > 0 {
					now = noon.AddDate(0, month, 0)
					serve(b, k, marked, used)
				}
			}
			now = later
			time.Sleep(time.Hour)
			for range 2 {
				must(t, b.closeMonths(pair{}))
			}
		})
	}
	b := loadAt(t, copyOf(t, "testdata/credits"), &later)
	wantDrawn(t, b, 34)
	sheet, err := b.Select(january+12, statement.Selection{Tenant: "acme"}, nil)
	must(t, err)
	if rows := sheet.Bill().Rows; len(rows) != 1 || rows[0].Drawn() != 4 || b.archive.Has(january) || b.DrawsGap() != "" {
		t.Errorf("got the rows %+v and the gap %q, want only one row, which has drawn 4", rows, b.DrawsGap())
	}

	path := copyOf(t, "testdata/credits")
	name := filepath.Join(path, "statements", "2027-01.snapshot")
	file, err := os.ReadFile(name)
	must(t, err)
	file[len(file)-1] ^= 1
	must(t, os.WriteFile(name, file, 0o600))
	damaged := loadAt(t, path, &later)
	if gap := damaged.DrawsGap(); !strings.Contains(gap, "2027-01") {
		t.Errorf("with a damaged draw, got the gap %q", gap)
	}
	sendMonths(t, b, damaged)
	wantDrawn(t, damaged, 34)
}

func TestAMonthWithoutCreditsKeepsTheEncodingOfTheLastRelease(t *testing.T) {
	march := noon.AddDate(0, 2, 0)
	want, err := os.ReadFile("testdata/0.10.0/statements/2027-01.snapshot")
	must(t, err)
	fresh := loadAt(t, t.TempDir(), &march)
	sendMonths(t, loadAt(t, copyOf(t, "testdata/0.10.0"), &march), fresh)
	if got, err := fresh.archive.Delta(nil); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %x and the error %v, want %x", got, err, want)
	}
}
