package endpointsets

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// StateName identifies the endpoint sets in gossip.
const StateName = "endpoint-sets"

// Part returns what the endpoint sets add to a node.
func (s *Sets) Part(log zerolog.Logger) part.Part {
	return part.Part{
		Name:   "endpoint-sets",
		States: []saved.Row{{Name: StateName, State: s, File: s.File, BeforeReady: true, Backup: saved.BackedUp}},
		Calls:  s.Calls(),
		Run:    func(ctx context.Context) { s.Run(ctx, log) },
	}
}
