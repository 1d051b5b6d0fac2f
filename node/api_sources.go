package node

import (
	"maps"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// sources returns the controllers that own anything, sorted by name.
func (n *Node) sources() (all []api.Source) {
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
	for _, p := range n.routes.Store().Programs() {
		source(p.Name, p.WrittenAt).Objects = p.Objects
	}
	for name, s := range n.sets.Sources() {
		source(name, s.WrittenAt).EndpointSets = s.Values
	}
	for name, s := range n.secrets.Sources() {
		source(name, s.WrittenAt).Secrets = s.Values
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, *byName[name])
	}
	return all
}

// AwaitsRoutes returns why this node does not have the route table of its mesh yet, or "" if it is not waiting for it.
func (n *Node) AwaitsRoutes() string {
	if !n.startup.AwaitsRoutes() {
		return ""
	}
	return n.startup.Reason()
}
