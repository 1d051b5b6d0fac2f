package replica

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/sched/yield"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// checkConditions checks IfVersion and IfDigest.
func (s *state) checkConditions(e Edit) error {
	newest := s.newest()
	v := e.IfVersion
	isNewest := v.Version == newest.Version && (v.Node == "" || v.Node == newest.Node)
	if !v.IsZero() && !isNewest {
		return fmt.Errorf("%w: its version is %s, not %d", ErrStale, newest, v.Version)
	}
	if !strings.HasPrefix(s.contentDigest, e.IfDigest) {
		return fmt.Errorf("%w: its digest is %.12s, not %.12s", ErrStale, s.contentDigest, e.IfDigest)
	}
	return nil
}

// check validates the table as it will be after e. It ignores errors that exist already in
// objects that e does not change: a merge can cause these.
func (s *state) check(e Edit, named namedObjects) (warnings routetable.Problems, err error) {
	merged := e.Spec.Objects()
	isAffected := s.affectedBy(e.Team)
	for _, entry := range s.entries {
		isUsable := entry.fault == "" && !entry.deleted() && isAffected(entry)
		if isUsable && !named.written[entry.ID] && !named.deletes(e, entry) {
			merged.Add(entry.object)
		}
	}
	if e.AllowsMissingTenants {
		addMissingTenants(&merged)
	}
	var errs routetable.Problems
	var before map[string]bool
	lenient := s.leniencyOf(e, named)
	for _, p := range routetable.ValidatePart(e.Spec, merged) { // all other objects were validated before
		id := routetable.ParseID(p.Object)
		isWritten := p.Object == "" || named.written[id]
		if !isWritten {
			p.Path = "" // the index is not one in the user's file
		}
		team := teamOfSource(s.sourceOf(id))
		isAsStored := team != "" && p.CrossObject() && (!isWritten || lenient.isSame[id])
		switch {
		case p.Severity == routetable.Warning:
			warnings = append(warnings, p)
		case isAsStored && lenient.mayBreak[team]:
		case isWritten && !isAsStored:
			errs = append(errs, p)
		default:
			if before == nil {
				before = s.existingErrors()
			}
			// The message may suggest a name that this edit adds, so any earlier error of another owner's object counts.
			if !before[p.Object+p.Message] && (team == e.Team || !before[p.Object]) {
				errs = append(errs, p)
			}
		}
	}
	return warnings, errs.Err()
}

// addMissingTenants adds a tenant without an identity for each name that a route lists and no tenant has.
func addMissingTenants(all *routetable.Objects) {
	exists := make(map[string]bool, len(all.Tenants))
	for _, t := range all.Tenants {
		exists[t.Name] = true
	}
	for _, r := range all.Routes {
		for _, name := range r.Tenants {
			if !exists[name] {
				exists[name] = true
				all.Add(&routetable.Tenant{Name: name})
			}
		}
	}
}

// existingErrors returns the errors between objects that exist already. The set has each object with an error, both
// alone and followed by the message.
func (s *state) existingErrors() map[string]bool {
	set := map[string]bool{}
	for _, p := range routetable.ValidateCrossObject(s.servable()) {
		set[p.Object+p.Message] = true
		set[p.Object] = set[p.Object] || p.Severity == routetable.Error
	}
	return set
}

// namedObjects are the objects that an edit writes, and the objects that it deletes by name.
type namedObjects struct {
	written, deleted map[routetable.ID]bool
}

func namedBy(e Edit) namedObjects {
	n := namedObjects{
		written: make(map[routetable.ID]bool, len(e.Spec.Routes)), // most objects are routes
		deleted: make(map[routetable.ID]bool, len(e.Delete)),
	}
	all := e.Spec.Objects()
	for o := range all.All {
		n.written[o.ID()] = true
	}
	for _, object := range e.Delete {
		n.deleted[routetable.ParseID(object)] = true
	}
	return n
}

// tooLarge returns the error for an object that exceeds maxObject. It is a problem that names the object, so that a
// controller can apply its other objects without this object.
func tooLarge(spec *routetable.Spec, id routetable.ID, size int) error {
	place := 0
	objects := spec.Objects()
	for o := range objects.All {
		if o.ID() == id {
			break
		} else if o.ID().Kind == id.Kind {
			place++
		}
	}
	message := fmt.Sprintf("%s %s is too large: %d bytes, at most %d are allowed", id.Kind, id.Name, size, maxObject)
	return routetable.Problems{{Path: fmt.Sprintf("%ss[%d]", id.Kind, place), Object: id.String(), Message: message}}
}

// writes returns the writes that e consists of.
func (s *state) writes(e Edit, named namedObjects) ([]write, error) {
	writes := make([]write, 0, len(named.written))
	all := e.Spec.Objects()
	for o := range all.All {
		yield.ToRequests()
		data, err := routetable.StoredJSON(o)
		id := o.ID()
		if err != nil {
			return nil, fmt.Errorf("write %s %s: %w", id.Kind, id.Name, err)
		}
		if len(data) > maxObject {
			return nil, tooLarge(e.Spec, id, len(data))
		}
		writes = s.appendWrite(writes, id, data, s.ownerAfter(e, o))
	}
	deletable := s.entries
	if e.Team != "" {
		deletable = s.withPrefix(e.Team)
	}
	for _, old := range deletable {
		if named.deletes(e, old) {
			owner := ""
			if isProgram(old.source) {
				owner = old.source // so that a rollback does not bring it back
			}
			writes = s.appendWrite(writes, old.ID, nil, owner)
		}
	}
	for _, object := range e.Delete {
		if e.Part {
			break
		}
		if old := s.entries.get(routetable.ParseID(object)); old == nil || old.deleted() {
			return nil, fmt.Errorf("delete %s: it does not exist", object)
		}
	}
	return writes, nil
}

// deletes reports whether e deletes old.
func (n namedObjects) deletes(e Edit, old *entry) bool {
	if n.written[old.ID] || old.deleted() {
		return false
	}
	// Prune does not delete objects that this version cannot parse: the user could not have
	// put them into the file.
	isPruned := e.Prune && old.object != nil && isPrunedBy(e.Team, old.source)
	isDroppedBySource := e.Source != "" && !e.Part && old.source == e.Source
	return isPruned || isDroppedBySource || n.deleted[old.ID]
}

// ownerAfter returns the source of an object after e has written it.
func (s *state) ownerAfter(e Edit, o routetable.Object) string {
	if team := routetable.TeamOf(o); team != "" {
		return teamPrefix + team
	}
	id := o.ID()
	if owner, isGiven := e.owners[id]; isGiven {
		return owner
	}
	now := s.sourceOf(id)
	if teamOfSource(now) != "" {
		return e.Source // the object no longer has the key team
	}
	if isProgram(now) {
		return now // otherwise the program could never write its object again
	}
	return cmp.Or(e.Source, now)
}

func (s *state) sourceOf(k routetable.ID) string {
	if old := s.entries.get(k); old != nil && !old.deleted() {
		return old.source
	}
	return ""
}

// appendWrite appends a write of data, or a deletion if data is nil. It appends nothing if
// the object has this content already.
func (s *state) appendWrite(writes []write, k routetable.ID, data []byte, source string) []write {
	w := write{entry: &entry{ID: k, source: source, data: data}}
	if old := s.entries.get(k); old != nil {
		same := old.deleted() == (data == nil) && bytes.Equal(old.data, data)
		// A file can take over an object that has no owner, but not an object of another file.
		isTakenOver := (source != "" && old.source == "") || isProgram(source) != isProgram(old.source)
		if same && (data == nil || !isTakenOver) {
			return writes
		}
		w.replaced = old.stamp
		w.before = old.data
	} else if data == nil {
		return writes
	}
	return append(writes, w)
}

// commit completes a changeset that has its writes and what the history tells of the edit, and returns the
// new state with it. It sets the stamps of the writes.
func (s *state) commit(node string, c *changeset) *state {
	c.stamp = crdt.Stamp{Version: s.highest() + 1, Node: node}
	c.dependsOn = s.recent()
	slices.SortFunc(c.writes, func(a, b write) int { return a.Compare(b.ID) })
	var objects objectReader
	for _, w := range c.writes {
		yield.ToRequests()
		w.stamp = c.stamp
		s.setWriteTime(w.entry, c)
		w.decode(&objects)
	}
	s.setMilestone(c)
	c.encode()
	next := s.clone()
	next.apply(c)
	return next.finish()
}

// highest returns the highest version known, including changesets that wait.
func (s *state) highest() uint64 {
	highest := max(s.newest().Version, s.floor.Version)
	for stamp := range s.blocked {
		highest = max(highest, stamp.Version)
	}
	return highest
}
