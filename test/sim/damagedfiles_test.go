package sim

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"
)

// In each round, one node goes down and returns with damaged files. The other nodes go on writing while it is away.
//
//test:seeds
func TestADamagedFileDoesNotSpreadAndIsFetchedAgain(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 2 + r.IntN(2), intactDisks: true}, func(w *world) {
			s := &stateLedger{world: w, want: map[string]map[int]int{}}
			s.writeAt(w.oneUp(r), r)
			if r.IntN(3) == 0 {
				s.fillTwoTenantFiles(w.oneUp(r))
			}
			for range 4 {
				m := w.oneUp(r)
				s.writeAt(m, r)
				m.write(r)
				time.Sleep(3 * time.Second) // all nodes save the changes
				s.returnDamaged(w.oneUp(r), r)
				if w.failed() {
					return
				}
			}
			s.checkDisks(r)
		})
	}
}

// fillTwoTenantFiles writes more entries than fit into one file of the stored tenants.
func (s *stateLedger) fillTwoTenantFiles(m *machine) {
	const count = 600
	s.eachRow(m, func(row string, e entries) {
		if row == "tenants" {
			for range count {
				s.last++
				s.change(m, row, e, s.last, s.last)
			}
		}
	})
}

// returnDamaged ends a node, damages its files and starts it again. It may first run for a while without any peer.
func (s *stateLedger) returnDamaged(victim *machine, r *rand.Rand) {
	// A node sets its table aside after two crashes in a row, so one of its two runs ends in order.
	ends := []func(){victim.crash, victim.stop}
	first := r.IntN(len(ends))
	ends[first]()
	others := s.up()
	victim.damageStateFiles(r)
	if r.IntN(2) == 0 {
		s.writeAt(s.oneUp(r), r)
		time.Sleep(3 * time.Second) // the changes reach the other nodes
	}
	if r.IntN(2) == 0 {
		s.isolate(victim)
		s.restart(victim)
		time.Sleep(pause(r))
		ends[1-first]()
	}
	s.restart(victim)
	s.heal(r)
	s.within(30*time.Second, victim.name+" has everything again", func() error {
		for _, m := range others {
			if err := s.check(m); err != nil {
				s.log.fail("the damage at %s has spread: %v", victim.name, err)
			}
		}
		if err := victim.isReady(); err != nil {
			return err
		}
		return errors.Join(s.allAgree(), s.equalTables())
	})
	s.settle()
}

// damageStateFiles changes a bit of some files of replicated states, or cuts them off.
func (m *machine) damageStateFiles(r *rand.Rand) {
	w := m.world
	var files []string
	err := fs.WalkDir(os.DirFS(m.dir), ".", func(file string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(strings.TrimSuffix(file, ".previous"), ".snapshot") {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		w.t.Fatal(err)
	}
	for _, i := range r.Perm(len(files))[:1+r.IntN(len(files))] {
		_, err := m.spoil(files[i], func(data []byte) []byte {
			at := r.IntN(len(data))
			if r.IntN(4) == 0 {
				at %= 32 // in the header
			}
			if r.IntN(2) == 0 {
				w.log.logf("disk of %s: %s is cut from %d to %d bytes", m.name, files[i], len(data), at)
				return data[:at]
			}
			w.log.logf("disk of %s: %s has a changed bit in byte %d of %d", m.name, files[i], at, len(data))
			data[at] ^= 1 << r.IntN(8)
			return data
		})
		if err != nil {
			w.t.Fatal(err)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.acked = nil // the node may serve an older table until it has reached a peer
}
