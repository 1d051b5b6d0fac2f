package gossip

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

// This file only collects evidence. Package node/members/reach decides from it whether a node is reachable.

// A ProbeResult is the result of probing one node directly. For Serf a node is alive if
// any member reaches it, so only a direct probe finds a broken path between two nodes.
type ProbeResult struct {
	Name    string
	Reached bool          // the node answered this node directly
	Heard   time.Duration // the time since its last packet, or negative if none is remembered
}

// maxProbes is the number of packets sent before a node counts as unreachable, because
// packets can be lost.
const maxProbes = 3

func (m *membership) probeAll(ctx context.Context) []ProbeResult {
	s := m.serf.Load()
	if s == nil {
		return nil
	}
	var results []ProbeResult
	for _, member := range m.list.Load().members {
		if member.Node && !member.Self && member.Status == serf.StatusAlive.String() {
			results = append(results, ProbeResult{Name: member.Name})
		}
	}
	var wg sync.WaitGroup
	for i := range results {
		wg.Go(func() { results[i].Reached = m.probe(ctx, s, results[i].Name) })
	}
	wg.Wait()
	now := time.Now()
	for i := range results {
		results[i].Heard = m.packetTimes.since(now, m.aliveAddr(results[i].Name))
	}
	return results
}

func (m *membership) probe(ctx context.Context, s *serfInstance, name string) bool {
	for range maxProbes {
		if ctx.Err() != nil {
			return false
		}
		if _, answered := m.ping(s, name); answered {
			return true
		}
	}
	return false
}

// Ping sends one packet to a live member, and returns the time until its answer. It waits for one probe timeout at most.
func (m *Mesh) Ping(name string) (rtt time.Duration, answered bool) {
	s := m.members.serf.Load()
	if s == nil {
		return 0, false
	}
	return m.members.ping(s, name)
}

func (m *membership) ping(s *serfInstance, name string) (rtt time.Duration, answered bool) {
	addr, err := netip.ParseAddrPort(m.aliveAddr(name))
	if err != nil {
		return 0, false
	}
	rtt, err = s.serf().Memberlist().Ping(name, net.UDPAddrFromAddrPort(addr))
	return rtt, err == nil
}

// SinceLastPacket returns the time since the last packet from a live member. It is negative if no packet is remembered.
func (m *Mesh) SinceLastPacket(name string) time.Duration {
	return m.members.packetTimes.since(time.Now(), m.members.aliveAddr(name))
}

// HearsNobody reports whether packets have stopped arriving. A connected node gets at least the answer to its own probe
// in each probe interval.
func (m *Mesh) HearsNobody(now time.Time) bool {
	p := &m.members.packetTimes
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.latest.IsZero() && now.Sub(p.latest) > 2*m.members.timing.probeInterval
}

// MissesAnswers reports whether this node's recent probes suggest that it can't reach a part of the mesh.
func (m *Mesh) MissesAnswers() bool {
	s := m.members.serf.Load()
	return s != nil && s.serf().Memberlist().GetHealthScore() > 0
}

// packetTimes records when the last packet came from each address.
type packetTimes struct {
	mu     sync.Mutex // guards last and latest
	last   map[netip.AddrPort]time.Time
	latest time.Time // when the last packet came from any address
}

// maxPacketTimes limits the memory that unauthenticated senders can use.
const maxPacketTimes = 4096

func (p *packetTimes) record(now time.Time, from net.Addr) {
	a, ok := from.(*net.UDPAddr)
	if !ok {
		return
	}
	key := netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last == nil || len(p.last) >= maxPacketTimes {
		p.last = map[netip.AddrPort]time.Time{}
	}
	p.last[key] = now
	p.latest = now
}

// since returns the time since the last packet from addr; negative if none is remembered.
func (p *packetTimes) since(now time.Time, addr string) time.Duration {
	key, err := netip.ParseAddrPort(addr)
	if err != nil {
		return -1
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.last[netip.AddrPortFrom(key.Addr().Unmap(), key.Port())]
	if !ok {
		return -1
	}
	return now.Sub(at)
}
