package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// Of 66 nodes 65 are left when one is killed, so the mesh stays large.
func TestFunctionsAreInTime(t *testing.T) {
	if !full() {
		t.Skip("takes two minutes of all cores; MESHGW_FULL=1 runs it")
	}
	for _, tt := range []struct {
		size, times int
		task        time.Duration
	}{
		{3, 20, 20 * time.Millisecond},
		{66, 8, 200 * time.Millisecond}, // with 20 ms these processes need more than two cores; package quota simulates that
	} {
		size := tt.size
		t.Run(fmt.Sprintf("nodes=%d", size), func(t *testing.T) {
			w, f := newWorld(t), newFunction(t)
			nodes := w.functionMesh(size, fmt.Sprintf(`
upstreams:
  - {name: thumbs, endpoints: [{url: "http://%s"}], health_check: {path: /healthz}, on_demand: {start: "%s/thumbs/up", wait: 30s}}
limits:
  - {name: few, concurrency: 10, wait: 30s}
routes:
  - {name: thumbs, match: [{path_prefix: /thumbs}], upstream: thumbs}
  - {name: few, match: [{path_prefix: /few}], upstream: thumbs, limits: [few]}
`, f.addr, f.scheduler))
			time.Sleep(meshSettled)

			caller := f.startsInTime("all well", nodes)
			f.queuesInTime(nodes, tt.times, tt.task)
			f.queuesInTime(nodes[:1], tt.times, tt.task)

			f.stop()
			time.Sleep(meshSettled)
			caller.kill()
			nodes = slices.DeleteFunc(nodes, func(p *process) bool { return p == caller })
			f.startsInTime("the node that should call is killed", nodes)

			f.stop()
			nodes = w.growTo(size, "spare", nodes)
			time.Sleep(meshSettled)
			took := f.killCaller(500, nodes)
			t.Logf("a node is killed during its call: the next one calls after %v", took.Round(time.Millisecond))
			if took > 4*time.Second {
				t.Error("want at most 4 s")
			}
		})
	}
}

// meshSettled is the time after which the last start is forgotten, and limits no longer allow for new members.
const meshSettled = 4 * time.Second

// startsInTime lets 500 clients ask for the function, which does not run. It returns the node that has started it.
func (f *function) startsInTime(when string, nodes []*process) *process {
	f.t.Helper()
	starts, calls := f.starts.Load(), callsOf(nodes)
	failures, last := crowd(500, 1, "/thumbs/a", nodes...)
	f.mu.Lock()
	late := last.Sub(f.upAt)
	f.mu.Unlock()
	starts = f.starts.Load() - starts
	again := time.Now()
	_, last = crowd(500, 1, "/thumbs/a", nodes...)
	running := last.Sub(again) // what the machine needs for so many processes and requests
	f.t.Logf("%s: %d calls, %d failed, the last response %v after the start; %v while it runs", when, starts, len(failures), late.Round(time.Millisecond), running.Round(time.Millisecond))
	most := 500 * time.Millisecond
	if len(nodes) > 3 { // so many processes fill two cores; a test of package dataplane asserts 0.5 s in virtual time
		most = max(most, running+200*time.Millisecond)
	}
	if starts != 1 || len(failures) > 0 || late > most {
		f.t.Errorf("want one call, no failure and at most %v; failed: %.500q", most, failures)
	}
	return f.callerSince(calls, nodes)
}

// queuesInTime lets 60 clients share the 10 slots of a limit. Each asks so many times for a task.
func (f *function) queuesInTime(nodes []*process, times int, task time.Duration) {
	f.t.Helper()
	const clients, slots = 60, 10
	f.most.Store(0)
	began := time.Now()
	failures, last := crowd(clients, times, "/few/a?"+task.String(), nodes...)
	rate := float64(clients*times) * task.Seconds() / slots / last.Sub(began).Seconds()
	f.t.Logf("%d clients at %d nodes: %d at once, %d failed, %.0f %% of the possible rate", clients, min(clients, len(nodes)), f.most.Load(), len(failures), 100*rate)
	if f.most.Load() > slots || len(failures) > 0 || rate < 0.8 {
		f.t.Errorf("want at most %d at once, no failure and 80 %%; failed: %.500q", slots, failures)
	}
}
