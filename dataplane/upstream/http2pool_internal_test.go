package upstream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	ours "github.com/meshgw/meshgw/dataplane/protocol/http2"

	"github.com/meshgw/meshgw/test/poll"
)

// silentPeer is an endpoint that tells its settings and then nothing more.
type silentPeer struct {
	settings     []http2.Setting
	goAwayEvery  int64        // if set, every nth connection gets GOAWAY together with the settings
	opened, gone atomic.Int64 // connections
}

func (p *silentPeer) serve(c net.Conn) {
	defer c.Close()
	defer p.gone.Add(1)
	var greeting bytes.Buffer
	frames := http2.NewFramer(&greeting, nil)
	_ = frames.WriteSettings(p.settings...)
	if n := p.opened.Add(1); p.goAwayEvery > 0 && n%p.goAwayEvery == 0 {
		_ = frames.WriteGoAway(0, http2.ErrCodeNo, nil)
	}
	if _, err := greeting.WriteTo(c); err == nil {
		_, _ = io.Copy(io.Discard, c)
	}
}

// conns returns the connections to p, and what ends all.
func (p *silentPeer) conns(t *testing.T) (*Registry, *HTTP2Pool) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			all.Go(func() { p.serve(c) })
		}
	})
	var registry Registry
	var background sync.WaitGroup
	var timeout atomic.Int64
	timeout.Store(int64(time.Minute))
	conns := NewHTTP2Pool(func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", ln.Addr().String())
	}, &timeout, &registry, background.Go, nil)
	t.Cleanup(func() {
		registry.Abort()
		background.Wait()
		ln.Close()
		all.Wait()
	})
	return &registry, conns
}

func (r *Registry) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.open)
}

// Who needs a connection opens one at most, whatever the endpoint allows, and one
// that takes nothing is not kept.
func TestConnectionsThatTakeNothingAreNotHoarded(t *testing.T) {
	peer := &silentPeer{settings: []http2.Setting{{ID: http2.SettingMaxConcurrentStreams, Val: 0}}}
	registry, conns := peer.conns(t)
	const many = 20
	var all sync.WaitGroup
	for range many {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, _, err := conns.Reserve(ctx); err == nil {
				t.Error("a place where there is none")
			}
		})
	}
	all.Wait()
	if n := peer.opened.Load(); n > many {
		t.Errorf("%d connections for %d requests", n, many)
	}
	poll.Until(t, "all are closed", func() bool { return peer.gone.Load() == peer.opened.Load() && registry.count() == 0 })
}

func TestANewConnectionThatGetsGoAwayIsReplaced(t *testing.T) {
	_, conns := (&silentPeer{goAwayEvery: 2}).conns(t)
	for range 20 {
		c, err := conns.Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
	}
}

// block is the head of a request.
func block() []byte { return ours.AppendRequest(nil, "GET", "http", []byte("up"), []byte("/"), "") }

// A connection that is retired takes nothing new, is closed only when its last exchange
// has ended, and at once then.
func TestAConnectionOutlivesItsRetirementForItsExchanges(t *testing.T) {
	peer := &silentPeer{}
	registry, conns := peer.conns(t)
	c, fresh, err := conns.Reserve(t.Context())
	if err != nil || !fresh {
		t.Fatal(fresh, err)
	}
	s, err := c.Open(block(), true, false, ours.Limits{ReadBy: time.Now().Add(20 * time.Millisecond)})
	if err != nil {
		t.Fatal(err)
	}
	conns.Retire()
	if conns.Available(time.Now()) != nil || c.reserve() {
		t.Error("it takes new exchanges")
	}
	if _, err := s.Answer(); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the exchange ended with %v", err)
	}
	s.Close(ours.Cancel)
	c.Release()
	poll.Until(t, "it is closed", func() bool { return peer.gone.Load() == 1 && registry.count() == 0 })
}

func TestARetiredPoolOpensAConnectionForEachExchange(t *testing.T) {
	peer := &silentPeer{}
	registry, conns := peer.conns(t)
	conns.Retire()
	for range 20 {
		c, _, err := conns.Reserve(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		conns.Sweep(time.Now())
		s, err := c.Open(block(), true, false, ours.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		s.Close(ours.Cancel)
		c.Release()
	}
	poll.Until(t, "all connections are closed", func() bool { return peer.gone.Load() == 20 && registry.count() == 0 })
}

// An exchange that gives up waiting for a connection leaves it to others.
func TestAConnectionThatNobodyWaitsForServesTheNext(t *testing.T) {
	peer := &silentPeer{}
	_, conns := peer.conns(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if c, _, err := conns.Reserve(ctx); err == nil { // it was open before anybody looked at ctx
		c.CancelReserve()
		c.Release()
	}
	poll.Until(t, "it is open", func() bool { return len(*conns.open.Load()) == 1 })
	if c := conns.Available(time.Now()); c == nil {
		t.Error("nobody can use it")
	}
}
