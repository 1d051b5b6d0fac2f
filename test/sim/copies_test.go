package sim

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// rowCopies has earlier contents of each row of the state table, by the name of the row. Merging such a copy must
// not change a replica that is up to date. If it does, the replica has lost a write or a deletion that the copy
// has, or it has taken back an entry that was deleted later.
type rowCopies map[string][][]byte

// take adds a copy of each row of m.
func (c *rowCopies) take(m *machine) {
	if *c == nil {
		*c = rowCopies{}
	}
	for _, row := range m.process.node.States().Replicated() {
		data, err := row.State.Delta(nil)
		if err != nil {
			m.world.log.fail("copy %s of %s: %v", row.Name, m.name, err)
		}
		if data != nil {
			(*c)[row.Name] = append((*c)[row.Name], data)
		}
	}
}

func everyRow(saved.Row) bool { return true }

func savedRow(row saved.Row) bool { return row.File != nil }

// replay merges the copies of the selected rows into each node, and fails if that changes anything.
func (c *rowCopies) replay(w *world, selected func(saved.Row) bool) {
	for _, m := range w.machines {
		for _, row := range m.process.node.States().Replicated() {
			if !selected(row) {
				continue
			}
			for i, data := range (*c)[row.Name] {
				synctest.Wait() // so that the node does not change the row meanwhile
				before := row.State.Digest()
				if err := row.State.Merge(data); err != nil || !bytes.Equal(before, row.State.Digest()) {
					w.log.fail("%s at %s: copy %d has changed the row, or was rejected with the error %v", row.Name, m.name, i, err)
				}
			}
		}
	}
}

// equalDigests returns an error if two nodes differ in a saved row.
func (w *world) equalDigests() error {
	first := w.machines[0].process.node.States().Replicated()
	for _, m := range w.machines {
		for i, row := range m.process.node.States().Replicated() {
			if row.Name == "ledger" && m.month() != w.machines[0].month() {
				continue // each node lets the ledger's months expire by its own clock, and its digest says which
			}
			if savedRow(row) && !bytes.Equal(row.State.Digest(), first[i].State.Digest()) {
				return fmt.Errorf("%s at %s has another digest than at %s", row.Name, m.name, w.machines[0].name)
			}
		}
	}
	return nil
}

// month returns the month that the machine's clock shows.
func (m *machine) month() billing.Month {
	return billing.MonthAt(time.Now().Add(time.Duration(m.clock.Load())))
}

// TestRowsThatNodesWriteLoseNoWriteAndUndoNoDeletion is about the rows that no user writes directly, such as the
// usage of limits and the certificates. Nodes acknowledge no such write, but they save it within seconds.
func TestRowsThatNodesWriteLoseNoWriteAndUndoNoDeletion(t *testing.T) {
	const untilSaved = 20 * time.Second
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true, certificates: true}, func(w *world) {
			var copies rowCopies
			copyAll := func() {
				time.Sleep(untilSaved)
				for _, m := range w.machines {
					copies.take(m)
				}
			}
			w.applyDailyLimit()
			for _, m := range w.machines {
				m.writeOwnRows("old")
			}
			copyAll()
			for _, row := range w.machines[0].process.node.States().Replicated() {
				if savedRow(row) && entriesOf(row) == nil && copies[row.Name] == nil {
					w.log.fail("no scenario writes the row %s: make it a saved.Map, or add it to writeOwnRows", row.Name)
				}
			}

			order := r.Perm(len(w.machines))
			away, busy := w.machines[order[0]], w.machines[order[1]]
			w.isolate(away)
			w.applyCuts()
			w.loseDisk(r)
			away.writeOwnRows("new")
			busy.writeOwnRows("new")
			busy.deleteOwnRows("old")
			busy.churnOwnRows()
			time.Sleep(untilSaved)
			for _, m := range w.machines {
				m.mendDisk()
			}
			copyAll()
			away.kill(r)
			time.Sleep(untilSaved)

			w.settle()
			if !w.within(20*time.Second, "all saved rows are equal", w.equalDigests) {
				return
			}
			copies.replay(w, everyRow)
			for _, m := range w.machines {
				m.checkDeleted("old")
			}
			time.Sleep(untilSaved)
			for _, m := range w.machines {
				m.kill(r)
				w.isolate(m)
			}
			for _, m := range w.machines {
				m.start()
				w.applyCuts()
			}
			copies.replay(w, savedRow)
		})
	}
}

// plainMap has the methods of a state that embeds crdt.Map.
type plainMap interface {
	Put(key string, floor uint64, value []byte) bool
	Delete(key string)
	Get(key string) ([]byte, bool)
}

// writeOwnRows writes what the node would write after a request, a login, a logout, an order of a certificate and a stop
// of an upstream.
func (m *machine) writeOwnRows(prefix string) {
	name, now := prefix+"-"+m.name, time.Now()
	if status := m.world.get(m, "/"); status != http.StatusOK {
		m.world.log.fail("%s answers a request with %d", m.name, status)
	}
	m.changeRow("ledger", func(s saved.RowState) {
		calls := &quota.Limit{Name: "calls", Monthly: true}
		key := new(quota.Secret).KeyAt(calls, []byte(name), now)
		period := billing.PeriodAt(now, billing.FirstDay)
		s.(*books.Books).Note(key, billing.Terms{Tenant: name, From: period.Start.Unix(), Until: period.End.Unix(), Quota: 1})
		s.(*books.Books).Count(calls, key, 1)
	})
	_, _, _ = m.process.client.Document(m.world.t.Context(), "", true) // the read gets an audit record, if it arrives
	m.changeRow("on-demand", func(s saved.RowState) { s.(plainMap).Put(name, 0, []byte(`{"id":1}`)) })
	for _, row := range []string{"login-keys", "logouts", "retired-keys"} {
		entry := crdt.Entry{Key: fmt.Sprintf("%-12.12s", name), Version: uint64(now.UnixMilli()), Value: make([]byte, 32)}
		m.changeRow(row, func(s saved.RowState) {
			if err := s.Merge(entry.Append(nil)); err != nil {
				m.world.log.fail("write %s at %s: %v", row, m.name, err)
			}
		})
	}
	m.changeRow("certificates", func(s saved.RowState) {
		store, end := s.(*issuance.Store), now.Add(90*24*time.Hour)
		store.Succeed(m.name, name, issuance.Certificate{Life: issuance.Life{From: now, Until: end, Renew: end, Ordered: now}})
		store.SetRevoked(now, name, issuance.Replaced{At: now}, "")
	})
}

// deleteOwnRows deletes the entries that writeOwnRows has written with prefix, as far as nodes ever delete them.
func (m *machine) deleteOwnRows(prefix string) {
	for _, writer := range m.world.machines {
		m.changeRow("on-demand", func(s saved.RowState) { s.(plainMap).Delete(prefix + "-" + writer.name) })
	}
	m.changeRow("certificates", func(s saved.RowState) { s.(*issuance.Store).ForgetReplaced() })
}

// checkDeleted fails if m has a record of an on-demand upstream that deleteOwnRows has deleted. A replay would not
// notice a record that has come back on all nodes.
func (m *machine) checkDeleted(prefix string) {
	m.changeRow("on-demand", func(s saved.RowState) {
		for _, writer := range m.world.machines {
			if _, ok := s.(plainMap).Get(prefix + "-" + writer.name); ok {
				m.world.log.fail("on-demand at %s: the deleted record of %s has come back", m.name, writer.name)
			}
		}
	})
}

// churnOwnRows creates and deletes more records of on-demand upstreams than that row keeps tombstones for. The row
// limits has no deletions, and the row certificates has room for two deletions of each name that it can hold.
func (m *machine) churnOwnRows() {
	m.changeRow("on-demand", func(s saved.RowState) {
		for i := range owned.MaxTombstones {
			s.(plainMap).Put(fmt.Sprint("churn-", i), 0, []byte(`{"id":1}`))
			s.(plainMap).Delete(fmt.Sprint("churn-", i))
		}
	})
}

func (m *machine) changeRow(name string, change func(saved.RowState)) {
	for _, row := range m.process.node.States().Replicated() {
		if row.Name == name {
			change(row.State)
			row.File.Touch()
			return
		}
	}
	m.world.log.fail("%s has no row %s", m.name, name)
}
