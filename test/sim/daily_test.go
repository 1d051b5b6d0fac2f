package sim

import (
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

const (
	dailyExcess    = "no excess: daily quota"
	dailyRejection = "no false rejection: daily quota"
)

// dailyRule checks a limit per day that an operator changes. A new user begins every ten seconds, and the earlier users
// keep trying.
func dailyRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	q := &dailyQuota{tr: tr, versions: tr.newLimitVersions(20), users: map[int]*dailyUser{}}
	addLimit(&spec, dailyLimit(20), "")
	return rule{objects: spec, events: []event{{weight: 3, orderly: true, do: q.change}}, start: func() { q.start(r) }}
}

type dailyQuota struct {
	tr       *traffic
	versions *limitVersions

	mu    sync.Mutex // guards users
	users map[int]*dailyUser
}

type dailyUser struct {
	began    time.Time
	admitted []*exchange
	charged  int // the requests that were not rejected, including those in progress
}

func dailyLimit(size int) routetable.Limit {
	return routetable.Limit{Name: "daily", Rate: per(size, 24*time.Hour), Key: []string{"header:x-user"}}
}

func (q *dailyQuota) change(r *rand.Rand) {
	if m := q.tr.oneIn(r, nodeServing); m != nil {
		size := 5 + r.IntN(40)
		err := q.versions.apply(m, dailyLimit(size), size)
		q.tr.log.logf("%s changes the daily quota to %d (error: %v)", m.name, size, err)
	}
}

func (q *dailyQuota) start(r *rand.Rand) {
	began := time.Now()
	q.tr.repeat(r, 150*time.Millisecond, func(r *rand.Rand) {
		id := int(time.Since(began) / (10 * time.Second))
		if r.IntN(2) == 0 {
			id = r.IntN(id + 1)
		}
		if node, ok := q.tr.servingNode(r); ok {
			q.tr.clients.Go(func() { q.send(node, id) })
		}
	})
}

func (q *dailyQuota) send(node, id int) {
	q.mu.Lock()
	if q.users[id] == nil {
		q.users[id] = &dailyUser{began: time.Now()}
	}
	user := q.users[id]
	user.charged++
	q.mu.Unlock()
	x := q.tr.send(request{node: node, path: "/daily", headers: []string{"X-User: " + strconv.Itoa(id)}})
	q.mu.Lock()
	defer q.mu.Unlock()
	q.judgeModestUse(user, x)
	switch x.status {
	case http.StatusOK:
		user.admitted = append(user.admitted, x)
	case http.StatusTooManyRequests:
		user.charged--
	}
	q.judgeGreedyUse(user, x)
}

// judgeModestUse checks that a request is admitted if it is within 80 % of the quota. q.mu is locked.
func (q *dailyQuota) judgeModestUse(user *dailyUser, x *exchange) {
	size, _ := q.versions.since(x.began)
	if user.charged > size*4/5 {
		return
	}
	if q.tr.judges(dailyRejection, x.began, q.tr.modestExcuse(x, 0), q.versions.excuse(x)) && x.status == http.StatusTooManyRequests {
		q.tr.broken(dailyRejection, x, "it is at most the user's request number %d, and the quota is %d", user.charged, size)
	}
}

// judgeGreedyUse checks all that a user has got. q.mu is locked.
func (q *dailyQuota) judgeGreedyUse(user *dailyUser, x *exchange) {
	bound := q.tr.greedyBound(x.node, user.began, x.ended)
	if !q.tr.judges(dailyExcess, x.began, bound.excuse) || x.status != http.StatusOK {
		return
	}
	_, size := q.versions.since(x.began)
	if len(bound.events) > 0 {
		_, size = q.versions.since(user.began) // a node that can't ask the home does not know that a lowered quota is used up
	}
	count := 0
	for _, earlier := range user.admitted {
		if bound.counts(earlier.node, earlier.ended) && !bound.mayBeUnreported(earlier.began, earlier.ended) {
			count++
		}
	}
	if most := float64(size) + bound.excess(float64(size), 1) + q.tr.advance(0, float64(size)); float64(count) > most {
		q.tr.broken(dailyExcess, x, "it is the user's request number %d, and a quota of %d allows %.0f", count, size, most)
	}
}
