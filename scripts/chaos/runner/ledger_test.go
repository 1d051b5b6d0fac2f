//go:build linux

package main

import (
	"testing"
	"time"
)

func TestThePeakCountsOnlyRequestsThatLieWithinOnePeriod(t *testing.T) {
	start := time.Now()
	request := func(sent, answered time.Duration) admission {
		return admission{sent: start.Add(sent * time.Second), answered: start.Add(answered * time.Second)}
	}
	all := []admission{request(0, 1), request(12, 13), request(11, 14), request(20, 21), request(15, 30)}
	if got := peak(all, 10*time.Second); got != 3 {
		t.Errorf("the peak is %d, want the 3 requests between 11 s and 21 s", got)
	}
}
