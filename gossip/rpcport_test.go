package gossip_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/serf/client"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
)

// startRPC starts a node whose RPC has a key, and returns the address of the RPC.
func startRPC(t *testing.T) string {
	t.Helper()
	m, err := gossip.New(gossip.Config{Name: "a", Bind: "127.0.0.1:0", RPC: "127.0.0.1:0", RPCAuth: "key", Profile: gossip.Local}, zerolog.Nop())
	if err == nil {
		err = m.Listen()
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- m.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	<-m.Started()
	return m.RPCAddr()
}

func TestStrangersKeepNobodyFromTheRPC(t *testing.T) {
	t.Parallel()
	addr := startRPC(t)
	for range 100 { // more than the port takes at once
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	known, err := client.ClientFromConfig(&client.Config{Addr: addr, AuthKey: "key", Timeout: 5 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer known.Close()
	for range 100 {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	// Whoever has shown the key stays, and may send more than a stranger.
	if err := known.UserEvent("news", bytes.Repeat([]byte("x"), 300), false); err != nil {
		t.Error(err)
	}
	if all, err := known.Members(); err != nil || len(all) != 1 {
		t.Errorf("%v, %v", all, err)
	}
	if _, err := client.ClientFromConfig(&client.Config{Addr: addr, AuthKey: "other", Timeout: 5 * time.Second}); err == nil {
		t.Error("another key is accepted")
	}
}

func TestAStrangerSendsLittleToTheRPC(t *testing.T) {
	t.Parallel()
	c, err := net.Dial("tcp", startRPC(t))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		t.Fatal(err)
	}
	// A command with a name of 1 GiB.
	if _, err := c.Write([]byte("\x82\xa7Command\xdb\x40\x00\x00\x00")); err != nil {
		t.Fatal(err)
	}
	sent := 0
	for err == nil && sent < 64<<20 {
		var n int
		n, err = c.Write(make([]byte, 64<<10))
		sent += n
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the node took %d bytes, %v", sent, err)
	}
}
