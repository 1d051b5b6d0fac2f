package spill_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover/spill"
)

func TestTheErrorsOfAnOutageDoNotHideALaterOverload(t *testing.T) {
	t.Parallel()
	n := newNode()
	// play sends ten requests of each rank per second, of which failures in ten fail. It returns the refusals.
	play := func(seconds, failures int, ranks ...spill.Rank) (refused int) {
		for i := range 10 * seconds {
			eu, _ := n.after(100*time.Millisecond, 1)
			signal := spill.Served
			if i%10 < failures {
				signal = spill.Failed
			}
			for _, rank := range ranks {
				slot, ok := eu.Admit(n.now, spill.Source{Route: "shop", Client: uint64(i)}, spill.Claim{Rank: rank})
				if !ok {
					refused++
				}
				slot.Release(n.now, time.Millisecond, signal)
			}
		}
		return refused
	}
	play(10, 0, spill.Own)
	play(8, 10, spill.Own)
	eu, _ := n.after(0, 1)
	eu.ForgetOutage(n.now)
	if refused := play(3, 0, spill.Own, spill.Normal); refused > 0 {
		t.Errorf("%d moved requests are refused after the recovery, want none", refused)
	}
	if refused := play(3, 4, spill.Own, spill.Normal); refused == 0 {
		t.Error("no moved request is refused, although four in ten own requests fail")
	}
}
