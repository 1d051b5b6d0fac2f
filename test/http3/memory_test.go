package http3

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

const memoryLimit = 88 // MiB

// startLimited starts a node with a memory limit. When the test ends, it checks that the node has kept that limit.
func (s *site) startLimited() *nodetest.Node {
	t := s.t
	t.Helper()
	cfg := s.config("a")
	cmd := nodetest.Command(t, cfg)
	cmd.Env = append(os.Environ(), fmt.Sprintf("GOMEMLIMIT=%dMiB", memoryLimit))
	n := nodetest.LaunchCommand(t, cfg, cmd)
	n.WaitReady()
	n.Apply(s.routes)
	t.Cleanup(func() {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		check(t, err)
		mebibytes := func(field string) int {
			size, err := strconv.Atoi(string(regexp.MustCompile(field + `:\s*(\d+)`).FindSubmatch(status)[1]))
			check(t, err)
			return size >> 10
		}
		// GOMEMLIMIT does not cover the pages of the program's file, which the kernel can drop.
		peak := mebibytes("VmHWM") - mebibytes("RssFile")
		t.Logf("the node's peak memory was %d MiB", peak)
		if peak > memoryLimit {
			t.Errorf("the node has exceeded its limit of %d MiB", memoryLimit)
		}
	})
	return n
}

// stall is a reader that blocks until its context ends.
type stall struct{ done <-chan struct{} }

func (s stall) Read([]byte) (int, error) {
	<-s.done
	return 0, io.ErrUnexpectedEOF
}

func TestStalledUploadsStayWithinTheMemoryLimit(t *testing.T) {
	for name, path := range map[string]string{"the clients stall": "/", "the service stalls": "/unread"} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			n := s.startLimited()
			ctx, cancel := context.WithCancel(t.Context())
			var uploads sync.WaitGroup
			defer uploads.Wait()
			defer cancel()
			var sent, ended atomic.Int64
			const count = 600
			for range count {
				client := s.client(s.trusting())
				body := io.MultiReader(noise(64<<10), counter{&sent}, noise(192<<10), stall{ctx.Done()})
				r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+n.Listen.HTTPS+path, body)
				check(t, err)
				before := sent.Load() + ended.Load()
				uploads.Go(func() {
					defer ended.Add(1)
					if response, err := client.RoundTrip(r); err == nil {
						response.Body.Close()
					}
				})
				poll.True(t, func() bool { return sent.Load()+ended.Load() > before })
			}
			t.Logf("%d of %d uploads have begun, and %d have ended", sent.Load(), count, ended.Load())
			poll.NoError(t, "a new client is served", func() error {
				_, err := s.post(s.client(s.trusting()), n.Listen.HTTPS, 100)
				return err
			})
		})
	}
}

// counter is an empty reader that counts how often it is reached.
type counter struct{ reached *atomic.Int64 }

func (c counter) Read([]byte) (int, error) {
	c.reached.Add(1)
	return 0, io.EOF
}

// deafSocket is a socket that receives nothing, like that of a forged address.
type deafSocket struct {
	net.PacketConn
	wrote func()
}

func (s deafSocket) WriteTo(p []byte, to net.Addr) (int, error) {
	defer s.wrote()
	return s.PacketConn.WriteTo(p, to)
}

func (s deafSocket) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		if _, _, err := s.PacketConn.ReadFrom(p); err != nil {
			return 0, nil, err
		}
	}
}

// SetReadBuffer and SetWriteBuffer keep quic-go from logging a warning.
func (deafSocket) SetReadBuffer(int) error  { return nil }
func (deafSocket) SetWriteBuffer(int) error { return nil }

func TestAFloodOfFirstPacketsStaysWithinTheMemoryLimit(t *testing.T) {
	s := newSite(t)
	n := s.startLimited()
	to, err := net.ResolveUDPAddr("udp", n.Listen.HTTPS)
	check(t, err)
	config := s.trusting()
	config.NextProtos = []string{"h3"}
	config.CurvePreferences = []tls.CurveID{tls.X25519} // the ClientHello then fits into one packet
	var flood errgroup.Group
	flood.SetLimit(16)
	const count = 5000
	for i := range count {
		flood.Go(func() error {
			socket, err := net.ListenPacket("udp", fmt.Sprintf("127.1.%d.%d:0", i/250, 1+i%250))
			if err != nil {
				return err
			}
			defer socket.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			quic.Dial(ctx, deafSocket{socket, cancel}, to, config, nil) // it always fails
			return nil
		})
		if i%500 == 499 {
			if _, err := s.post(s.client(s.trusting()), n.Listen.HTTPS, 100); err != nil {
				t.Errorf("a real client after %d packets: %v", i, err)
			}
		}
	}
	check(t, flood.Wait())
}
