package linkmonitor_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/upstream/linkmonitor"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

var gateway = linkmonitor.Gateway{Name: "us-1", Address: "192.0.2.1:7443"}

// remote is the link listener of the gateway.
type remote struct {
	isRefusing, isSilent atomic.Bool
	connections          atomic.Int32
}

func (r *remote) dial(context.Context, linkmonitor.Gateway) (net.Conn, error) {
	r.connections.Add(1)
	if r.isRefusing.Load() {
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	go func() {
		const pingAck = "\x00\x00\x08\x06\x01\x00\x00\x00\x00meshgw.."
		for in := make([]byte, 512); ; {
			if _, err := server.Read(in); err != nil {
				return
			}
			if !r.isSilent.Load() {
				io.WriteString(server, pingAck)
			}
		}
	}()
	return client, nil
}

// startMonitor returns a Monitor for which the gateway has just joined the mesh.
func startMonitor(t *testing.T) (*linkmonitor.Monitor, *remote) {
	t.Helper()
	pauses := new(pause.Detector)
	pauses.Start(time.Now())
	go loop.Every(t.Context(), pause.Interval, func(now time.Time) { pauses.Tick(now) })
	r := new(remote)
	m := linkmonitor.NewMonitor(linkmonitor.Config{Dial: r.dial, Spawn: func(f func()) { go f() }, Pauses: pauses, Log: zerolog.Nop()})
	t.Cleanup(m.Close)
	m.SetGateways(time.Now(), map[string]string{gateway.Name: gateway.Address})
	return m, r
}

func expectAfter(t *testing.T, m *linkmonitor.Monitor, d time.Duration, want linkmonitor.State) {
	t.Helper()
	time.Sleep(d)
	if got := m.State(time.Now(), gateway); got != want {
		t.Fatalf("after %v, the state is %d, want %d", d, got, want)
	}
}

func TestAGatewayIsReturningForTenSecondsAfterItJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r := startMonitor(t)
		for range 2 {
			expectAfter(t, m, 9*time.Second, linkmonitor.Returning)
			m.SetGateways(time.Now(), map[string]string{gateway.Name: gateway.Address})
			expectAfter(t, m, time.Second, linkmonitor.Reachable)
			m.SetGateways(time.Now(), nil)
			m.SetGateways(time.Now(), map[string]string{gateway.Name: gateway.Address})
		}
		if count := r.connections.Load(); count != 0 {
			t.Errorf("a gateway that is not in use got %d connections", count)
		}
	})
}

func TestASilentGatewayIsLostWithinTwoSecondsAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r := startMonitor(t)
		time.Sleep(time.Minute)
		m.Watch(time.Now(), gateway)
		expectAfter(t, m, 1500*time.Millisecond, linkmonitor.Reachable)
		r.isSilent.Store(true)
		expectAfter(t, m, 2*time.Second, linkmonitor.Unreachable)
		r.isSilent.Store(false)
		expectAfter(t, m, 2*time.Second, linkmonitor.Returning)
		expectAfter(t, m, 10*time.Second, linkmonitor.Reachable)
	})
}

func TestAFaultIsForgottenWhenTheGatewayIsNoLongerWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r := startMonitor(t)
		r.isRefusing.Store(true)
		for range 2 {
			m.Watch(time.Now(), gateway)
			expectAfter(t, m, time.Millisecond, linkmonitor.Unreachable)
			if err := m.Fault(gateway); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("the fault is %v, want a refusal", err)
			}
			expectAfter(t, m, 11*time.Second, linkmonitor.Returning)
		}
	})
}

func TestACheckConnectsOnlyToAGatewayThatIsNotWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r := startMonitor(t)
		check := func(want error, wantConnections int32) {
			t.Helper()
			err := m.Check(t.Context(), gateway)
			if count := r.connections.Load(); !errors.Is(err, want) || count != wantConnections {
				t.Errorf("got %v after %d connections, want %v after %d", err, count, want, wantConnections)
			}
		}
		check(nil, 1)
		r.isRefusing.Store(true)
		check(syscall.ECONNREFUSED, 2)
		time.Sleep(time.Minute)
		m.Watch(time.Now(), gateway)
		synctest.Wait()
		check(syscall.ECONNREFUSED, 3)
	})
}
