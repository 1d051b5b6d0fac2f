package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/owned"
)

// TestStatesLoseNoWriteAndUndoNoDeletion writes every row of the state table while the mesh has faults. In the
// middle of each scenario, one node is away while the others delete its entries and then delete more entries than
// they keep tombstones for.
func TestStatesLoseNoWriteAndUndoNoDeletion(t *testing.T) {
	skipIfShort(t)
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3 + r.IntN(2), intactDisks: true}, func(w *world) {
			s := &stateLedger{world: w, want: map[string]map[int]int{}}
			s.play(r)
			s.longAbsence(r)
			s.play(r)
			w.settle()
			if w.within(20*time.Second, "all have the acknowledged entries", s.allAgree) {
				time.Sleep(5 * time.Second) // if all nodes have just restarted, they write the unsaved rows again
				s.copies.replay(w, everyRow)
				s.checkDisks(r)
			}
		})
	}
}

// stateLedger has what the mesh has acknowledged for each row.
type stateLedger struct {
	*world
	want map[string]map[int]int // values by row and key; 0 if the key must be absent
	last int                    // the last number that was used as a key or value

	copies rowCopies
}

func (s *stateLedger) play(r *rand.Rand) {
	w := s.world
	write := func(r *rand.Rand) { s.writeAt(w.oneUp(r), r) }
	actions := []func(*rand.Rand){
		write, write, write, write, write, write, write, write,
		w.changeNetwork, w.cut, w.split, w.heal, w.killOne, w.leave, w.revive, w.revive, w.revive, w.setClock, w.loseDisk, w.mendDisk,
	}
	for range 25 {
		time.Sleep(pause(r) / 4)
		if !w.failed() {
			actions[r.IntN(len(actions))](r)
		}
	}
}

// eachRow calls do for each state that users write, with the replica of m.
func (s *stateLedger) eachRow(m *machine, do func(row string, e entries)) {
	for _, row := range m.process.node.States().Replicated() {
		e := entriesOf(row)
		if e == nil {
			continue
		}
		if s.want[row.Name] == nil {
			s.want[row.Name] = map[int]int{}
		}
		do(row.Name, e)
	}
}

// writeAt creates an entry in each row, and replaces or removes other entries. It changes only entries whose last
// value m has, so that no two writes conflict.
func (s *stateLedger) writeAt(m *machine, r *rand.Rand) {
	if m == nil {
		return
	}
	s.eachRow(m, func(row string, e entries) {
		for _, key := range slices.Sorted(maps.Keys(s.want[row])) {
			if value := s.want[row][key]; value != 0 && r.IntN(4) == 0 && e.has(key, value) {
				s.last++
				s.change(m, row, e, key, s.last*r.IntN(2))
			}
		}
		s.last++
		s.change(m, row, e, s.last, s.last)
	})
}

// change writes a value, or removes the key if the value is 0. A rejected change must leave the earlier value.
func (s *stateLedger) change(m *machine, row string, e entries, key, value int) {
	var err error
	if value == 0 {
		err = e.remove(key)
	} else {
		err = e.put(key, value)
	}
	s.log.logf("%s at %s: key %d gets value %d: error %v", row, m.name, key, value, err)
	switch {
	case err == nil && m.diskFails:
		s.log.fail("%s acknowledged a change of %s that it could not save", m.name, row)
	case err == nil:
		s.want[row][key] = value
	case !isUnavailable(err):
		s.log.fail("%s rejected a change of %s: %v", m.name, row, err)
	default:
		s.want[row][key] += 0 // a new key has to stay absent
	}
}

// longAbsence cuts one node off, and sometimes stops it. That node writes entries of its own first.
func (s *stateLedger) longAbsence(r *rand.Rand) {
	s.settle()
	order := r.Perm(len(s.machines))
	away, busy := s.machines[order[0]], s.machines[order[1]]
	for range 3 {
		s.writeAt(busy, r)
	}
	if !s.within(20*time.Second, "all have the acknowledged entries", s.allAgree) {
		return
	}
	s.copies.take(away)
	s.isolate(away)
	s.applyCuts()
	known := s.last
	s.writeAt(away, r)
	if r.IntN(2) == 0 {
		away.kill(r)
	}
	s.eachRow(busy, func(row string, e entries) {
		for _, key := range slices.Sorted(maps.Keys(s.want[row])) {
			if value := s.want[row][key]; key <= known && value != 0 && e.has(key, value) {
				s.change(busy, row, e, key, 0)
			}
		}
		s.churn(row, e)
	})
	for _, m := range s.machines {
		m.clock.Add(int64(100 * 24 * time.Hour))
	}
	time.Sleep(20 * time.Second)
}

// churn creates and removes more entries than any state keeps tombstones for.
func (s *stateLedger) churn(row string, e entries) {
	const writers, firstKey = 300, 10_000
	var all sync.WaitGroup
	for writer := range writers {
		all.Go(func() {
			for key := firstKey + writer; key < firstKey+owned.MaxTombstones+100; key += writers {
				if err := e.put(key, 1); err != nil {
					s.log.fail("%s: put: %v", row, err)
				} else if err := e.remove(key); err != nil {
					s.log.fail("%s: remove: %v", row, err)
				}
			}
		})
	}
	all.Wait()
}

// check returns an error unless m has exactly the acknowledged entries.
func (s *stateLedger) check(m *machine) (err error) {
	s.eachRow(m, func(row string, e entries) {
		count := 0
		for key, value := range s.want[row] {
			count += min(value, 1)
			if !e.has(key, value) {
				err = fmt.Errorf("%s at %s: key %d does not have the value %d (0 means removed or rejected)", row, m.name, key, value)
			}
		}
		if err == nil && e.count() != count {
			err = fmt.Errorf("%s at %s has %d entries, want %d", row, m.name, e.count(), count)
		}
	})
	return err
}

// allAgree also compares the digests of the saved rows, so that nodes stop exchanging them.
func (s *stateLedger) allAgree() error {
	for _, m := range s.machines {
		if err := s.check(m); err != nil {
			return err
		}
	}
	return s.equalDigests()
}

// checkDisks kills all nodes, and checks what each node loads from its disk while it reaches no other node.
func (s *stateLedger) checkDisks(r *rand.Rand) {
	time.Sleep(6 * time.Second) // a node tries again after five seconds if its disk has failed
	for _, m := range s.machines {
		m.kill(r)
		s.isolate(m)
	}
	for _, m := range s.machines {
		m.start()
		s.applyCuts()
		if err := s.check(m); err != nil {
			s.log.fail("after a restart: %v", err)
		}
	}
}
