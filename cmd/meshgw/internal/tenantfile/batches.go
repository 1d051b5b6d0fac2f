package tenantfile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/api"
)

// Batch is one call of an import.
type Batch struct {
	api.TenantBatch
	places map[string]place // by the path that a node uses in its errors
	keys   int              // including revocations
}

// Batches divides the file into calls. The revocation of a key that the file lists is in the same call as the key, so
// that the key never works and a dry run counts it correctly. All other revocations come first.
func (f *File) Batches() []*Batch {
	revocations := map[string]Revocation{} // by hash
	for _, r := range slices.Backward(f.Revoked) {
		revocations[r.SHA256] = r
	}
	byTenant := map[string][]Revocation{}
	for _, t := range f.Tenants {
		for _, key := range t.Keys {
			if r, isRevoked := revocations[key.SHA256]; isRevoked {
				byTenant[t.Name] = append(byTenant[t.Name], r)
				delete(revocations, key.SHA256)
			}
		}
	}
	var all batches
	all.begin()
	for _, r := range f.Revoked {
		if _, isLeft := revocations[r.SHA256]; isLeft {
			all.withRoomFor(1).addRevocation(r)
			delete(revocations, r.SHA256)
		}
	}
	for _, t := range f.Tenants {
		batch := all.withRoomFor(t.BatchWeight() + len(byTenant[t.Name]))
		batch.addTenant(t)
		for _, r := range byTenant[t.Name] {
			batch.addRevocation(r)
		}
	}
	return all
}

type batches []*Batch

func (all *batches) begin() { *all = append(*all, &Batch{places: map[string]place{}}) }

// withRoomFor returns the last batch, or a new batch if the last cannot take another tenant with some keys.
func (all *batches) withRoomFor(keys int) *Batch {
	last := (*all)[len(*all)-1]
	if len(last.Tenants) < api.MaxTenantBatch && last.keys+keys <= api.MaxTenantKeyBatch {
		return last
	}
	all.begin()
	return (*all)[len(*all)-1]
}

func (b *Batch) addTenant(t Tenant) {
	path := fmt.Sprintf("tenants[%d]", len(b.Tenants))
	b.places[path] = t.place
	for i, at := range t.keyPlaces {
		b.places[fmt.Sprintf("%s.keys[%d]", path, i)] = at
	}
	b.Tenants = append(b.Tenants, t.TenantRecord)
	b.keys += t.BatchWeight()
}

func (b *Batch) addRevocation(r Revocation) {
	b.places[fmt.Sprintf("revoked[%d]", len(b.Revoked))] = r.place
	b.Revoked = append(b.Revoked, r.RevokedKey)
	b.keys++
}

// Locate returns the errors in a node's response to the batch, with their places in the file. It returns nil if err is
// not about particular records.
func (b *Batch) Locate(err error) (located Errors) {
	problem, ok := errors.AsType[*api.Problem](err)
	if !ok {
		return nil
	}
	for _, m := range problem.Errors {
		at, isKnown := b.places[m.Field]
		if !isKnown { // the key is from the route table
			var i int
			_, _ = fmt.Sscanf(m.Field, "tenants[%d]", &i) // a node sends only this form
			at = b.places[fmt.Sprintf("tenants[%d]", i)]
		}
		located = append(located, Error{at, m.Detail})
	}
	return located
}
