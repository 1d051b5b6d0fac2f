package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// movedServices is the number of services between which the route /moved changes.
const movedServices = 3

func movedIP(service int) string { return fmt.Sprint("10.2.1.", service+1) }

// A placement is one version of the route /moved and its upstream.
type placement struct {
	name, service, region int
	checked               bool
}

// movesRule checks two promises while an operator renames, moves and replaces a route's upstream:
//
//   - "moves": in a healthy mesh, no request fails while the edit spreads.
//   - "admission": a request reaches only the endpoints of the table that has admitted it, even during faults.
func movesRule(tr *traffic, r *rand.Rand) rule {
	return rule{start: func() {
		for i := range movedServices {
			tr.addReliableService(new(routetable.Spec), "moved", movedIP(i))(func(w http.ResponseWriter, req *http.Request) {
				w.Header().Set("X-Admitted-For", req.Header.Get("X-Admitted-For"))
				w.Header().Set("X-Server", movedIP(i))
			})
		}
		at := placement{checked: r.IntN(2) == 0}
		tr.place(0, at)
		firstServed := time.Now().Add(spreadTime)
		tr.repeat(r, 3*time.Second, func(r *rand.Rand) {
			if !tr.wasQuiet(time.Now(), time.Now()) {
				return
			}
			at = at.next(r, len(tr.shape.regions))
			for range 20 { // the edit spreads for only some hundred milliseconds
				tr.askMoved(r, time.Duration(r.Int64N(int64(400*time.Millisecond))), firstServed)
			}
			time.Sleep(100 * time.Millisecond)
			tr.place(r.IntN(len(tr.shape.nodes)), at)
			tr.wait(time.Second)
		})
		tr.repeat(r, time.Second, func(r *rand.Rand) { tr.askMoved(r, 0, firstServed) })
	}}
}

// next changes the upstream's name, its service, its region, or several of these.
func (p placement) next(r *rand.Rand, regions int) placement {
	changes := 1 + r.IntN(7)
	if changes&1 != 0 {
		p.name++
	}
	if changes&2 != 0 {
		p.service = (p.service + 1) % movedServices
	}
	if changes&4 != 0 {
		p.region = (p.region + 1) % regions
	}
	return p
}

// place applies a placement at a node, and deletes the previous upstream. The route marks each request with the service
// for which it was admitted, as authentication would.
func (tr *traffic) place(node int, p placement) {
	u := routetable.Upstream{
		Name:      fmt.Sprint("moved-", p.name),
		Endpoints: []routetable.Endpoint{{URL: "http://" + movedIP(p.service) + ":80", Region: tr.shape.regions[p.region]}},
	}
	if p.checked {
		u.HealthCheck = &routetable.HealthCheck{Path: "/healthz"}
	}
	route := routetable.Route{
		Name: "moved", Upstream: u.Name, Match: []routetable.Match{{Path: "/moved"}},
		RequestHeaders: &routetable.HeaderOps{Set: map[string]string{"x-admitted-for": movedIP(p.service)}},
	}
	doc, err := json.Marshal(routetable.Spec{Upstreams: []routetable.Upstream{u}, Routes: []routetable.Route{route}})
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_, err = tr.adminClient(node).Apply(ctx, doc, api.ApplyOptions{Source: "moves"})
	}
	tr.log.logf("n%d places the upstream of /moved: %+v (error: %v)", node+1, p, err)
}

// askMoved sends a request to a serving node after a delay, and judges the response.
func (tr *traffic) askMoved(r *rand.Rand, delay time.Duration, firstServed time.Time) {
	node, ok := tr.servingNode(r)
	if !ok {
		return
	}
	method := []string{http.MethodGet, http.MethodPost}[r.IntN(2)]
	tr.clients.Go(func() {
		if !tr.wait(delay) {
			return
		}
		x := tr.send(request{node: node, method: method, path: "/moved", timeout: 4 * time.Second})
		admitted := x.header.Get("X-Admitted-For")
		if x.status == http.StatusOK && tr.judges("admission", x.began) && admitted != x.header.Get("X-Server") {
			tr.broken("admission", x, "it was admitted for %s", admitted)
		}
		if x.began.After(firstServed) && tr.judges("moves", x.began, when(!tr.wasQuiet(x.began, x.ended), notCalm)) && x.status != http.StatusOK {
			tr.broken("moves", x, "each version of the route has a healthy endpoint")
		}
	})
}

// wasQuiet reports whether all nodes served in a healthy mesh that had recovered from earlier faults.
func (tr *traffic) wasQuiet(from, to time.Time) bool {
	return tr.model.always(from.Add(-recovery), to, func(t *truth) bool {
		return t.isHealthy() && !slices.ContainsFunc(t.nodes, func(state nodeState) bool { return state != nodeServing })
	})
}

func TestEditsOfAnUpstreamFailNoForwardedRequestAndMisleadNone(t *testing.T) {
	skipIfShort(t)
	for seed, largeMesh := range []int{64, 2} {
		withTraffic(t, uint64(seed), distantRegions(largeMesh), func(tr *traffic) {
			tr.pass(warmUp)
			tr.model.begin()
			movesRule(tr, generator(uint64(seed), "moves")).start()
			tr.pass(time.Minute)
			close(tr.done)
			tr.clients.Wait()
		})
	}
}
