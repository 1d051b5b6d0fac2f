package gossip

import (
	"context"
	"maps"
	"time"
)

// An addrConflict is a member that has one address in our member list and another in a
// peer's.
type addrConflict struct{ name, ours, theirs string }

const (
	// conflictTimeout is how long a conflict may last before this node acts. Most end by
	// themselves when the old address is reported as failed.
	conflictTimeout = 3 * time.Second
	// conflictExpiry is how long a conflict is remembered.
	conflictExpiry = time.Minute
)

// reportConflict queues a conflict for resolveConflicts. If the queue is full, the next
// exchange reports it again.
func (j *joiner) reportConflict(c addrConflict) { offer(j.addrConflicts, c) }

// resolveConflicts restarts Serf when this node has an outdated address for a member. This
// happens after a partition if the member died and came back at another address meanwhile.
// memberlist accepts the new address only when the old one has timed out, which takes long
// because no other node suspects it. A restarted Serf learns all addresses from its peers.
func (j *joiner) resolveConflicts(ctx context.Context) {
	since := map[addrConflict]time.Time{}
	for {
		var c addrConflict
		select {
		case <-ctx.Done():
			return
		case c = <-j.addrConflicts:
		}
		now := time.Now()
		maps.DeleteFunc(since, func(_ addrConflict, first time.Time) bool { return now.Sub(first) > conflictExpiry })
		first, known := since[c]
		if !known {
			since[c] = now
		}
		s := j.members.serf.Load()
		hasLasted := known && now.Sub(first) >= conflictTimeout
		if !hasLasted || s == nil || !j.hasMoved(ctx, c) {
			continue
		}
		delete(since, c)
		j.log.Warn().Str("member", c.name).Str("address", c.theirs).Str("was", c.ours).
			Msg("a member has a new address that this node missed; restarting Serf to reload the member list")
		if err := s.agent.Shutdown(); err != nil {
			j.log.Error().Err(err).Msg("could not stop Serf")
		}
	}
}

// hasMoved reports whether the member answers at the peer's address and not at ours.
func (j *joiner) hasMoved(ctx context.Context, c addrConflict) bool {
	if c.name == j.cfg.Name || j.members.aliveAddr(c.name) != c.ours {
		return false
	}
	there, err := j.identify(ctx, c.theirs, "")
	if err != nil || there.Name != c.name {
		return false
	}
	here, err := j.identify(ctx, c.ours, "")
	return ctx.Err() == nil && (err != nil || here.Name != c.name)
}
