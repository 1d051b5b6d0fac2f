package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/gossip/hostaddr"

	"github.com/meshgw/meshgw/gossip/wire"
)

// ownAddress finds the address at which other nodes reach this one, and changes it when
// the machine's addresses change.
type ownAddress struct {
	*localNode
	members  *membership
	nics     func() ([]hostaddr.Interface, error) // lists this machine's network interfaces
	hints    hintStore
	warnings warningLimiter
	changing atomic.Bool // Serf is being stopped because the address changed
}

func newOwnAddress(local *localNode, members *membership) *ownAddress {
	a := &ownAddress{localNode: local, members: members, nics: hostaddr.Interfaces}
	for _, seed := range local.cfg.Seeds {
		if addr, ok := hostaddr.LiteralAddr(seed); ok { // host names are looked up when joining
			a.hints.setSeedAddrs(seed, []string{addr})
		}
	}
	return a
}

// hintStore collects what is known about this node's address. It is safe for concurrent
// use.
type hintStore struct {
	mu           sync.Mutex // guards the rest
	seedAddrs    map[string][]netip.Addr
	seenByPeers  netip.Addr // see hostaddr.Hints
	failedChecks int        // the failed checks by peers since the last successful check
	lastReached  time.Time  // when a peer last reported that it reaches this node
}

// setSeedAddrs stores the current addresses of a seed.
func (h *hintStore) setSeedAddrs(seed string, addrs []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.seedAddrs == nil {
		h.seedAddrs = map[string][]netip.Addr{}
	}
	h.seedAddrs[seed] = h.seedAddrs[seed][:0:0]
	for _, addr := range addrs {
		if at, err := netip.ParseAddrPort(addr); err == nil {
			h.seedAddrs[seed] = append(h.seedAddrs[seed], at.Addr().Unmap())
		}
	}
}

// recordCheck stores whether a peer reaches this node at its advertised address, and from
// which address this node's calls come. It returns true if the advertised address seems to
// be wrong.
func (h *hintStore) recordCheck(reached bool, from netip.Addr, now time.Time) (wrong bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if reached {
		h.lastReached = now
		h.failedChecks = 0
		return false
	}
	h.failedChecks++
	if h.failedChecks < 2 || now.Sub(h.lastReached) < callerExpiry {
		return false // that peer may be busy or cut off
	}
	h.seenByPeers = from
	return true
}

// reachedWithin reports whether a peer has reached this node in the given time.
func (h *hintStore) reachedWithin(d time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.lastReached) < d
}

// recordReachability stores whether a peer reaches this node at its advertised address, as
// the peer reports in its answer.
func (a *ownAddress) recordReachability(peer wire.IdentityAnswer) {
	from, err := netip.ParseAddr(peer.CalledFrom)
	if err != nil || peer.Reached == "" {
		return
	}
	from = from.Unmap()
	if a.hints.recordCheck(peer.Reached == wire.ReachedYes, from, time.Now()) {
		a.warnings.limit(a.Addr(), "not reached", func() bool {
			a.log.Warn().
				Str("peer", peer.Name).
				Str("address", a.Addr()).
				Stringer("calls_from", from).
				Msg("a peer cannot connect to this node's advertised address; set a reachable one with --advertise")
			return true
		})
	}
}

// awaitsReachability reports whether this node started less than a minute ago and no peer
// has reached it yet. It calls its peers more often then.
func (a *ownAddress) awaitsReachability() bool {
	a.hints.mu.Lock()
	defer a.hints.mu.Unlock()
	return a.hints.lastReached.IsZero() && time.Since(a.startedAt) < time.Minute
}

// collectHints returns the current hints.
func (a *ownAddress) collectHints() hostaddr.Hints {
	a.hints.mu.Lock()
	hints := hostaddr.Hints{SeenByPeers: a.hints.seenByPeers}
	for _, seed := range a.cfg.Seeds {
		hints.SeedAddrs = append(hints.SeedAddrs, a.hints.seedAddrs[seed]...)
	}
	a.hints.mu.Unlock()
	others := slices.Clone(hints.SeedAddrs)
	for _, p := range a.members.knownPeers.all() {
		if at, err := netip.ParseAddrPort(p.Addr); err == nil {
			others = append(others, at.Addr().Unmap())
		}
	}
	for _, other := range others[:min(len(others), maxCandidates)] {
		// An address of this machine has itself as its source and says nothing.
		if from := hostaddr.SourceOf(other); from != other {
			hints.SourceAddrs = append(hints.SourceAddrs, from)
		}
	}
	return hints
}

// advertised returns the address that other nodes use for this one: the configured one, or
// the one it listens on. If it listens on all addresses, the best one is detected.
func (a *ownAddress) advertised(bound net.Addr) (string, error) {
	host, port, err := net.SplitHostPort(bound.String())
	if err != nil {
		return "", err
	}
	if a.cfg.Advertise != "" {
		wanted, wantedPort, err := net.SplitHostPort(a.cfg.Advertise)
		if err != nil {
			return "", fmt.Errorf("advertise %s: %w", a.cfg.Advertise, err)
		}
		if wantedPort != "0" {
			port = wantedPort
		}
		host = wanted
	}
	if a.isDetected() {
		found, _, err := a.detect(netip.Addr{})
		if err != nil {
			return "", err
		}
		if found.IsLoopback() {
			a.log.Warn().
				Stringer("address", found).
				Msg("this machine has no address that other nodes could reach; waiting for one")
		}
		return net.JoinHostPort(found.String(), port), nil
	}
	if net.ParseIP(host) == nil {
		return "", fmt.Errorf("advertise %s: not an IP", host)
	}
	return net.JoinHostPort(host, port), nil
}

// isDetected reports whether this node has to detect its own address: it listens on all
// addresses, and none is configured.
func (a *ownAddress) isDetected() bool {
	host, _, err := net.SplitHostPort(cmp.Or(a.cfg.Advertise, a.cfg.Bind))
	ip := net.ParseIP(host)
	isWildcard := host == "" || (ip != nil && ip.IsUnspecified())
	return err == nil && isWildcard
}

// detect returns the best address of this machine, or loopback if it has none. held
// reports whether the machine still has the address current.
func (a *ownAddress) detect(current netip.Addr) (found netip.Addr, held bool, err error) {
	nics, err := a.nics()
	if err != nil {
		return found, false, fmt.Errorf("find an address to advertise: %w", err)
	}
	host, _, err := net.SplitHostPort(a.cfg.Bind)
	if err != nil {
		return found, false, err
	}
	held = slices.ContainsFunc(nics, func(n hostaddr.Interface) bool { return slices.Contains(n.Addrs, current) })
	only4 := host != "" && net.ParseIP(host).To4() != nil // 0.0.0.0 accepts IPv4 only
	found = hostaddr.Choose(nics, a.collectHints(), only4)
	if !found.IsValid() {
		found = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return found, held, nil
}

const (
	addrInterval = time.Second
	// addrSettleTime is how long another address must be better before it is used: routes
	// come and go while a machine starts or changes its network.
	addrSettleTime = 3 * time.Second
)

// watch changes this node's address when another one has become better, until ctx ends.
func (a *ownAddress) watch(ctx context.Context) {
	if !a.isDetected() {
		return
	}
	tick := time.NewTicker(addrInterval)
	defer tick.Stop()
	var next netip.Addr
	var since time.Time
	for {
		var now time.Time
		select {
		case <-ctx.Done():
			return
		case now = <-tick.C:
		}
		at, err := netip.ParseAddrPort(a.Addr())
		if err != nil {
			return
		}
		found, held, err := a.detect(at.Addr())
		hasOtherAddr := err == nil && found != at.Addr() && !found.IsLoopback()
		if !hasOtherAddr || (held && a.hints.reachedWithin(callerExpiry)) { // the old address may still work
			next = netip.Addr{}
			continue
		}
		if found != next {
			next = found
			since = now
		}
		if at.Addr().IsLoopback() || now.Sub(since) >= addrSettleTime {
			a.change(netip.AddrPortFrom(found, at.Port()).String())
			next = netip.Addr{}
		}
	}
}

// change makes other nodes use addr for this node. They accept a new address only for a
// member that has left or failed, so Serf leaves and is started again.
func (a *ownAddress) change(addr string) {
	s := a.members.serf.Load()
	if s == nil {
		return
	}
	a.log.Warn().
		Str("address", addr).
		Str("was", a.Addr()).
		Msg("this node's address has changed; leaving the mesh and joining it again with the new address")
	a.changing.Store(true)
	if len(a.members.peers()) > 0 {
		s.leave()
	}
	a.addr.Store(&addr)
	if err := s.agent.Shutdown(); err != nil && !errors.Is(err, net.ErrClosed) {
		a.log.Error().Err(err).Msg("could not stop Serf")
	}
	if a.cfg.OnMove != nil {
		a.cfg.OnMove()
	}
}
