package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

const (
	firstRequest = "no false rejection: wait 0"
	staysUsedUp  = "no excess: wait 0"

	// recordTime is how long the use of a long quota may be known only to the node that keeps the count.
	recordTime = 10*time.Second + settlingTime
)

// usedUpRule checks that a daily quota with `wait: 0` stays used up, also at a node that has restarted or has
// forgotten the key. A new user begins about every five seconds, and uses up the quota with the first request.
func usedUpRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	addLimit(&spec, routetable.Limit{Name: "used-up", Rate: per(1, 24*time.Hour), Key: []string{"header:x-user"}, Wait: "0"}, "")
	users := 0
	beginUser := func(r *rand.Rand) {
		users++
		header := "X-User: " + strconv.Itoa(users)
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		tr.clients.Go(func() { keepTrying(tr, own, header) })
	}
	return rule{objects: spec, start: func() { tr.repeat(r, 5*time.Second, beginUser) }}
}

// keepTrying sends the first request of a user, and then three more requests after long pauses.
func keepTrying(tr *traffic, r *rand.Rand, user string) {
	send := func() *exchange {
		node, ok := tr.servingNode(r)
		if !ok {
			return &exchange{}
		}
		return tr.send(request{node: node, path: "/used-up", headers: []string{user}})
	}
	first := send()
	if tr.judges(firstRequest, first.began, when(first.status == 0, notServing)) && first.status == http.StatusTooManyRequests {
		tr.broken(firstRequest, first, "it is the user's first request")
	}
	if first.status != http.StatusOK {
		return
	}
	keepsCounts := func(t *truth) bool { return t.isHealthy() && slices.Contains(t.nodes, nodeServing) }
	for i := 0; i < 3 && tr.wait(recordTime+time.Duration(r.Int64N(int64(45*time.Second)))); i++ {
		x := send()
		from := first.began.Add(-recoveryTime)
		keepsRecord := func(t *truth) bool { return t.nodes[x.node] == nodeServing }
		hasRecord := tr.model.always(from, first.ended.Add(recordTime), keepsCounts) && tr.model.always(first.began, x.ended, keepsRecord)
		mayLackCount := !hasRecord && !tr.model.always(from, x.ended, keepsCounts)
		if tr.judges(staysUsedUp, x.began, when(x.status == 0, notServing), when(mayLackCount, "a fault may have lost the count")) && x.status == http.StatusOK {
			tr.broken(staysUsedUp, x, "the user has used up the quota %v earlier", x.began.Sub(first.ended).Round(time.Second))
		}
	}
}
