package sim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
)

// The rule "connections" has a database with a strict health check behind a TCP route. It checks that:
//
//   - no byte reaches a database after the client's connection was reset;
//   - no byte reaches a database long after it has stopped being the primary;
//   - a calm mesh delivers everything that a client sends before a regular end;
//   - all slots are free once the clients are gone, however their connections ended.

const (
	databasePort = "5432"
	rolePort     = 8008

	// strictCloseTime is how long three failed checks may take, with the default interval.
	strictCloseTime = 4 * time.Second

	// flightTime covers the data that was already on its way when a connection was reset.
	flightTime = time.Second

	// calmTime is how long the mesh may need to settle after a change.
	calmTime = 30 * time.Second
)

// databases are a primary and its replicas. They run beside the scenario's servers, but have no faults of their own.
type databases struct {
	tr *traffic

	mu        sync.Mutex // guards the rest, and the sessions
	primary   int
	changedAt time.Time   // of the last switchover
	demotedAt []time.Time // by database; zero for the primary
	sessions  []*session
}

// A session is one connection of a client. Each line that the client sends is the session's index.
type session struct {
	node         int
	began, ended time.Time
	resetAt      time.Time // when the client saw a reset; zero if it saw none
	isRefused    bool
	isAborted    bool // the client has reset the connection
	sent         int

	received int
	lastAt   time.Time // when the last line arrived
}

func (s *session) String() string {
	return fmt.Sprintf("a connection to n%d that was opened at %s", s.node+1, s.began.Format(time.TimeOnly))
}

func connectionsRule(tr *traffic, r *rand.Rand) rule {
	d := &databases{tr: tr, demotedAt: make([]time.Time, len(tr.shape.servers))}
	for i := 1; i < len(d.demotedAt); i++ {
		d.demotedAt[i] = time.Now()
	}
	return rule{
		objects: d.objects(),
		start: func() {
			d.listen()
			for range 3 {
				tr.repeat(r, 2*time.Second, d.runSession)
			}
		},
		events: []event{{weight: 3, orderly: true, do: d.switchOver}},
		finish: func() {
			d.awaitFreeSlots()
			d.judgeSessions()
		},
	}
}

func (d *databases) objects() routetable.Spec {
	upstream := routetable.Upstream{
		Name: "database", Protocol: "tcp", MaxConnections: 10,
		HealthCheck: &routetable.HealthCheck{Path: "/primary", Port: rolePort, Strict: true},
	}
	for _, p := range d.tr.shape.servers {
		url := "tcp://" + net.JoinHostPort(p.ip, databasePort)
		upstream.Endpoints = append(upstream.Endpoints, routetable.Endpoint{URL: url, Region: d.tr.shape.regions[p.region]})
	}
	return routetable.Spec{
		Listeners: []routetable.Listener{{Name: "database", Address: ":" + databasePort, Protocol: "tcp"}},
		Upstreams: []routetable.Upstream{upstream},
		Routes:    []routetable.Route{{Name: "database", Listeners: []string{"database"}, Upstream: "database"}},
	}
}

// listen starts the databases. They outlive the nodes, so that their end frees no slot.
func (d *databases) listen() {
	d.changedAt = time.Now().Add(-calmTime + 10*time.Second) // the nodes' checks have failed so far
	for i, p := range d.tr.shape.servers {
		host := d.tr.net.Host(p.ip)
		d.tr.t.Cleanup(host.Kill)
		d.accept(host, databasePort, func(c net.Conn) { d.serveSession(i, c) })
		d.accept(host, strconv.Itoa(rolePort), func(c net.Conn) { d.serveRole(i, c) })
	}
}

func (d *databases) accept(host *meshtest.Host, port string, serve func(net.Conn)) {
	l, err := host.ListenStream(net.JoinHostPort(host.IP, port))
	if err != nil {
		d.tr.t.Fatal(err)
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer func() { _ = c.Close() }()
				serve(c)
			}()
		}
	}()
}

func (d *databases) serveRole(index int, c net.Conn) {
	if _, err := http.ReadRequest(bufio.NewReaderSize(c, 256)); err != nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	status := http.StatusServiceUnavailable
	if d.primary == index {
		status = http.StatusOK
	}
	_, _ = fmt.Fprintf(c, "HTTP/1.1 %d Role\r\nContent-Length: 0\r\n\r\n", status)
}

func (d *databases) serveSession(index int, c net.Conn) {
	_, _ = io.WriteString(c, "\n")
	for lines := bufio.NewScanner(c); lines.Scan(); {
		id, _ := strconv.Atoi(lines.Text())
		now := time.Now()
		d.mu.Lock()
		s, demotedAt := d.sessions[id], d.demotedAt[index]
		s.received++
		s.lastAt = now
		if !demotedAt.IsZero() && now.Sub(demotedAt) > strictCloseTime && d.hadNoPause(s.began, now) {
			d.tr.broken("connections", s, "it has reached a database %v after that became a replica", now.Sub(demotedAt))
		}
		d.mu.Unlock()
	}
}

// hadNoPause reports whether no node was paused. The simulation holds back the data that a paused node has already
// forwarded, which a real pause does not do.
func (d *databases) hadNoPause(from, to time.Time) bool {
	return d.tr.model.always(from, to, func(t *truth) bool { return !slices.Contains(t.nodes, nodePaused) })
}

func (d *databases) switchOver(r *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changedAt = time.Now()
	d.demotedAt[d.primary] = d.changedAt
	d.primary = r.IntN(len(d.demotedAt))
	d.demotedAt[d.primary] = time.Time{}
	d.tr.log.logf("the database at %s is the primary", d.tr.shape.servers[d.primary].ip)
}

// runSession connects, sends lines for a while, and ends the connection with a close or a reset.
func (d *databases) runSession(r *rand.Rand) {
	node, ok := d.tr.servingNode(r)
	if !ok {
		return
	}
	s := &session{node: node, began: time.Now()}
	d.mu.Lock()
	id := len(d.sessions)
	d.sessions = append(d.sessions, s)
	d.mu.Unlock()
	defer d.update(func() { s.ended = time.Now() })

	c, err := d.connect(node)
	if err != nil {
		d.update(func() { s.isRefused = true })
		return
	}
	defer func() { _ = c.Close() }()
	for range r.IntN(60) {
		_, _ = fmt.Fprintln(c, id)
		d.update(func() { s.sent++ })
		_ = c.SetReadDeadline(time.Now().Add(500 * time.Millisecond))
		_, err := c.Read(make([]byte, 1))
		if errors.Is(err, syscall.ECONNRESET) {
			d.update(func() { s.resetAt = time.Now() })
			return
		}
		if errors.Is(err, io.EOF) {
			d.tr.broken("connections", s, "it has got a regular end, although the database did not close it")
			return
		}
	}
	if r.IntN(3) == 0 {
		d.update(func() { s.isAborted = true })
		_ = c.(interface{ SetLinger(seconds int) error }).SetLinger(0)
	}
}

func (d *databases) update(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

// connect returns a connection on which a database has sent its greeting.
func (d *databases) connect(node int) (net.Conn, error) {
	deadline := time.Now().Add(10 * time.Second)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	c, err := d.tr.operator.Dial(ctx, net.JoinHostPort(d.tr.shape.nodes[node].ip, databasePort))
	if err != nil {
		return nil, err
	}
	_ = c.SetReadDeadline(deadline)
	if _, err = c.Read(make([]byte, 1)); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// awaitFreeSlots waits until no serving node counts a connection to a database. A client that gave up may still wait
// for a minute, because the simulation's connections do not show a reset before they are read. The network is repaired
// first, because the simulation has no TCP keep-alive, which ends a connection whose peer is cut off.
func (d *databases) awaitFreeSlots() {
	d.tr.change(func(t *truth) {
		clear(t.cuts)
		clear(t.isolated)
		clear(t.poweredOff)
	})
	d.tr.within(90*time.Second, "the slots of all TCP connections are free", func() error {
		for i, state := range d.tr.model.now().nodes {
			if state != nodeServing {
				continue
			}
			all, err := d.tr.machines[i].process.client.Upstreams(d.tr.t.Context())
			if err != nil {
				return err
			}
			for _, u := range all {
				if u.Name == "database" && slices.ContainsFunc(u.Endpoints, func(e api.Endpoint) bool { return e.Inflight != 0 }) {
					return fmt.Errorf("n%d has %+v", i+1, u.Endpoints)
				}
			}
		}
		return nil
	})
}

func (d *databases) judgeSessions() {
	time.Sleep(flightTime)
	d.mu.Lock()
	defer d.mu.Unlock()
	delivered := 0
	for _, s := range d.sessions {
		delivered += s.received
		late := s.lastAt.Sub(s.resetAt)
		hadPause := s.received > 0 && !d.hadNoPause(s.began, s.lastAt)
		if d.tr.judges("connections", s.began, when(hadPause, "paused node")) && !s.resetAt.IsZero() && late > flightTime {
			d.tr.broken("connections", s, "its data has reached the database %v after the client saw the reset", late)
		}
		hasFailed := s.isRefused || !s.resetAt.IsZero() || s.received != s.sent
		if d.tr.judges("connections: delivery", s.began, when(!d.wasCalm(s), "recent fault or change")) && hasFailed {
			d.tr.broken("connections: delivery", s, "the mesh was calm, and it ended as %+v", *s)
		}
	}
	d.tr.log.logf("%d TCP connections have delivered %d lines", len(d.sessions), delivered)
}

// wasCalm reports whether the mesh had no fault, and nothing changed from some time before a session to its end.
func (d *databases) wasCalm(s *session) bool {
	from := s.began.Add(-calmTime)
	states := d.tr.model.between(from, s.ended.Add(flightTime))
	now := states[0]
	hasGateway := false
	for i, n := range d.tr.shape.nodes {
		hasGateway = hasGateway || (now.nodes[i] == nodeServing && n.region == d.tr.shape.servers[d.primary].region)
	}
	return len(states) == 1 && now.isHealthy() && hasGateway && d.changedAt.Before(from)
}
