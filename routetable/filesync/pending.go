package filesync

import (
	"encoding/json"

	"github.com/meshgw/meshgw/routetable"
)

// Parts of a change can reach the table while the rest is pending. What it takes away from tenants is applied at once,
// and any node may promote its trial. These parts must be recorded as applied, so that it counts as a change again if
// the file takes them back.

// TriedChange is the change that the route file has given to a trial. Any node may apply it, even while this node is
// down.
type TriedChange struct {
	Write  []Object `json:"write,omitempty"`
	Remove []string `json:"remove,omitempty"`

	IsRecent bool `json:"-"` // the node has not restarted since
}

// Pending returns the record to save if the edit was refused, has to wait or is on trial.
func (c *Change) Pending(table Table, isOnTrial bool) Record {
	if c.Before.Path != c.file.Path {
		return c.Before
	}
	var toWrite []Object
	for _, o := range c.file.Objects {
		if c.Edit.Write[o.id()] {
			toWrite = append(toWrite, o)
		}
	}
	next := c.Before.withAppliedAccess(toWrite, c.Edit.Remove, table)
	next.Waiting = waitingTenants(toWrite, c.planned)
	if !isOnTrial {
		return next
	}
	next.Tried = &TriedChange{Write: toWrite, Remove: c.Edit.Remove, IsRecent: true}
	return next.WithPromoted(table) // changes of keys are applied beside the trial
}

// WithPromoted records the parts of the tried change that the table has by now as applied.
func (r Record) WithPromoted(table Table) Record {
	if r.Tried == nil {
		return r
	}
	var written []Object
	var removed []string
	rest := &TriedChange{IsRecent: r.Tried.IsRecent}
	for _, o := range r.Tried.Write {
		if table.Holds(o) {
			written = append(written, o)
		} else {
			rest.Write = append(rest.Write, o)
		}
	}
	for _, id := range r.Tried.Remove {
		if table.Has(id) {
			rest.Remove = append(rest.Remove, id)
		} else {
			removed = append(removed, id)
		}
	}
	r.Tried = rest
	return r.replacing(written, removed)
}

// withAppliedAccess records the changes of tenants that were applied ahead of the rest of an edit, by this node or by
// another node that watches the same file.
func (r Record) withAppliedAccess(toWrite []Object, toRemove []string, table Table) Record {
	was := byID(r.Objects)
	var written []Object
	for _, o := range toWrite {
		if data := table.appliedAccess(was[o.ID], o); data != nil {
			o.Data = data
			written = append(written, o)
		}
	}
	var removed []string
	for _, id := range toRemove {
		if routetable.ParseID(id).Kind == routetable.KindTenant && !table.Has(id) {
			removed = append(removed, id)
		}
	}
	return r.replacing(written, removed)
}

// appliedAccess returns the tenant that was last applied, with the access that it has now in both the file and the
// table. It returns nil if there is nothing new to record.
func (t Table) appliedAccess(last, now Object) []byte {
	inFile := now.tenant()
	if inFile == nil {
		return nil
	}
	before := last.tenant()
	if before == nil {
		if t.Holds(now) {
			return now.Data
		}
		return nil
	}
	inTable := t.Store.Table().Tenant(now.id().Name)
	if inTable == nil {
		return nil
	}
	applied := before.WithAccessOf(inFile)
	if inTable.Spec.Cell != inFile.Cell { // a move waits if only the pending routes can serve the new cell
		applied.Cell = before.Cell
		inFile.Cell = inTable.Spec.Cell
	}
	if before.HasAccessOf(applied) || !inTable.Spec.HasAccessOf(inFile) {
		return nil
	}
	data, _ := json.Marshal(applied) // both tenants were decoded from JSON
	return data
}
