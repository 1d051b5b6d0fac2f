package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// editsRule checks a concurrency limit that an operator edits while a greedy tenant and a quiet tenant use it.
func editsRule(tr *traffic, r *rand.Rand) rule {
	l := &editedLimit{tr: tr, least: 5 + r.IntN(16)}
	first := l.draw(r)
	l.changes = []quotaChange{{amount: first.Concurrency}}
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "edited", "10.2.0.40")
	addLimit(&spec, first, "edited")
	return rule{
		objects: spec,
		events:  []event{{weight: 3, orderly: true, do: l.edit}},
		start: func() {
			serve(l.serve)
			l.startGreedyTenant(r)
			tr.useSlots(r, "/edited", l.least*4/5)
		},
	}
}

// editedLimit is a concurrency limit with the history of its edits.
type editedLimit struct {
	tr    *traffic
	least int // no edit lowers the limit below this number

	mu      sync.Mutex // guards the rest
	changes []quotaChange
	open    []*heldRequest // of the greedy tenant
}

// draw returns a version of the limit, often of the same size as before. The size, the queue and when_isolated all
// change the standing shares.
func (l *editedLimit) draw(r *rand.Rand) routetable.Limit {
	return routetable.Limit{
		Name:         "edited",
		Key:          []string{"header:x-user"},
		Concurrency:  l.least * min(3, 1+r.IntN(6)),
		Wait:         []string{"auto", "auto", "2s"}[r.IntN(3)],
		WhenIsolated: []string{"0", "0.5", "1"}[r.IntN(3)],
	}
}

// edit applies another version of the limit. While it spreads, the greedy tenant tries all nodes.
func (l *editedLimit) edit(r *rand.Rand) {
	m := l.tr.oneIn(r, nodeServing)
	if m == nil {
		return
	}
	l.applyAt(m, l.draw(r))
	time.Sleep(time.Duration(r.Int64N(int64(300 * time.Millisecond))))
	for range 2 * len(l.tr.shape.nodes) {
		if node, ok := l.tr.servingNode(r); ok {
			l.askForSlot(r, node)
		}
	}
}

func (l *editedLimit) applyAt(m *machine, next routetable.Limit) {
	l.mu.Lock()
	l.changes = append(l.changes, quotaChange{next.Concurrency, time.Now()})
	l.mu.Unlock()
	err := l.tr.applyAt(m, &routetable.Spec{Limits: []routetable.Limit{next}}, api.ApplyOptions{})
	l.tr.log.logf("%s changes a limit to %d slots, wait %s, when_isolated %s (error: %v)",
		m.name, next.Concurrency, next.Wait, next.WhenIsolated, err)
	if err != nil { // a running rollout refuses other changes
		l.mu.Lock()
		defer l.mu.Unlock()
		l.changes = l.changes[:len(l.changes)-1]
	}
}

// meanHold is how long the greedy tenant's requests last on average.
const meanHold = 8 * time.Second

// startGreedyTenant starts a client that fills the limit, and keeps asking for more slots than its largest version has.
// In half of the scenarios it stays at one node, so that the other nodes have no lease.
func (l *editedLimit) startGreedyTenant(r *rand.Rand) {
	for range 3 * l.least {
		l.askForSlot(r, 0)
	}
	nodes := spread{r.Uint64()}
	staysAtOneNode := r.IntN(2) == 0
	l.tr.repeat(r, meanHold/time.Duration(4*l.least), func(r *rand.Rand) {
		node, ok := nodes.node(l.tr, r)
		if staysAtOneNode {
			node = slices.Index(l.tr.model.now().nodes, nodeServing)
		}
		if ok && node >= 0 {
			l.askForSlot(r, node)
		}
	})
}

func (l *editedLimit) askForSlot(r *rand.Rand, node int) {
	if !l.hadNoFault() {
		return
	}
	hold := time.Duration(r.Int64N(int64(2 * meanHold)))
	headers := []string{"X-User: greedy", fmt.Sprint("X-Node: ", node), fmt.Sprint("X-Hold: ", hold)}
	l.tr.clients.Go(func() { l.tr.send(request{node: node, path: "/edited", headers: headers}) })
}

// hadNoFault reports whether all events so far were orderly. After a fault, the nodes may have different versions of the limit.
func (l *editedLimit) hadNoFault() bool {
	return l.tr.model.always(time.Time{}, time.Now(), (*truth).isHealthy)
}

// serve is the service. It holds each request for as long as the request says.
func (l *editedLimit) serve(_ http.ResponseWriter, req *http.Request) {
	if req.Header.Get("X-User") == "greedy" {
		node, _ := strconv.Atoi(req.Header.Get("X-Node"))
		held := &heldRequest{path: req.URL.Path, node: node, since: time.Now()}
		l.judge(held)
		defer l.forget(held)
	}
	hold, _ := time.ParseDuration(req.Header.Get("X-Hold"))
	select {
	case <-req.Context().Done():
	case <-l.tr.done:
	case <-time.After(hold):
	}
}

func (l *editedLimit) forget(held *heldRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = slices.DeleteFunc(l.open, func(h *heldRequest) bool { return h == held })
}

// judge checks, for each edit, that the requests admitted since then fit into the largest limit since then. Earlier
// requests may finish, even if the edit has lowered the limit.
func (l *editedLimit) judge(held *heldRequest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = append(l.open, held)
	most := 0
	for _, change := range slices.Backward(l.changes) {
		most = max(most, change.amount)
		count := 0
		for _, h := range l.open {
			if h.since.After(change.at.Add(spreadTime)) {
				count++
			}
		}
		if count > most && l.hadNoFault() {
			l.tr.broken(noExcess, held, "%d requests are in progress that were admitted under a limit of at most %d", count, most)
		}
	}
}
