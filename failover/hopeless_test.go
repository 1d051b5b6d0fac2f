package failover_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

func TestOnlyTheClientWhoseMovedRequestsAllFailIsHopeless(t *testing.T) {
	const loop = 1 << 40
	h := newHearing(80)
	send := func(n int) {
		h.RecordMoved(loop, failover.ResultError)
		if n%100 == 0 {
			h.RecordMoved(uint64(n/100%5), failover.ResultServed)
		}
	}
	h.run(1000, 10*time.Second, send, func(failover.Judgement) bool { return false })
	if !h.last.IsHopeless(loop) || h.last.IsHopeless(1) {
		t.Errorf("hopeless: the loop %t, another client %t", h.last.IsHopeless(loop), h.last.IsHopeless(1))
	}
}
