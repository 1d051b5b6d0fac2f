package http3

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	quichttp3 "github.com/quic-go/quic-go/http3"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/programs"
	"github.com/meshgw/meshgw/test/rig"
)

func TestASessionResumesAtAnotherNode(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	key := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text())[:32])
	keyring := func(name string) string { return s.write(name+".json", fmt.Appendf(nil, "[%q]", key)) }
	a := s.start("a", "--keyring", keyring("a"), "--rpc-auth", "for-tests")
	b := s.start("b", "--keyring", keyring("b"), "--rpc-auth", "for-tests", "--join", a.Listen.Gossip)
	poll.NoError(t, "the session resumes", func() error { // the keys of tickets spread in the background
		config := s.trusting()
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		config.NextProtos = []string{"h3"}
		if _, err := s.post(s.client(config), a.Listen.HTTPS, 1); err != nil {
			return err
		}
		conn, err := quic.DialAddrEarly(t.Context(), b.Listen.HTTPS, config, nil)
		if err != nil {
			return err
		}
		defer conn.CloseWithError(0x100, "")
		<-conn.HandshakeComplete()
		if conn.ConnectionState().Used0RTT {
			t.Error("the node has accepted early data")
		}
		if !conn.ConnectionState().TLS.DidResume {
			return errors.New("the handshake was a full one")
		}
		return nil
	})
}

func TestAClientLearnsOfACrashFromTheNextProcess(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	node := s.config("a", "--https", fmt.Sprint("127.0.0.1:", rig.FreePort(t))) // no other test gets the port in between
	node.Program = programs.Build(t, programs.Meshgw)                           // a second build could outlast the idle timeout
	n := nodetest.Start(t, node)
	config := s.trusting()
	config.NextProtos = []string{"h3"}
	conn, err := quic.DialAddr(t.Context(), n.Listen.HTTPS, config, nil)
	check(t, err)
	_, err = conn.AcceptUniStream(t.Context()) // the node has completed the handshake too
	check(t, err)
	n.Kill()
	nodetest.Start(t, node)
	stream, err := conn.OpenStream()
	if err == nil {
		stream.Write(make([]byte, 100))
		_, err = stream.Read(make([]byte, 1))
	}
	if _, isReset := errors.AsType[*quic.StatelessResetError](err); !isReset {
		t.Errorf("the connection has ended with %v, want a stateless reset", err)
	}
}

func TestChangesAndADrainFailNoRequest(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.start("a")
	var handshakes, served atomic.Int64
	config := s.trusting()
	config.VerifyConnection = func(tls.ConnectionState) error { handshakes.Add(1); return nil }
	var isOver atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer isOver.Store(true)
	const connections = 4
	for range connections {
		client := s.client(config)
		clients.Go(func() {
			for ; !isOver.Load(); served.Add(1) {
				_, err := s.post(client, n.Listen.HTTPS, 20<<10)
				if isClosedByClient(err) {
					_, err = s.post(client, n.Listen.HTTPS, 20<<10)
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	for i := range 100 {
		n.Apply(s.routes + fmt.Sprintf("limits: [{name: unused, rate: %d/s}]", i+1))
	}
	check(t, n.Admin.Reload(t.Context()))
	before := served.Load()
	poll.Until(t, "more requests are served", func() bool { return served.Load() > before+2*connections })
	if got := handshakes.Load(); got > connections {
		t.Errorf("%d clients have made %d handshakes", connections, got)
	}
	check(t, n.Admin.Drain(t.Context()))
	poll.Until(t, "the clients keep opening new connections", func() bool { return handshakes.Load() > 10*connections })
}

// isClosedByClient reports whether the client has closed its own connection under a request. The client of quic-go
// does that if GOAWAY arrives after it has opened a stream, but before it counts that stream as active.
func isClosedByClient(err error) bool {
	closed, ok := errors.AsType[*quichttp3.Error](err)
	return ok && !closed.Remote && closed.ErrorCode == quichttp3.ErrCodeNoError
}

func TestAStoppingNodeFinishesAnUpload(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.start("a", "--drain", "0s")
	body, sender := io.Pipe()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+n.Listen.HTTPS, body)
	check(t, err)
	const half = 8 << 20 // more than the buffers hold, so the node has the request when this half is written
	go func() {
		content := noise(2 * half)
		io.CopyN(sender, content, half)
		n.Signal(syscall.SIGTERM)
		poll.Wait(t.Context(), poll.Patience, "the node drains", func() error {
			if !strings.Contains(n.Log(), "draining") {
				return errors.New("not yet")
			}
			return nil
		})
		io.Copy(sender, content)
		sender.Close()
	}()
	response, err := s.client(s.trusting()).RoundTrip(r)
	check(t, err)
	defer response.Body.Close()
	if got, err := io.ReadAll(response.Body); string(got) != checksum(noise(2*half)) {
		t.Errorf("got %q and the error %v", got, err)
	}
	poll.Until(t, "the node has stopped", func() bool { return !n.Running() })
	check(t, n.Err())
}

func TestAListenerOfTheTableChecksClientCertificates(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.start("a")
	ca := pki.NewCA(t, "clients")
	ann, bob := ca.Issue("ann", 2), ca.Issue("bob", 3)
	occupied, addr := occupyUDP(t)
	apply := func(http3 string, revoked ...*pki.Identity) {
		crl := s.write(fmt.Sprintf("crl-%d.pem", len(revoked)), ca.Revoke(time.Now().Add(time.Hour), revoked...))
		n.Apply(s.routes + fmt.Sprintf("listeners: [{name: partners, address: %q, %s tls: {certificates: [{cert: %q, key: %q}], client_ca: %q, client_crl: %q, client_cert_required: true}}]",
			addr, http3, s.cert, s.key, s.write("ca.pem", ca.CertPEM()), crl))
	}
	as := func(user *pki.Identity) *tls.Config {
		config := s.trusting()
		config.Certificates = []tls.Certificate{user.Pair()}
		return config
	}
	announced := func() string {
		header, err := s.post(&http.Transport{TLSClientConfig: as(ann), DisableKeepAlives: true}, addr, 1)
		check(t, err)
		return header.Get("Alt-Svc")
	}

	apply("http3: {port: 443},")
	diagnosis, err := n.Admin.Doctor(t.Context())
	if got := announced(); got != "" || !strings.Contains(fmt.Sprint(diagnosis), "listener partners does not serve HTTP/3") {
		t.Errorf("while the UDP port is in use, Alt-Svc is %q and the doctor says %v (error: %v)", got, diagnosis, err)
	}
	occupied.Close()
	poll.Until(t, "the node announces HTTP/3", func() bool { return announced() == `h3=":443"; ma=86400` })

	if _, err := s.post(s.client(s.trusting()), addr, 1); err == nil {
		t.Error("a client without a certificate was served")
	}
	dial := func(user *pki.Identity) *quic.Conn {
		config := as(user)
		config.NextProtos = []string{"h3"}
		conn, err := quic.DialAddr(t.Context(), addr, config, &quic.Config{KeepAlivePeriod: time.Second})
		check(t, err)
		t.Cleanup(func() { conn.CloseWithError(0x100, "") })
		_, err = conn.AcceptUniStream(t.Context()) // the node has accepted the certificate
		check(t, err)
		return conn
	}
	ofAnn, ofBob := dial(ann), dial(bob)
	apply("http3: {port: 443},", bob)
	poll.Until(t, "the revoked client is disconnected", func() bool { return ofBob.Context().Err() != nil })
	if _, err := s.post(s.client(as(bob)), addr, 1); err == nil {
		t.Error("the revoked client was served on a new connection")
	}
	if _, err := s.post(s.client(as(ann)), addr, 1); err != nil || ofAnn.Context().Err() != nil {
		t.Errorf("the other client got the error %v, and its connection has the error %v", err, ofAnn.Context().Err())
	}

	apply("", bob)
	poll.Until(t, "the node no longer announces HTTP/3", func() bool { return announced() == "" })
	poll.Until(t, "the last connection is closed", func() bool { return ofAnn.Context().Err() != nil })
}

func TestARenamedListenerDoesNotWaitForItsOldRequests(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	n := s.start("a")
	occupied, addr := occupyUDP(t)
	occupied.Close()
	apply := func(name string) {
		n.Apply(s.routes + fmt.Sprintf("listeners: [{name: %s, address: %q, http3: {}, tls: {certificates: [{cert: %q, key: %q}]}}]", name, addr, s.cert, s.key))
		poll.NoError(t, "the listener serves HTTP/3", func() error {
			_, err := s.post(s.client(s.trusting()), addr, 1)
			return err
		})
	}
	apply("old")
	const size = 8 << 20 // more than the buffers hold, so the node has the request when this is written
	body, sender := io.Pipe()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+addr, body)
	check(t, err)
	var upload sync.WaitGroup
	upload.Go(func() {
		response, err := s.client(s.trusting()).RoundTrip(r)
		if err != nil {
			t.Errorf("the old request has failed: %v", err)
			return
		}
		response.Body.Close()
	})
	io.Copy(sender, noise(size))
	apply("new")
	sender.Close()
	upload.Wait()
	if strings.Contains(n.Log(), "could not open the UDP port") {
		t.Error("the new listener had to wait for the UDP port")
	}
}

// occupyUDP opens a UDP socket at a port that is free for TCP.
func occupyUDP(t *testing.T) (socket net.PacketConn, addr string) {
	t.Helper()
	poll.NoError(t, "a port is free", func() (err error) {
		addr = fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
		socket, err = net.ListenPacket("udp", addr)
		return err
	})
	t.Cleanup(func() { socket.Close() })
	return socket, addr
}
