package filesync

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// A change of the route file may wait for a long time, for a trial or for other nodes. If another edit takes something
// away from a tenant meanwhile, that edit is the later one, and the file's change must not give it back.

// WaitingTenant is a tenant whose change in the route file is not applied yet.
type WaitingTenant struct {
	InFile  Object          `json:"in_file"`
	InTable json.RawMessage `json:"in_table"` // when the change was last attempted
}

// IsOverruled reports whether an edit has overruled a waiting change. The file then has to be planned again.
func (r Record) IsOverruled(table *routetable.Table) bool {
	return slices.ContainsFunc(r.Waiting, func(w WaitingTenant) bool { return w.isOverruled(table) })
}

// waitingTenants returns the tenants among the objects that could not be written to table.
func waitingTenants(toWrite []Object, table *routetable.Table) (waiting []WaitingTenant) {
	for _, o := range toWrite {
		if id := o.id(); id.Kind == routetable.KindTenant && table.Tenant(id.Name) != nil {
			data, _ := json.Marshal(table.Tenant(id.Name).Spec) // it was decoded from JSON
			waiting = append(waiting, WaitingTenant{InFile: o, InTable: data})
		}
	}
	return waiting
}

// withoutOverruled records the overruled changes as applied, and forgets the changes that the file no longer has.
func (r Record) withoutOverruled(file File, table *routetable.Table) (next Record, overruled []Object) {
	if len(r.Waiting) == 0 {
		return r, nil
	}
	inFile := byID(file.Objects)
	var rest []WaitingTenant
	for _, w := range r.Waiting {
		switch o := w.InFile; {
		case !bytes.Equal(inFile[o.ID].Data, o.Data):
		case w.isOverruled(table):
			overruled = append(overruled, o)
		default:
			rest = append(rest, w)
		}
	}
	r.Waiting = rest
	return r.replacing(overruled, nil), overruled
}

// isOverruled reports whether the change would give back what the tenant has lost since the last attempt.
func (w WaitingTenant) isOverruled(table *routetable.Table) bool {
	inFile := w.InFile.tenant()
	before := routetable.ParseTenant(routetable.KindTenant, w.InTable)
	if inFile == nil || before == nil {
		return false
	}
	current := table.Tenant(w.InFile.id().Name)
	if current == nil {
		return true
	}
	now := current.Spec
	had, has := before.Keys(), now.Keys()
	for sum := range inFile.Keys() {
		if had[sum] && !has[sum] {
			return true
		}
	}
	return (inFile.Cell == before.Cell && inFile.Cell != now.Cell) ||
		(inFile.HasRegionsOf(before) && !inFile.HasRegionsOf(now)) ||
		(inFile.HasIdentityOf(before) && !inFile.HasIdentityOf(now))
}
