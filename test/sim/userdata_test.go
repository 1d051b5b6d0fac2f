package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// userData has the routes, tenants, API keys, secrets and bans that users have written through the admin API.
type userData struct {
	values map[string]string // by the name of the object; a removed object is absent
	added  [objectKinds][]int
	last   int // the last number that was given to an object
}

const objectKinds = 4

// A userChange is one admin call, with the values that it gives to objects. An empty value removes the object.
type userChange struct {
	values map[string]string
	send   func(context.Context, *api.Client, api.WaitOptions) (api.Confirmations, error)
}

func (d *userData) clone() *userData {
	other := &userData{values: maps.Clone(d.values), last: d.last}
	for kind, added := range d.added {
		other.added[kind] = slices.Clone(added)
	}
	return other
}

// draw returns one change of each kind of object, in random order, and expects their results from now on.
// Each change adds an object, or removes one that an earlier change has added.
func (d *userData) draw(r *rand.Rand) (changes []userChange) {
	kinds := [objectKinds]func(int, bool) userChange{routeChange, tenantChange, secretChange, banChange}
	for _, kind := range r.Perm(objectKinds) {
		if added := d.added[kind]; len(added) > 0 && r.IntN(3) == 0 {
			changes = append(changes, kinds[kind](added[0], false))
			d.added[kind] = added[1:]
		} else {
			d.last++
			changes = append(changes, kinds[kind](d.last, true))
			d.added[kind] = append(added, d.last)
		}
	}
	for _, c := range changes {
		maps.Copy(d.values, c.values)
	}
	maps.DeleteFunc(d.values, func(_, value string) bool { return value == "" })
	return changes
}

func routeChange(number int, adds bool) userChange {
	name := fmt.Sprint("r", number)
	doc := fmt.Appendf(nil, "routes: [{name: %s, match: [{path: /%[1]s}], respond: {status: 200}}]", name)
	send := func(ctx context.Context, c *api.Client, o api.WaitOptions) (api.Confirmations, error) {
		options := api.ApplyOptions{Wait: o.Wait, Timeout: o.Timeout}
		var applied api.Applied
		var err error
		if adds {
			applied, err = c.Apply(ctx, doc, options)
		} else {
			applied, err = c.DeleteRoute(ctx, name, options)
		}
		wait := orZero(applied.Wait)
		result := api.Confirmations{Wanted: wait.Wanted, Held: wait.Held}
		for _, late := range wait.Late {
			result.Late = append(result.Late, late.Name)
		}
		return result, err
	}
	return userChange{map[string]string{"route " + name: valueIf(adds, "exists")}, send}
}

// tenantChange signs up a tenant whose API key is its name, or revokes that key.
func tenantChange(number int, adds bool) userChange {
	name := fmt.Sprint("t", number)
	hash := hashOf(name)
	send := func(ctx context.Context, c *api.Client, o api.WaitOptions) (api.Confirmations, error) {
		options := api.TenantOptions{Wait: o.Wait, Timeout: o.Timeout}
		var changed api.TenantChange
		var err error
		if adds {
			signUp := api.TenantSignUp{Plan: "pro", Key: api.TenantKeyRequest{SHA256: hash}}
			changed, err = c.CreateTenant(ctx, name, signUp, options)
		} else {
			changed, err = c.RevokeTenantKey(ctx, name, api.TenantKeyRevocation{SHA256: hash}, options)
		}
		return api.Confirmations(orZero(changed.Wait)), err
	}
	values := map[string]string{
		"tenant " + name:         "pro",
		"key of " + name:         valueIf(adds, hash),
		"revoked key of " + name: valueIf(!adds, hash),
	}
	return userChange{values, send}
}

func secretChange(number int, adds bool) userChange {
	name := fmt.Sprint("s", number)
	send := func(ctx context.Context, c *api.Client, o api.WaitOptions) (api.Confirmations, error) {
		var secret api.Secret
		var err error
		if adds {
			secret, err = c.WithWait(o).PutSecret(ctx, api.SecretRequest{Name: name, Content: name})
		} else {
			secret, err = c.WithWait(o).RemoveSecret(ctx, name)
		}
		return orZero(secret.Wait), err
	}
	return userChange{map[string]string{"secret " + name: valueIf(adds, hashOf(name))}, send}
}

func banChange(number int, adds bool) userChange {
	network := bannedNetwork(number)
	send := func(ctx context.Context, c *api.Client, o api.WaitOptions) (api.Confirmations, error) {
		var ban api.Ban
		var err error
		if adds {
			ban, err = c.WithWait(o).Ban(ctx, api.BanRequest{CIDR: network, For: "720h"})
		} else {
			ban, err = c.WithWait(o).Unban(ctx, network)
		}
		return orZero(ban.Wait), err
	}
	return userChange{map[string]string{"ban " + network: valueIf(adds, "exists")}, send}
}

func hashOf(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

func valueIf(exists bool, value string) string {
	if exists {
		return value
	}
	return ""
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// submit makes a change at the machine's node, which must accept it.
func (m *machine) submit(c userChange, o api.WaitOptions) api.Confirmations {
	ctx, cancel := context.WithTimeout(m.world.t.Context(), time.Minute)
	defer cancel()
	result, err := c.send(ctx, m.process.client, o)
	if err != nil {
		m.world.log.fail("%s rejected the change %v: %v", m.name, c.values, err)
	}
	m.world.log.logf("change at %s: %v, with %+v: %+v", m.name, c.values, o, result)
	return result
}

// changeEverywhere makes changes at m, which all nodes of its mesh must confirm.
func (d *userData) changeEverywhere(m *machine, r *rand.Rand) {
	for _, c := range d.draw(r) {
		if result := m.submit(c, api.WaitOptions{Wait: "all"}); !result.Done() {
			m.world.log.fail("%q have not confirmed %v", result.Late, c.values)
		}
	}
}

// userValues returns the objects of the machine's node, in the form of userData.values.
func (m *machine) userValues() (map[string]string, error) {
	if err := m.isReady(); err != nil {
		return nil, err
	}
	ctx, cancel := m.world.ask()
	defer cancel()
	client := m.process.client
	routes, routesErr := client.ListRoutes(ctx)
	tenants, tenantsErr := client.ExportTenants(ctx, "")
	if tenants.Next != "" { // the revocations have a page of their own
		var page api.TenantBatch
		page, tenantsErr = client.ExportTenants(ctx, tenants.Next)
		tenants.Revoked = page.Revoked
	}
	secrets, secretsErr := client.Secrets(ctx)
	bans, bansErr := client.Bans(ctx)
	values := map[string]string{}
	for _, route := range routes {
		values["route "+route.Name] = "exists"
	}
	for _, tenant := range tenants.Tenants {
		values["tenant "+tenant.Name] = tenant.Plan
		for _, key := range tenant.Keys {
			values["key of "+tenant.Name] += key.SHA256
		}
	}
	for _, key := range tenants.Revoked {
		values["revoked key of "+key.Tenant] += key.SHA256
	}
	for _, secret := range secrets {
		values["secret "+secret.Name] = secret.SHA256
	}
	for _, ban := range bans {
		values["ban "+ban.CIDR] = "exists"
	}
	return values, errors.Join(routesErr, tenantsErr, secretsErr, bansErr)
}

// isAt returns a check that each of the machines is ready, and has exactly these objects.
func (d *userData) isAt(machines ...*machine) func() error {
	return func() error {
		for _, m := range machines {
			got, err := m.userValues()
			if err == nil {
				err = compareValues(got, d.values)
			}
			if err == nil && len(got) != len(d.values) {
				err = fmt.Errorf("it has the objects %q, want only %d", slices.Sorted(maps.Keys(got)), len(d.values))
			}
			if err != nil {
				return fmt.Errorf("%s: %w", m.name, err)
			}
		}
		return nil
	}
}

// compareValues returns an error unless each object of want has the same value in got.
func compareValues(got, want map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			return fmt.Errorf("%s is %q, want %q", name, got[name], want[name])
		}
	}
	return nil
}
