package routetable_test

import (
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func TestAHealthCheckSaysWhichStatusesAreGood(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		statuses  []string
		good, bad []int
	}{
		{nil, []int{200, 204, 302, 399}, []int{199, 400, 503}},
		{[]string{"200"}, []int{200}, []int{201, 404}},
		{[]string{"2xx", "401"}, []int{200, 299, 401}, []int{199, 300, 400, 402}},
		{[]string{"200-204", "429"}, []int{200, 204, 429}, []int{205, 302}},
	} {
		h := &routetable.HealthCheck{}
		if tt.statuses != nil {
			h.Statuses = &tt.statuses
		}
		for _, status := range tt.good {
			if !h.IsGood(status) {
				t.Errorf("%v: %d is bad", tt.statuses, status)
			}
		}
		for _, status := range tt.bad {
			if h.IsGood(status) {
				t.Errorf("%v: %d is good", tt.statuses, status)
			}
		}
	}
}
