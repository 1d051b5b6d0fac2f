package books

import (
	"bytes"
	"flag"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

var january = billing.MonthAt(noon)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func serve(b *Books, k quota.Key, terms billing.Terms, requests int64) {
	b.Note(k, terms)
	b.Count(calls, k, requests)
	b.tick(false)
}

// wantRows compares the rows of January, in the form "TENANT PLAN USED/QUOTA+EXTRA", and then its nameless counts and gap.
func wantRows(t *testing.T, b *Books, want ...string) {
	t.Helper()
	sheet, err := b.Select(january, statement.Selection{Limit: 1000}, nil)
	must(t, err)
	bill := sheet.Bill()
	var got []string
	for _, r := range bill.Rows {
		got = append(got, fmt.Sprintf("%s %s %d/%d+%d", r.Tenant, r.Plan, r.Used, r.Quota, r.Extra))
	}
	if len(bill.Nameless) > 0 {
		got = append(got, "nameless")
	}
	if sheet.Gap != "" {
		got = append(got, "gap")
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the rows %q and the gap %q, want %q", got, sheet.Gap, want)
	}
}

func copyOf(t *testing.T, path string) string {
	t.Helper()
	copied := t.TempDir()
	must(t, os.CopyFS(copied, os.DirFS(path)))
	return copied
}

func TestUnusedExtraCallsFollowATenantToItsNextRows(t *testing.T) {
	now := noon
	b := loadAt(t, t.TempDir(), &now)
	must(t, b.SetExtra(acme, terms, 500))
	serve(b, acme, terms, 110)

	now = now.Add(time.Hour)
	upgraded := terms
	upgraded.Plan = "max"
	if got := b.RunningUnder(acme^1, &upgraded).Extra; got != 490 {
		t.Errorf("before its first request, the new plan has %d extra calls, want 490", got)
	}
	serve(b, acme^1, upgraded, 130)
	if before, after := b.Extra(acme), b.Extra(acme^1); before != 470 || after != 490 {
		t.Errorf("the plans may use %d and %d extra calls, want 470 and 490", before, after)
	}
	b.NoteReset(acme^1, now.Add(time.Minute).UnixMilli())
	if got := b.LimitOf(acme^1, calls).Burst; got != 560 {
		t.Errorf("after a reset, the limit is %v, want 560", got)
	}
	wantRows(t, b, "acme pro 110/100+10", "acme max 130/100+30", "acme max 0/100+460")
}

func TestARowAfterAResetHasTheHighestOfItsOwnQuotas(t *testing.T) {
	const reset = 0
	for name, c := range map[string]struct {
		quotas []int64 // one request is served under each
		want   []string
	}{
		"lowered and used before the reset": {[]int64{100, 60, reset, 60}, []string{"2/100", "1/60"}},
		"lowered and not used before it":    {[]int64{100, reset, 60}, []string{"1/100", "1/60"}},
		"lowered after it":                  {[]int64{100, reset, 100, 60}, []string{"1/100", "2/100"}},
		"raised again before it":            {[]int64{100, 60, 100, reset, 100}, []string{"3/100", "1/100"}},
		"raised again after it":             {[]int64{100, 60, reset, 60, 100}, []string{"2/100", "2/100"}},
		"lowered between two resets":        {[]int64{100, reset, 60, reset, 100}, []string{"1/100", "1/60", "1/100"}},
	} {
		t.Run(name, func(t *testing.T) {
			now := noon
			path := t.TempDir()
			b := loadAt(t, path, &now)
			terms := termsOf("acme")
			for _, size := range c.quotas {
				now = now.Add(time.Second)
				if size == reset {
					b.NoteReset(acme, now.UnixMilli())
					continue
				}
				terms.Quota = size
				serve(b, acme, terms, 1)
			}
			var want []string
			for _, amounts := range c.want {
				want = append(want, "acme "+terms.Plan+" "+amounts+"+0")
			}
			wantRows(t, b, want...)
			must(t, b.save())
			wantRows(t, loadAt(t, copyOf(t, path), &now), want...)
		})
	}
}

func TestRowsThatBeginWithinOneSealAreInTheOrderOfTheirRequests(t *testing.T) {
	for _, keys := range [][2]quota.Key{{acme, acme ^ 1}, {acme ^ 1, acme}} {
		now := noon
		b := loadAt(t, t.TempDir(), &now)
		b.Note(keys[0], terms)
		b.Count(calls, keys[0], 3)

		now = now.Add(10 * time.Millisecond)
		upgraded := terms
		upgraded.Plan = "max"
		serve(b, keys[1], upgraded, 1)
		wantRows(t, b, "acme pro 3/100+0", "acme max 1/100+0")
	}
}

func TestANodeThatStartsAfterALongStopClosesItsLastMonth(t *testing.T) {
	path := t.TempDir()
	b := load(t, path)
	must(t, b.SetExtra(acme, terms, 7))
	serve(b, acme, terms, 120)
	must(t, b.save())
	for range 2 {
		path = copyOf(t, path)
		b = loadAt(t, path, new(noon.AddDate(0, 11, 0)))
		b.tick(false)
		wantRows(t, b, "acme pro 120/100+7")
		must(t, b.closeMonths(pair{}))
		must(t, b.save())
		wantRows(t, b, "acme pro 120/100+7")
		if headings, _ := b.headings.entries.Size(); headings > 0 || len(b.Months()) > 0 || b.Extra(acme) != 0 {
			t.Errorf("the ledger still has %d headings and the months %v", headings, b.Months())
		}
	}
}

func TestAMonthStaysInTheLedgerUntilItsFileIsWritten(t *testing.T) {
	now := noon
	path := t.TempDir()
	b := loadAt(t, path, &now)
	serve(b, acme, terms, 5)
	must(t, os.RemoveAll(path))
	now = now.AddDate(0, 2, 0)
	b.tick(false)
	if err := b.closeMonths(pair{}); err == nil {
		t.Error("a month was closed without a disk")
	}
	wantRows(t, b, "acme pro 5/100+0")
}

func TestTheNextProcessKnowsOfCountsThatWereNotSaved(t *testing.T) {
	path := t.TempDir()
	b := load(t, path)
	must(t, b.disk.dir.CheckFiles())
	serve(b, acme, terms, 5)
	must(t, b.save())
	journal := filepath.Join(path, journalFile)
	must(t, os.Rename(journal, journal+".away"))
	serve(b, acme, terms, 2)
	if b.save() == nil {
		t.Fatal("the counts were saved without a journal")
	}
	must(t, os.Rename(journal+".away", journal))
	restart := func() *Books {
		next := load(t, copyOf(t, path))
		must(t, next.disk.dir.CheckFiles())
		return next
	}
	wantRows(t, restart(), "acme pro 5/100+0", "gap")
	must(t, b.save())
	wantRows(t, restart(), "acme pro 7/100+0")
}

func TestAMonthThatAWrongClockHasClosedIsIncomplete(t *testing.T) {
	now := noon
	b := loadAt(t, t.TempDir(), &now)
	serve(b, acme, terms, 5)
	now = now.AddDate(3, 0, 0)
	must(t, b.closeMonths(pair{}))
	now = noon
	b.tick(false)
	serve(b, acme, terms, 2)
	wantRows(t, b, "acme pro 5/100+0", "gap")
}

func TestClosedMonthsMergeAndEndAfterThirteenMonths(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := noon
		here, there := loadAt(t, t.TempDir(), &now), loadAt(t, t.TempDir(), &now)
		serve(here, acme, terms, 5)
		serve(there, acme^1, termsOf("globex"), 6)
		now = now.AddDate(0, 13, 0)
		time.Sleep(2 * time.Hour)
		must(t, here.closeMonths(pair{}))
		must(t, there.closeMonths(pair{}))
		for _, way := range [][2]*Books{{here, there}, {there, here}} {
			delta, err := way[0].archive.Delta(way[1].archive.Digest())
			must(t, err)
			must(t, way[1].archive.Merge(delta))
			wantRows(t, way[1], "acme pro 5/100+0", "globex pro 6/100+0", "gap")
		}
		must(t, there.AddNotes(january, []statement.Heading{statement.NewNote(january, 0, "accepted")}, true))
		delta, err := there.archive.Delta(nil)
		must(t, err)
		must(t, here.archive.Merge(delta))
		wantRows(t, here, "acme pro 5/100+0", "globex pro 6/100+0")
		if !bytes.Equal(here.archive.Digest(), there.archive.Digest()) {
			t.Error("the digests differ")
		}
		now = now.AddDate(0, 1, 0)
		must(t, here.closeMonths(pair{}))
		if files, _ := here.disk.dir.List("statements"); len(files) > 0 {
			t.Errorf("after fourteen months, there are still the files %q", files)
		}
	})
}

func TestACountWithoutAHeadingGetsItsNameAfterTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := load(t, t.TempDir())
		today := terms
		today.Quota = 60
		candidates := func(billing.Month) iter.Seq[statement.Heading] {
			return slices.Values([]statement.Heading{{Terms: today, Key: uint64(acme)}, {Terms: termsOf("idle"), Key: 1}})
		}
		b.Count(calls, acme, 90)
		b.tick(false)
		b.NameOverdue(candidates)
		wantRows(t, b, "nameless")
		time.Sleep(nameAfter)
		b.NameOverdue(candidates)
		wantRows(t, b, "acme pro 90/60+0")
		serve(b, acme, terms, 0)
		wantRows(t, b, "acme pro 90/100+0")
	})
}

func TestEachThresholdIsLoggedOnce(t *testing.T) {
	path := t.TempDir()
	b := load(t, path)
	var lines bytes.Buffer
	b.log = zerolog.New(&lines)
	for _, step := range []struct {
		requests int64
		want     string
	}{{79, ""}, {1, `"percent":80`}, {19, ""}, {5, `"percent":100`}, {1, ""}} {
		lines.Reset()
		serve(b, acme, terms, step.requests)
		got := lines.String()
		isRight := strings.Count(got, "\n") == 1 && strings.Contains(got, step.want) &&
			strings.Contains(got, `"tenant":"acme","name":"calls"`) && strings.Contains(got, "2027-01-01/2027-02-01")
		if (step.want == "" && got != "") || (step.want != "" && !isRight) {
			t.Errorf("at %d requests, got the lines %q, want %q", b.UsedNow(acme), got, step.want)
		}
	}
}

func TestARestartedNodeLogsNoThresholdOfAnEarlierQuota(t *testing.T) {
	path := t.TempDir()
	b := load(t, path)
	for _, size := range []int64{10, 11, 12, 13, 1000, 14, 15, 16, 17, 1000} {
		edited := terms
		edited.Quota = size
		serve(b, acme, edited, 1)
	}
	must(t, b.save())
	b = load(t, copyOf(t, path))
	var lines bytes.Buffer
	b.log = zerolog.New(&lines)
	b.Count(calls, acme, 100) // like the requests of another node, these bring no terms
	b.tick(false)
	if lines.Len() > 0 {
		t.Errorf("at 110 of 1000 requests, got the lines %s", &lines)
	}
}

func TestALowerQuotaCanReachAThreshold(t *testing.T) {
	b := load(t, t.TempDir())
	var lines bytes.Buffer
	b.log = zerolog.New(&lines)
	serve(b, acme, terms, 50)
	for _, step := range []struct {
		quota int64
		want  string
	}{{60, `"percent":80,"used":50,"quota":60`}, {40, `"percent":100,"used":50,"quota":40`}} {
		lines.Reset()
		lower := terms
		lower.Quota = step.quota
		serve(b, acme, lower, 0)
		if got := lines.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, step.want) {
			t.Errorf("got the lines %q, want %s", got, step.want)
		}
	}
}

var writeSample = flag.String("write-sample", "", "write a sample of today's files into this directory")

// The sample has a closed January with an extra amount and a reset, and an open March.
func TestTheFirstFilesWithStatementsOpen(t *testing.T) {
	now := noon
	march := noon.AddDate(0, 2, 0)
	if *writeSample != "" {
		b := loadAt(t, *writeSample, &now)
		must(t, b.SetExtra(acme, terms, 7))
		serve(b, acme, terms, 104)
		b.NoteReset(acme, now.Add(time.Minute).UnixMilli())
		serve(b, acme, terms, 2)
		now = march
		must(t, b.closeMonths(pair{}))
		later := terms
		later.From, later.Until = (january + 2).Start().Unix(), (january + 3).Start().Unix()
		serve(b, new(quota.Secret).KeyAt(calls, []byte("acme"), march), later, 9)
		must(t, b.save())
	}
	b := loadAt(t, copyOf(t, "testdata/0.10.0"), &march)
	wantRows(t, b, "acme pro 104/100+4", "acme pro 2/100+3")
	sheet, err := b.Select(january+2, statement.Selection{Tenant: "acme"}, nil)
	must(t, err)
	if rows := sheet.Bill().Rows; len(rows) != 1 || rows[0].Used != 9 || rows[0].Plan != "pro" || !rows[0].Since.Equal(march) {
		t.Errorf("got the rows %+v in March, want one with 9 requests", rows)
	}
}

// BenchmarkStatements measures 100,000 tenants with names of 36 bytes, who are active in three open months.
func BenchmarkStatements(b *testing.B) {
	const tenants = 100_000
	liveHeap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / 1e6
	}
	fill := func(accounts *Books, month billing.Month) {
		for i := range tenants {
			own := termsOf(fmt.Sprintf("%08x-%027x", uint32(i)*2654435761, uint64(i)*0x9e3779b97f4a7c15))
			own.From, own.Until = month.Start().Unix(), (month + 1).Start().Unix()
			k := new(quota.Secret).KeyAt(calls, []byte(own.Tenant), month.Start())
			accounts.Note(k, own)
			accounts.Count(calls, k, 1000)
		}
		for range 3 {
			accounts.tick(false)
		}
		accounts.headings.Changes(1 << 20)
		must(b, accounts.save())
	}
	for b.Loop() {
		now := noon.AddDate(0, 1, 0)
		before := liveHeap()
		accounts := loadAt(b, b.TempDir(), &now)
		for month := range billing.Month(3) {
			fill(accounts, january+month)
			b.ReportMetric(liveHeap()-before, fmt.Sprintf("MB/%d-months", month+1))
		}
		b.ReportMetric(float64(len(accounts.headings.entries.Snapshot()))/3e6, "MB/open-month-on-disk")
		timed := func(unit string, do func()) {
			began := time.Now()
			do()
			b.ReportMetric(time.Since(began).Seconds(), unit)
		}
		report := func() {
			sheet, err := accounts.Sheet(january, nil)
			must(b, err)
			sheet.Bill()
		}
		timed("s/open-report", report)
		now = now.AddDate(0, 1, 0)
		timed("s/closing", func() { must(b, accounts.closeMonths(pair{})) })
		timed("s/closed-report", report)
		b.ReportMetric(float64(accounts.disk.dir.Size("statements/2027-01.snapshot"))/1e6, "MB/closed-month")
	}
}

func TestAResetKeepsItsRowIfTheMonthIsClosedAYearLate(t *testing.T) {
	now := noon
	b := loadAt(t, t.TempDir(), &now)
	serve(b, acme, terms, 30)
	b.NoteReset(acme, noon.UnixMilli()+1)
	now = noon.AddDate(0, 13, 0)
	b.ForgetReset(acme)
	sheet, err := b.Sheet(january, nil)
	must(t, err)
	if rows := sheet.Bill().Rows; len(rows) != 2 || rows[1].Reset == 0 {
		t.Errorf("got the rows %+v, want one before and one after the reset", rows)
	}
}
