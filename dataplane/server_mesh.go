package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
)

// Mesh is what this node knows of the other nodes at one moment. It is never modified.
type Mesh live.Mesh

// SetMesh sets what is known of the other nodes. Until it is called, the node checks all
// endpoints itself and decides alone.
func (s *Server) SetMesh(m *Mesh) { s.regions.SetMesh((*live.Mesh)(m)) }

// CheckPartners returns the nodes that check endpoints together with this one, each with the shortest interval of
// these checks.
func (s *Server) CheckPartners() map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, u := range s.table.Load().Upstreams {
		u.AddCheckPartners(all)
	}
	return all
}
