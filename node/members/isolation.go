package members

import (
	"context"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
)

// WarnIsolated logs a warning every minute while this node reaches less than half of the mesh.
func WarnIsolated(ctx context.Context, mesh *gossip.Mesh, log zerolog.Logger) {
	var since, warned time.Time
	loop.Every(ctx, time.Second, func(now time.Time) {
		switch isolated := mesh.Isolated(); {
		case isolated && now.Sub(warned) >= time.Minute:
			if since.IsZero() {
				since = now
			}
			warned = now
			log.Warn().
				Time("since", since).
				Str("reason", "this node reaches less than half of the mesh; it keeps serving with the routes it has").
				Msg("isolated")
		case !isolated && !since.IsZero():
			log.Info().Time("since", since).Msg("no longer isolated")
			since = time.Time{}
			warned = time.Time{}
		}
	})
}
