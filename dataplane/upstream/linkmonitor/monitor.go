package linkmonitor

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

const (
	pingInterval   = time.Second
	pingTimeout    = time.Second             // in addition to the time that the connection took to open
	connectTimeout = 1500 * time.Millisecond // long enough for one lost SYN
	redialPause    = 500 * time.Millisecond

	// patientTimeout replaces connectTimeout while a gateway is unreachable. No request waits for the result then,
	// and a gateway on a very slow path must be able to come back.
	patientTimeout = 4 * time.Second

	// linger is how long a gateway is watched after the last call of Watch.
	linger = 10 * time.Second
)

var errNoAnswer = errors.New("the gateway does not answer on the link")

// A Gateway is a node of another region, with the address of its link listener.
type Gateway struct{ Name, Address string }

// Config holds what a Monitor needs. All fields are required.
type Config struct {
	Dial   func(context.Context, Gateway) (net.Conn, error) // opens a link connection for HTTP/2
	Spawn  func(func())
	Pauses *pause.Detector
	Log    zerolog.Logger
}

// A Monitor watches the links to gateways. It is safe for concurrent use.
type Monitor struct {
	cfg      Config
	ctx      context.Context //nolint:containedctx // the lifetime of the goroutines that Watch starts
	stop     context.CancelFunc
	revision atomic.Uint64

	mu        sync.Mutex        // guards the fields below and what they point to
	links     map[Gateway]*link // the gateways that are in the mesh or are watched
	addresses map[string]string // the addresses of the gateways in the mesh, by name
}

// NewMonitor returns a Monitor that watches no gateway yet.
func NewMonitor(cfg Config) *Monitor {
	ctx, stop := context.WithCancel(context.Background())
	return &Monitor{cfg: cfg, ctx: ctx, stop: stop, links: map[Gateway]*link{}}
}

// Close ends the Monitor's goroutines.
func (m *Monitor) Close() { m.stop() }

// Revision returns a number that grows whenever a result of Fault changes.
func (m *Monitor) Revision() uint64 { return m.revision.Load() }

// Fault returns why a gateway is unreachable. It returns nil if the gateway is reachable or is not being watched.
func (m *Monitor) Fault(g Gateway) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.links[g]; l != nil {
		return l.fault
	}
	return nil
}

// State returns the state of a gateway.
func (m *Monitor) State(now time.Time, g Gateway) State {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.links[g]; l != nil {
		return l.state(now)
	}
	return Reachable
}

// SetGateways sets the addresses of the mesh's gateways, by name. The caller must not modify the map afterwards.
func (m *Monitor) SetGateways(now time.Time, addresses map[string]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, address := range addresses {
		if m.addresses[name] != address {
			m.linkTo(Gateway{name, address}).returnedAt = now
		}
	}
	m.addresses = addresses
	maps.DeleteFunc(m.links, func(g Gateway, l *link) bool {
		return l.wantedAt.IsZero() && addresses[g.Name] != g.Address
	})
}

func (m *Monitor) linkTo(g Gateway) *link {
	if m.links[g] == nil {
		m.links[g] = &link{lost: make(chan struct{})}
	}
	return m.links[g]
}

// Watch has a gateway watched for the next few seconds.
func (m *Monitor) Watch(now time.Time, g Gateway) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watch(now, g)
}

func (m *Monitor) watch(now time.Time, g Gateway) *link {
	l := m.linkTo(g)
	if l.wantedAt.IsZero() && m.ctx.Err() == nil {
		m.cfg.Spawn(func() { m.run(g, l) })
	}
	l.wantedAt = now
	return l
}

// Heard records that a gateway has just answered a request. A busy gateway stays reachable while it answers
// requests, even if its answer to a PING is late.
func (m *Monitor) Heard(now time.Time, g Gateway) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.links[g]; l != nil {
		l.heardAt = now
	}
}

// Connect calls connect, and cancels that call as soon as the gateway turns out to be unreachable.
func (m *Monitor) Connect(
	ctx context.Context,
	g Gateway,
	connect func(context.Context) (net.Conn, error),
) (net.Conn, error) {
	m.mu.Lock()
	l := m.watch(time.Now(), g)
	fault := l.fault
	lost := l.lost
	m.mu.Unlock()
	if fault != nil {
		return nil, fault
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	m.cfg.Spawn(func() {
		select {
		case <-lost:
			cancel()
		case <-ctx.Done():
		}
	})
	c, err := connect(ctx)
	if fault := m.Fault(g); err != nil && fault != nil {
		return nil, fault
	}
	return c, err
}

// Check returns why a gateway is unreachable, or nil. If the gateway is not being watched, Check opens one connection.
func (m *Monitor) Check(ctx context.Context, g Gateway) error {
	m.mu.Lock()
	l := m.links[g]
	isWatched := l != nil && !l.wantedAt.IsZero()
	m.mu.Unlock()
	if isWatched {
		return m.Fault(g)
	}
	c, err := m.cfg.Dial(ctx, g)
	if err == nil {
		_ = c.Close()
	}
	return err
}

// run watches a gateway for as long as it is wanted.
func (m *Monitor) run(g Gateway, l *link) {
	for {
		m.useConnection(g, l)
		if !loop.Pause(m.ctx, redialPause) || m.unwatchIfUnwanted(l) {
			return
		}
	}
}

// useConnection opens a connection, and sends PINGs until the connection ends or the gateway is no longer wanted.
func (m *Monitor) useConnection(g Gateway, l *link) {
	timeout := connectTimeout
	if m.Fault(g) != nil {
		timeout = patientTimeout
	}
	ctx, cancel := context.WithTimeout(m.ctx, timeout)
	defer cancel()
	began := time.Now()
	c, err := m.cfg.Dial(ctx, g)
	if err != nil {
		m.fail(g, l, began, err)
		return
	}
	defer func() { _ = c.Close() }()
	defer context.AfterFunc(m.ctx, func() { _ = c.Close() })()
	patience := pingTimeout + time.Since(began)
	for p := newPinger(c); m.isWanted(l); {
		began = time.Now()
		err := p.ping(began.Add(patience))
		if errors.Is(err, os.ErrDeadlineExceeded) {
			m.fail(g, l, began, errNoAnswer)
			return
		}
		m.setFault(g, l, nil) // a gateway that closes the connection is reachable too
		if err != nil || p.idle(began.Add(pingInterval)) != nil {
			return
		}
	}
}

func (m *Monitor) isWanted(l *link) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(l.wantedAt) < linger
}

func (m *Monitor) unwatchIfUnwanted(l *link) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(l.wantedAt) < linger {
		return false
	}
	l.wantedAt = time.Time{}
	l.setFault(time.Now(), nil) // no probe would clear it
	m.revision.Add(1)
	return true
}

// fail records the failure of an attempt that began at the given time. It ignores the failure if this node is to
// blame, or if the gateway has answered requests in the second half of the attempt.
func (m *Monitor) fail(g Gateway, l *link, began time.Time, err error) {
	m.mu.Lock()
	wasHeard := time.Since(l.heardAt) < time.Since(began)/2
	m.mu.Unlock()
	if wasHeard || m.ctx.Err() != nil {
		return
	}
	if !dial.IsLocalFailure(err) && !m.cfg.Pauses.Since(began) {
		m.setFault(g, l, err)
	}
}

func (m *Monitor) setFault(g Gateway, l *link, fault error) {
	m.mu.Lock()
	hasChanged := l.setFault(time.Now(), fault)
	m.mu.Unlock()
	if !hasChanged {
		return
	}
	m.revision.Add(1)
	if fault == nil {
		m.cfg.Log.Info().Str("gateway", g.Name).Str("address", g.Address).Msg("gateway reached again")
		return
	}
	reason, _ := dial.ErrorText(fault)
	m.cfg.Log.Warn().
		Str("gateway", g.Name).
		Str("address", g.Address).
		Str("reason", reason).
		Msg("gateway cannot be reached")
}
