package status

import (
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// sources returns the controllers that own anything, sorted by name.
func (rep *Reporter) sources() (all []api.Source) {
	byName := map[string]*api.Source{}
	source := func(name string, wrote time.Time) *api.Source {
		if byName[name] == nil {
			byName[name] = &api.Source{Name: name}
		}
		s := byName[name]
		if wrote.After(s.LastWrite) {
			s.LastWrite = wrote
		}
		return s
	}
	for _, p := range rep.Routes.Store().Programs() {
		source(p.Name, p.WrittenAt).Objects = p.Objects
	}
	for name, s := range rep.Sets.Sources() {
		source(name, s.WrittenAt).EndpointSets = s.Values
	}
	for name, s := range rep.Secrets.Sources() {
		source(name, s.WrittenAt).Secrets = s.Values
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, *byName[name])
	}
	return all
}
