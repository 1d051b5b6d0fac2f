package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/auth"
)

const (
	issuerSecret = "the issuer and the mesh share this secret"

	customerRoutes = `
limits:
  - {name: calls, key: tenant, rate: 100/month}
routes:
  - name: api
    auth: &methods
      - api_key: {}
      - jwt: {secret: "secret:issuer", issuer: sim, algorithms: HS256, tenant_claim: org}
    plans: [pro]
    respond: {status: 200}
  - {name: metered, match: [{path: /metered}], auth: *methods, plans: [pro], limits: calls, respond: {status: 200}}`
)

// A credential is the header with which a tenant authenticates.
type credential struct {
	name   string
	header string
	value  string
}

func (m *machine) statusOf(path string, c credential) int {
	return m.statusWith(path, c.header, c.value)
}

// acceptKeysAndTokens gives the mesh the routes for both kinds of credentials.
func (w *world) acceptKeysAndTokens() {
	ctx, cancel := w.ask()
	defer cancel()
	secret := api.SecretRequest{Name: "issuer", Content: string(auth.SharedSecret(issuerSecret).Encode())}
	client := w.machines[0].process.client.WithWait(api.WaitOptions{Wait: "all"})
	if _, err := client.PutSecret(ctx, secret); err != nil {
		w.log.fail("store the issuer's secret: %v", err)
	}
	w.applyEverywhere(customerRoutes)
}

// newCustomer creates a tenant, and waits until all nodes have admitted its key and its token.
func (w *world) newCustomer(r *rand.Rand, tenant string) (key, token credential) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(issuerSecret)}, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	claims := map[string]any{"iss": "sim", "org": tenant, "exp": time.Now().Add(time.Hour).Unix()}
	signed, err := jwt.Signed(signer).Claims(claims).Serialize()
	if err != nil {
		w.t.Fatal(err)
	}
	key = credential{"the key of " + tenant, "X-Api-Key", w.oneUp(r).signUp(tenant, 0)}
	token = credential{"the token of " + tenant, "Authorization", "Bearer " + signed}
	w.within(20*time.Second, "all admit "+tenant, w.allAnswer(http.StatusOK, key, token))
	return key, token
}

// allAnswer returns a check that all nodes answer the credentials with a status.
func (w *world) allAnswer(want int, credentials ...credential) func() error {
	return func() error {
		for _, m := range w.machines {
			for _, c := range credentials {
				if status := m.statusOf("/", c); status != want {
					return fmt.Errorf("%s answers %d to %s, want %d", m.name, status, c.name, want)
				}
			}
		}
		return nil
	}
}

//test:seeds
func TestAKeyAndATokenShareOneQuota(t *testing.T) {
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, customerScenario(seed, r), func(w *world) {
			w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(40))*time.Millisecond)
			w.acceptKeysAndTokens()
			key, token := w.newCustomer(r, "acme")
			credentials := []credential{key, token}
			renewal := r.IntN(2 * monthlyQuota)
			admitted := 0
			for i := range 3 * monthlyQuota {
				if i == renewal {
					w.renew(w.oneUp(r), r.IntN(2) == 0)
				}
				if w.oneUp(r).statusOf("/metered", credentials[r.IntN(2)]) == http.StatusOK {
					admitted++
				}
				time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
			}
			if admitted < leastOfQuota || admitted > w.mostOfQuota() {
				w.log.fail("the key and the token got %d requests of a quota of %d", admitted, monthlyQuota)
			}
		})
	}
}

// One tenant is suspended, and the key of another tenant gets an earlier expiry. In half of the seeds, a node is cut off
// meanwhile. Once all nodes have confirmed the changes, they crash, restart, lose their disks and are partitioned.
//
//test:seeds
func TestNoNodeAdmitsASuspendedTenantOrAnExpiredKey(t *testing.T) {
	for seed := range seeds(t, 4) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, customerScenario(seed, r), func(w *world) {
			w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(100))*time.Millisecond)
			w.acceptKeysAndTokens()
			key, token := w.newCustomer(r, "debtor")
			oldKey, validToken := w.newCustomer(r, "rotating")

			keeper := w.machines[0] // its disk is never replaced
			if r.IntN(2) == 0 {
				w.isolate(w.machines[1+r.IntN(len(w.machines)-1)])
				w.applyCuts()
			}
			var expiry time.Time
			checkRefusals := func(nodes []*machine) {
				w.checkRefused(nodes, key, token)
				if !time.Now().Before(expiry) {
					w.checkRefused(nodes, oldKey)
				}
			}
			w.within(time.Minute, "all confirm the changes", func() error {
				expiry = time.Now().Add(10 * time.Second).Truncate(time.Second)
				confirmed := keeper.suspendAndExpire("debtor", "rotating", expiry)
				checkRefusals(confirmed)
				w.heal(r)
				if len(confirmed) < len(w.machines) {
					return fmt.Errorf("only %d nodes confirm them", len(confirmed))
				}
				return nil
			})

			for range 15 {
				w.disturb(r, keeper)
				for range 3 {
					checkRefusals(w.up())
					time.Sleep(time.Duration(r.IntN(1<<r.IntN(13))) * time.Millisecond)
				}
			}
			time.Sleep(time.Until(expiry))
			w.heal(r)
			for _, m := range w.machines {
				if m.process == nil {
					m.start()
				}
			}
			w.within(2*time.Minute, "all admit the valid token", func() error {
				checkRefusals(w.machines)
				return w.allAnswer(http.StatusOK, validToken)()
			})
			w.within(0, "all know the suspension", w.allAnswer(http.StatusForbidden, key, token))
			w.within(0, "all know the expiry", w.allAnswer(http.StatusUnauthorized, oldKey))
		})
	}
}

// suspendAndExpire suspends a tenant, and gives the first key of another tenant a new expiry. It returns the nodes
// that have confirmed both changes.
func (m *machine) suspendAndExpire(suspended, rotating string, expiry time.Time) []*machine {
	w := m.world
	ctx, cancel := w.ask()
	defer cancel()
	wait := api.TenantOptions{Wait: "all", Timeout: 2 * time.Second}
	request := api.TenantKeyExpiry{Name: "first", Expires: expiry.Format(time.RFC3339)}
	rotation, rotationErr := m.process.client.SetTenantKeyExpiry(ctx, rotating, request, wait)
	suspension, suspensionErr := m.process.client.SuspendTenant(ctx, suspended, wait)
	if err := errors.Join(rotationErr, suspensionErr); err != nil {
		w.log.fail("change the tenants at %s: %v", m.name, err)
		return nil
	}
	late := slices.Concat(rotation.Wait.Late, suspension.Wait.Late)
	w.log.logf("%s changes the tenants, and %v are late", m.name, late)
	return slices.DeleteFunc(w.up(), func(o *machine) bool { return slices.Contains(late, o.name) })
}

// checkRefused fails if one of the nodes admits one of the credentials.
func (w *world) checkRefused(nodes []*machine, credentials ...credential) {
	for _, m := range nodes {
		for _, c := range credentials {
			if m.statusOf("/", c) == http.StatusOK {
				w.log.fail("%s admits %s", m.name, c.name)
			}
		}
	}
}

// disturb changes the partitions, ends a node, or starts a node. Any node but the keeper may start with an empty disk.
func (w *world) disturb(r *rand.Rand, keeper *machine) {
	m := w.machines[r.IntN(len(w.machines))]
	switch step := r.IntN(6); {
	case m.process == nil:
		if m != keeper && step < 3 {
			m.replaceDisk()
		}
		w.restart(m)
	case step == 0:
		w.split(r)
	case step == 1:
		w.heal(r)
	case step == 2:
		m.stop()
	default:
		w.log.logf("%s crashes", m.name)
		m.crash()
	}
}
