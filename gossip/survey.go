package gossip

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
)

// maxIndirectSeeds bounds the seeds of other nodes that one survey follows.
const maxIndirectSeeds = 256

// Survey asks all seeds and the given number of known peers who they are, and how much of the mesh's data they have.
// It also asks the seeds of every incomplete node that answers. A node without a mesh ID takes that of the peers, and
// the error says that they have several. Survey may be called after Listen, and needs Config.Record.
func (m *Mesh) Survey(ctx context.Context, peers int) ([]meshrecord.Peer, error) {
	s := survey{mesh: m, byAddr: map[string]*surveyed{}}
	for _, seed := range m.cfg.Seeds {
		s.running.Go(func() { s.askSeed(ctx, seed, true) })
	}
	for _, peer := range m.recentPeers(peers) {
		s.ask(ctx, peer.Addr, false)
	}
	s.running.Wait()
	slices.Sort(s.ownSeeds)
	m.joiner.seedAddrs.Store(new(slices.DeleteFunc(s.ownSeeds, m.isOwnAddr)))

	claims := map[string]meshrecord.Claim{}
	for addr, p := range s.byAddr {
		if p.HasAnswered() {
			claims[addr] = meshrecord.ParseClaim(p.answer.Mesh)
		}
	}
	isFormerPeer := func(addr string) bool { // by name, because addresses change and are reused
		return slices.ContainsFunc(m.Peers(), func(p Peer) bool { return p.Name == s.byAddr[addr].answer.Name })
	}
	hadID := m.cfg.Record.ID() != 0
	if err := m.cfg.Record.Choose(claims, isFormerPeer); err != nil {
		return nil, err
	}
	if !hadID && m.cfg.Record.ID() != 0 {
		m.members.peerMissing.notify() // the joiner has waited for the choice
	}
	return s.results(), nil
}

// recentPeers returns the n known peers that were seen last.
func (m *Mesh) recentPeers(n int) []Peer {
	known := m.Peers()
	slices.SortStableFunc(known, func(a, b Peer) int { return b.Seen.Compare(a.Seen) })
	return known[:min(n, len(known))]
}

func (m *Mesh) isOwnAddr(addr string) bool {
	return addr == m.Addr() || m.joiner.ownAddrs.Contains(addr)
}

// A survey is one call of Mesh.Survey.
type survey struct {
	mesh    *Mesh
	running sync.WaitGroup

	mu       sync.Mutex // guards the rest, and Peer.IsSeed
	byAddr   map[string]*surveyed
	ownSeeds []string // the addresses of this node's seeds, and the names that were not found
	followed []string // the seeds of other nodes
}

type surveyed struct {
	meshrecord.Peer
	answer wire.IdentityAnswer
}

// askSeed asks the nodes at all addresses of a seed.
func (s *survey) askSeed(ctx context.Context, seed string, isOwn bool) {
	addrs, err := s.mesh.resolve(ctx, seed)
	for _, addr := range addrs {
		s.ask(ctx, addr, true)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		addrs = []string{seed}
		s.byAddr[seed] = &surveyed{Peer: meshrecord.Peer{Addr: seed, IsSeed: true, Err: err, Silent: true}}
	}
	if isOwn {
		s.ownSeeds = append(s.ownSeeds, addrs...)
	}
}

// ask starts to identify the node at addr, unless the survey has already done so.
func (s *survey) ask(ctx context.Context, addr string, isSeed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.byAddr[addr]
	if p == nil {
		p = &surveyed{Peer: meshrecord.Peer{Addr: addr}}
		s.byAddr[addr] = p
		s.running.Go(func() { s.identify(ctx, p) })
	}
	p.IsSeed = p.IsSeed || isSeed
}

func (s *survey) identify(ctx context.Context, p *surveyed) {
	m := s.mesh
	p.Self = m.isOwnAddr(p.Addr)
	if p.Self {
		return
	}
	p.answer, p.Err = m.joiner.askIdentity(ctx, p.Addr, m.joiner.identityRequest(""))
	if p.Err != nil {
		p.Silent = isSilent(p.Err)
		return
	}
	p.Self = p.answer.RunID == m.runID
	if p.Self {
		m.joiner.ownAddrs.Add(p.Addr)
		return
	}
	claim := meshrecord.ParseClaim(p.answer.Mesh)
	if m.cfg.Record.ID() == 0 || claim.ID() == 0 || m.cfg.Record.IsOwn(claim) {
		m.address.recordReachability(p.answer)
		s.follow(ctx, strings.FieldsFunc(p.answer.Seeds, func(r rune) bool { return r == ',' }))
	}
}

// follow asks the seeds of another node.
func (s *survey) follow(ctx context.Context, seeds []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, seed := range seeds {
		if len(s.followed) < maxIndirectSeeds && !slices.Contains(s.followed, seed) {
			s.followed = append(s.followed, seed)
			s.running.Go(func() { s.askSeed(ctx, seed, false) })
		}
	}
}

// results returns the peers, sorted by address. The nodes of other meshes have an error.
func (s *survey) results() (all []meshrecord.Peer) {
	for _, addr := range slices.Sorted(maps.Keys(s.byAddr)) {
		p := s.byAddr[addr]
		if p.HasAnswered() {
			p.Err = s.mesh.cfg.Record.Admit(meshrecord.ParseClaim(p.answer.Mesh), nodeAt(p.answer.Name, addr))
		}
		if p.HasAnswered() {
			p.Name = p.answer.Name
			p.NodeID = p.answer.ID
			p.Status = meshrecord.Status(p.answer.Status)
		}
		all = append(all, p.Peer)
	}
	return all
}

// isSilent reports whether a call has failed because no connection was made, or with a rejection that says nothing about
// this node.
func isSilent(err error) bool {
	if _, ok := errors.AsType[irrelevantKeyError](err); ok {
		return true
	}
	dial, ok := errors.AsType[*net.OpError](err)
	return ok && dial.Op == "dial"
}
