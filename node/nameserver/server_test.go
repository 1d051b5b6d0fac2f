package nameserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/nameserver/dnszone"
	"github.com/meshgw/meshgw/test/poll"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// start runs a server on loopback until the test ends, and returns it with its address.
func start(t *testing.T, rateLimit int) (*Server, string) {
	t.Helper()
	packets, streams, err := gossip.Sockets{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(Config{Packets: packets, Streams: streams, RateLimit: rateLimit, CPUs: 2, Challenges: new(Challenges), Metrics: NewMetrics(prometheus.NewRegistry())})
	self := dnszone.Node{Name: "a", Region: "eu", Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}
	s.SetZone(dnszone.New(dnszone.Settings{Name: "gw.example", NameServers: []string{"ns.example"}}, dnszone.Mesh{Self: "a", Nodes: []dnszone.Node{self}}))
	var running sync.WaitGroup
	running.Go(func() { s.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return s, streams.Addr().String()
}

func ask(t *testing.T, network, address string) *dns.Msg {
	t.Helper()
	client := dns.Client{Net: network, Timeout: poll.Patience}
	response, _, err := client.ExchangeContext(context.Background(), new(dns.Msg).SetQuestion("gw.example.", dns.TypeA), address)
	if err != nil {
		t.Fatal(err)
	}
	return response
}

func TestAClientAboveTheRateLimitIsSentToTCP(t *testing.T) {
	s, address := start(t, 1)
	if m := ask(t, "udp", address); len(m.Answer) != 1 {
		t.Fatalf("got %v, want an answer", m)
	}
	poll.Until(t, "a response is truncated", func() bool {
		m := ask(t, "udp", address)
		return m.Truncated && len(m.Answer) == 0
	})
	if m := ask(t, "tcp", address); len(m.Answer) != 1 {
		t.Errorf("got %v over TCP, want an answer", m)
	}
	limited, overTCP := testutil.ToFloat64(s.cfg.Metrics.udp.limited), testutil.ToFloat64(s.cfg.Metrics.tcp.byRcode[dns.RcodeSuccess])
	if limited != 1 || overTCP != 1 {
		t.Errorf("counted %v limited queries and %v over TCP, want one of each", limited, overTCP)
	}
}

func TestIdleConnectionsMakeRoomForANewClient(t *testing.T) {
	_, address := start(t, 0)
	var idle []net.Conn
	for range maxConnectionsPerNetwork {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	if m := ask(t, "tcp", address); len(m.Answer) != 1 {
		t.Errorf("got %v, want an answer", m)
	}
	idle[0].SetReadDeadline(time.Now().Add(exchangeTimeout / 2))
	if _, err := idle[0].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the oldest connection got %v, want its end", err)
	}
}

// remoteConn is a connection from a given address.
type remoteConn struct {
	net.Conn
	from   string
	closed bool
}

func (c *remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.from)} }

func (c *remoteConn) Close() error {
	c.closed = true
	return nil
}

func TestConnectionsFromManyNetworksAreBounded(t *testing.T) {
	var open connections
	var all []*remoteConn
	for i := range maxConnections + 10 {
		all = append(all, &remoteConn{from: fmt.Sprintf("2001:db8:%x::1", i)})
		open.add(all[i])
	}
	for i, conn := range all {
		if conn.closed != (i < 10) {
			t.Errorf("connection %d is closed: %v", i, conn.closed)
		}
	}
}

func TestTheRateLimitAppliesToEachNetwork(t *testing.T) {
	l := newRateLimiter(100)
	count := func(at time.Duration, address string) (verdicts [3]int) {
		for range 300 {
			verdicts[l.admit(networkOf(&net.UDPAddr{IP: net.ParseIP(address)}), l.start.Add(at))]++
		}
		return verdicts
	}
	for i, tt := range []struct {
		at      time.Duration
		address string
		want    [3]int // answered, truncated and dropped
	}{
		{0, "192.0.2.1", [3]int{100, 100, 100}},
		{0, "192.0.2.200", [3]int{0, 150, 150}},
		{time.Second / 2, "192.0.2.1", [3]int{50, 125, 125}},
		{time.Hour, "2001:db8:0:1::1", [3]int{100, 100, 100}},
		{time.Hour, "2001:db8:0:ff::1", [3]int{0, 150, 150}},
	} {
		if got := count(tt.at, tt.address); got != tt.want {
			t.Errorf("step %d: got %v, want %v", i, got, tt.want)
		}
	}
	// Two networks share a slot by chance, but three hardly ever do.
	if count(time.Hour, "2001:db8:1::1")[answer]+count(time.Hour, "2001:db8:2::1")[answer]+count(time.Hour, "192.0.3.1")[answer] < 200 {
		t.Error("other networks share the limit")
	}
}

func TestAFloodGetsAQuarterOfTheCPU(t *testing.T) {
	const queries, cost = 100_000, 20 * time.Microsecond
	b := newCPUBudget(1)
	start := time.Now()
	now := start
	for range queries {
		now = now.Add(cost + b.spend(now, now.Add(cost)))
	}
	if share := float64(queries*cost) / float64(now.Sub(start)); share < 0.2 || share > 0.25 {
		t.Errorf("queries got %.2f of the CPU, want nearly a quarter", share)
	}
	for range queries {
		now = now.Add(time.Millisecond)
		if pause := b.spend(now, now.Add(cost)); pause > 0 {
			t.Fatalf("a thousand queries per second cause a pause of %v", pause)
		}
	}
}
