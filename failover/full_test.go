package failover_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/failover"
)

func TestWhichRequestsLeaveAFullEndpoint(t *testing.T) {
	for _, test := range []struct {
		name      string
		policy    failover.Policy
		throttled bool
		stay      bool
	}{
		{"the other endpoint works", failover.RoundRobin, false, false},
		{"the other endpoint answers 429", failover.RoundRobin, true, true},
		{"keys are hashed", failover.ConsistentHash, false, true},
	} {
		now := time.Unix(1e9, 0)
		full := failover.NewEndpoint(now, "http://full", "")
		full.Configure(failover.Settings{MaxRequests: 1})
		other := failover.NewEndpoint(now, "http://other", "")
		balancer := failover.NewBalancer(test.policy, []failover.Candidate{{Endpoint: full, Weight: 1}, {Endpoint: other, Weight: 1}})
		full.Begin(now)
		other.Begin(now)
		other.End(now, failover.Outcome{Kind: failover.OK, Throttled: test.throttled})
		stayed := 0
		for key := range uint64(100) {
			if e, _ := balancer.Pick(now, key*0x9e3779b97f4a7c15, nil); e == full {
				stayed++
			}
		}
		if (test.stay && (stayed < 30 || stayed > 70)) || (!test.stay && stayed > 0) {
			t.Errorf("%s: %d of 100 requests stayed at the full endpoint", test.name, stayed)
		}
	}
}
