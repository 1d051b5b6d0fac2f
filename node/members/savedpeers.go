package members

import (
	"context"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/local"
)

const peersFile = "peers.json"

// SavedPeers returns the peers of earlier runs. Errors are ignored, because the node also has
// its seeds.
func SavedPeers(dir *datadir.Dir) []gossip.Peer {
	peers, _ := datadir.ReadJSON[[]gossip.Peer](dir, peersFile)
	return peers
}

// PeerSaver saves the known peers for the next start when they change.
type PeerSaver struct {
	mesh    Mesh
	dir     *datadir.Dir
	changed chan struct{}
	log     zerolog.Logger
}

// NewPeerSaver returns a PeerSaver that writes to the data directory of self.
func NewPeerSaver(self *local.Node, mesh Mesh) *PeerSaver {
	return &PeerSaver{mesh: mesh, dir: self.Dir, log: self.Log, changed: make(chan struct{}, 1)}
}

// PeersChanged makes Run save the peers at once.
func (p *PeerSaver) PeersChanged() { loop.Wake(p.changed) }

// Run saves the peers until ctx ends.
func (p *PeerSaver) Run(ctx context.Context) {
	last := SavedPeers(p.dir) // so that the removal of the last peer is saved too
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
			p.log.Error().
				Err(err).
				Msg("could not save the known peers; after a restart this node may need --join to find the mesh")
			continue
		}
		last = peers
	}
}

// samePeers compares names, addresses and departures. The time when a peer was last seen counts only by
// the minute.
func samePeers(a, b []gossip.Peer) bool {
	return slices.EqualFunc(a, b, func(was, now gossip.Peer) bool {
		return was.Name == now.Name &&
			was.Addr == now.Addr &&
			was.Left.Equal(now.Left) &&
			now.Seen.Sub(was.Seen) <= time.Minute
	})
}

// IsAlone reports whether this node knows no other node, from its settings or an earlier run, and expects none.
func IsAlone(self *local.Node) bool {
	return len(self.Config.Gossip.Join) == 0 && !self.Config.Gossip.JoinOnly && len(SavedPeers(self.Dir)) == 0
}
