package routetable

import (
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// unusedLimits warns of the limits of part that nothing in the table uses, if isChanged selects them. A part without
// routes gets no warning: it defines limits for other files, and has to be applied before them.
func (t *Table) unusedLimits(part *Spec, isChanged func(ID) bool) (warnings Problems) {
	if len(part.Routes) == 0 {
		return nil
	}
	var used map[string]bool
	for i := range part.Limits {
		l := &part.Limits[i]
		if l.Descriptor != nil || !isChanged(l.ID()) {
			continue
		}
		if used == nil {
			used = t.usedLimits()
		}
		if !used[l.Name] {
			const format = "limits nothing, because no route lists it: add limits: [%s] to a route"
			warnings = warnings.withWarning(warnUnusedLimit, l, check.Element("limits", i), format, l.Name)
		}
	}
	return warnings
}

// usedLimits returns the names of the limits that a route or an area lists, or that a team may use.
func (t *Table) usedLimits() map[string]bool {
	used := map[string]bool{}
	add := func(names ...string) {
		for _, name := range names {
			used[name] = true
		}
	}
	for _, r := range t.rules {
		add(r.Spec.Limits...)
	}
	for _, team := range t.Teams() {
		for i := range team.Areas {
			add(team.Areas[i].Limits...)
		}
		for _, object := range team.Uses {
			if name, isLimit := strings.CutPrefix(object, KindLimit+"/"); isLimit {
				add(name)
			}
		}
	}
	return used
}
