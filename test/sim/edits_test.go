package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// editsRule checks a concurrency limit that an operator edits while a greedy tenant and a quiet tenant use it.
func editsRule(tr *traffic, r *rand.Rand) rule {
	l := &editedLimit{tr: tr, least: 5 + r.IntN(16)}
	first := l.draw(r)
	l.greedy = &slotHolder{tr: tr, path: "/edited", promise: "no excess: edited slots", versions: tr.newLimitVersions(first.Concurrency)}
	var spec routetable.Spec
	serve := tr.addReliableService(&spec, "edited", "10.2.0.40")
	addLimit(&spec, first, "edited")
	return rule{
		objects: spec,
		events:  []event{{weight: 3, orderly: true, do: l.edit}},
		start: func() {
			serve(l.greedy.serve)
			l.startGreedyTenant(r)
			tr.useSlots(r, "no false rejection: edited slots", "/edited", l.least*4/5, l.greedy.versions)
		},
	}
}

// editedLimit is a concurrency limit that an operator edits.
type editedLimit struct {
	tr     *traffic
	least  int // no edit lowers the limit below this number
	greedy *slotHolder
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
	next := l.draw(r)
	err := l.greedy.versions.apply(m, next, next.Concurrency)
	l.tr.log.logf("%s changes a limit to %d slots, wait %s, when_isolated %s (error: %v)",
		m.name, next.Concurrency, next.Wait, next.WhenIsolated, err)
	time.Sleep(time.Duration(r.Int64N(int64(300 * time.Millisecond))))
	for range 2 * len(l.tr.shape.nodes) {
		if node, ok := l.tr.servingNode(r); ok {
			l.askForSlot(r, node)
		}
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
	l.greedy.ask(node, time.Duration(r.Int64N(int64(2*meanHold))))
}
