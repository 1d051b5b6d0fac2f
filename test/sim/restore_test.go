package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node"
	"github.com/meshgw/meshgw/node/backup"
)

// The restored node has the name, the address and the gossip key of an old node, so the old nodes keep calling it.
// Both meshes change the data of the backup.
//
//test:seeds
func TestARestoreFoundsAMeshThatOldNodesCannotChange(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		inBubble(t, scenario{seed: seed, nodes: 4, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(100))*time.Millisecond)
			old := w.machines[:3]
			oldData := w.foundMeshOf(old)
			for range 3 {
				oldData.changeEverywhere(w.oneUp(r), r)
			}
			file := oldData.changeAndBackUp(w.oneUp(r), r)
			newData := oldData.clone()
			newData.last += 100 // so that the meshes add different objects
			w.within(20*time.Second, "the old nodes have the changes", oldData.isAt(old...))
			oldData.changeEverywhere(w.oneUp(r), r)

			restored := w.oneUp(r)
			restored.crash()
			old = w.up()
			for _, m := range old {
				switch r.IntN(3) { // some keep running
				case 0:
					m.stop()
				case 1:
					m.crash()
				}
			}
			time.Sleep(pause(r))
			if !restored.restore(file) {
				return
			}
			restored.startWith(old[:r.IntN(len(old)+1)]...)
			w.within(20*time.Second, "the restored node has the backup", newData.isAt(restored))
			newcomer := w.machines[3]
			newcomer.startWith(restored)
			w.within(20*time.Second, "the new node has the backup", newData.isAt(newcomer))
			fresh := []*machine{restored, newcomer}
			newData.changeEverywhere(fresh[r.IntN(len(fresh))], r)

			for _, m := range old {
				time.Sleep(pause(r))
				if m.process == nil {
					m.startWith(restored)
				}
			}
			for range 2 {
				time.Sleep(30 * time.Second) // Serf tries to reconnect this often
				err := errors.Join(checkApart(fresh, old), newData.isAt(fresh...)(), oldData.isAt(old...)())
				if err != nil {
					w.log.fail("after the old nodes have returned: %v", err)
				}
			}
			newData.checkKeys(restored)
			newData.checkKeys(newcomer)
		})
	}
}

// foundMeshOf starts a mesh of these machines, with a route for stored tenants.
func (w *world) foundMeshOf(machines []*machine) *userData {
	first := machines[0]
	first.startWith()
	first.sellTo("acme")
	for _, m := range machines[1:] {
		m.startWith(first)
	}
	data := &userData{values: map[string]string{
		"route ready": "exists",
		"route api":   "exists",
		"tenant acme": "pro",
		"key of acme": hashOf("acme"),
	}}
	w.within(20*time.Second, "all have the first tenant", data.isAt(machines...))
	time.Sleep(5 * time.Second) // gossip about the members has no mesh ID at first, and any mesh would accept it
	return data
}

// changeAndBackUp makes changes at m, and saves a backup there as soon as the last change is acknowledged.
func (d *userData) changeAndBackUp(m *machine, r *rand.Rand) []byte {
	for _, c := range d.draw(r) {
		m.submit(c, api.WaitOptions{})
	}
	ctx, cancel := m.world.ask()
	defer cancel()
	file, err := m.process.client.SaveBackup(ctx)
	if err != nil {
		m.world.log.fail("save a backup at %s: %v", m.name, err)
	}
	return file
}

// restore gives a machine that is down a new data directory with a backup, and reports whether it succeeded.
func (m *machine) restore(file []byte) bool {
	m.dir += ".restored"
	b, err := backup.Parse(file)
	if err == nil {
		_, err = b.Restore(backup.Target{Dir: m.dir, Keyring: m.world.keys, Load: node.LoadSnapshot})
	}
	if err != nil {
		m.world.log.fail("restore the backup at %s: %v", m.name, err)
	}
	return err == nil
}

// checkApart returns an error if a node of the new mesh has the ID of an old node, or has it as a member.
func checkApart(fresh, old []*machine) error {
	for _, m := range fresh {
		members := m.process.node.Status().Members
		for _, o := range old {
			if m.meshID() == o.meshID() {
				return fmt.Errorf("%s and %s have the same mesh ID", m.name, o.name)
			}
			if slices.ContainsFunc(members, func(member api.Member) bool { return member.Name == o.name }) {
				return fmt.Errorf("%s has %s as a member", m.name, o.name)
			}
		}
	}
	return nil
}

// checkKeys fails unless m accepts the valid API keys and rejects the revoked ones.
func (d *userData) checkKeys(m *machine) {
	statuses := map[string]int{"key of ": http.StatusOK, "revoked key of ": http.StatusUnauthorized}
	for name := range d.values {
		for prefix, want := range statuses {
			key, ok := strings.CutPrefix(name, prefix)
			if !ok {
				continue
			}
			if got := m.statusFor("/", key); got != want {
				m.world.log.fail("%s answers %d to the %s, want %d", m.name, got, name, want)
			}
		}
	}
}
