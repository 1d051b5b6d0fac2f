package gossip_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/gossip/transport"
)

func TestDatagramsReachTheServiceOfOneMember(t *testing.T) {
	bubble(t, func(l *lab) {
		got := make(chan string, 10)
		l.handlers = func(name string) gossip.Handlers {
			return gossip.Handlers{Datagrams: map[string]func([]byte){"echo": func(data []byte) { got <- name + ":" + string(data) }}}
		}
		for i := range 3 {
			l.start(fmt.Sprintf("n%d", i+1), fmt.Sprintf("10.0.0.%d", i+1), nil)
		}
		l.within(10*time.Second, "all see all", func() bool { return l.allSee(3) })
		n1, n2 := l.nodes[0], l.nodes[1]
		n1.SendDatagram("n2", "echo", []byte("a"))
		n1.SendDatagram("n2", "nobody", []byte("b"))
		n1.SendDatagram("n9", "echo", []byte("c"))
		n1.SendDatagram("n2", "echo", make([]byte, gossip.MaxDatagram+1))
		time.Sleep(time.Second)
		if len(got) != 1 || <-got != "n2:a" {
			t.Errorf("got %d more, want n2:a alone", len(got))
		}
		if unsent := n1.Stats().DatagramsUnsent; unsent != 2 {
			t.Errorf("%d unsent, want 2", unsent)
		}
		if refused := n2.Stats().Refused[gossip.Refusal{What: "frame", Reason: "unknown_service"}]; refused != 1 {
			t.Errorf("%d refused, want 1", refused)
		}
	})
}

// countingPair is a sender and a receiver, each with a keyring file of its own.
type countingPair struct {
	sender, receiver *labNode
	received         atomic.Int64
}

func newCountingPair(l *lab) *countingPair {
	p := &countingPair{}
	configure := func(c *gossip.Config) {
		c.KeyringFile = filepath.Join(l.t.TempDir(), "keyring")
		writeKeys(l.t, c.KeyringFile, "a")
	}
	l.handlers = func(string) gossip.Handlers {
		return gossip.Handlers{Datagrams: map[string]func([]byte){"count": func([]byte) { p.received.Add(1) }}}
	}
	p.sender = l.start("n1", "10.0.0.1", configure)
	p.receiver = l.start("n2", "10.0.0.2", configure)
	l.within(10*time.Second, "all see all", func() bool { return l.allSee(2) })
	return p
}

// send sends datagrams of the largest size, and returns how many arrive.
func (p *countingPair) send(count int) int64 {
	p.received.Store(0)
	for range count {
		p.sender.SendDatagram("n2", "count", make([]byte, gossip.MaxDatagram))
		time.Sleep(100 * time.Microsecond)
	}
	time.Sleep(10 * time.Millisecond)
	return p.received.Load()
}

// writeKeys writes a keyring file. Each key repeats one of the letters.
func writeKeys(t *testing.T, path string, letters ...string) {
	t.Helper()
	var keys []string
	for _, letter := range letters {
		keys = append(keys, base64.StdEncoding.EncodeToString(bytes.Repeat([]byte(letter), 32)))
	}
	data, err := json.Marshal(keys)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestDatagramsDoNotWearOutTheGossipKey(t *testing.T) {
	bubble(t, func(l *lab) {
		p := newCountingPair(l)
		before := p.sender.Keys()[0].Sealed
		if got := p.send(1000); got != 1000 {
			t.Errorf("%d of 1000 datagrams have arrived", got)
		}
		if used := p.sender.Keys()[0].Sealed - before; used > 50 {
			t.Errorf("the gossip key has encrypted %d packets for 1000 datagrams", used)
		}
	})
}

func TestADatagramArrivesWhileTheReceiverHasTheSendersKey(t *testing.T) {
	bubble(t, func(l *lab) {
		p := newCountingPair(l)
		for _, step := range []struct {
			node *labNode
			keys []string
			want int64
		}{
			{p.receiver, []string{"a", "b"}, 1},
			{p.sender, []string{"b", "a"}, 1},
			{p.receiver, []string{"b"}, 1},
			{p.sender, []string{"a", "b"}, 0},
		} {
			writeKeys(t, step.node.cfg.KeyringFile, step.keys...)
			if err := step.node.ReloadKeys(); err != nil {
				t.Fatal(err)
			}
			if got := p.send(1); got != step.want {
				t.Errorf("after %s has loaded %v, %d datagrams arrive", step.node.cfg.Name, step.keys, got)
			}
		}
	})
}

func TestAPacketThatOnlyLooksSealedIsRejected(t *testing.T) {
	bubble(t, func(l *lab) {
		p := newCountingPair(l)
		packets, streams, err := l.net.Host("10.0.0.9").Listen("10.0.0.9:7946")
		if err != nil {
			t.Fatal(err)
		}
		const longest = 100
		for size := 1; size <= longest; size++ {
			packet := bytes.Repeat([]byte{transport.SealedDatagram}, size)
			if _, err := packets.WriteTo(packet, &net.UDPAddr{IP: net.ParseIP("10.0.0.2"), Port: 7946}); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(packets.Close(), streams.Close()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		rejected := p.receiver.Stats().Refused[gossip.Refusal{What: "packet", Reason: "not_sealed"}]
		if rejected != longest || p.received.Load() != 0 {
			t.Errorf("%d packets are rejected, and %d are delivered", rejected, p.received.Load())
		}
	})
}
