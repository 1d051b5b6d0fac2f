package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/meshtest"
)

// world is a mesh with its network and disks. One goroutine runs the steps and owns it;
// the others use only fields with their own lock.
type world struct {
	t          *testing.T
	scenario   scenario
	dir        string
	keys       string
	log        *eventLog
	ledger     *ledger
	net        *meshtest.Network
	operator   *meshtest.Host
	machines   []*machine
	cuts       map[[2]int]bool // blocked directions, by the machines' indexes
	goroutines sync.WaitGroup  // all nodes ever started, and their watchers

	verdictsMu sync.Mutex // guards verdicts
	verdicts   verdicts

	certificate *settings.Certificate // of every node's HTTPS listener; nil if there is none
}

func newWorld(t *testing.T, dir string, s scenario) *world {
	t.Helper()
	w := &world{
		t: t, scenario: s, dir: dir, keys: filepath.Join(dir, "keyring.json"),
		log: &eventLog{began: time.Now()}, ledger: newLedger(),
		net: meshtest.NewNetwork(s.seed), cuts: map[[2]int]bool{}, verdicts: verdicts{},
	}
	w.operator = w.net.Host("10.9.9.9")
	if err := os.WriteFile(w.keys, []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range s.nodes {
		w.machines = append(w.machines, &machine{
			world: w, index: i, name: fmt.Sprintf("n%d", i+1), ip: fmt.Sprintf("10.0.0.%d", i+1),
			dir: filepath.Join(dir, fmt.Sprintf("n%d.0", i+1)),
		})
	}
	return w
}

// begin starts all nodes at once and waits until all see all.
func (w *world) begin() bool {
	w.clearNetworkFaults()
	for _, m := range w.machines {
		m.start()
	}
	return w.within(20*time.Second, "all see all", w.allSeeAll)
}

func (w *world) step(i int, s step) {
	time.Sleep(s.after)
	w.log.mu.Lock()
	w.log.add("step %d", i+1)
	w.log.mu.Unlock()
	s.do(w, s.rng)
}

// clearNetworkFaults leaves only a short delay.
func (w *world) clearNetworkFaults() {
	w.net.Delay(time.Millisecond, time.Millisecond)
	w.net.Lose(0, 0)
}

func (w *world) failed() bool { return w.log.firstFailure() != "" }

// end stops all nodes, waits for their timers, and reports a failure.
func (w *world) end() {
	for _, m := range w.machines {
		if m.process != nil {
			m.process.stop()
		}
	}
	w.goroutines.Wait()
	time.Sleep(time.Minute) // timers of memberlist run out
	if w.failed() {
		w.t.Errorf("seed %d, %d nodes: %s\n%s", w.scenario.seed, w.scenario.nodes, w.log.firstFailure(), w.log.beforeFailure())
	}
	if testing.Verbose() {
		w.t.Log("\n" + w.log.String())
	}
}

// within waits until why returns nil. If that takes longer than limit, the scenario fails
// with the last reason.
func (w *world) within(limit time.Duration, what string, why func() error) bool {
	began := time.Now()
	for err := why(); err != nil; err = why() {
		if time.Since(began) > limit {
			w.log.fail("not within %v: %s: %v", limit, what, err)
		}
		if w.failed() {
			return false
		}
		time.Sleep(20 * time.Millisecond)
	}
	w.log.logf("%s after %v", what, time.Since(began))
	return true
}

// up returns the machines whose node runs.
func (w *world) up() (up []*machine) {
	for _, m := range w.machines {
		if m.process != nil {
			up = append(up, m)
		}
	}
	return up
}

// applyCuts applies the current blocks to the network, with the machines' current
// addresses.
func (w *world) applyCuts() {
	w.net.Heal()
	for pair := range w.cuts {
		a, b := w.machines[pair[0]], w.machines[pair[1]]
		w.net.Cut(a.currentHost(), b.currentHost())
	}
}

// ask returns a context for one call of the admin API.
func (w *world) ask() (context.Context, context.CancelFunc) {
	return context.WithTimeout(w.t.Context(), 5*time.Second)
}
