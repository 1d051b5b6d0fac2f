package gossip

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/stream"
	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/test/pki"
)

// authority is a CA for tests.
type authority struct{ *pki.Identity }

func newAuthority(t *testing.T) authority {
	t.Helper()
	return authority{pki.NewCA(t, "mesh")}
}

// trust is that of the node of that name, whose certificate ends so long from now.
func (a authority) trust(t *testing.T, name string, ends time.Duration) *StreamTLS {
	t.Helper()
	id := a.Sign(&x509.Certificate{
		SerialNumber: big.NewInt(2), DNSNames: []string{name}, NotAfter: time.Now().Add(ends),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	roots := a.Pool()
	pair := []tls.Certificate{id.Pair()}
	return &StreamTLS{
		Client: func(node string) *tls.Config {
			c := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: pair, RootCAs: roots, ServerName: node}
			if node == "" { // any node of the mesh
				c.InsecureSkipVerify = true
				c.VerifyConnection = func(s tls.ConnectionState) error {
					_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots})
					return err
				}
			}
			return c
		},
		Server: func() *tls.Config {
			return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: pair, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert}
		},
	}
}

// secureCall has a dialer say a word to a listener and hear it back, and returns
// how that went on both sides.
func secureCall(t *testing.T, dialer, listener *StreamTLS, name string) (dialed, accepted error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	result := make(chan error, 1)
	go func() {
		c, err := ln.Accept()
		if err != nil {
			result <- err
			return
		}
		defer c.Close()
		local := &localNode{cfg: Config{TLS: listener, RetiredKeys: noRetiredKeys{}}}
		local.keys.Store(newKeyring(t, "a"))
		callee := newCalls(local, nil)
		callee.server.Answer = func(_ *stream.Stream, _ string, word []byte) ([]byte, error) { return word, nil }
		callee.onKeyError = func(_ string, handshake error) { err = handshake }
		_, _ = c.Read(make([]byte, 1)) // as the transport does
		callee.server.Serve(c)
		result <- err
	}()
	var secure *tls.Config
	if dialer != nil {
		secure = dialer.Client(name)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	local := &localNode{network: Sockets{}}
	local.keys.Store(newKeyring(t, "a"))
	s, err := local.dialStream(ctx, ln.Addr().String(), secure)
	if err == nil {
		var got []byte
		got, err = s.Call("echo", []byte("word"))
		if err == nil && (string(got) != "word" || (dialer != nil && (!s.CertifiedFor(name) || s.CertifiedFor("eve")))) {
			t.Errorf("got %q; the peer speaks for %s: %v", got, name, s.CertifiedFor(name))
		}
		_ = s.Close()
	}
	return err, <-result
}

func TestAStreamNeedsTheCertificateOfTheCalledNode(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	a, b := ours.trust(t, "a", time.Hour), ours.trust(t, "b", time.Hour)
	if dialed, accepted := secureCall(t, a, b, "b"); dialed != nil || accepted != nil {
		t.Fatalf("two good nodes: %v, %v", dialed, accepted)
	}
	for what, c := range map[string]struct {
		dialer, listener *StreamTLS
	}{
		"another node's certificate": {a, ours.trust(t, "c", time.Hour)},
		"listener of another CA":     {a, theirs.trust(t, "b", time.Hour)},
		"dialer of another CA":       {theirs.trust(t, "a", time.Hour), b},
		"listener expired":           {a, ours.trust(t, "b", -time.Minute)},
		"dialer expired":             {ours.trust(t, "a", -time.Minute), b},
	} {
		if dialed, accepted := secureCall(t, c.dialer, c.listener, "b"); dialed == nil || accepted == nil {
			t.Errorf("%s: %v, %v", what, dialed, accepted)
		}
	}
	for what, c := range map[string]struct {
		dialer, listener *StreamTLS
	}{"dialer without": {nil, b}, "listener without": {a, nil}} {
		if dialed, accepted := secureCall(t, c.dialer, c.listener, "b"); !errors.Is(dialed, ErrCertificate) || !errors.Is(accepted, ErrCertificate) {
			t.Errorf("%s: %v, %v, want ErrCertificate", what, dialed, accepted)
		}
	}
	b.Prefer = true
	if dialed, accepted := secureCall(t, nil, b, "b"); dialed != nil || accepted != nil {
		t.Errorf("dialer without, where certificates are preferred: %v, %v", dialed, accepted)
	}
}

// A certificate of the mesh's CA alone, of a node that never was in this mesh or is
// forgotten, reads nothing: it may say who it is, which is how a node begins to join.
func TestACallerNeedsTheCertificateOfAMember(t *testing.T) {
	ca := newAuthority(t)
	m, err := New(Config{Name: "a", Bind: "127.0.0.1:0", Profile: "local", TLS: ca.trust(t, "a", time.Hour)}, zerolog.Nop())
	if err == nil {
		err = m.Listen()
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- m.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	<-m.Started()
	ask := func(as, service string, request []byte) error {
		s, err := (&localNode{network: Sockets{}}).dialStream(t.Context(), m.Addr(), ca.trust(t, as, time.Hour).Client("a"))
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		_, err = s.Call(service, request)
		return err
	}
	for name, tt := range map[string]struct {
		as, service string
		request     []byte
		reason      string // "" = answered
	}{
		"a new node gives its name":     {"eve", "who", wire.IdentityRequest{Identity: wire.Identity{Name: "eve"}}.Encode(), ""},
		"a new node gives another name": {"eve", "who", wire.IdentityRequest{Identity: wire.Identity{Name: "a"}}.Encode(), "not for"},
		"a new node reads the state":    {"eve", "sync", wire.Sync{State: "s"}.Encode(), errNotMember.Error()},
		"a new node writes the state":   {"eve", "deliver", wire.Sync{State: "s"}.Encode(), errNotMember.Error()},
		"a member comes as far as this": {"a", "sync", wire.Sync{State: "s"}.Encode(), "unknown state"},
	} {
		err := ask(tt.as, tt.service, tt.request)
		if (tt.reason == "" && err != nil) || (tt.reason != "" && (err == nil || !strings.Contains(err.Error(), tt.reason))) {
			t.Errorf("%s: %v, want %q", name, err, tt.reason)
		}
	}
	if got := m.Stats().Refused[Refusal{"stream", "request"}]; got != 4 {
		t.Errorf("%d rejections counted, want 4", got)
	}
}

func newKeyring(t *testing.T, keys ...string) *memberlist.Keyring {
	t.Helper()
	var raw [][]byte
	for _, k := range keys {
		raw = append(raw, bytes.Repeat([]byte(k), 32))
	}
	kr, err := memberlist.NewKeyring(raw, raw[0])
	if err != nil {
		t.Fatal(err)
	}
	return kr
}

func TestANodeWithoutACertificateOfTheMeshIsReported(t *testing.T) {
	ours, theirs := newAuthority(t), newAuthority(t)
	knowsOurs := theirs.trust(t, "b", time.Hour)
	knowsOurs.Client = func(string) *tls.Config {
		c := ours.trust(t, "b", time.Hour).Client("a")
		c.Certificates = theirs.trust(t, "b", time.Hour).Client("a").Certificates
		return c
	}
	for what, tt := range map[string]struct {
		dialer *StreamTLS
		name   string
		report bool
	}{
		"no certificate":                       {nil, "", true},
		"another CA":                           {theirs.trust(t, "b", time.Hour), "", true},
		"the CA, but a certificate of another": {knowsOurs, "", true},
		"another node answers":                 {ours.trust(t, "b", time.Hour), "c", false},
	} {
		_, rejected := secureCall(t, tt.dialer, ours.trust(t, "a", time.Hour), tt.name)
		var p joinProblems
		p.recordKeyError("10.0.0.3:40000", rejected)
		got := p.recentMismatches(time.Now())
		if (len(got) == 1) != tt.report || (tt.report && (got[0].IP != "10.0.0.3" || !got[0].Certificate)) {
			t.Errorf("%s: got %+v after %v", what, got, rejected)
		}
	}
}
