package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/meshtest"
)

// TestOnlyOneMachineGetsAName lets several machines ask for one name, at once and after a fault. Exactly one may get it.
func TestOnlyOneMachineGetsAName(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 1))
		inBubble(t, scenario{seed: seed, nodes: 3 + r.IntN(3), enrolled: true}, func(w *world) {
			if !w.beginEnrolled(r) {
				return
			}
			for round := 0; round < 5 && !w.failed(); round++ {
				w.contestName(r, fmt.Sprintf("twin%d", round))
			}
		})
	}
}

// contestName injects at most one crash or restart, either before or after the first machines ask for a name.
func (w *world) contestName(r *rand.Rand, name string) {
	w.setLatency(time.Duration(1+r.IntN(70)) * time.Millisecond)
	victim := w.machines[r.IntN(2)] // the first nodes keep the reservations
	crashesFirst := r.IntN(3) == 0
	if crashesFirst {
		w.log.logf("%s crashes", victim.name)
		victim.crash()
	}
	admitted := w.joinAtOnce(r, name)
	if !crashesFirst {
		victim.stop()
	}
	w.restart(victim)
	if !w.within(time.Minute, "all see all", w.allSeeAll) {
		return
	}
	admitted += w.joinAtOnce(r, name)
	if admitted != 1 {
		w.log.fail("%d machines were admitted under the name %s, want 1", admitted, name)
	}
}

// setLatency gives all paths one delay. Their streams are buffered, which TLS needs.
func (w *world) setLatency(delay time.Duration) {
	w.net.SetPaths(func(string, string) meshtest.Path { return meshtest.Path{Delay: delay} })
}

// joinAtOnce lets three new machines ask random nodes for a name, and returns how many were admitted.
func (w *world) joinAtOnce(r *rand.Rand, name string) int32 {
	var admitted atomic.Int32
	var joins sync.WaitGroup
	for range 3 {
		issuer := w.oneUp(r)
		after := time.Duration(r.IntN(100)) * time.Millisecond
		joins.Go(func() {
			time.Sleep(after)
			_, _, err := issuer.admit(name)
			w.log.logf("a machine asks %s for the name %s: error %v", issuer.name, name, err)
			if err == nil {
				admitted.Add(1)
			} else if !strings.Contains(err.Error(), "has just joined") {
				w.log.fail("%s neither admits a machine nor says that %s is reserved: %v", issuer.name, name, err)
			}
		})
	}
	joins.Wait()
	return admitted.Load()
}

// admit lets a new machine join with a token of this machine's node.
func (m *machine) admit(name string) (*enroll.Grant, *enroll.Identity, error) {
	w := m.world
	ctx, cancel := w.ask()
	defer cancel()
	invitation, err := m.process.client.Invite(ctx, api.InviteRequest{})
	if err != nil {
		return nil, nil, err
	}
	token, tokenErr := enroll.ParseToken(invitation.Token)
	id, idErr := enroll.NewIdentity()
	if err := errors.Join(tokenErr, idErr); err != nil {
		return nil, nil, err
	}
	grant, err := enroll.Redeem(w.t.Context(), w.operator.Dial, token, name, id)
	return grant, id, err
}

// beginEnrolled founds a mesh on the first machine, and lets each other machine join through an earlier one.
func (w *world) beginEnrolled(r *rand.Rand) bool {
	w.setLatency(time.Millisecond)
	id, err := enroll.NewIdentity()
	if err != nil {
		w.t.Fatal(err)
	}
	grant, err := enroll.Found(w.machines[0].name, id, nil, time.Now())
	for i, m := range w.machines {
		if i > 0 {
			grant, id, err = w.machines[r.IntN(i)].admit(m.name)
		}
		if err != nil {
			w.t.Fatal(err)
		}
		m.install(grant, id)
		m.start()
		isReady := func() error {
			if m.process.stopped() {
				return errors.New("it is not ready")
			}
			return nil
		}
		if !w.within(time.Minute, m.name+" starts", isReady) {
			return false
		}
	}
	return w.within(20*time.Second, "all see all", w.allSeeAll)
}

// install writes the files that init or join leave in the data directory.
func (m *machine) install(grant *enroll.Grant, id *enroll.Identity) {
	cfg := m.config()
	files, err := grant.Files(&cfg, id, time.Now())
	err = errors.Join(err, os.MkdirAll(m.dir, 0o700))
	for _, f := range files {
		err = errors.Join(err, os.WriteFile(f.Path, f.Content, 0o600))
	}
	if err != nil {
		m.world.t.Fatal(err)
	}
}

// useEnrollment makes a node use the files of install.
func (m *machine) useEnrollment(c *settings.Config) {
	c.Gossip.Join = c.Gossip.Join[:min(m.index, len(c.Gossip.Join))] // only the nodes that joined earlier
	c.Gossip.KeyringFile = filepath.Join(m.dir, "keyring.json")
	c.MeshTLS = settings.MeshTLS{
		Auto:     true,
		Lifetime: 90 * time.Hour,
		CA:       filepath.Join(m.dir, "mesh-ca.pem"),
		Cert:     filepath.Join(m.dir, "mesh-cert.pem"),
		Key:      filepath.Join(m.dir, "mesh-key.pem"),
	}
}
