package quota_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// newDepartures returns a mesh in which two nodes leave, with a gap between them. The first node of the mesh is 75 ms
// away from all other nodes.
func newDepartures(t *testing.T, l *quota.Limit, gap time.Duration) *batch {
	t.Helper()
	b := newBatch(t, l, 0, 2, 0)
	second := b.leaving[1]
	b.changesAt[second] += gap
	for i := range b.engines {
		b.knowsAt[i][second] += gap
	}
	b.distance = func(from, to int) time.Duration {
		if from == 0 || to == 0 {
			return 75 * ms
		}
		return 0
	}
	return b
}

func TestANewKeyIsAdmittedWhenTwoNodesLeaveOneAfterTheOther(t *testing.T) {
	l := rate("per day", 20.0/86400, 20)
	for _, gap := range []time.Duration{1300 * ms, 2 * time.Second, 2900 * ms} {
		for key := range int(draws(300)) {
			b := newDepartures(t, l, gap)
			b.run(batchBegins + gap - b.now)
			if b.send(0, ask(l, strconv.Itoa(key)), 1, 0) == 0 {
				t.Errorf("key %d: the first request is rejected when the nodes leave %v apart", key, gap)
			}
		}
	}
}

func TestNoCountIsGivenOutTwiceWhenTwoNodesLeaveOneAfterTheOther(t *testing.T) {
	for _, l := range []*quota.Limit{rate("per day", 20.0/86400, 20), rate("slow", 1.0/60, 20)} {
		for gap := time.Duration(0); gap < 3*time.Second; gap += 325 * ms {
			for key := range int(draws(120)) {
				b := newDepartures(t, l, gap)
				a := ask(l, strconv.Itoa(key))
				b.run(batchBegins - time.Second - b.now)
				admitted := b.send(1, a, 10, ms)
				b.run(batchBegins + gap - b.now)
				admitted += b.sendAt(func(request int) int { return request % stayingNodes }, a, 30, 10*ms)
				if admitted > 20 {
					t.Errorf("limit %q, key %d: %d of 20 requests are admitted when the nodes leave %v apart", l.Name, key, admitted, gap)
				}
			}
		}
	}
}
