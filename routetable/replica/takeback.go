package replica

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// Rollback prepares an edit that restores the content of an earlier version as a new version. It leaves tenants
// and the objects of programs and teams as they are. A version without a node is resolved as in Show. If the history
// no longer has the changes that are to be reverted, the error wraps ErrTooOld.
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
	kept := KeptTenants{Version: target.stamp}
	for _, id := range slices.SortedFunc(maps.Keys(then.changed), routetable.ID.Compare) {
		old := then.changed[id]
		if teamOfSource(st.sourceOf(id)) != "" || hasTeamKey(id.Kind, old.data) {
			continue
		}
		if isProgram(old.source) {
			old.data = nil // people had no object of this name
		}
		switch program := st.programOf(id); {
		case program == "" && id.Kind == routetable.KindTenant:
			if !bytes.Equal(st.dataOf(id), old.data) {
				kept.Names = append(kept.Names, id.Name)
			}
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
	p.kept = kept
	return p, nil
}

// KeptTenants are the tenants that a rollback or an undo leaves as they are, although they were different before.
// Writing them would bring back revoked keys, removed tenants and former cells.
type KeptTenants struct {
	Names   []string   // sorted
	Version crdt.Stamp // a version that has their earlier content; zero if the history has none
}

// KeptTenants returns the tenants that a rollback or an undo does not restore.
func (p *PreparedEdit) KeptTenants() KeptTenants { return p.kept }

// OnlyTenantsError is the error of Undo for a version that has changed nothing but tenants.
type OnlyTenantsError struct{ KeptTenants }

func (e *OnlyTenantsError) Error() string { return "the version has changed only tenants" }

// dataOf returns the content of an object, or nil if it does not exist.
func (s *state) dataOf(id routetable.ID) []byte {
	if e := s.entries.get(id); e != nil {
		return e.data
	}
	return nil
}

// keptByUndo returns the tenants that c has changed, and that do not have their earlier content again.
func (s *state) keptByUndo(c *changeset) (kept KeptTenants) {
	for _, w := range c.writes {
		if w.Kind == routetable.KindTenant && !bytes.Equal(s.dataOf(w.ID), w.before) {
			kept.Names = append(kept.Names, w.Name)
		}
	}
	if at := slices.Index(s.history, c); at > 0 {
		kept.Version = s.history[at-1].stamp
	}
	return kept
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
// Prepare. Of by, only the team, the author, the message, the time and the conditions are used. Tenants stay as
// they are.
func (s *Store) Undo(version crdt.Stamp, by Edit) (*PreparedEdit, error) {
	st := s.currentState()
	c, err := st.resolve(version)
	if err != nil {
		return nil, err
	}
	if by.Team != "" && c.team() != by.Team {
		return nil, ErrOfOthers
	}
	kept := st.keptByUndo(c)
	others := slices.DeleteFunc(slices.Clone(c.writes), func(w write) bool { return w.Kind == routetable.KindTenant })
	if len(others) == 0 && len(kept.Names) > 0 {
		return nil, &OnlyTenantsError{kept}
	}
	e := Edit{
		Spec:      new(routetable.Spec),
		Part:      true,
		owners:    map[routetable.ID]string{},
		Team:      by.Team,
		Author:    by.Author,
		Message:   by.Message,
		At:        by.At,
		IfVersion: by.IfVersion,
		IfDigest:  by.IfDigest,

		AllowsMissingTenants: true,
	}
	if err := st.addReverts(&e, others); err != nil {
		return nil, err
	}
	p, err := s.prepare(st, e)
	if err != nil {
		return nil, err
	}
	p.kept = kept
	return p, nil
}

// addReverts adds to e what takes back some writes.
func (s *state) addReverts(e *Edit, writes []write) error {
	var again []routetable.ID
	var objects objectReader
	for _, w := range writes {
		now := s.dataOf(w.ID)
		isAdoption := !w.deleted() &&
			bytes.Equal(w.before, w.data) &&
			isController(w.source) &&
			s.sourceOf(w.ID) == w.source
		switch {
		case bytes.Equal(now, w.before) && !isAdoption: // reverted already
		case !bytes.Equal(now, w.data):
			again = append(again, w.ID)
		case w.before == nil:
			e.Delete = append(e.Delete, w.String())
		default:
			object, err := objects.read(w.Kind, w.before)
			if err != nil {
				return fmt.Errorf("restore %s %s: not supported by this version: %w", w.Kind, w.Name, err)
			}
			e.Spec.Add(object)
			if w.deleted() && isController(w.source) {
				e.owners[w.ID] = w.source
			} else if isAdoption {
				e.owners[w.ID] = ""
			}
		}
	}
	if len(again) > 0 {
		return &ChangedAgainError{Objects: again}
	}
	return nil
}
