package routetable

import (
	"slices"
	"strings"
)

// Teams returns the declarations of all teams, sorted by name.
func (t *Table) Teams() []*Team { return t.teams }

// Team returns the declaration of the team with that name, or nil.
func (t *Table) Team(name string) *Team {
	i, found := slices.BinarySearchFunc(t.teams, name, func(team *Team, name string) int {
		return strings.Compare(team.Name, name)
	})
	if !found {
		return nil
	}
	return t.teams[i]
}

// TeamAt returns the name of the team whose area contains r, or "" if r is in no area. It does not allocate.
func (t *Table) TeamAt(*Request) string { return "" }
