//go:build linux

package main

import (
	"testing"
	"time"
)

func TestTheWorstMinuteMayBeginAtAnySecond(t *testing.T) {
	began := time.Now()
	var c counts
	for second := range 120 {
		failed := second >= 54 && second < 66
		c.outcomes = append(c.outcomes, outcome{ended: began.Add(time.Duration(second) * time.Second), failed: failed})
	}
	if got, err := c.worstMinute(); got != 20 || err != nil {
		t.Errorf("got %v %% and the error %v, want 20 %%", got, err)
	}
	c.outcomes = c.outcomes[:30]
	if _, err := c.worstMinute(); err == nil {
		t.Error("half a minute was judged as a minute")
	}
}
