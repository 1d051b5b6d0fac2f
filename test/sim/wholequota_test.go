package sim

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/meshtest"
)

const wholeQuotaRoutes = `
limits:
  - {name: calls, key: tenant, rate: %d/month, count: 2xx}
routes:
  - {name: api, auth: {api_key: {}}, plans: [pro], limits: calls, respond: {status: 200}}
  - {name: broken, match: [{path: /broken}], auth: {api_key: {}}, plans: [pro], limits: calls, respond: {status: 500}}`

// Tenants send requests, of which many fail and are refunded, while one node pauses and another restarts. Each tenant
// then keeps trying until a node says that its month is used up. By then it must have had its whole quota, and its bill
// must show what it got.
//
//test:seeds
func TestATenantThatKeepsTryingGetsItsWholeQuota(t *testing.T) {
	for _, amount := range []int{1, 41, 1000} {
		t.Run(strconv.Itoa(amount), func(t *testing.T) {
			for seed := range seeds(t, 2) {
				r := rand.New(rand.NewPCG(seed, uint64(amount)))
				bubble(t, customerScenario(seed, r), func(w *world) { w.useWholeQuotas(r, amount) })
			}
		})
	}
}

func (w *world) useWholeQuotas(r *rand.Rand, amount int) {
	w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(40))*time.Millisecond)
	w.setWallClocks(time.Date(2000, time.March, 9, 0, 0, 0, 0, time.UTC))
	w.applyEverywhere(fmt.Sprintf(wholeQuotaRoutes, amount))
	tenants := make([]*persistentTenant, 8)
	for i := range tenants {
		name := fmt.Sprint("tenant-", i)
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		tenants[i] = &persistentTenant{name: name, key: w.oneUp(r).signUp(name, 0), amount: amount, r: own}
	}
	time.Sleep(10 * time.Second)

	pause := time.Duration(2+r.IntN(6)) * time.Second
	faults := []func(*machine){
		func(m *machine) { w.pause(m, pause) },
		func(m *machine) { w.renew(m, false) },
	}
	var clients sync.WaitGroup
	for i, fault := range faults {
		others := []*machine{w.machines[1-i], w.machines[2]}
		for _, tenant := range tenants {
			clients.Go(func() { tenant.sendSome(others) })
		}
		time.Sleep(2 * time.Second)
		fault(w.machines[i])
		clients.Wait()
		for _, tenant := range tenants { // the next node may stop before it has returned these refunds
			clients.Go(func() { tenant.send(others[0], "/broken") })
		}
		clients.Wait()
	}
	for _, tenant := range tenants {
		clients.Go(func() { tenant.useUp(w) })
	}
	clients.Wait()

	time.Sleep(15 * time.Second) // the counts spread
	billed := w.oneUp(r).usageList("2000-03")
	most := amount + 3*max(amount/10, len(w.machines)) // twice the margin, and the advance
	for _, tenant := range tenants {
		if tenant.served < amount || tenant.served > most || billed[tenant.name] != tenant.served {
			w.log.fail("%s got %d of %d requests, and is billed %d", tenant.name, tenant.served, amount, billed[tenant.name])
		}
	}
}

// pause holds back all traffic of a machine for d.
func (w *world) pause(m *machine, d time.Duration) {
	w.log.logf("%s is paused for %v", m.name, d)
	w.net.SetPaths(func(from, to string) meshtest.Path {
		return meshtest.Path{Blocked: from == m.ip, Unread: to == m.ip}
	})
	time.Sleep(d)
	w.net.SetPaths(func(string, string) meshtest.Path { return meshtest.Path{} })
}

// A persistentTenant sends one request at a time, and believes only a rejection that is final.
type persistentTenant struct {
	name, key string
	amount    int
	r         *rand.Rand

	served   int
	isUsedUp bool
}

// sendSome sends six requests within about seven seconds. Half of them fail.
func (t *persistentTenant) sendSome(nodes []*machine) {
	for range 6 {
		time.Sleep(time.Duration(300+t.r.IntN(1500)) * time.Millisecond)
		t.send(nodes[t.r.IntN(len(nodes))], []string{"/", "/broken"}[t.r.IntN(2)])
	}
}

// useUp sends requests until a rejection is final.
func (t *persistentTenant) useUp(w *world) {
	for waited := time.Duration(0); !t.isUsedUp && !w.failed(); {
		wait := t.send(w.machines[t.r.IntN(len(w.machines))], "/")
		time.Sleep(wait)
		waited += wait
		if waited > 45*time.Second {
			w.log.fail("%s has had %d of %d requests, and is still told to try again", t.name, t.served, t.amount)
		}
	}
}

// send sends a request, and returns how long the tenant is to wait before it tries again.
func (t *persistentTenant) send(m *machine, path string) time.Duration {
	w := m.world
	ctx, cancel := w.ask()
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(m.ip, httpPort)+path, nil)
	if err != nil {
		w.log.fail("%s: %v", t.name, err)
		return 0
	}
	r.Header.Set("X-Api-Key", t.key)
	response, err := m.process.transport.RoundTrip(r)
	if err != nil {
		w.log.fail("%s gets no response from %s: %v", t.name, m.name, err)
		return 0
	}
	_ = response.Body.Close()
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	isFinal := response.Header.Get("X-Should-Retry") == "false"
	switch {
	case response.StatusCode == http.StatusOK:
		t.served++
	case isFinal && t.served >= t.amount:
		t.isUsedUp = true
		return 0
	case isFinal || seconds > 72: // a minute while nodes are missing, and a fifth of that as jitter
		w.log.fail("%s tells %s to wait %d s after %d of %d requests", m.name, t.name, seconds, t.served, t.amount)
		return 0
	}
	return time.Duration(seconds) * time.Second
}
