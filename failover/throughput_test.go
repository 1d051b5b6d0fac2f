package failover_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

func TestAnEndpointIsBusyOnlyWhileItServesAFairPartOfItsUsualRate(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name          string
		usual, served uint64 // per second
		want          bool
	}{
		{"a queue", 100, 120, true},
		{"a little less than usual", 100, 60, true},
		{"one live worker", 100, 10, false},
		{"a hang", 100, 0, false},
		{"a burst at an idle endpoint", 0, 5, true},
		{"no requests", 0, 0, false},
	} {
		var throughput failover.Throughput
		for second := range uint64(20) {
			throughput.Learn(time.Unix(int64(1000+second), 0), second*tt.usual)
		}
		if got := throughput.IsKeptUp(2*tt.served, 2*time.Second); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
