package replica

import (
	"fmt"
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

// SpecWithOwners is like Spec, but also lists the objects of each program in Spec.Owners. An edit with that Spec
// gives the objects to these programs again.
func (s *Store) SpecWithOwners() *routetable.Spec {
	st := s.currentState()
	objects := map[string][]string{}
	for _, e := range st.entries {
		if program, ok := ProgramOf(e.source); ok && e.object != nil {
			objects[program] = append(objects[program], e.String())
		}
	}
	spec := st.spec()
	for _, program := range slices.Sorted(maps.Keys(objects)) {
		spec.Owners = append(spec.Owners, routetable.Owner{Source: program, Objects: objects[program]})
	}
	return spec
}

// GivesToPrograms reports whether p gives a program an object that the program did not own.
func (p *PreparedEdit) GivesToPrograms() bool {
	return p.changeset != nil && slices.ContainsFunc(p.changeset.writes, func(w write) bool {
		return isController(w.source) && w.source != p.base.sourceOf(w.ID)
	})
}

// listedOwners returns the source of each object that a list of owners names.
func listedOwners(owners []routetable.Owner) map[routetable.ID]string {
	sources := map[routetable.ID]string{}
	for _, owner := range owners {
		for _, object := range owner.Objects {
			sources[routetable.ParseID(object)] = SourceOfProgram(owner.Source)
		}
	}
	return sources
}

// checkListedOwners returns an error if e would give the object of one program to another program.
func (s *state) checkListedOwners(e Edit) error {
	var errs routetable.Problems
	for i, owner := range e.Spec.Owners {
		for j, object := range owner.Objects {
			if now := s.programOf(routetable.ParseID(object)); now != "" && now != owner.Source {
				errs = append(errs, routetable.Problem{
					Path:   fmt.Sprintf("owners[%d].objects[%d]", i, j),
					Object: object,
					Message: fmt.Sprintf(
						"the object belongs to the controller %s, not to %s: remove it from this list",
						now,
						owner.Source,
					),
				})
			}
		}
	}
	return errs.Err()
}

// adoptions warns if the edit of a program takes over objects that had no owner.
func (s *state) adoptions(e Edit, writes []write) routetable.Problems {
	program, ok := ProgramOf(e.Source)
	if !ok {
		return nil
	}
	var adopted []routetable.ID
	for _, w := range writes {
		if w.before != nil && !w.deleted() && s.sourceOf(w.ID) == "" {
			adopted = append(adopted, w.ID)
		}
	}
	if len(adopted) == 0 {
		return nil
	}
	what := prose.ListOf([]string{adopted[0].Kind + " " + adopted[0].Name}, len(adopted))
	return routetable.Problems{{
		Severity: routetable.Warning,
		Object:   adopted[0].String(),
		Message:  fmt.Sprintf("the controller %s adopts %s, which had no owner", program, what),
	}}
}
