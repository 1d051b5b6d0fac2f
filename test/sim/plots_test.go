package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// An event is a step that a scenario can draw.
type event struct {
	weight  int
	orderly bool // it is no fault, so it also happens in the scenarios that have no faults
	do      func(*rand.Rand)
}

// aftermath is how long a scenario goes on after its last repair.
const aftermath = 2 * time.Minute

// runEvents runs the scenario's plot. Consecutive seeds take the plots in turn, so that four seeds have them all.
func (tr *traffic) runEvents(events []event) {
	r := generator(tr.scenario.seed, "events")
	orderly := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return !e.orderly })
	switch tr.scenario.seed % 4 {
	case 0:
		tr.drawEvents(r, orderly, 4+r.IntN(4))
		tr.pass(20 * time.Second)
	case 1:
		tr.drawEvents(r, events, 4+r.IntN(4))
		tr.pass(20 * time.Second)
	case 2:
		tr.drawEvents(r, orderly, r.IntN(3))
		faults := tr.lastingFaults()
		tr.playLastingFault(r, faults[r.IntN(len(faults))])
	case 3:
		tr.drawEvents(r, orderly, r.IntN(3))
		tr.playLastingFault(r, tr.loseMachine)
	}
	if len(tr.model.outagesDuring(time.Time{}, time.Now())) > 0 && !tr.failed() {
		tr.repairAll()
		tr.pass(aftermath)
	}
}

// drawEvents runs some random events, with a pause after each.
func (tr *traffic) drawEvents(r *rand.Rand, events []event, count int) {
	var lots []event
	for _, e := range events {
		lots = append(lots, slices.Repeat([]event{e}, e.weight)...)
	}
	pauses := []time.Duration{time.Second, 8 * time.Second, 15 * time.Second, 30 * time.Second}
	for i := 0; i < count && !tr.failed(); i++ {
		lots[r.IntN(len(lots))].do(rand.New(rand.NewPCG(r.Uint64(), 0)))
		longest := pauses[r.IntN(len(pauses))]
		tr.pass(longest/2 + time.Duration(r.Int64N(int64(longest/2))))
	}
}

// playLastingFault lets a single fault last for more than two minutes.
func (tr *traffic) playLastingFault(r *rand.Rand, fault func(*rand.Rand)) {
	tr.pass(2 * changeTime) // the table of bounds covers one event at a time
	if tr.failed() {
		return
	}
	end := time.Now().Add(2*time.Minute + time.Duration(r.Int64N(int64(30*time.Second))))
	fault(r)
	if !tr.model.now().isHealthy() { // a region may have had no node left to crash
		tr.watchGossip(end)
	}
	tr.pass(time.Until(end))
}

// watchGossip waits until the larger sides have marked all lost nodes as failed, which begins the fault's first minute.
func (tr *traffic) watchGossip(deadline time.Time) {
	now := tr.model.now()
	seesLostNode := func(m *machine) bool {
		alive := 0
		for _, member := range m.process.node.Mesh().Members {
			if member.Status == api.MemberAlive {
				alive++
			}
		}
		return now.isOnLargerSide(m.index) && alive > len(now.sideOf(m.index))
	}
	for time.Now().Before(deadline) && !tr.failed() {
		if !slices.ContainsFunc(tr.up(), seesLostNode) {
			tr.log.logf("the first minute begins")
			tr.model.noticeOutage()
			return
		}
		time.Sleep(time.Second)
	}
}

// pass lets time pass, unless a rule is broken.
func (tr *traffic) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && !tr.failed(); {
		time.Sleep(min(time.Second, time.Until(end)))
	}
}
