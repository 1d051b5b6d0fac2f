package books

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/statement"
)

// moveTo gives acme a plan with its own key, under an own quota of 100.
func moveTo(b *Books, k quota.Key, plan string) billing.Terms {
	own := terms
	own.Plan = plan
	own.OwnQuota = true
	amounts := OwnAmounts{Burst: own.Quota, Account: statement.Account(&own), Month: january, OwnQuota: true}
	b.SetOwnAmounts(map[quota.Key]OwnAmounts{k: amounts})
	return own
}

func TestAKeyMayUseWhatOtherPlansHaveLeftOfAnOwnQuota(t *testing.T) {
	now := noon
	b := loadAt(t, t.TempDir(), &now)
	want := func(when string, left, whole int64) {
		t.Helper()
		l := b.LimitOf(acme^1, calls)
		got := int64(l.Burst)
		if b.HasNothingLeft(acme^1, calls) {
			got = 0
		}
		if shown, _ := l.Quota(); got != left || shown != whole {
			t.Errorf("%s, the key may use %d of %d, want %d of %d", when, got, shown, left, whole)
		}
	}
	free := moveTo(b, acme, "free")
	serve(b, acme, free, 70)
	now = now.Add(time.Hour)
	pro := moveTo(b, acme^1, "pro")
	want("before its first request", 30, 100)
	serve(b, acme, free, 30)
	want("after late requests", 0, 100)
	must(t, b.SetExtra(acme^1, pro, 5))
	want("with extra calls", 5, 105)
	b.NoteReset(acme^1, now.Add(time.Minute).UnixMilli())
	want("after a reset", 105, 105)
}

func TestThresholdsCoverAllPlansUnderAnOwnQuota(t *testing.T) {
	b := load(t, t.TempDir())
	var lines bytes.Buffer
	b.log = zerolog.New(&lines)
	free := moveTo(b, acme, "free")
	serve(b, acme, free, 50)
	pro := moveTo(b, acme^1, "pro")
	serve(b, acme^1, pro, 30)
	serve(b, acme, free, 20) // these requests arrive late
	got := lines.String()
	if strings.Count(got, "\n") != 2 || !strings.Contains(got, `"percent":80,"used":80,"quota":100`) ||
		!strings.Contains(got, `"percent":100,"used":100,"quota":100`) {
		t.Errorf("got the lines %s, want one at 80 requests and one at 100", got)
	}
}

func TestTheRunningOverageIsThatOfTheStatement(t *testing.T) {
	b := load(t, t.TempDir())
	capped := terms
	capped.Overage = 50
	serve(b, acme, capped, 90)
	capped.Quota = 10
	if got := b.RunningUnder(acme, &capped).Overage; got != 0 {
		t.Errorf("a lower quota has created an overage of %d", got)
	}
	b.Note(acme^1, capped)
	b.Count(calls, acme^1, 13)
	b.Count(calls, acme, 12)
	if got := b.RunningUnder(acme^1, &capped).Overage; got != 5 {
		t.Errorf("got an overage of %d, want the 2 and 3 requests of both rows", got)
	}
	b.Count(calls, acme, 1)
	if got := b.RunningUnder(acme, &capped).Overage; got != 6 {
		t.Errorf("with a request that is not sealed, got an overage of %d, want 6", got)
	}
}
