package routes

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/routetable/trial"
)

// The removal of an API key is meant to make requests fail. A trial would take that for harm, so changes of keys are not
// tried, and whatever lets a removed key work again says so.

// onlyChangesKeys reports whether c adds or removes a tenant, or changes nothing but its API keys, cell and regions.
// A tenant must not have two cells at once, so moves are not tried either.
func onlyChangesKeys(c replica.Change) bool {
	if c.Kind != routetable.KindTenant {
		return false
	}
	if c.Before == nil || c.After == nil {
		return true
	}
	withoutKeys := func(o routetable.Object) {
		t, ok := o.(*routetable.Tenant)
		if !ok {
			return
		}
		t.Cell = ""
		t.Regions = nil
		if t.Identify != nil {
			t.Identify.APIKeySHA256 = nil
		}
	}
	return bytes.Equal(edited(c.Kind, c.Before, withoutKeys), edited(c.Kind, c.After, withoutKeys))
}

// tenantKeys has the hashes of API keys in lower case, by tenant.
type tenantKeys map[string][]string

// add adds the keys of a tenant, which may be nil.
func (k tenantKeys) add(t *routetable.Tenant) {
	if t == nil || t.Identify == nil {
		return
	}
	for _, sum := range t.Identify.APIKeySHA256 {
		k[t.Name] = append(k[t.Name], strings.ToLower(sum))
	}
}

// notIn returns the sorted names of the tenants that have a key which no tenant of others has.
func (k tenantKeys) notIn(others tenantKeys) (names []string) {
	isKnown := map[string]bool{}
	for _, sums := range others {
		for _, sum := range sums {
			isKnown[sum] = true
		}
	}
	for name, sums := range k {
		if slices.ContainsFunc(sums, func(sum string) bool { return !isKnown[sum] }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// tenantOf parses the content of an object. It returns nil for a deleted object, and for other kinds.
func tenantOf(kind string, content []byte) *routetable.Tenant {
	t := new(routetable.Tenant)
	if kind != routetable.KindTenant || json.Unmarshal(content, t) != nil {
		return nil
	}
	return t
}

// keysAround returns the keys of the tenants that p changes, before and after p.
func keysAround(p *replica.PreparedEdit) (before, after tenantKeys) {
	before = tenantKeys{}
	after = tenantKeys{}
	for _, c := range p.Diff() {
		before.add(tenantOf(c.Kind, c.Before))
		after.add(tenantOf(c.Kind, c.After))
	}
	return before, after
}

// restoredKeys warns if the rollback or undo p brings back keys that had been removed.
func restoredKeys(p *replica.PreparedEdit) []api.Mistake {
	before, after := keysAround(p)
	if names := after.notIn(before); len(names) > 0 {
		return []api.Mistake{{Detail: keysWorkAgain(names)}}
	}
	return nil
}

func keysWorkAgain(tenants []string) string {
	return "the removed API keys of these tenants work again: " + someNames(tenants)
}

// unrevokedKeys warns if p removes keys, and is to begin as a trial.
func unrevokedKeys(p *replica.PreparedEdit) []api.Mistake {
	before, after := keysAround(p)
	if names := before.notIn(after); len(names) > 0 {
		detail := "the removed API keys of these tenants still work during the trial, and after a rollback: " +
			someNames(names) + ". To revoke a key at once, remove it in a change of its own"
		return []api.Mistake{{Detail: detail}}
	}
	return nil
}

// KeysOnlyOnTrial names the tenants that get API keys from the changes of a trial, although the route file doc has just
// been applied without these keys. If isWhole is set, a tenant that the file leaves out counts too. It returns "" if
// there are no such tenants.
func (r *Routes) KeysOnlyOnTrial(changes []trial.Change, doc []byte, isWhole bool) (string, error) {
	tried := tenantKeys{}
	for _, c := range changes {
		tried.add(tenantOf(c.Kind, c.After))
	}
	if len(tried) == 0 {
		return "", nil
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: doc})
	if err != nil {
		return "", err
	}
	isInFile := map[string]bool{}
	for i := range file.Spec.Tenants {
		isInFile[file.Spec.Tenants[i].Name] = true
	}
	current := tenantKeys{}
	stored := r.store.Spec().Tenants
	for i := range stored {
		current.add(&stored[i])
	}
	names := slices.DeleteFunc(tried.notIn(current), func(name string) bool { return !isWhole && !isInFile[name] })
	if len(names) == 0 {
		return "", nil
	}
	return someNames(names), nil
}

// RestoredKeys returns a sentence that names the tenants whose keys work again if a trial with these changes ends
// without being applied. It returns "" if there are none.
func (r *Routes) RestoredKeys(changes []trial.Change) string {
	current := tenantKeys{}
	tried := tenantKeys{}
	before := map[routetable.ID]string{}
	for _, c := range changes {
		before[routetable.ID{Kind: c.Kind, Name: c.Name}] = c.Before
		tried.add(tenantOf(c.Kind, c.After))
	}
	for _, t := range r.store.Table().Tenants() {
		hash, isTried := before[t.Spec.ID()]
		if !isTried {
			continue
		}
		// If another edit has changed the tenant since, its keys are those of that edit.
		if content, err := json.Marshal(t.Spec); err == nil && trial.HashContent(content) == hash {
			current.add(t.Spec)
		}
	}
	if names := current.notIn(tried); len(names) > 0 {
		return keysWorkAgain(names)
	}
	return ""
}
