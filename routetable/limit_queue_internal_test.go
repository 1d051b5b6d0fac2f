package routetable

import (
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

func TestOnlyLimitsOfConcurrencyHaveAQueue(t *testing.T) {
	n := int64(1)
	rate := &Rate{N: 10, Per: time.Second}
	tests := []struct {
		limit Limit
		want  string // part of the error; empty = there is none
	}{
		{Limit{Concurrency: 10, Wait: "1m"}, ""},
		{Limit{Concurrency: 10, Wait: "61s"}, "up to 1m0s"},
		{Limit{Concurrency: 10, Rate: rate, Wait: "1s"}, "only a concurrency limit without a rate"},
		{Limit{Rate: rate, Burst: &n, Wait: "1s"}, "only a concurrency limit without a rate"},
		{Limit{Rate: rate, Wait: "500ms"}, ""},
	}
	for _, tt := range tests {
		tt.limit.Name = "l"
		if err := ValidateObject(&tt.limit).Err(); (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%+v: got %v, want %q", tt.limit, err, tt.want)
		}
	}
}

// Two requests could otherwise wait for what the other one has.
func TestARouteHasOneQueue(t *testing.T) {
	spec := &Spec{
		Limits: []Limit{{Name: "a", Concurrency: 1, Wait: "10s"}, {Name: "b", Concurrency: 1, Wait: "10s"}, {Name: "c", Concurrency: 1}},
		Routes: []Route{{Name: "r", Respond: &Respond{Status: 200}, Limits: []string{"a", "c", "b"}}},
	}
	if err := Validate(spec).Err(); err == nil || !strings.Contains(err.Error(), `limits[2] (route/r): limit "a"`) {
		t.Errorf("got %v", err)
	}
	spec.Routes[0].Limits = []string{"a", "c"}
	if err := Validate(spec).Err(); err != nil {
		t.Error(err)
	}
	if l := new(Table).Recompile(spec.sorted(nil), crdt.Stamp{}, "").Limits()[0]; l.Wait != 10*time.Second {
		t.Errorf("waits %v", l.Wait)
	}
}
