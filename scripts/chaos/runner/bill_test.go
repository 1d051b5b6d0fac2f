//go:build linux

package main

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/billing"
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
	backup := backupTimes{began: now, ended: now.Add(2 * time.Second)}
	if least, most := backup.bounds(all); least != 1 || most != 3 {
		t.Errorf("the bounds are %d and %d, want 1 and 3", least, most)
	}
}
