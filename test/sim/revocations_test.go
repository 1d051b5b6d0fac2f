package sim

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// Each server has a status of its own, which shows the cell and the region that a request has reached.
const (
	oldCellInEU = 201
	oldCellInUK = 202
	newCellInEU = 203
	newCellInUK = 206

	revocationRoutes = `
upstreams:
  - {name: old, endpoints: [{url: "http://10.9.0.1", region: eu}, {url: "http://10.9.0.2", region: uk}], failover: {via: direct}}
  - {name: new, endpoints: [{url: "http://10.9.0.3", region: eu}, {url: "http://10.9.0.4", region: uk}], failover: {via: direct}}
routes:
  - {name: api, auth: {api_key: {}}, plans: [pro], upstream: old, cell_upstreams: {old: old, new: new}}
tenants:
`
	tenantsOfEachKind = 4
	keysOfEachTenant  = 4 // the first key is never revoked
)

// A withdrawal is something that an operator has taken away: no request with the key may get one of the statuses.
type withdrawal struct {
	what      string
	key       string
	forbidden []int
}

// operator takes access away from tenants, and does everything else that might bring it back.
type operator struct {
	*world
	r       *rand.Rand
	binding []withdrawal // every node has to obey them at all times
	pending []withdrawal // they become binding when the mesh has had the time to spread them
}

//test:seeds
func TestWhatAnOperatorTakesAwayStaysAway(t *testing.T) {
	for seed := range seeds(t, 4) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3 + r.IntN(2), intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			for i, status := range []int{oldCellInEU, oldCellInUK, newCellInEU, newCellInUK} {
				defer w.serveStatus(fmt.Sprint("10.9.0.", i+1), status)()
			}
			w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(60))*time.Millisecond)
			o := &operator{world: w, r: r}
			o.createTenants()
			episodes := []func(){o.whileWhole, o.whileSplit, o.whileSplit, o.whileANodeIsDown, o.beforeTwoKills}
			for _, i := range r.Perm(len(episodes)) {
				if !w.failed() {
					episodes[i]()
					o.calmDown()
				}
			}
		})
	}
}

func keyOfTenant(tenant string, n int) (key, sum string) {
	key = fmt.Sprint("key-", n, "-of-", tenant)
	return key, fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
}

// createTenants creates the tenants filed-N and stored-N. Those with the number 0 never lose anything.
func (o *operator) createTenants() {
	var routes strings.Builder
	var batch api.TenantBatch
	for i := range tenantsOfEachKind {
		stored := api.TenantRecord{Name: fmt.Sprint("stored-", i), Plan: "pro", Cell: "old"}
		var sums []string
		for n := range keysOfEachTenant {
			_, sum := keyOfTenant(stored.Name, n)
			stored.Keys = append(stored.Keys, api.TenantKeyRecord{SHA256: sum})
			_, sum = keyOfTenant(fmt.Sprint("filed-", i), n)
			sums = append(sums, `"`+sum+`"`)
		}
		batch.Tenants = append(batch.Tenants, stored)
		const line = "  - {name: filed-%d, plan: pro, cell: old, identify: {api_key_sha256: [%s]}}\n"
		fmt.Fprintf(&routes, line, i, strings.Join(sums, ", "))
	}
	o.applyEverywhere(revocationRoutes + routes.String())
	if _, err := o.machines[0].process.client.ImportTenants(o.t.Context(), batch, api.TenantOptions{Wait: "all"}); err != nil {
		o.log.fail("import: %v", err)
	}
	o.calmDown()
}

// whileWhole takes something away and then takes changes back, in a mesh without faults.
func (o *operator) whileWhole() {
	for range 4 {
		o.takeAway(o.oneUp(o.r), o.r.IntN(2) == 0)
		o.bindAfter(3 * time.Second)
		o.meddle(o.oneUp(o.r))
		o.bindAfter(3 * time.Second)
	}
}

// whileSplit lets both sides of a partition take something away and edit the same tenants.
func (o *operator) whileSplit() {
	apart := o.oneUp(o.r)
	rest := o.machines[(apart.index+1)%len(o.machines)]
	o.isolate(apart)
	o.applyCuts()
	for range 8 {
		m := []*machine{apart, rest}[o.r.IntN(2)]
		if o.r.IntN(2) == 0 {
			o.takeAway(m, o.r.IntN(4) > 0)
		} else {
			o.meddle(m)
		}
		o.probe(o.up()...)
	}
	if o.r.IntN(2) == 0 { // the other nodes then have to repair this node's lost edits
		time.Sleep(3 * time.Second)
		rest.crash()
		o.heal(o.r)
		o.within(2*time.Minute, "the running nodes have the same table", o.sameVersions)
		time.Sleep(10 * time.Second)
		o.restart(rest)
	}
	o.heal(o.r)
}

// whileANodeIsDown takes something away, and checks the first requests of a node that has missed that.
func (o *operator) whileANodeIsDown() {
	m := o.oneUp(o.r)
	if o.r.IntN(2) == 0 {
		m.crash()
	} else {
		m.stop()
	}
	for i := range 4 {
		o.takeAway(o.oneUp(o.r), i%2 == 0)
		o.bindAfter(3 * time.Second)
	}
	o.restartAndProbe(m)
}

// beforeTwoKills takes something away, and makes a node blame that change for its deaths.
func (o *operator) beforeTwoKills() {
	time.Sleep(65 * time.Second) // the nodes now trust their table
	for range 3 {
		o.takeAway(o.oneUp(o.r), true)
		o.bindAfter(3 * time.Second)
	}
	m := o.oneUp(o.r)
	for range 2 {
		m.crash()
		o.restartAndProbe(m)
	}
	o.calmDown()
	time.Sleep(65 * time.Second) // a third death so soon would make the node give the change up for good
}

func (o *operator) restartAndProbe(m *machine) {
	o.restart(m)
	slices.Reverse(o.binding) // the latest first
	o.within(20*time.Second, m.name+" serves again", func() error {
		o.probe(m)
		return o.servesOthers(m)
	})
	o.probe(m)
	slices.Reverse(o.binding)
}

// calmDown waits until the mesh is whole, and the five seconds for the repair of lost edits have passed.
func (o *operator) calmDown() {
	o.within(3*time.Minute, "all see all", o.allSeeAll)
	o.within(3*time.Minute, "all have the same table", o.sameVersions)
	o.bindAfter(15 * time.Second)
	for _, m := range o.machines {
		o.within(time.Minute, m.name+" serves the other tenants", func() error { return o.servesOthers(m) })
	}
}

func (o *operator) sameVersions() error {
	digests := map[string]bool{}
	for _, m := range o.up() {
		status, err := m.process.client.Status(o.t.Context())
		if err != nil {
			return err
		}
		digests[status.Routes.Digest] = true
	}
	if len(digests) > 1 {
		return fmt.Errorf("there are %d tables", len(digests))
	}
	return nil
}

func (o *operator) servesOthers(m *machine) error {
	for _, tenant := range []string{"filed-0", "stored-0"} {
		key, _ := keyOfTenant(tenant, 0)
		if status := m.statusWith("/", "X-Api-Key", key); status != oldCellInEU {
			return fmt.Errorf("%s answers %s with %d", m.name, tenant, status)
		}
	}
	return nil
}

func (o *operator) bindAfter(d time.Duration) {
	time.Sleep(d)
	o.binding = append(o.binding, o.pending...)
	o.pending = nil
	o.probe(o.up()...)
}

func (o *operator) probe(nodes ...*machine) {
	for _, m := range nodes {
		for _, x := range o.binding {
			o.expectObeyed(m, x)
		}
	}
}

func (o *operator) expectObeyed(m *machine, x withdrawal) {
	if status := m.statusWith("/", "X-Api-Key", x.key); slices.Contains(x.forbidden, status) {
		o.log.fail("%s answers %s with %d, although %s", m.name, x.key, status, x.what)
	}
}

// takeAway takes something from a tenant of the route table or from a stored tenant. A command that succeeds has to
// be in effect at its node at once.
func (o *operator) takeAway(m *machine, isFiled bool) {
	name := fmt.Sprint("stored-", 1+o.r.IntN(tenantsOfEachKind-1))
	if isFiled {
		name = strings.Replace(name, "stored", "filed", 1)
	}
	key, _ := keyOfTenant(name, 0)
	x := withdrawal{key: key, forbidden: []int{oldCellInEU, oldCellInUK, newCellInEU, newCellInUK}}
	ctx, client, now := o.t.Context(), m.process.client, api.TenantOptions{}
	var ofFiled func(*routetable.Tenant) // nil removes the tenant
	var ofStored func() (api.TenantChange, error)
	switch kind := o.r.IntN(10); {
	case kind < 5:
		var sum string
		x.key, sum = keyOfTenant(name, 1+o.r.IntN(keysOfEachTenant-1))
		x.what = "the key is revoked"
		ofFiled = func(t *routetable.Tenant) {
			t.Identify.APIKeySHA256 = slices.DeleteFunc(t.Identify.APIKeySHA256, func(s string) bool { return s == sum })
		}
		ofStored = func() (api.TenantChange, error) {
			return client.RevokeTenantKey(ctx, name, api.TenantKeyRevocation{SHA256: sum}, now)
		}
	case kind < 7:
		x.what, x.forbidden = "the tenant has moved", []int{oldCellInEU, oldCellInUK}
		ofFiled = func(t *routetable.Tenant) { t.Cell = "new" }
		ofStored = func() (api.TenantChange, error) {
			return client.PutTenant(ctx, name, api.TenantRequest{Cell: new("new")}, now)
		}
	case kind < 9:
		x.what, x.forbidden = "the tenant is restricted to uk", []int{oldCellInEU, newCellInEU}
		ofFiled = func(t *routetable.Tenant) { t.Regions = &[]string{"uk"} }
		ofStored = func() (api.TenantChange, error) {
			return client.PutTenant(ctx, name, api.TenantRequest{Regions: &[]string{"uk"}}, now)
		}
	default:
		x.what = "the tenant is removed or suspended"
		end := client.RemoveTenant
		if o.r.IntN(2) == 0 {
			end = client.SuspendTenant
		}
		ofStored = func() (api.TenantChange, error) { return end(ctx, name, now) }
	}
	var err error
	if isFiled {
		err = o.editTenant(m, name, ofFiled)
	} else {
		_, err = ofStored()
	}
	o.log.logf("at %s, for %s: %s (error: %v)", m.name, x.key, x.what, err)
	if err == nil {
		o.expectObeyed(m, x)
		o.pending = append(o.pending, x)
	}
}

// editTenant changes or removes a tenant of the route table, together with a route. Sometimes it first asks for a
// canary rollout, which it stops if the node accepts that.
func (o *operator) editTenant(m *machine, name string, change func(*routetable.Tenant)) error {
	edit := func(spec *routetable.Spec) {
		i := slices.IndexFunc(spec.Tenants, func(t routetable.Tenant) bool { return t.Name == name })
		switch {
		case i < 0:
		case change == nil:
			spec.Tenants = slices.Delete(spec.Tenants, i, i+1)
		default:
			change(&spec.Tenants[i])
		}
	}
	if o.r.IntN(3) == 0 && o.edit(m, api.ApplyOptions{Trial: &api.TrialOptions{Steps: "50%"}}, edit) == nil {
		_, err := m.process.client.StopTrial(o.t.Context())
		return err
	}
	return o.edit(m, api.ApplyOptions{Now: true}, edit)
}

// edit applies the node's own route table with a change, and usually with a change of the route too.
func (o *operator) edit(m *machine, options api.ApplyOptions, change func(*routetable.Spec)) error {
	doc, _, err := m.process.client.Document(o.t.Context(), "", true)
	if err != nil {
		return err
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: doc})
	if err != nil {
		return err
	}
	file.Spec.Routes[0].Priority = o.anyPriority()
	change(file.Spec)
	if doc, err = json.Marshal(file.Spec); err != nil {
		return err
	}
	options.Prune = true
	_, err = m.process.client.Apply(o.t.Context(), doc, options)
	return err
}

func (o *operator) anyPriority() string { return []string{"low", "normal", "high"}[o.r.IntN(3)] }

// meddle does something that is not meant to give anything back. It may fail.
func (o *operator) meddle(m *machine) {
	ctx, client := o.t.Context(), m.process.client
	history, err := client.History(ctx)
	if err != nil {
		o.log.fail("the history of %s: %v", m.name, err)
		return
	}
	version := history[o.r.IntN(len(history))].ID
	reprioritize := func(spec *routetable.Spec) {
		for i := range spec.Tenants {
			spec.Tenants[i].Priority = o.anyPriority()
		}
	}
	what := []string{"rollback", "undo", "edit", "edit", "canary", "edit without cells"}[o.r.IntN(6)]
	switch what {
	case "rollback":
		_, err = client.Rollback(ctx, version, api.ApplyOptions{})
	case "undo":
		if !strings.HasPrefix(version, "1@") { // undoing the first version would delete the route
			_, err = client.Undo(ctx, version, api.ApplyOptions{})
		}
	case "edit":
		err = o.edit(m, api.ApplyOptions{Now: true}, reprioritize)
	case "canary":
		if err = o.edit(m, api.ApplyOptions{Trial: &api.TrialOptions{Steps: "50%"}}, reprioritize); err == nil {
			o.probe(o.up()...)
			_, err = client.PromoteTrial(ctx)
		}
	default:
		err = o.edit(m, api.ApplyOptions{Now: true}, func(spec *routetable.Spec) { spec.Routes[0].CellUpstreams = nil })
	}
	o.log.logf("at %s: %s, version %s (error: %v)", m.name, what, version, err)
}

func TestARestartedNodeWhosePeersAreDownServesWithinFiveSeconds(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, _, _ *machine) {
		for _, m := range w.machines {
			m.crash()
		}
		w.isolate(a)
		began := time.Now()
		w.restart(a)
		w.within(5*time.Second, "it serves", func() error {
			if status := a.statusFor("/", "other"); status != http.StatusOK {
				return fmt.Errorf("it answers %d", status)
			}
			return nil
		})
		if took := time.Since(began); took > 5*time.Second {
			w.log.fail("the first response took %v", took)
		}
	})
}

func TestANewNodeDoesNotRotateTheKeyWithoutAPeerThatAnotherNodeMisses(t *testing.T) {
	withOwnKeyrings(t, func(w *world, a, b, c *machine) {
		for _, m := range w.machines {
			m.crash()
		}
		a.start()
		b.replaceDisk()
		b.copyKeyring(w.keys)
		b.start()
		w.within(time.Minute, "it serves", b.accepts("other"))
		time.Sleep(time.Minute)
		b.cannotRotateWithout(c)
		b.rotateWithout(c)
	})
}
