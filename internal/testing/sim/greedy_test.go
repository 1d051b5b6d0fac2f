package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

const noExcess = `"no excess"`

// greedyRule checks that tenants who ask for more than their limits get no more than docs/limits.md allows.
func greedyRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "greedy", "10.2.0.2")
	fast := &greedyBucket{tr: tr, path: "/greedy-rate", rate: 2, burst: 5 + r.IntN(10)}
	slow := &greedyBucket{tr: tr, path: "/greedy-slow", rate: 0.2, burst: 6 + r.IntN(6)}
	pool := &connectionPool{tr: tr, limit: 8 + r.IntN(33), rejectedAt: map[int]time.Time{}}
	daily := &dailyQuota{tr: tr, limits: []quotaChange{{amount: 20}}, used: map[string]int{}}
	addLimit(&spec, routetable.Limit{Name: "greedy-rate", Rate: per(2, time.Second), Burst: new(int64(fast.burst))}, "")
	addLimit(&spec, routetable.Limit{Name: "greedy-slow", Rate: per(12, time.Minute), Burst: new(int64(slow.burst))}, "")
	addLimit(&spec, routetable.Limit{Name: "greedy-slots", Concurrency: pool.limit}, "greedy")
	addLimit(&spec, dailyLimit(20), "")
	return rule{
		objects: spec,
		events:  []event{{weight: 3, orderly: true, do: daily.change}},
		start: func() {
			serve(pool.serve)
			fast.start(r, 250*time.Millisecond)
			slow.start(r, time.Second)
			pool.start(r)
			daily.start(r)
		},
	}
}

// greedyBucket is a tenant that asks for much more than its rate limit.
type greedyBucket struct {
	tr    *traffic
	path  string
	rate  float64
	burst int

	mu       sync.Mutex // guards admitted
	admitted []*exchange
}

func (g *greedyBucket) start(r *rand.Rand, pause time.Duration) {
	nodes := spread{r.Uint64()}
	g.tr.repeat(r, pause, func(r *rand.Rand) {
		if node, ok := nodes.node(g.tr, r); ok {
			g.tr.clients.Go(func() { g.judge(g.tr.send(request{node: node, path: g.path})) })
		}
	})
}

// judge checks the periods of 10 to 30 s that end with an admitted request.
func (g *greedyBucket) judge(x *exchange) {
	if x.status != http.StatusOK {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.admitted = append(g.admitted, x)
	for _, period := range []time.Duration{10 * time.Second, 20 * time.Second, 30 * time.Second} {
		from := x.ended.Add(-period)
		count := 0
		for _, earlier := range g.admitted {
			if !earlier.began.Before(from) {
				count++
			}
		}
		limit := float64(g.burst) + g.rate*period.Seconds()
		most := 1.1 * limit
		if float64(count) > most && g.tr.answersMayBeLate(from, x.ended) {
			most = max(most, limit+float64(g.nodesThatWaited(from)))
		}
		if float64(count) > most && g.tr.model.always(from, x.ended, (*truth).hasProcess) {
			g.tr.broken(noExcess, x, "%d requests were admitted in %v, and the limit allows %.1f: %s", count, period, most, g.history(from))
		}
	}
}

// hasProcess reports whether any node runs. Otherwise the counts of limits per second or per minute are gone, because
// they are not saved.
func (t *truth) hasProcess() bool {
	return slices.ContainsFunc(t.nodes, func(s nodeState) bool { return s != nodeCrashed && s != nodeStopped })
}

// history lists the requests that have been admitted since a time. g.mu is locked.
func (g *greedyBucket) history(since time.Time) string {
	var all []string
	for _, x := range g.admitted {
		if !x.began.Before(since) {
			all = append(all, fmt.Sprintf("n%d at %.1fs", x.node+1, x.began.Sub(since).Seconds()))
		}
	}
	return strings.Join(all, ", ")
}

// shortestWait is the least time after which a node takes an answer for late.
const shortestWait = 25 * time.Millisecond

// nodesThatWaited returns at how many nodes a request has been admitted after a wait, since a time. Each of them may
// have admitted one request without an answer. g.mu is locked.
func (g *greedyBucket) nodesThatWaited(since time.Time) int {
	nodes := map[int]bool{}
	for _, x := range g.admitted {
		if !x.began.Before(since) && x.took() >= shortestWait {
			nodes[x.node] = true
		}
	}
	return len(nodes)
}

// connectionPool is a tenant that keeps its requests open, as a pool of database connections does. It fills its
// concurrency limit at one node, and then keeps asking all nodes for more.
type connectionPool struct {
	tr    *traffic
	limit int

	mu         sync.Mutex // guards the rest
	open       []*heldRequest
	rejectedAt map[int]time.Time // by node: when it last rejected a request
	mayGuess   bool              // a request has ended, or a node has not known that the limit is full
}

// A heldRequest is a request that the service has received and not answered.
type heldRequest struct {
	path  string
	node  int
	since time.Time
}

func (h *heldRequest) String() string {
	return fmt.Sprintf("GET %s at n%d was admitted", h.path, h.node+1)
}

func (p *connectionPool) start(r *rand.Rand) {
	first, _ := p.tr.servingNode(r)
	for range p.limit {
		p.connect(first)
	}
	p.tr.repeat(r, 400*time.Millisecond, func(r *rand.Rand) {
		if node, ok := p.tr.servingNode(r); ok {
			p.connect(node)
		}
	})
	p.tr.onStart = append(p.tr.onStart, p.reconnect)
}

// reconnect connects to a node that is not ready yet, as a client without a load balancer does.
func (p *connectionPool) reconnect(node int) {
	p.tr.clients.Go(func() {
		for pause := time.Millisecond; pause < time.Second && p.tr.wait(pause); pause *= 3 {
			p.connect(node)
		}
	})
}

func (p *connectionPool) connect(node int) {
	r := request{node: node, path: "/greedy-slots", headers: []string{"X-Node: " + strconv.Itoa(node)}, timeout: time.Hour}
	p.tr.goroutines.Go(func() {
		if x := p.tr.send(r); x.status == http.StatusTooManyRequests {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.rejectedAt[node] = x.ended
		}
	})
}

// knowsLimitIsFull reports whether a node has rejected a request so recently that it still remembers the key. A
// node that has just started also rejects requests while it asks the other nodes, which shows nothing.
func (p *connectionPool) knowsLimitIsFull(node int) bool {
	at := p.rejectedAt[node]
	hasStarted := func(t *truth) bool { return t.nodes[node] != nodeStarting }
	return time.Since(at) < 25*time.Second && p.tr.model.always(at.Add(-joinTime), time.Now(), hasStarted)
}

// serve is the service. It holds each request until its node or the scenario ends.
func (p *connectionPool) serve(_ http.ResponseWriter, req *http.Request) {
	node, _ := strconv.Atoi(req.Header.Get("X-Node"))
	held := &heldRequest{path: req.URL.Path, node: node, since: time.Now()}
	p.judge(held)
	select {
	case <-req.Context().Done():
	case <-p.tr.done:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forget(func(h *heldRequest) bool { return h == held })
}

func (p *connectionPool) forget(ended func(*heldRequest) bool) {
	before := len(p.open)
	p.open = slices.DeleteFunc(p.open, ended)
	p.mayGuess = p.mayGuess || len(p.open) < before
}

func (p *connectionPool) judge(held *heldRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forget(func(h *heldRequest) bool {
		return !p.tr.model.always(h.since, held.since, func(t *truth) bool { return t.nodes[h.node] != nodeCrashed })
	})
	p.open = append(p.open, held)
	most := p.limit
	p.mayGuess = p.mayGuess || len(p.open) > p.limit && !p.knowsLimitIsFull(held.node)
	if p.mayGuess && p.tr.answersMayBeLate(held.since.Add(-time.Second), held.since) {
		most += max(p.limit/10, len(p.tr.shape.nodes)-1) // each node without an answer may take at least one slot
	}
	most += p.unannounced(held.node)
	if p.tr.hasRestartedAlone(held.node) {
		most = max(most, p.limit+p.limit/len(p.tr.shape.nodes))
	}
	if len(p.open) > most {
		p.tr.broken(noExcess, held, "%d requests are in progress, and a limit of %d allows %d", len(p.open), p.limit, most)
	}
}

// announceTime is how long a node may take to tell the other nodes that it uses another slot.
const announceTime = 2 * time.Second

// toldNodes is how many nodes get the count of a node's slots: the node that keeps the count, and its six successors.
const toldNodes = 7

// unannounced returns how many of the open requests a node can't know of, although they got their slots from the
// undivided limit. They began just before their node was cut off from that node's side, or while a third node still
// reached both. In a large mesh, a small side may also have none of the nodes that were told.
// The result is at most the side's share of the limit. p.mu is locked.
func (p *connectionPool) unannounced(node int) (count int) {
	var side []int
	for other, state := range p.tr.model.now().nodes {
		if state != nodeStopped && p.tr.model.now().exchangeAnswers(node, other) {
			side = append(side, other)
		}
	}
	for _, h := range p.open {
		isCutOff := func(t *truth) bool {
			return !slices.ContainsFunc(side, func(other int) bool { return t.exchangeAnswers(h.node, other) })
		}
		isUndivided := func(t *truth) bool { return !isCutOff(t) || t.haveGoBetween(h.node, node) }
		told := h.since.Add(announceTime)
		wasNeverTold := told.Before(time.Now()) && p.tr.model.always(told, time.Now(), isCutOff)
		mayBeLeftOut := len(p.tr.shape.nodes)-len(side) >= toldNodes
		if (wasNeverTold || mayBeLeftOut) && p.tr.model.always(h.since, h.since, isUndivided) && !isUndivided(p.tr.model.now()) {
			count++
		}
	}
	return min(count, p.limit*len(side)/len(p.tr.shape.nodes))
}

// dailyQuota is a limit per day that an operator changes, and its users. A new user begins every ten seconds, and
// the earlier users keep trying.
type dailyQuota struct {
	tr *traffic

	mu     sync.Mutex // guards the rest
	limits []quotaChange
	used   map[string]int
}

// A quotaChange is the amount of a limit, and when it was applied.
type quotaChange struct {
	amount int
	at     time.Time
}

// spreadTime is how long a changed limit may take to reach all nodes of a healthy mesh.
const spreadTime = 3 * time.Second

func dailyLimit(amount int) routetable.Limit {
	return routetable.Limit{Name: "daily", Rate: per(amount, 24*time.Hour), Key: []string{"header:x-user"}}
}

func (q *dailyQuota) change(r *rand.Rand) {
	m := q.tr.oneIn(r, nodeServing)
	if m == nil {
		return
	}
	amount := 5 + r.IntN(40)
	q.mu.Lock()
	q.limits = append(q.limits, quotaChange{amount, time.Now()})
	q.mu.Unlock()
	err := q.tr.applyAt(m, &routetable.Spec{Limits: []routetable.Limit{dailyLimit(amount)}}, api.ApplyOptions{})
	q.tr.log.logf("%s changes the daily quota to %d (error: %v)", m.name, amount, err)
	if err != nil { // a running rollout refuses other changes
		q.mu.Lock()
		defer q.mu.Unlock()
		q.limits = q.limits[:len(q.limits)-1]
	}
}

func (q *dailyQuota) start(r *rand.Rand) {
	began := time.Now()
	q.tr.repeat(r, 300*time.Millisecond, func(r *rand.Rand) {
		user := int(time.Since(began) / (10 * time.Second))
		if r.IntN(2) == 0 {
			user = r.IntN(user + 1)
		}
		if node, ok := q.tr.servingNode(r); ok {
			header := "X-User: " + strconv.Itoa(user)
			q.judge(header, q.tr.send(request{node: node, path: "/daily", headers: []string{header}}))
		}
	})
}

// mostAhead returns how many requests the nodes may admit before the home answers. Each node admits one, if two or more
// nodes run and the quota has ten requests for each. q.mu is locked.
func (q *dailyQuota) mostAhead() (most int) {
	for _, l := range q.limits {
		most = max(most, min(l.amount/10, len(q.tr.shape.nodes)))
	}
	return most
}

func (q *dailyQuota) judge(user string, x *exchange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if x.status == http.StatusOK {
		q.used[user]++
	}
	if !q.tr.model.always(time.Time{}, x.ended, (*truth).isHealthy) {
		return // a crash may lose the last counts, and a node that is cut off may have an older limit
	}
	var amounts []int
	for i, l := range q.limits {
		if i == len(q.limits)-1 || q.limits[i+1].at.After(x.began.Add(-spreadTime)) {
			amounts = append(amounts, l.amount)
		}
	}
	switch used := q.used[user]; {
	case x.status == http.StatusOK && used > slices.Max(amounts)+q.mostAhead():
		q.tr.broken(noExcess, x, "it is the user's request number %d, and the quota is %v", used, amounts)
	case x.status == http.StatusTooManyRequests && used < slices.Min(amounts)*4/5 && q.tr.servedThroughout(x) && !q.tr.waitedForSlowMove(x):
		q.tr.broken(noFalseRejection, x, "the user has had %d requests, and the quota is %v", used, amounts)
	}
}
