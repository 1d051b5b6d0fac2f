package dataplane

import (
	"context"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
)

// Mesh is what this node knows of the other nodes at one moment. It is never modified.
type Mesh live.Mesh

// SetMesh sets what is known of the other nodes. Until it is called, the node checks all
// endpoints itself and decides alone.
func (s *Server) SetMesh(m *Mesh) { s.regions.SetMesh((*live.Mesh)(m)) }

// CheckLink returns why the link of the named gateway is unreachable, or nil. It requires Config.Link.
func (s *Server) CheckLink(ctx context.Context, name, address string) error {
	return s.regions.CheckLink(ctx, name, address)
}

// CheckPartners returns the nodes that check endpoints together with this one, each with the shortest interval of
// these checks.
func (s *Server) CheckPartners() map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, u := range s.regions.Awake(s.table.Load()) {
		u.AddCheckPartners(all)
	}
	return all
}
