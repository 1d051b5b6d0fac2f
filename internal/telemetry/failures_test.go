package telemetry_test

import (
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/telemetry"
)

func TestFailuresOutlastTheWindowAndOmitIntendedErrors(t *testing.T) {
	traffic := telemetry.NewTraffic()
	traffic.Series("idle")
	for i := range uint64(20) {
		traffic.Series("broken").AddRequest(telemetry.Request{Status: 502, Failed: true})
		traffic.Series("planned").AddRequest(telemetry.Request{Status: 503, Failed: true, Excused: true})
		want := map[string]uint64{"broken": i + 1, "planned": 0}
		if got := traffic.Failures(); !maps.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		traffic.Advance(time.Time{})
	}
}

func TestFailuresIncludeTheRequestsOfATrial(t *testing.T) {
	traffic := telemetry.NewTraffic()
	for range 2 {
		traffic.Advance(time.Time{})
		traffic.Series("shop").AddRequest(telemetry.Request{Status: 500, Failed: true, OnTrial: true})
		traffic.Series("shop").AddRequest(telemetry.Request{Status: 200, OnTrial: true})
	}
	if got := traffic.Failures()["shop"]; got != 2 {
		t.Errorf("got %d failures, want 2", got)
	}
}

func TestFailuresIncludeTheRequestsThatEndWhileASlotEnds(t *testing.T) {
	const requests = 200_000
	traffic := telemetry.NewTraffic()
	series := traffic.Series("shop")
	var isDone atomic.Bool
	go func() {
		defer isDone.Store(true)
		for range requests {
			series.AddRequest(telemetry.Request{Status: 500, Failed: true})
		}
	}()
	for !isDone.Load() {
		traffic.Advance(time.Time{})
	}
	if got := traffic.Failures()["shop"]; got != requests {
		t.Errorf("got %d failures, want %d", got, requests)
	}
}
