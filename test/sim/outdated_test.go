package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// withOwnKeyrings runs a scenario on a mesh of three nodes that has the tenants "gone" and "other".
func withOwnKeyrings(t *testing.T, play func(w *world, a, b, c *machine)) {
	t.Helper()
	withOwnKeyringsIn(t, scenario{}, play)
}

// withOwnKeyringsIn is like withOwnKeyrings, but takes further settings from s.
func withOwnKeyringsIn(t *testing.T, s scenario, play func(w *world, a, b, c *machine)) {
	t.Helper()
	s.nodes = 3
	s.intactDisks = true
	s.hasOwnRoutes = true
	s.ownKeyrings = true
	inBubble(t, s, func(w *world) {
		for _, m := range w.machines {
			m.copyKeyring(w.keys)
		}
		if !w.begin() {
			return
		}
		a := w.machines[0]
		a.sellTo("gone")
		a.importTenants("pro", "other")
		for _, m := range w.machines {
			w.within(20*time.Second, m.name+" has the keys", m.accepts("other"))
		}
		time.Sleep(15 * time.Second) // all nodes save their states and peers
		play(w, a, w.machines[1], w.machines[2])
	})
}

// keyringFile returns the path of the machine's keyring.
func (m *machine) keyringFile() string {
	if m.world.scenario.ownKeyrings {
		return filepath.Join(m.dir, "keyring.json")
	}
	return m.world.keys
}

func (m *machine) copyKeyring(from string) {
	content, err := os.ReadFile(from)
	if err = errors.Join(err, os.MkdirAll(m.dir, 0o700), os.WriteFile(m.keyringFile(), content, 0o600)); err != nil {
		m.world.t.Fatal(err)
	}
}

func (m *machine) reloadKeyring(from string) error {
	m.copyKeyring(from)
	return m.process.node.Reload()
}

// rotateKey takes the steps of "meshgw keys rotate".
func (m *machine) rotateKey() error {
	ctx := m.world.t.Context()
	n := m.process.node
	before, err := n.Keys().List(ctx)
	if err != nil {
		return err
	}
	installed, err := n.Keys().Install(ctx, "", "sim")
	if err != nil {
		return err
	}
	if _, err := n.Keys().Use(ctx, installed.Fingerprint, "sim"); err != nil {
		return err
	}
	for _, old := range before.Keys {
		if _, err := n.Keys().Remove(ctx, old.Fingerprint, "sim"); err != nil {
			return err
		}
	}
	return nil
}

// rotateWithout removes nodes that m cannot reach, rotates the gossip key, and removes the tenant "gone".
func (m *machine) rotateWithout(away ...*machine) {
	w := m.world
	for _, other := range away {
		w.within(2*time.Minute, other.name+" is removed", func() error {
			_, err := m.process.node.FailedMembers().Remove(other.name)
			return err
		})
	}
	w.within(2*time.Minute, "the key is rotated", m.rotateKey)
	if _, err := m.process.node.Tenants().RemoveTenant(w.t.Context(), "gone", api.TenantOptions{}); err != nil {
		w.log.fail("remove the tenant: %v", err)
	}
}

// cannotRotateWithout fails unless m refuses a key rotation because of the node away.
func (m *machine) cannotRotateWithout(away *machine) {
	if err := m.rotateKey(); err == nil || !strings.Contains(err.Error(), "rejoin: "+away.name+".") {
		m.world.log.fail("the rotation has ended with %v", err)
	}
}

func (m *machine) isOutdated() error {
	err := m.isReady()
	if err == nil || !strings.Contains(err.Error(), "outdated") {
		return fmt.Errorf("the readiness of %s is %w", m.name, err)
	}
	if status := m.statusFor("/", "gone"); status != http.StatusServiceUnavailable {
		return fmt.Errorf("%s answers a revoked key with %d", m.name, status)
	}
	return nil
}

// keepServing fails unless the nodes stay ready and accept a valid key for five minutes.
func (w *world) keepServing(machines ...*machine) {
	for range 60 {
		for _, m := range machines {
			if err := m.accepts("other")(); err != nil {
				w.log.fail("%s has stopped serving: %v", m.name, err)
				return
			}
		}
		time.Sleep(5 * time.Second)
	}
}

func TestNodesThatMissedAKeyRotationAreOutdatedUntilTheyHaveCaughtUp(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		b.stop()
		c.stop()
		a.rotateWithout(b, c)
		a.stop()
		b.start()
		c.start()
		w.within(20*time.Second, "they cannot know of the rotation", c.accepts("gone"))

		a.start()
		w.within(20*time.Second, "the rejections do not delay the newer node", a.accepts("other"))
		for _, m := range []*machine{b, c} {
			w.within(time.Minute, m.name+" is outdated", m.isOutdated)
			m.process.node.Drain()
			m.process.node.Undrain()
			w.within(0, m.name+" stays outdated", m.isOutdated)
		}
		a.stop()
		b.crash()
		b.start()
		w.within(20*time.Second, "a restart does not end the state", b.isOutdated)
		a.start()
		w.within(20*time.Second, a.name+" is back", a.accepts("other"))

		for _, m := range []*machine{b, c} {
			if err := m.reloadKeyring(a.keyringFile()); err != nil {
				w.log.fail("reload: %v", err)
			}
			w.within(time.Minute, m.name+" is back", func() error {
				if m.statusFor("/", "gone") == http.StatusOK {
					w.log.fail("%s accepts the revoked key", m.name)
				}
				return m.accepts("other")()
			})
		}
	})
}

func TestAnOutdatedNodeWhoseMeshIsLostServesAfterAKeyRotation(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		c.stop()
		a.rotateWithout(c)
		c.start()
		w.within(20*time.Second, "it is outdated", c.isOutdated)
		a.crash()
		b.crash()
		for _, lost := range []*machine{a, b} {
			if _, err := c.process.client.RemoveNode(w.t.Context(), lost.name); err != nil {
				w.log.fail("remove %s: %v", lost.name, err)
			}
		}
		w.within(2*time.Minute, "the key is rotated", c.rotateKey)
		w.within(time.Minute, "it serves", c.accepts("other"))
	})
}

func TestTheFirstNodeAfterAPowerCutServesButDoesNotRotateTheKey(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		for _, m := range w.machines {
			m.crash()
		}
		a.start()
		w.within(20*time.Second, "it serves", a.accepts("other"))
		if err := a.rotateKey(); err == nil || !strings.Contains(err.Error(), b.name+", "+c.name) {
			w.log.fail("the rotation has ended with %v", err)
		}
		w.keepServing(a)
		b.start()
		c.start()
		w.within(time.Minute, "all see all", w.allSeeAll)
	})
}

func TestNodesThatReturnFromALongPowerCutDoNotRotateTheKeyWithoutTheOthers(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		for _, m := range w.machines {
			m.crash()
		}
		time.Sleep(time.Hour)
		a.start()
		b.start()
		w.within(time.Minute, "it serves", b.accepts("other"))
		time.Sleep(time.Minute)
		a.cannotRotateWithout(c)
		a.rotateWithout(c)
	})
}

func TestANewNodeDoesNotRotateTheKeyWithoutANodeThatFailedBeforeItJoined(t *testing.T) {
	withOwnKeyrings(t, func(w *world, _, b, c *machine) {
		b.stop()
		c.crash()
		time.Sleep(2 * time.Minute)
		if err := os.RemoveAll(b.dir); err != nil {
			w.t.Fatal(err)
		}
		b.copyKeyring(w.keys)
		b.start()
		w.within(time.Minute, "it serves", b.accepts("other"))
		time.Sleep(time.Minute)
		b.cannotRotateWithout(c)
		b.rotateWithout(c)
	})
}

func TestAForgottenNodeWithMonthlyCountsDoesNotBlockAKeyRotation(t *testing.T) {
	const routes = `
limits: [{name: monthly, rate: 1000/month}]
routes: [{name: metered, match: [{path: /metered}], limits: [monthly], respond: {status: 202}}]`
	withOwnKeyringsIn(t, scenario{forgetFailedAfter: 5 * time.Minute}, func(w *world, a, _, c *machine) {
		if _, err := a.process.client.Apply(w.t.Context(), []byte(routes), api.ApplyOptions{Wait: "all"}); err != nil {
			w.log.fail("apply the monthly quota: %v", err)
		}
		time.Sleep(time.Minute) // the ledger takes over the counts
		if status := c.statusFor("/metered", "other"); status != http.StatusAccepted {
			w.log.fail("the route with the quota answers %d", status)
		}
		time.Sleep(auditLag)
		c.crash()
		time.Sleep(2 * time.Minute)
		a.cannotRotateWithout(c)

		time.Sleep(10 * time.Minute)
		if err := a.rotateKey(); err != nil {
			w.log.fail("the rotation has ended with %v", err)
		}
		if failed := a.process.node.FailedMembers().All(w.t.Context()); len(failed) != 1 || failed[0].Name != c.name {
			w.log.fail("got the failed members %v, want the ledger to remember %s", failed, c.name)
		}
	})
}

func TestAKeyRotationDuringAPartitionStopsNoRunningNode(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		w.isolate(a)
		w.applyCuts()
		a.rotateWithout(b, c)
		w.heal(rand.New(rand.NewPCG(0, 0)))
		w.keepServing(a, b, c)
		diagnosis := fmt.Sprint(b.process.node.Doctor(w.t.Context()))
		if !strings.Contains(diagnosis, "gossip_key_retired") {
			w.log.fail("the doctor does not report the retired key: %s", diagnosis)
		}
	})
}

func TestOneWrongKeyringFileStopsNoRunningNode(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		w.within(time.Minute, "the key is rotated", a.rotateKey)
		c.stop()
		c.start() // it has now started after the first key was retired
		w.within(time.Minute, "all see all", w.allSeeAll)
		if err := c.reloadKeyring(w.keys); err == nil || !strings.Contains(err.Error(), "retired") {
			w.log.fail("the reload of a retired key has ended with %v", err)
		}

		foreign := filepath.Join(w.dir, "foreign.json")
		writeErr := os.WriteFile(foreign, []byte(`["eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHh4eHg="]`), 0o600)
		if err := errors.Join(writeErr, c.reloadKeyring(foreign)); err != nil {
			w.log.fail("reload: %v", err)
		}
		w.keepServing(a, b, c)
		if err := c.reloadKeyring(a.keyringFile()); err != nil {
			w.log.fail("reload: %v", err)
		}
		w.within(2*time.Minute, "all see all", w.allSeeAll)
		for _, m := range w.machines {
			m.stop()
			m.start()
			w.within(time.Minute, m.name+" is not outdated after a restart", m.accepts("other"))
		}
	})
}

func TestADamagedNodeServesButIsNoSourceUntilAPeerHasSentTheState(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		for _, m := range w.machines {
			m.stop()
		}
		for _, file := range []string{"limits.snapshot", "cache-purges.snapshot"} { // no start fetches the second file
			if err := os.WriteFile(filepath.Join(a.dir, file), []byte("\xff\xff"), 0o600); err != nil {
				w.t.Fatal(err)
			}
		}
		if err := os.RemoveAll(c.dir); err != nil {
			w.t.Fatal(err)
		}
		c.copyKeyring(w.keys)
		a.start()
		c.start()
		w.within(20*time.Second, "the damaged node serves", a.accepts("other"))
		time.Sleep(time.Minute)
		savesBackup := func() error {
			_, err := a.process.client.SaveBackup(w.t.Context())
			return err
		}
		if c.isReady() == nil || savesBackup() == nil {
			w.log.fail("the gap has reached a new node or a backup")
		}
		b.start()
		w.within(time.Minute, "backups resume", savesBackup)
		w.within(time.Minute, "the new node is ready", c.accepts("other"))
	})
}
