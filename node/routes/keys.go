package routes

import (
	"bytes"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/routetable/trial"
)

// The removal of an API key is meant to make requests fail. A trial would take that for harm, so changes of keys are not
// tried.

// onlyChangesKeys reports whether c adds or removes a tenant, or changes nothing but its identity, cell and regions.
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
		t.Identify = nil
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

// KeysOnlyOnTrial names the tenants that get API keys from the changes of a trial, although the route file doc has just
// been applied without these keys. If isWhole is set, a tenant that the file leaves out counts too. It returns "" if
// there are no such tenants.
func (r *Routes) KeysOnlyOnTrial(changes []trial.Change, doc []byte, isWhole bool) (string, error) {
	tried := tenantKeys{}
	for _, c := range changes {
		tried.add(routetable.ParseTenant(c.Kind, c.After))
	}
	if len(tried) == 0 {
		return "", nil
	}
	r.decodeMu.Lock()
	defer r.decodeMu.Unlock()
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
