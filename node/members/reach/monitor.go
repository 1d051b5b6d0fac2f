package reach

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
)

const (
	pingInterval = 250 * time.Millisecond
	pausePerPing = 50 * time.Millisecond // limits the traffic in a large mesh

	refreshInterval = 5 * time.Second
	refreshTimeout  = 1500 * time.Millisecond // half the timeout of a call between nodes, so that the caller gets the result
)

// Network sends a Monitor's probes, and passes on what gossip observes by itself.
type Network interface {
	// Ping pings each live node up to three times, and returns by name whether the node has answered.
	Ping(ctx context.Context) map[string]bool
	// RefusesConnection reports whether an address refuses connections. If the address is unreachable, it returns when
	// ctx ends.
	RefusesConnection(ctx context.Context, addr string) bool
	// MissesAnswers reports whether gossip's recent probes have gone unanswered.
	MissesAnswers() bool
	// Unheard returns the names of the other live nodes if no packets arrive at all, and nil otherwise.
	Unheard(now time.Time) []string
}

// A Monitor keeps a Table up to date. It is safe for concurrent use.
type Monitor struct {
	network Network
	wake    chan struct{}

	mu    sync.Mutex // guards table
	table Table

	refreshMu   sync.Mutex // guards refreshedAt, and is held during Refresh
	refreshedAt time.Time
}

// NewMonitor returns a Monitor for which all nodes are Reachable.
func NewMonitor(network Network) *Monitor {
	return &Monitor{network: network, wake: make(chan struct{}, 1)}
}

// States returns the states of the nodes that are not Reachable, by name.
func (m *Monitor) States(now time.Time) map[string]State {
	unheard := m.network.Unheard(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.table.Unheard(now, unheard)
	return m.table.States()
}

// SetPeers says which nodes are overdue or have failed. The limiter calls it, because only the limiter exchanges
// messages often enough to miss them early. It does not keep the slice.
func (m *Monitor) SetPeers(peers []Peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.table.SetPeers(peers) {
		loop.Wake(m.wake)
	}
}

// Run sends the probes that are due until ctx ends. Pings and connections do not wait for each other.
func (m *Monitor) Run(ctx context.Context) {
	var pings sync.WaitGroup
	defer pings.Wait()
	pings.Go(func() { loop.Every(ctx, pingInterval, func(now time.Time) { m.pingIfDue(ctx, now) }) })
	tick := time.NewTicker(connectTimeout)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.wake:
		case <-tick.C:
		}
		m.connect(ctx)
	}
}

func (m *Monitor) pingIfDue(ctx context.Context, now time.Time) {
	missesAnswers := m.network.MissesAnswers()
	m.mu.Lock()
	isDue := m.table.PingsDue(now, missesAnswers)
	m.mu.Unlock()
	if isDue {
		nodes := m.ping(ctx)
		loop.Pause(ctx, time.Duration(nodes)*pausePerPing)
	}
}

// ping sends a round of pings, and returns how many nodes it has pinged.
func (m *Monitor) ping(ctx context.Context) int {
	began := time.Now()
	answered := m.network.Ping(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.table.Pinged(began, time.Now(), answered)
	return len(answered)
}

func (m *Monitor) connect(ctx context.Context) {
	began := time.Now()
	m.mu.Lock()
	peers := m.table.ConnectionsDue(began)
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var probes sync.WaitGroup
	defer probes.Wait()
	for _, p := range peers {
		probes.Go(func() {
			refused := m.network.RefusesConnection(ctx, p.Addr)
			m.mu.Lock()
			defer m.mu.Unlock()
			m.table.Connected(began, time.Now(), p, refused)
		})
	}
}

// Refresh pings all live nodes, unless another call has just done so. It finds a broken path between two nodes even if
// gossip works around that path. Its result considers only pings, so that the caller can tell blocked UDP from blocked TCP.
func (m *Monitor) Refresh(ctx context.Context) map[string]State {
	m.refreshMu.Lock()
	defer m.refreshMu.Unlock()
	if time.Since(m.refreshedAt) >= refreshInterval {
		ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
		m.ping(ctx)
		m.refreshedAt = time.Now()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.table.PingStates()
}

// Answers reports whether an address accepts or refuses a connection before ctx ends. In a partition it does neither.
func (m *Monitor) Answers(ctx context.Context, addr string) bool {
	return m.network.RefusesConnection(ctx, addr) || ctx.Err() == nil
}
