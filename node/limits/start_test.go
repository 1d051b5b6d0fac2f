package limits

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestAStartingNodeHoldsOnlyTheRequestsOfSharedLimits(t *testing.T) {
	const timeout = 5 * time.Second
	for name, test := range map[string]struct {
		isLocal            bool
		releaseAfter, want time.Duration
	}{
		"until the release": {releaseAfter: time.Second, want: time.Second},
		"until the timeout": {releaseAfter: time.Minute, want: timeout},
		"with scope node":   {isLocal: true, releaseAfter: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			dir := openTestDir(t)
			synctest.Test(t, func(t *testing.T) {
				n := new(network).add(t, "a", dir)
				limit := &quota.Limit{Name: "l", Rate: 100, Burst: 100, Local: test.isLocal}
				began := time.Now()
				time.AfterFunc(test.releaseAfter, n.HoldRequests(timeout))
				d := n.Take([]quota.Cost{{Limit: limit, Key: 1}})
				if waited := time.Since(began); d.Verdict != quota.Allow || waited != test.want {
					t.Errorf("got %v after %v, want an admission after %v", d.Verdict, waited, test.want)
				}
			})
		})
	}
}
