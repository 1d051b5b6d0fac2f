//go:build linux

package main

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
)

func TestARunAcrossMidnightStaysInOneBillingPeriod(t *testing.T) {
	first := time.Date(2027, time.January, 1, 23, 59, 0, 0, time.UTC)
	for days := range 2 * 366 {
		began := first.AddDate(0, 0, days)
		before := billing.PeriodAt(began, billingDay(began)).Month
		after := billing.PeriodAt(began.Add(time.Hour), billingDay(began)).Month
		if before != after {
			t.Errorf("a run from %v begins in the period %v, and ends in %v", began, before, after)
		}
	}
}

func TestABackupMustCountOldRequestsAndMayCountRecentRequests(t *testing.T) {
	now := time.Now()
	var all []admission
	for _, offset := range []time.Duration{-time.Minute, -time.Second, time.Second, time.Minute} {
		all = append(all, admission{sent: now.Add(offset), answered: now.Add(offset)})
	}
	l := newLedger()
	l.admitted["acme"] = all
	if least, most := l.bounds("acme", now.Add(-usageAge), now.Add(2*time.Second)); least != 1 || most != 3 {
		t.Errorf("the bounds are %d and %d, want 1 and 3", least, most)
	}
}

func TestABillMayLackOnlyTheLastRequestsOfAKilledNode(t *testing.T) {
	killed := time.Now()
	at := func(offset time.Duration, entry string) admission {
		return admission{sent: killed.Add(offset), answered: killed.Add(offset), entry: entry}
	}
	l := newLedger()
	l.crashes = []crash{{from: killed.Add(-crashLoss), until: killed, entries: []string{"eu"}}}
	l.admitted["acme"] = []admission{
		at(-time.Minute, "eu"),
		at(-time.Second, "eu"),
		at(-time.Second, "us"),
		at(time.Second, "eu"),
	}
	l.doubtful["acme"] = []admission{at(0, "eu")}
	later := killed.Add(time.Minute)
	if least, most := l.bounds("acme", later, later); least != 3 || most != 5 {
		t.Errorf("the bounds are %d and %d, want 3 and 5", least, most)
	}
}
