package demo

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestScenesThatFit(t *testing.T) {
	scenes := []scene{
		{fault: "short", takes: 10 * time.Second},
		{fault: "long", takes: 90 * time.Second},
		{fault: "last", takes: 10 * time.Second},
	}
	for within, want := range map[time.Duration][]string{
		0:                      {"short", "long", "last"},
		time.Second:            nil,
		calm + 9*time.Second:   nil,
		calm + 10*time.Second:  {"short"},
		calm + 20*time.Second:  {"short", "last"},
		calm + 100*time.Second: {"short", "long"},
		calm + 110*time.Second: {"short", "long", "last"},
		1000 * time.Second:     {"short", "long", "last"},
	} {
		var got []string
		for _, s := range fit(scenes, within) {
			got = append(got, s.fault)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v has time for %q, want %q", within, got, want)
		}
	}
}

func TestTheFloodReportsTheRateThatItAchieved(t *testing.T) {
	t.Parallel()
	const want = "sent 80 requests/s, of which 50/s were admitted"
	if got := describeFlood(noticed{requests: 400, limited: 150}, 5*time.Second); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
