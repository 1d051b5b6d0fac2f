package certificates

import (
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/settings"
)

func TestACertificateOfNineSecondsIsRenewedBeforeItExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newRenewingMesh(t, 9*time.Second, 1, "a")
		m.start("a")
		time.Sleep(3 * time.Second)
		m.staysValid(time.Minute, "a")
	})
}

func TestNoCertificateExpiresWhileNodesRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lifetime = time.Minute // a third is left for the renewal, and no node orders for 5 s after a restart
		m := newRenewingMesh(t, lifetime, 5, "a", "b", "c")
		for _, name := range m.members {
			m.start(name)
		}
		time.Sleep(10 * time.Second) // a new mesh waits 5 s before it orders
		for i := range 24 {
			victim := m.members[1+i%2]
			m.stop(victim)
			m.staysValid(time.Second, "a")
			m.start(victim)
			m.staysValid(lifetime/4, "a", "b", "c")
		}
	})
}

// renewingMesh is a mesh in virtual time, with an authority that asks for no challenges.
type renewingMesh struct {
	t        *testing.T
	dir      string
	members  []string
	names    []string // that get certificates
	lifetime time.Duration
	key      *ecdsa.PrivateKey // of the authority
	serial   atomic.Int64
	chains   sync.Map         // PEM by URL path
	prepare  func(*Automatic) // is called before a node runs; it may be nil

	mu      sync.Mutex // guards running
	running map[string]*Automatic
	stops   map[string]func()
}

func newRenewingMesh(t *testing.T, lifetime time.Duration, names int, members ...string) *renewingMesh {
	t.Helper()
	key, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	m := &renewingMesh{t: t, dir: t.TempDir(), members: members, lifetime: lifetime, key: key, running: map[string]*Automatic{}, stops: map[string]func(){}}
	for i := range names {
		m.names = append(m.names, fmt.Sprintf("n%d.example", i))
	}
	return m
}

func (m *renewingMesh) start(name string) {
	cfg := settings.Config{ACME: settings.ACME{Directory: authorityURL + "/directory"}}
	cfg.Node.Name, cfg.Listen.Automatic = name, m.names
	a, err := New(&cfg, "test", time.Now, func() []*x509.Certificate { return nil }, zerolog.Nop())
	if err != nil {
		m.t.Fatal(err)
	}
	dir, err := datadir.Open(filepath.Join(m.dir, name), zerolog.Nop())
	if err != nil {
		m.t.Fatal(err)
	}
	a.authority.transport = m
	if m.prepare != nil {
		m.prepare(a)
	}
	a.Open(dir, &fakeKeyring{})
	a.Connect(Mesh{Nodes: m.nodes, Absent: m.absent, Ready: func() bool { return true }, Push: m.gossip})
	m.change(func() { m.running[name] = a })
	m.gossip()
	ctx, cancel := context.WithCancel(m.t.Context())
	var run sync.WaitGroup
	run.Go(func() { a.Run(ctx) })
	m.stops[name] = sync.OnceFunc(func() {
		cancel()
		run.Wait()
		dir.Close()
	})
	m.t.Cleanup(m.stops[name])
}

func (m *renewingMesh) stop(name string) {
	m.change(func() { delete(m.running, name) })
	m.stops[name]()
}

// change changes which nodes run, and tells them.
func (m *renewingMesh) change(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
	for _, a := range m.running {
		a.Wake()
	}
}

func (m *renewingMesh) nodes() (names []string, absent int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.members, len(m.members) - len(m.running)
}

func (m *renewingMesh) absent() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.members), func(name string) bool { return m.running[name] != nil })
}

func (m *renewingMesh) gossip() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, from := range m.running {
		for _, to := range m.running {
			delta, err := from.Store().Delta(to.Store().Digest())
			if err == nil && delta != nil {
				err = to.Store().Merge(delta)
			}
			if err != nil {
				m.t.Error(err)
			}
		}
	}
}

// staysValid lets time pass, and fails if one of the nodes lacks a valid certificate meanwhile.
func (m *renewingMesh) staysValid(d time.Duration, nodes ...string) {
	m.t.Helper()
	for range d / (50 * time.Millisecond) {
		time.Sleep(50 * time.Millisecond)
		for _, node := range nodes {
			for _, name := range m.names {
				if c := m.running[node].Certificate(name); c == nil {
					m.t.Fatalf("%s has no certificate for %s", node, name)
				} else if time.Now().After(c.Leaf.NotAfter) {
					m.t.Fatalf("%s serves a certificate for %s that expired at %v", node, name, c.Leaf.NotAfter)
				}
			}
		}
	}
}

const authorityURL = "https://authority.test"

// RoundTrip answers as the authority.
func (m *renewingMesh) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Replay-Nonce", rand.Text())
	w.Header().Set("Location", authorityURL+r.URL.Path)
	if chain, ok := m.chains.Load(r.URL.Path); ok {
		w.Header().Set("Content-Type", "application/pem-certificate-chain")
		_, _ = w.Write(chain.([]byte))
		return w.Result(), nil
	}
	answer := map[string]string{"status": "valid"}
	switch r.URL.Path {
	case "/directory":
		answer = map[string]string{"newNonce": authorityURL + "/nonce", "newAccount": authorityURL + "/account", "newOrder": authorityURL + "/order"}
	case "/order":
		answer = map[string]string{"status": "ready", "finalize": authorityURL + "/finalize"}
	case "/finalize":
		time.Sleep(500 * time.Millisecond)
		path, err := m.issue(r)
		if err != nil {
			return nil, err
		}
		answer["certificate"] = authorityURL + path
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer)
	return w.Result(), nil
}

// issue signs the certificate request in r, and returns the URL path of the certificate.
func (m *renewingMesh) issue(r *http.Request) (string, error) {
	var signed struct{ Payload string }
	var payload struct{ CSR string }
	if err := json.NewDecoder(r.Body).Decode(&signed); err != nil {
		return "", err
	}
	if err := json.NewDecoder(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(signed.Payload))).Decode(&payload); err != nil {
		return "", err
	}
	der, err := base64.RawURLEncoding.DecodeString(payload.CSR)
	if err != nil {
		return "", err
	}
	request, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return "", err
	}
	serial, now := m.serial.Add(1), time.Now().Truncate(time.Second)
	template := &x509.Certificate{SerialNumber: big.NewInt(serial), DNSNames: request.DNSNames, NotBefore: now, NotAfter: now.Add(m.lifetime)}
	if der, err = x509.CreateCertificate(rand.Reader, template, template, request.PublicKey, m.key); err != nil {
		return "", err
	}
	path := fmt.Sprint("/certificate/", serial)
	m.chains.Store(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	return path, nil
}
