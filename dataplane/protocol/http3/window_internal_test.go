package http3

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/testutils/simnet"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/test/pki"
)

const roundTrip = 100 * time.Millisecond

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connectSimulated returns both ends of a connection over a simulated network.
func connectSimulated(t *testing.T) (client, server *quic.Conn) {
	t.Helper()
	network := &simnet.Simnet{Router: &simnet.PerfectRouter{}}
	t.Cleanup(func() { network.Close() })
	transportAt := func(port int) *quic.Transport {
		socket := network.NewEndpoint(&net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}, simnet.NodeBiDiLinkSettings{Latency: roundTrip / 2})
		transport := &quic.Transport{Conn: socket}
		t.Cleanup(func() {
			transport.Close()
			socket.Close()
		})
		return transport
	}
	identity := pki.ForHosts(t, "127.0.0.1")
	secure := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{Protocol}, Certificates: []tls.Certificate{identity.Pair()}, RootCAs: identity.Pool()}
	listener, err := transportAt(1).Listen(secure, quicConfig())
	must(t, err)
	client, err = transportAt(2).Dial(t.Context(), listener.Addr(), secure, nil)
	must(t, err)
	server, err = listener.Accept(t.Context())
	must(t, err)
	return client, server
}

// beginUpload returns the window of an endless upload, and the number of bytes that the client has sent.
func beginUpload(t *testing.T, memory *budget.Budget) (*window, *atomic.Int64) {
	t.Helper()
	client, server := connectSimulated(t)
	stream, err := client.OpenStream()
	must(t, err)
	var sent atomic.Int64
	var sending sync.WaitGroup
	sending.Go(func() {
		for piece := make([]byte, 8<<10); ; sent.Add(int64(len(piece))) {
			if _, err := stream.Write(piece); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		client.CloseWithError(0, "")
		sending.Wait()
	})
	accepted, err := server.AcceptStream(t.Context())
	must(t, err)
	return openWindow(&Conn{listener: &Listener{cfg: Config{Memory: memory}}, quic: server}, accepted), &sent
}

// This test fails if a new version of quic-go lets a window grow earlier or more readily than window expects.
func TestAClientCannotSendMoreThanIsCounted(t *testing.T) {
	t.Parallel()
	for _, room := range []int64{0, 256 << 10, 512 << 10, 64 << 20} {
		for _, stopAfter := range []int64{32 << 10, 90 << 10, 200 << 10, 2 << 20} {
			t.Run(fmt.Sprintf("room for %d KiB, %d KiB read", room>>10, stopAfter>>10), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					memory := budget.New(2*room, new(atomic.Int64), 0) // half of a budget may be optional memory
					w, sent := beginUpload(t, memory)
					_, err := io.ReadFull(w, make([]byte, stopAfter))
					must(t, err)
					time.Sleep(30 * roundTrip)
					const oneFrame = 1500 // which the client's Write may buffer
					if unread := sent.Load() - stopAfter; unread > memory.Used()+oneFrame || memory.Used() > max(room, 2*streamWindow) {
						t.Errorf("%d bytes are unread, and %d are counted", unread, memory.Used())
					}
				})
			})
		}
	}
}

func TestTheWindowOfAFastUploadGrows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, _ := beginUpload(t, nil)
		began := time.Now()
		_, err := io.CopyN(io.Discard, w, 8*maxStreamWindow)
		must(t, err)
		if took := time.Since(began) / roundTrip; took > 25 {
			t.Errorf("eight windows took %d round trips", int(took))
		}
	})
}
