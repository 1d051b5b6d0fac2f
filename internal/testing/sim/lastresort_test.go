package sim

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

func TestOtherRegionsUseTheOnlyEndpointAsSoonAsItsErrorsEnd(t *testing.T) {
	withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
		defer close(tr.done)
		var isFailing atomic.Bool
		tr.addReliableService(new(routetable.Spec), "first", leasedIP)(func(w http.ResponseWriter, _ *http.Request) {
			if isFailing.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
		tr.applyUpstream(routetable.Endpoint{URL: "http://" + leasedIP + ":80", Region: "eu"})
		tr.pass(3 * warmUp)

		isFailing.Store(true)
		for range 50 { // opens the breakers of both gateways for 30 s
			tr.send(request{node: distantClient, path: "/first"})
		}
		isFailing.Store(false)
		tr.pass(15 * time.Second) // without requests, whose rate would count as capacity
		for range 10 {
			if x := tr.send(request{node: distantClient, path: "/first"}); x.status != http.StatusOK {
				tr.broken("failover", x, "the only endpoint has recovered")
			}
		}
	})
}
