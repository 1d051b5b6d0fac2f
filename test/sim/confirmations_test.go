package sim

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Disks fail and nodes crash while changes wait for them. All nodes crash as soon as the last wait has returned.
//
//test:seeds
func TestAConfirmedChangeSurvivesACrash(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3 + r.IntN(2), intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(100))*time.Millisecond)
			data := &userData{values: map[string]string{}}
			for range 3 {
				data.changeEverywhere(w.oneUp(r), r) // a node would set its table aside after a second crash with it
				confirmed := w.waitDuringFaults(data.draw(r), r)
				w.checkAloneAfterCrash(confirmed)
				w.heal(r)
				if !w.within(20*time.Second, "all see all", w.allSeeAll) ||
					!w.within(20*time.Second, "all have the changes", data.isAt(w.machines...)) {
					return
				}
			}
		})
	}
}

// waitDuringFaults makes the changes at one node, and returns the values that each machine has confirmed.
func (w *world) waitDuringFaults(changes []userChange, r *rand.Rand) map[*machine]map[string]string {
	confirmed := map[*machine]map[string]string{}
	for _, m := range w.machines {
		confirmed[m] = map[string]string{}
	}
	writer := w.oneUp(r)
	for _, c := range changes {
		w.disturbPeerOf(writer, r)
		healthy := slices.DeleteFunc(w.up(), func(m *machine) bool { return m.diskFails })
		options := api.WaitOptions{Wait: []string{"all", "region", "2"}[r.IntN(3)], Timeout: 4 * time.Second}
		var result api.Confirmations
		var wait sync.WaitGroup
		wait.Go(func() { result = writer.submit(c, options) })
		time.Sleep(time.Duration(r.IntN(1<<r.IntN(9))) * time.Millisecond)
		disturbed := w.disturbPeerOf(writer, r)
		wait.Wait()

		if result.Held+len(result.Late) != len(w.machines) {
			w.log.fail("the wait does not count each of the %d nodes once: %+v", len(w.machines), result)
		}
		for _, m := range w.machines {
			if !slices.Contains(result.Late, m.name) {
				maps.Copy(confirmed[m], c.values)
			} else if !result.Done() && m != disturbed && slices.Contains(healthy, m) {
				w.log.fail("%s has no fault, but has not confirmed %v", m.name, c.values)
			}
		}
	}
	return confirmed
}

// disturbPeerOf may crash another node than the writer, or break or repair its disk. It returns that machine, or nil.
func (w *world) disturbPeerOf(writer *machine, r *rand.Rand) *machine {
	m := w.oneUp(r)
	switch {
	case m == writer || r.IntN(2) == 0:
		return nil
	case r.IntN(5) == 0:
		m.kill(r)
	case m.diskFails:
		m.mendDisk()
	default:
		m.loseDisk()
	}
	return m
}

// checkAloneAfterCrash crashes all nodes, and checks what each node has while it reaches no other node.
func (w *world) checkAloneAfterCrash(confirmed map[*machine]map[string]string) {
	for _, m := range w.up() {
		m.crash()
	}
	for _, m := range w.machines {
		w.isolate(m)
		m.start()
		w.applyCuts()
	}
	for _, m := range w.machines {
		w.within(20*time.Second, m.name+" is ready", m.isReady)
		got, err := m.userValues()
		if err == nil {
			err = compareValues(got, confirmed[m])
		}
		if err != nil {
			w.log.fail("%s has lost a change that it had confirmed: %v", m.name, err)
		}
	}
}

// The waits begin before or after the mesh has noticed the crash. A wait with a timeout lasts for that whole time.
//
//test:seeds
func TestAWaitGivesUpOnAFailedNodeAndNamesIt(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3 + r.IntN(2), intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			dead := w.oneUp(r)
			dead.kill(r)
			writer := w.oneUp(r)
			data := &userData{values: map[string]string{}}
			var waits sync.WaitGroup
			for _, c := range data.draw(r) {
				var timeout time.Duration
				if r.IntN(4) == 0 {
					timeout = 20 * time.Second
				}
				waits.Go(func() { writer.checkWaitFor(dead, c, timeout) })
				time.Sleep(pause(r))
			}
			waits.Wait()
		})
	}
}

// checkWaitFor makes a change that waits for all nodes, and checks when and how the wait gives up on the dead node.
func (m *machine) checkWaitFor(dead *machine, c userChange, timeout time.Duration) {
	const grace = 5 * time.Second
	const check = 3 * time.Second // before it changes routes, a node asks the others whether they can serve them
	w := m.world
	began := time.Now()
	result := m.submit(c, api.WaitOptions{Wait: "all", Timeout: timeout})
	took := time.Since(began)
	nodes := len(w.machines)
	if result.Wanted != nodes || result.Held != nodes-1 || !slices.Equal(result.Late, []string{dead.name}) {
		w.log.fail("the wait for %v has the result %+v, want only %s to be late", c.values, result, dead.name)
	}
	want := timeout
	for _, member := range m.process.node.Status().Members {
		if member.Name == dead.name && timeout == 0 {
			want = max(0, member.FailedAt.Add(grace).Sub(began))
		}
	}
	latest := max(want, check+timeout) + time.Second
	if took < want || took > latest {
		w.log.fail("the wait for %v took %v, want %v to %v", c.values, took, want, latest)
	}
}
