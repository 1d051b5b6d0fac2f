package replica

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// Programs, such as a Kubernetes controller, write objects of their own. Pruning and rollbacks leave these
// alone, and edits of programs push none of people out of the history.

const programPrefix = "program:" // files have paths, which do not begin so

// SourceOfProgram returns the Edit.Source of a program.
func SourceOfProgram(name string) string { return programPrefix + name }

// ProgramOf returns the name of the program that a source stands for; false if it is a file or a team.
func ProgramOf(source string) (name string, ok bool) {
	if teamOfSource(source) != "" {
		return "", false
	}
	return strings.CutPrefix(source, programPrefix)
}

// isController reports whether a source is a program, but no team.
func isController(source string) bool {
	_, ok := ProgramOf(source)
	return ok
}

// isProgram reports whether a source is a controller or a team.
func isProgram(source string) bool { return strings.HasPrefix(source, programPrefix) }

// ProgramOf returns the name of the program that owns an object, or "" if no program does.
func (s *Store) ProgramOf(id routetable.ID) string { return s.currentState().programOf(id) }

// programOf returns the name of the program that owns an object, or "" if no program does.
func (s *state) programOf(id routetable.ID) string {
	if name, ok := ProgramOf(s.sourceOf(id)); ok {
		return name
	}
	return ""
}

// checkOwners returns an error if a program would write or delete objects of others.
func (s *state) checkOwners(e Edit) error {
	if e.Team != "" {
		return s.checkTeamsEdit(e)
	}
	if !isProgram(e.Source) {
		if e.Restricted != nil {
			return errors.New("a restricted edit must name its program")
		}
		return s.checkListedOwners(e)
	}
	errs := slices.Concat(s.checkRestriction(e), s.checkDeletions(e))
	if len(e.Spec.Owners) > 0 {
		errs = append(errs, routetable.Problem{
			Path:    "owners[0]",
			Message: "a controller can't name owners: apply this file without --source",
		})
	}
	all := e.Spec.Objects()
	for o := range all.All {
		id := o.ID()
		old := s.entries.get(id)
		switch {
		case id.Kind == routetable.KindSetting:
			errs = append(errs, routetable.Problem{
				Object:  id.String(),
				Message: "a controller can't write settings of the whole table, such as " + id.Name,
			})
		case id.Kind == routetable.KindTeam && e.Restricted != nil:
			errs = append(errs, routetable.Problem{
				Object:  id.String(),
				Message: "declaring a team needs a token with the role write",
			})
		case routetable.TeamOf(o) != "":
			errs = append(errs, routetable.Problem{
				Object: id.String(),
				Message: fmt.Sprintf(
					"%s %s would belong to team %s: use another name",
					id.Kind,
					id.Name,
					routetable.TeamOf(o),
				),
			})
		case old == nil || old.deleted() || old.source == e.Source:
		case old.source == "" && e.Restricted == nil:
			if data, err := routetable.StoredJSON(o); err != nil || !bytes.Equal(data, old.data) {
				errs = append(errs, routetable.Problem{
					Object: id.String(),
					Message: fmt.Sprintf(
						"%s %s was written by someone else: use another name. To adopt the object, apply it once with its current content",
						id.Kind,
						id.Name,
					),
				})
			}
		default:
			errs = append(errs, routetable.Problem{
				Object: id.String(),
				Message: fmt.Sprintf(
					"%s %s was written by %s: use another name",
					id.Kind,
					id.Name,
					ownerName(old.source),
				),
			})
		}
	}
	return errs.Err()
}

// checkDeletions returns an error for each object that the partial edit of a program must not delete.
func (s *state) checkDeletions(e Edit) (errs routetable.Problems) {
	if !e.Part || len(e.Delete) == 0 {
		return nil
	}
	written := namedBy(e).written
	for _, object := range e.Delete {
		id := routetable.ParseID(object)
		old := s.entries.get(id)
		var why string
		switch {
		case written[id]:
			why = "the file has it too"
		case old != nil && !old.deleted() && old.source != e.Source:
			why = "it was written by " + ownerName(old.source)
		default:
			continue
		}
		message := fmt.Sprintf("%s %s cannot be deleted: %s", id.Kind, id.Name, why)
		errs = append(errs, routetable.Problem{Object: object, Message: message})
	}
	return errs
}

// takenNames warns of writes that give someone else an object that a program has deleted. If the program writes
// that object again, its whole edit is rejected.
func (s *state) takenNames(writes []write) (warnings routetable.Problems) {
	for _, w := range writes {
		old := s.entries.get(w.ID)
		wasDeletedByProgram := old != nil && old.deleted() && isController(old.source)
		if !wasDeletedByProgram || isProgram(w.source) {
			continue
		}
		program, _ := ProgramOf(old.source)
		warnings = append(warnings, routetable.Problem{
			Severity: routetable.Warning,
			Object:   w.String(),
			Message: fmt.Sprintf(
				"%s %s belonged to the controller %s, whose edits are now rejected if they have this name. To restore the controller's object instead, undo this edit and then undo version %s",
				w.Kind,
				w.Name,
				program,
				old.stamp,
			),
		})
	}
	return warnings
}

func ownerName(source string) string {
	if name, ok := ProgramOf(source); ok {
		return "the controller " + name
	}
	if team := teamOfSource(source); team != "" {
		return "team " + team
	}
	if source != "" {
		return "the route file " + source
	}
	return "someone else"
}

// isByProgram reports whether a program has made the changeset.
func (c *changeset) isByProgram() bool { return isProgram(c.author) }

// trimHistory drops the oldest changesets beyond the limits, which hold separately for people, for controllers and for
// each team.
func (s *state) trimHistory() {
	people := historyLimit{changes: maxHistory, bytes: maxHistoryBytes}
	programs := people
	allTeams := historyLimit{changes: maxHistoryOfTeams, bytes: maxHistoryBytesOfTeams}
	teams := map[string]*historyLimit{}
	for i, c := range slices.Backward(s.history) {
		var isKept bool
		switch team := c.team(); {
		case team != "":
			if teams[team] == nil {
				teams[team] = &historyLimit{changes: maxTeamHistory, bytes: maxTeamHistoryBytes}
			}
			isKept = teams[team].admit(len(c.raw)) && allTeams.admit(len(c.raw))
		case c.isByProgram():
			isKept = programs.admit(len(c.raw))
		default:
			isKept = people.admit(len(c.raw))
		}
		if !isKept {
			s.history[i] = nil
		}
	}
	s.history = slices.DeleteFunc(s.history, func(c *changeset) bool { return c == nil })
}

// historyLimit counts the newest changesets, up to a number and a size. It always admits the first one.
type historyLimit struct {
	changes, bytes int // the bounds

	kept, size int
	full       bool
}

func (l *historyLimit) admit(size int) bool {
	l.size += size
	isTooLarge := l.size > l.bytes && l.kept > 0
	l.full = l.full || l.kept == l.changes || isTooLarge
	if !l.full {
		l.kept++
	}
	return !l.full
}
