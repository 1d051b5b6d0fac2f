package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

const paidRoutes = `
routes:
  - {name: ready, match: [{path: /ready}], respond: {status: 200}}
  - {name: api, auth: {api_key: {}}, plans: [pro], respond: {status: 200}}`

// sellTo gives the machine's mesh a route for stored tenants, and a tenant whose key is its name.
func (m *machine) sellTo(tenant string) {
	w := m.world
	w.within(20*time.Second, m.name+" is ready", m.isReady)
	ctx, cancel := w.ask()
	defer cancel()
	if _, err := m.process.client.Apply(ctx, []byte(paidRoutes), api.ApplyOptions{}); err != nil {
		w.log.fail("apply at %s: %v", m.name, err)
	}
	m.importTenants("pro", tenant)
	w.within(20*time.Second, m.name+" has a mesh ID", func() error {
		if m.meshID() == "" {
			return errors.New("it has none")
		}
		return nil
	})
}

func (m *machine) isReady() error {
	if ok, why := m.process.node.Ready(); !ok {
		return errors.New(why)
	}
	return nil
}

func (m *machine) meshID() string { return m.process.node.Status().MeshID }

// statusFor returns the status of a request with an API key, or zero if there is no response.
func (m *machine) statusFor(path, key string) int { return m.statusWith(path, "X-Api-Key", key) }

// statusWith returns the status of a request with a header, or zero if there is no response.
func (m *machine) statusWith(path, header, value string) int {
	ctx, cancel := m.world.ask()
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(m.ip, httpPort)+path, nil)
	if err != nil {
		m.world.t.Fatal(err)
	}
	r.Header.Set(header, value)
	response, err := m.process.transport.RoundTrip(r)
	if err != nil {
		return 0
	}
	_ = response.Body.Close()
	return response.StatusCode
}

// accepts returns a check that the machine's node is ready and accepts a key.
func (m *machine) accepts(key string) func() error {
	return func() error {
		if status := m.statusFor("/", key); status != http.StatusOK {
			return fmt.Errorf("%s answers %d", m.name, status)
		}
		return m.isReady()
	}
}

// startWith starts the machine's node with the given seeds. It keeps them for later starts.
func (m *machine) startWith(seeds ...*machine) {
	m.seeds = seeds
	m.noSeeds = len(seeds) == 0
	m.start()
	m.process.node.States() // waits until the node has opened
}

// checkKey fails if a node calls a valid key invalid, or if a node that seems ready does not accept it.
func (w *world) checkKey(key string) {
	for _, m := range w.up() {
		seemsReady := m.isReady() == nil || m.statusFor("/ready", "") == http.StatusOK
		status := m.statusFor("/", key)
		if status == http.StatusUnauthorized || (seemsReady && status != http.StatusOK) {
			w.log.fail("%s answers %d to an acknowledged key, and its readiness is %v", m.name, status, seemsReady)
		}
	}
}

// Each new node has only the node before it as its seed. Old and new nodes crash while the data passes along that chain.
func TestAReadyNodeAcceptsTheKeysFromBeforeItsStart(t *testing.T) {
	for seed := range seeds(t, 10) {
		r := rand.New(rand.NewPCG(seed, 0))
		inBubble(t, scenario{seed: seed, nodes: 6, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			w.clearNetworkFaults()
			old := w.machines[:2]
			old[0].startWith()
			old[1].startWith(old[0])
			old[0].sellTo("acme")
			w.within(20*time.Second, "both have the key", old[1].accepts("acme"))
			time.Sleep(5 * time.Second) // both have saved it
			w.net.Delay(5*time.Millisecond, time.Duration(5+r.IntN(100))*time.Millisecond)

			for _, i := range r.Perm(len(w.machines) - len(old)) {
				i += len(old)
				w.machines[i].startWith(w.machines[i-1])
				w.crashAndRestart(r, 3)
			}
			w.crashAndRestart(r, 20)
			for _, m := range w.machines {
				if m.process == nil {
					m.startWith(m.seeds...)
				}
			}
			for _, m := range w.machines {
				w.within(time.Minute, m.name+" has the key", m.accepts("acme"))
				if m.meshID() != old[0].meshID() {
					w.log.fail("%s has the mesh ID %q, want %q", m.name, m.meshID(), old[0].meshID())
				}
			}
		})
	}
}

// crashAndRestart takes a number of short steps, in which a node may crash or return. It checks the key after each.
func (w *world) crashAndRestart(r *rand.Rand, steps int) {
	for range steps {
		time.Sleep(time.Duration(r.IntN(1<<r.IntN(12))) * time.Millisecond)
		switch m := w.machines[r.IntN(len(w.machines))]; {
		case m.process != nil && r.IntN(2) == 0:
			w.log.logf("%s crashes", m.name)
			m.crash()
		case m.process == nil && m.starts > 0:
			m.startWith(m.seeds...)
		}
		w.checkKey("acme")
	}
}

// The node founds a mesh of its own, because it has no seeds. Its former peer then reconnects.
func TestAWipedNodeWithoutSeedsIsIncompleteWhenItsMeshReturns(t *testing.T) {
	inBubble(t, scenario{nodes: 2, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		w.clearNetworkFaults()
		first := w.machines[0]
		second := w.machines[1]
		first.startWith()
		second.startWith(first)
		first.sellTo("acme")
		w.within(20*time.Second, "both have the key", second.accepts("acme"))
		w.net.Delay(50*time.Millisecond, 60*time.Millisecond)
		first.crash()
		if err := os.RemoveAll(first.dir); err != nil {
			w.t.Fatal(err)
		}
		first.startWith()

		for end := time.Now().Add(2 * time.Minute); first.meshID() == ""; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				w.log.fail("the former peer has not reconnected")
				return
			}
		}
		if page, err := first.process.client.Tenants(w.t.Context(), api.TenantQuery{}); err == nil && page.Total != 1 {
			w.log.fail("the node lists %d tenants, want 1", page.Total)
		}
		w.within(time.Minute, "the node has the key again", first.accepts("acme"))
	})
}

func TestANewNodeDoesNotCallItsMeshEmpty(t *testing.T) {
	inBubble(t, scenario{nodes: 2, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		w.clearNetworkFaults()
		m := w.machines[1]
		m.startWith(w.machines[0]) // which never starts
		time.Sleep(10 * time.Second)
		for _, list := range []string{"routes", "routes/backup", "secrets", "bans", "endpoint-sets", "tenants"} {
			url := "http://" + net.JoinHostPort(m.ip, adminPort) + "/v1/" + list
			r, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, url, nil)
			if err != nil {
				w.t.Fatal(err)
			}
			response, err := m.process.transport.RoundTrip(r)
			if err != nil {
				w.t.Fatal(err)
			}
			_ = response.Body.Close()
			if response.StatusCode != http.StatusServiceUnavailable || response.Header.Get("Retry-After") == "" {
				w.log.fail("%s: got %s with %v, want 503 with Retry-After", list, response.Status, response.Header)
			}
		}
	})
}

func TestSeedsDoNotMergeTwoEstablishedMeshes(t *testing.T) {
	inBubble(t, scenario{nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
		w.clearNetworkFaults()
		production := w.machines[0]
		staging := w.machines[1]
		newcomer := w.machines[2]
		production.startWith()
		staging.startWith()
		production.sellTo("acme")
		staging.sellTo("tester")
		time.Sleep(time.Second)
		staging.crash()
		staging.startWith(production)
		newcomer.startWith(production, staging)
		time.Sleep(time.Minute)

		if production.accepts("tester")() == nil || staging.accepts("acme")() == nil {
			w.log.fail("the meshes have merged")
		}
		namesBoth := func(text string) bool {
			return strings.Contains(text, production.meshID()) && strings.Contains(text, staging.meshID())
		}
		for _, m := range w.machines {
			if problems := m.process.node.Status().Problems; !slices.ContainsFunc(problems, namesBoth) {
				w.log.fail("%s does not name both meshes in %q", m.name, problems)
			}
		}
		if newcomer.isReady() == nil {
			w.log.fail("the node with seeds in both meshes is ready")
		}
	})
}

func TestAMeshOfTwoNodesIsEstablishedAfterTenMinutes(t *testing.T) {
	bubble(t, scenario{nodes: 2, intactDisks: true}, func(w *world) {
		time.Sleep(9 * time.Minute)
		if id := w.machines[0].meshID(); id != "" {
			w.log.fail("the young mesh has the ID %s", id)
		}
		time.Sleep(2 * time.Minute)
		if first, second := w.machines[0].meshID(), w.machines[1].meshID(); first == "" || first != second {
			w.log.fail("the nodes have the IDs %q and %q", first, second)
		}
	})
}
