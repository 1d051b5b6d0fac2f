package sim

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
)

// settle ends all faults and checks what the mesh promises for this case.
func (w *world) settle() {
	w.log.logf("all faults end")
	w.clearNetworkFaults()
	for _, m := range w.machines {
		m.mendDisk()
		m.slow = 0
		m.currentHost().Slow(0)
		m.off = false
	}
	clear(w.cuts)
	w.applyCuts()
	for _, m := range w.machines {
		if m.process == nil {
			w.restart(m)
		}
	}
	if !w.within(20*time.Second, "all see all", w.allSeeAll) ||
		!w.within(5*time.Second, "all tables are equal", w.equalTables) ||
		!w.within(10*time.Second, "all disks are equal", w.equalDisks) ||
		!w.within(5*time.Second, "all know what all serve", w.noDrift) {
		return
	}
	w.finalHistory()
}

// allSeeAll returns an error if a node does not see all others at their addresses.
func (w *world) allSeeAll() error {
	for _, m := range w.machines {
		if ready, why := m.process.node.Ready(); !ready {
			return fmt.Errorf("%s is not ready: %s", m.name, why)
		}
		at, all := map[string]string{}, m.process.node.Mesh().Members
		for _, member := range all {
			if member.Status == api.MemberAlive {
				at[member.Node.Name] = member.Address
			}
		}
		for _, o := range w.machines {
			if want := net.JoinHostPort(o.ip, gossipPort); at[o.name] != want {
				return fmt.Errorf("%s sees %s at %q, not at %s; of %+v", m.name, o.name, at[o.name], want, all)
			}
		}
		if len(at) != len(w.machines) {
			return fmt.Errorf("%s sees %d nodes alive, not %d", m.name, len(at), len(w.machines))
		}
	}
	return nil
}

func (w *world) equalTables() error {
	first := w.machines[0].process.node.Table()
	for _, m := range w.machines[1:] {
		if table := m.process.node.Table(); table.Stamp() != first.Stamp() || table.Digest() != first.Digest() {
			return fmt.Errorf("%s serves %s %.12s, %s serves %s %.12s", w.machines[0].name, first.Stamp(), first.Digest(), m.name, table.Stamp(), table.Digest())
		}
	}
	return nil
}

// equalDisks returns an error if nodes have different snapshots on disk.
func (w *world) equalDisks() error {
	var first []byte
	for i, m := range w.machines {
		data := m.stored().Snapshot()
		if i == 0 {
			first = data
		} else if !bytes.Equal(data, first) {
			return fmt.Errorf("%s and %s hold different snapshots, %d and %d bytes", w.machines[0].name, m.name, len(first), len(data))
		}
	}
	return nil
}

// noDrift returns an error if a node has outdated information on the table of another one.
func (w *world) noDrift() error {
	for _, m := range w.machines {
		table := m.process.node.Table()
		for _, member := range m.process.node.Mesh().Members {
			if r := member.Routes; r.Version != table.Version() || r.Digest != table.Digest() {
				return fmt.Errorf("%s thinks that %s serves %d %.12s", m.name, member.Node.Name, r.Version, r.Digest)
			}
		}
		if status := m.process.node.Status(); len(status.Drift.Nodes) > 0 || status.Isolated {
			return fmt.Errorf("%s sees drift %+v, isolated %v", m.name, status.Drift.Nodes, status.Isolated)
		}
	}
	return nil
}

// finalHistory checks the history against the answers that clients got, and the served
// table against the history.
func (w *world) finalHistory() {
	m := w.machines[rand.New(rand.NewPCG(w.scenario.seed, 0)).IntN(len(w.machines))]
	history, err := m.process.history()
	if err != nil {
		w.log.fail("%s does not return its history: %v", m.name, err)
		return
	}
	there := map[string]bool{}
	for _, c := range history {
		there[c.message] = true
	}
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	for message := range w.ledger.acked {
		if !there[message] && !w.ledger.excused[message] {
			w.log.fail("%s was acknowledged and is not in the history of %s", message, m.name)
		}
	}
	for message := range w.ledger.rejected {
		if there[message] {
			w.log.fail("%s was rejected and is in the history of %s", message, m.name)
		}
	}
	if err := m.servesNewest(history); err != nil {
		w.log.fail("%s: %v", m.name, err)
	}
}

// servesNewest returns an error unless the node serves the newest write of each route and
// no deleted one. If a node lost its disk and used a stamp again, either of the two writes
// may win.
func (m *machine) servesNewest(history []*changeset) error {
	slices.SortFunc(history, func(a, b *changeset) int { return a.stamp.Compare(b.stamp) })
	type end struct {
		stamp              crdt.Stamp
		written, ambiguous bool
	}
	ends := map[string]end{}
	for _, c := range history {
		for name, written := range c.routes {
			old, seen := ends[name]
			ends[name] = end{c.stamp, written, seen && old.stamp == c.stamp}
		}
	}
	served := map[string]crdt.Stamp{}
	for _, r := range m.process.node.Table().CompiledRoutes() {
		served[r.Name] = r.Stamp
	}
	var errs []error
	for name, e := range ends {
		stamp, there := served[name]
		if !e.ambiguous && (there != e.written || (there && stamp != e.stamp)) {
			errs = append(errs, fmt.Errorf("route %s was last touched by %s (written: %v), served is %q", name, e.stamp, e.written, stamp))
		}
		delete(served, name)
	}
	for name, stamp := range served {
		errs = append(errs, fmt.Errorf("route %s of %s is served and in no history", name, stamp))
	}
	return errors.Join(errs...)
}
