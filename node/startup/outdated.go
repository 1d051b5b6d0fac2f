package startup

import (
	"context"
	"fmt"
	"time"
)

// IsOutdated reports whether this node has started with a retired gossip key, and has not caught up with a new key yet.
func (s *Startup) IsOutdated() bool { return s.retired.IsOutdated() || s.wasOutdated.Load() }

// whyOutdated describes an outdated node, and what its operator can do.
func (s *Startup) whyOutdated() string {
	at := s.retired.PrimaryRetiredAt()
	if at.IsZero() {
		return "this node was outdated, and is asking its mesh for the current data"
	}
	const format = "this node is outdated, because its mesh retired its gossip key at %s. " +
		"Copy the keyring file from a node of the mesh, and run 'meshgw reload'. " +
		"If all other nodes are lost, remove them and run 'meshgw keys rotate'"
	return fmt.Sprintf(format, at.UTC().Format(time.RFC3339))
}

// followKeys reports when the node becomes outdated, until ctx ends. After a new primary key, the node stays outdated
// for one more fetch, because it would otherwise accept revoked API keys until gossip has brought the revocations.
func (s *Startup) followKeys(ctx context.Context) {
	for {
		var recheck <-chan time.Time
		if s.wasOutdated.Load() { // a new node can find out that the key was retired by another mesh than its own
			recheck = time.After(time.Second)
		}
		select {
		case <-ctx.Done():
			return
		case <-s.retired.Changed():
		case <-recheck:
		}
		switch isOutdated := s.retired.IsOutdated(); {
		case isOutdated == s.wasOutdated.Load():
			continue
		case isOutdated:
			s.wasOutdated.Store(true)
			s.log.Error().Str("reason", s.whyOutdated()).Msg("not ready: the data of this node is outdated")
		default:
			s.fetcher.forgetFetched()
			s.fetch(ctx, statesTimeout)
			s.wasOutdated.Store(false)
			s.log.Info().Msg("this node is no longer outdated")
		}
		s.outdatedChanged()
	}
}

// whyRejected returns why this node's gossip key keeps it from becoming ready, or "".
func (s *Startup) whyRejected() string {
	if s.IsOutdated() {
		return s.whyOutdated()
	}
	if addr := new(s.fetcher.lastRound()).rejection(); addr != "" {
		return addr + " rejects this node's gossip key, and no other node accepts it"
	}
	return ""
}
