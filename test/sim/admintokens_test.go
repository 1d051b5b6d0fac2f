package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// adminToken is a stored admin token, and the machines that have shown that they know of its revocation.
type adminToken struct {
	name, secret string
	isRevoked    bool
	seenAt       map[*machine]bool
}

//test:seeds
func TestARevokedAdminTokenNeverWorksAgainAtANodeThatHasSeenTheRevocation(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3 + r.IntN(2), intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			var all []*adminToken
			for range 6 {
				for range 2 {
					all = append(all, w.oneUp(r).createAdminToken(fmt.Sprint("token-", len(all))))
				}
				w.probeAdminTokens(all)
				w.isolate(w.oneUp(r))
				w.applyCuts()
				w.oneUp(r).revokeAdminToken(all[len(all)-1])
				w.probeAdminTokens(all)

				// The restarted node may reach only nodes that have missed the revocation.
				w.heal(r)
				w.isolate(w.oneUp(r))
				w.applyCuts()
				m := w.oneUp(r)
				m.kill(r)
				w.restart(m)
				for range 3 {
					w.probeAdminTokens(all)
					time.Sleep(time.Duration(r.IntN(3000)) * time.Millisecond)
				}
				w.heal(r)
				if !w.within(3*time.Minute, "all see all", w.allSeeAll) {
					return
				}
				w.within(time.Minute, "all nodes agree about the tokens", func() error { return w.agreeOnAdminTokens(all) })
			}
		})
	}
}

func (m *machine) createAdminToken(name string) *adminToken {
	client := m.process.client.WithWait(api.WaitOptions{Wait: "all"})
	change, err := client.CreateAdminToken(m.world.t.Context(), api.AdminTokenRequest{Name: name, Role: api.RoleRead, Expires: "never"})
	if err != nil || !change.Wait.Done() {
		m.world.log.fail("create %s at %s: %+v, %v", name, m.name, change.Wait, err)
	}
	return &adminToken{name: name, secret: change.Secret, seenAt: map[*machine]bool{}}
}

func (m *machine) revokeAdminToken(token *adminToken) {
	client := m.process.client.WithWait(api.WaitOptions{Wait: "all", Timeout: 2 * time.Second})
	change, err := client.RevokeAdminTokens(m.world.t.Context(), api.AdminTokenRevocation{Name: token.name})
	if err != nil {
		m.world.log.fail("revoke %s at %s: %v", token.name, m.name, err)
		return
	}
	token.isRevoked = true
	if change.Wait.Wanted == len(m.world.machines) {
		for _, other := range m.world.machines {
			token.seenAt[other] = !slices.Contains(change.Wait.Late, other.name)
		}
	}
}

// statusOfAdminToken returns zero if the node does not respond.
func (m *machine) statusOfAdminToken(token *adminToken) int {
	ctx, cancel := m.world.ask()
	defer cancel()
	client, _ := api.New(net.JoinHostPort(m.ip, adminPort), token.secret, &http.Client{Transport: m.process.transport})
	who, err := client.Caller(ctx)
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p.Status
	}
	if err != nil {
		return 0
	}
	if who.Role != api.RoleRead {
		m.world.log.fail("%s gives %s the role %s", m.name, token.name, who.Role)
	}
	return http.StatusOK
}

func (w *world) probeAdminTokens(all []*adminToken) {
	for _, m := range w.up() {
		for _, token := range all {
			switch status := m.statusOfAdminToken(token); {
			case status == http.StatusOK && token.seenAt[m]:
				w.log.fail("%s accepts %s again", m.name, token.name)
			case status == http.StatusUnauthorized && !token.isRevoked:
				w.log.fail("%s has lost %s", m.name, token.name)
			case status == http.StatusUnauthorized:
				token.seenAt[m] = true
			}
		}
	}
}

func (w *world) agreeOnAdminTokens(all []*adminToken) error {
	w.probeAdminTokens(all)
	for _, m := range w.machines {
		for _, token := range all {
			want := http.StatusOK
			if token.isRevoked {
				want = http.StatusUnauthorized
			}
			if got := m.statusOfAdminToken(token); got != want {
				return fmt.Errorf("%s answers %s with %d, want %d", m.name, token.name, got, want)
			}
		}
	}
	return nil
}
