package replica

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// Rollback prepares an edit that restores the content of an earlier version as a new version. It leaves the
// objects of programs as they are. A version without a node is resolved as in Show. If the history no longer has
// the changes that are to be reverted, the error wraps ErrTooOld.
func (s *Store) Rollback(version crdt.Stamp, by Edit) (*PreparedEdit, error) {
	if err := by.checkNotes(); err != nil {
		return nil, err
	}
	st := s.currentState()
	if err := st.checkConditions(by); err != nil {
		return nil, err
	}
	target, err := st.resolve(version)
	if err != nil {
		return nil, err
	}
	then := st.pastAt(target)
	if !then.isKnownForPeople(target) {
		return nil, tooOld(target)
	}
	var writes []write
	var warnings routetable.Problems
	for _, id := range slices.SortedFunc(maps.Keys(then.changed), routetable.ID.Compare) {
		old := then.changed[id]
		if isProgram(old.source) {
			old.data = nil // people had no object of this name
		}
		switch program := st.programOf(id); {
		case program == "":
			writes = st.appendWrite(writes, id, old.data, st.sourceOf(id))
		case old.data != nil:
			warnings = append(warnings, routetable.Problem{
				Severity: routetable.Warning,
				Object:   id.String(),
				Message: fmt.Sprintf(
					"%s %s was not restored, because the controller %s now has an object of this name",
					id.Kind,
					id.Name,
					program,
				),
			})
		}
	}
	p, err := s.prepareWrites(st, &changeset{
		author:   by.Author,
		message:  by.Message,
		at:       by.At,
		rollback: target.stamp.String(),
		writes:   writes,
	})
	if err != nil {
		return nil, err
	}
	p.warnings = warnings
	return p, nil
}

// isKnownForPeople reports whether p is exact for all objects that do not belong to programs. The history has
// every changeset that people made after a person's changeset, so only the deletions of programs can be missing then.
func (p *past) isKnownForPeople(target *changeset) bool {
	if p.mayLackDeleted && target.isByProgram() {
		return false
	}
	return !slices.ContainsFunc(p.unknown, func(e *entry) bool { return !isProgram(e.source) })
}

// ChangedAgainError is the error of Undo if later versions have changed some of the same objects.
type ChangedAgainError struct {
	Objects []routetable.ID // sorted
}

func (e *ChangedAgainError) Error() string {
	return fmt.Sprintf("later versions changed %d of the objects again", len(e.Objects))
}

// Undo prepares an edit that reverts the changes of one version and keeps all other edits. A deleted object of a
// program is restored as that program's object, and an adopted object loses its owner again. The edit is validated as in
// Prepare. Of by, only the author, the message, the time and the conditions are used.
func (s *Store) Undo(version crdt.Stamp, by Edit) (*PreparedEdit, error) {
	st := s.currentState()
	c, err := st.resolve(version)
	if err != nil {
		return nil, err
	}
	e := Edit{
		Spec:      new(routetable.Spec),
		Part:      true,
		owners:    map[routetable.ID]string{},
		Author:    by.Author,
		Message:   by.Message,
		At:        by.At,
		IfVersion: by.IfVersion,
		IfDigest:  by.IfDigest,
	}
	var again []routetable.ID
	var objects objectReader
	for _, w := range c.writes {
		var now []byte
		if current := st.entries.get(w.ID); current != nil {
			now = current.data
		}
		isAdoption := !w.deleted() &&
			bytes.Equal(w.before, w.data) &&
			isProgram(w.source) &&
			st.sourceOf(w.ID) == w.source
		switch {
		case bytes.Equal(now, w.before) && !isAdoption: // reverted already
		case !bytes.Equal(now, w.data):
			again = append(again, w.ID)
		case w.before == nil:
			e.Delete = append(e.Delete, w.String())
		default:
			object, err := objects.read(w.Kind, w.before)
			if err != nil {
				return nil, fmt.Errorf("restore %s %s: not supported by this version: %w", w.Kind, w.Name, err)
			}
			e.Spec.Add(object)
			if w.deleted() && isProgram(w.source) {
				e.owners[w.ID] = w.source
			} else if isAdoption {
				e.owners[w.ID] = ""
			}
		}
	}
	if len(again) > 0 {
		return nil, &ChangedAgainError{Objects: again}
	}
	return s.prepare(st, e)
}
