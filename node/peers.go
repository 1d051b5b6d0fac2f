package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/node/datadir"
	"github.com/meshgw/meshgw/roster"
)

const peersFile = "peers.json"

// savedPeers returns the peers of earlier runs. Errors are ignored, because the node also has
// its seeds.
func savedPeers(dir *datadir.Dir) []gossip.Peer {
	peers, _ := datadir.ReadJSON[[]gossip.Peer](dir, peersFile)
	return peers
}

// peerSaver saves the known peers for the next start when they change.
type peerSaver struct {
	mesh    *meshRef
	dir     *datadir.Dir
	changed chan struct{}
	log     zerolog.Logger

	gone goneMembers // used by gateway.memberChanged only
}

func newPeerSaver(self *localNode, mesh *meshRef) *peerSaver {
	return &peerSaver{mesh: mesh, dir: self.dir, log: self.log, changed: make(chan struct{}, 1), gone: goneMembers{}}
}

// run saves the peers until ctx ends.
func (p *peerSaver) run(ctx context.Context) {
	var last []gossip.Peer
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.changed:
		case <-time.After(10 * time.Second): // the peers that were seen last can change without an event
		}
		peers := p.mesh.Peers()
		if samePeers(last, peers) {
			continue
		}
		if err := p.dir.WriteJSON(peersFile, peers); err != nil {
			p.log.Error().Err(err).Msg("could not save the known peers; after a restart this node may need --join to find the mesh")
			continue
		}
		last = peers
	}
}

// samePeers compares names, addresses and departures. The time when a peer was last seen counts only by
// the minute.
func samePeers(a, b []gossip.Peer) bool {
	return slices.EqualFunc(a, b, func(was, now gossip.Peer) bool {
		return was.Name == now.Name && was.Addr == now.Addr && was.Left.Equal(now.Left) && now.Seen.Sub(was.Seen) <= time.Minute
	})
}

// goneMembers maps the name of each failed or left member to the node IDs that had the name
// then. A node that lost its data directory returns with the same name and a new ID, maybe
// before Serf removes the old member.
type goneMembers map[string][]string

// update processes a member event and returns the IDs whose reports can be deleted.
func (d goneMembers) update(name string, change gossip.Change, known []roster.Node) (forget []string) {
	var now []string
	for _, node := range known {
		if node.Name == name {
			now = append(now, node.ID)
		}
	}
	switch change {
	case gossip.Failed, gossip.Left:
		d[name] = now
	case gossip.Joined:
		delete(d, name)
	case gossip.Reaped:
		was, seen := d[name]
		delete(d, name)
		if seen {
			return was
		}
		return now // the member failed before this node started
	}
	return nil
}

// dropSharedIdentity returns err. If another node has the same ID, this node gets a new one at
// its next start.
func dropSharedIdentity(dir *datadir.Dir, err error) error {
	if errors.Is(err, gossip.ErrIDInUse) {
		dir.ForgetIdentity()
		return fmt.Errorf("%w; this node gets a new identity at its next start", err)
	}
	return err
}

// warnIsolated logs a warning every minute while this node reaches less than half of the mesh.
func warnIsolated(ctx context.Context, mesh *gossip.Mesh, log zerolog.Logger) {
	var since, warned time.Time
	loop.Every(ctx, time.Second, func(now time.Time) {
		switch isolated := mesh.Isolated(); {
		case isolated && now.Sub(warned) >= time.Minute:
			if since.IsZero() {
				since = now
			}
			warned = now
			log.Warn().Time("since", since).Str("reason", "this node reaches less than half of the mesh; it keeps serving with the routes it has").Msg("isolated")
		case !isolated && !since.IsZero():
			log.Info().Time("since", since).Msg("no longer isolated")
			since, warned = time.Time{}, time.Time{}
		}
	})
}
