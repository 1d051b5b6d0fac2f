package enroll

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"maps"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/settings"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got the error %v, want an error with %q", err, part)
	}
}

// testMesh connects nodes without a network, and records their calls in plain text.
type testMesh struct {
	t     *testing.T
	nodes map[string]*testNode

	mu       sync.Mutex // guards the rest
	members  []gossip.Member
	recorded [][]byte
	lose     func(to string, o order) bool // may be nil
}

type testNode struct {
	*Node
	*testMesh
	saved.Dir // only Read, Write and Exists are used
}

func (n *testNode) Read(name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(n.cfg.DataDir, name))
}

func (n *testNode) Write(name string, data []byte) error {
	return os.WriteFile(filepath.Join(n.cfg.DataDir, name), data, 0o600)
}
func (*testNode) Exists(string) bool                   { return false }
func (n *testNode) keys() [][]byte                     { return must(ReadKeyring(n.cfg.Gossip.KeyringFile)) }
func (n *testNode) PrimaryKey() string                 { return fingerprint(n.keys()[0]) }
func (n *testNode) Seal(data []byte) []byte            { return keyring.Seal(n.keys()[0], data) }
func (n *testNode) Unseal(file []byte) ([]byte, error) { return keyring.Open(n.keys(), file) }

func (*testMesh) Addr() string        { return "127.0.0.1:1" }
func (*testMesh) Push(string)         {}
func (*testMesh) Forget(string) error { return nil }
func (*testMesh) SaveKeys() error     { return nil }
func (*testMesh) ReloadKeys() error   { return nil }

func (m *testMesh) Members() []gossip.Member { return m.members }

func (m *testMesh) Call(_ context.Context, member, service string, request []byte) ([]byte, error) {
	if service == claimService {
		if m.nodes[member] == nil {
			return nil, errors.New("no service")
		}
		return m.nodes[member].serveClaim(request)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.recorded = append(m.recorded, request)
	if m.lose != nil && m.lose(member, orderIn(request)) {
		return nil, errors.New("lost")
	}
	return m.nodes[member].serveOrder(request)
}

func orderIn(message []byte) (o order) {
	var m signed
	_ = json.Unmarshal(message, &m)
	_ = json.Unmarshal(m.Body, &o)
	return o
}

// newTestMesh returns a mesh in which each node has invited the next node.
func newTestMesh(t *testing.T, names ...string) *testMesh {
	t.Helper()
	m := &testMesh{t: t, nodes: map[string]*testNode{}}
	for i, name := range names {
		id := must(NewIdentity())
		if i == 0 {
			m.install(name, id, must(Found(name, id, nil, time.Now())))
		} else {
			inviter := m.nodes[names[i-1]]
			m.install(name, id, must(inviter.admit(applicantOf(inviter.invite(1), name, id))))
		}
		m.members = append(m.members, gossip.Member{Name: name, Node: true, Status: api.MemberAlive})
	}
	all := must(gossipedPins{m.nodes[names[len(names)-1]].Node}.Delta(nil))
	for _, n := range m.nodes {
		if err := (gossipedPins{n.Node}).Merge(all); err != nil {
			t.Fatal(err)
		}
		n.endReservations()
	}
	return m
}

func (m *testMesh) install(name string, id *Identity, g *Grant) {
	dir := m.t.TempDir()
	cfg := &settings.Config{Node: settings.Identity{Name: name}, DataDir: dir, Gossip: settings.Gossip{KeyringFile: dir + "/keyring"}}
	cfg.MeshTLS = settings.MeshTLS{Auto: true, Lifetime: 90 * time.Hour, CA: dir + "/ca", Cert: dir + "/cert", Key: dir + "/key"}
	for _, f := range must(g.Files(cfg, id, time.Now())) {
		must(0, os.WriteFile(f.Path, f.Content, 0o600))
	}
	m.start(cfg)
}

// start starts a node from its files.
func (m *testMesh) start(cfg *settings.Config) {
	n := &testNode{Node: must(New(cfg, time.Now, zerolog.Nop())), testMesh: m}
	must(0, n.file.Open(saved.Node{Dir: n, Keys: n}))
	certificates := must(keystore.LoadMeshTLS(cfg.Node.Name, cfg.MeshTLS, time.Now))
	n.Connect(Parts{Mesh: m, TLS: certificates, Dir: n, Reseal: n.file.Reseal, Exposed: func() []string { return nil }, RecheckLinks: func() {}})
	m.nodes[cfg.Node.Name] = n
}

func decoderOf(request any) func(any) error {
	return func(into any) error { return json.Unmarshal(must(json.Marshal(request)), into) }
}

func (n *testNode) invite(count int) string {
	invitation, _ := must(n.serveInvite(nil, "test", decoderOf(api.InviteRequest{Count: count}))).(api.Invitation)
	return invitation.Token
}

func (n *testNode) revoke(name string) error {
	_, err := n.serveRevoke(httptest.NewRequest("POST", "/", nil), "test", decoderOf(api.RevokeRequest{Node: name}))
	return err
}

func applicantOf(token, name string, id *Identity) applicant {
	return applicant{Token: token, Name: name, EncryptionKey: id.decryption.PublicKey().Bytes(), signingKey: id.publicKey()}
}

func TestATokenAdmitsItsCountOfMachinesUntilItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestMesh(t, "a")
		token, first := m.nodes["a"].invite(2), must(NewIdentity())
		try := func(name string, id *Identity) error {
			m.start(m.nodes["a"].cfg) // uses must survive a restart
			_, err := m.nodes["a"].admit(applicantOf(token, name, id))
			return err
		}
		wantError(t, try("a", first), "already has the name a")
		if err := errors.Join(try("b", first), try("c", must(NewIdentity())), try("b", first)); err != nil {
			t.Fatal(err)
		}
		wantError(t, try("d", must(NewIdentity())), "already been used")
		wantError(t, try("b", must(NewIdentity())), "already been used")
		wantError(t, try("d", first), "with the node name b")
		time.Sleep(time.Hour)
		wantError(t, try("b", first), "expired")
	})
}

func TestATokenWithAnyAlteredCharacterIsRefused(t *testing.T) {
	a := newTestMesh(t, "a").nodes["a"]
	token, id := a.invite(1), must(NewIdentity())
	for i := range token {
		altered := []byte(token)
		altered[i] ^= 1
		_, err := a.admit(applicantOf(string(altered), "b", id))
		wantError(t, err, "unknown")
		if _, err := ParseToken(token[:i]); err == nil {
			t.Errorf("the first %d characters are accepted as a token", i)
		}
	}
}

func TestAPastedTokenIsRestored(t *testing.T) {
	token := newTestMesh(t, "a").nodes["a"].invite(1)
	for _, pasted := range []string{
		token[:40] + "\r\n  " + token[40:] + "\n", `"` + token + `"`, "“" + token + "”", token[:40] + "\u200b" + token[40:],
		"sudo meshgw join '" + token + "'", "Run this command as root on 1 new machine.\nmeshgw join " + token + "\n",
	} {
		if got, err := ParseToken(pasted); err != nil || got.text != token {
			t.Errorf("%q: %v", pasted, err)
		}
	}
	_, err := ParseToken("meshgw join " + token + " --region us") // the flag must not be dropped silently
	wantError(t, err, "damaged")
}

func TestACertificateIsRenewedAfterAThirdOfItsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newTestMesh(t, "a").nodes["a"]
		go a.keepRenewed(t.Context())
		first, _ := a.parts.TLS.Certificates()
		for _, renewed := range []bool{false, true} {
			time.Sleep(map[bool]time.Duration{false: 29 * time.Hour, true: 2 * time.Hour}[renewed])
			if own, _ := a.parts.TLS.Certificates(); own.Equal(first) == renewed {
				t.Errorf("at %v the certificate is valid until %v", time.Now(), own.NotAfter)
			}
		}
	})
}

func TestOnlyAPinnedNodeCanPinAKey(t *testing.T) {
	m := newTestMesh(t, "a", "b")
	stranger := must(NewIdentity())
	own := must(pins{}.add(stranger, pin{Name: "b", Serial: 9, SigningKey: stranger.publicKey()}))
	claimed := own[stranger.fingerprint()]
	claimed.proof.Signer = m.nodes["b"].identity.fingerprint()
	for _, others := range []pins{own, {stranger.fingerprint(): claimed}} {
		if got := m.nodes["a"].state.Load().Pins.merge(others, 0); len(got) != 2 {
			t.Errorf("the node has %d pins, want 2", len(got))
		}
	}
}

// checkRevoked checks that the named nodes share one gossip key and one CA, which differ from those of old.
func (m *testMesh) checkRevoked(old *testNode, names ...string) {
	m.t.Helper()
	for _, name := range names {
		m.start(m.nodes[name].cfg)
		n, first := m.nodes[name], m.nodes[names[0]]
		_, roots := n.parts.TLS.Certificates()
		if keys := n.keys(); len(keys) != 1 || bytes.Equal(keys[0], old.keys()[0]) || !bytes.Equal(keys[0], first.keys()[0]) {
			m.t.Errorf("%s does not have exactly the new gossip key", name)
		}
		s := n.state.Load()
		if len(roots) != 1 || bytes.Equal(roots[0].Raw, old.state.Load().Authority.Certificate) || !bytes.Equal(roots[0].Raw, first.state.Load().Authority.Certificate) {
			m.t.Errorf("%s does not trust exactly the new CA", name)
		}
		if s.Rotating || len(s.Pins) != len(names) {
			m.t.Errorf("%s has %d pins; rotating: %v", name, len(s.Pins), s.Rotating)
		}
	}
}

func TestARecordingOfARevocationIsUselessToTheRevokedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestMesh(t, "x", "a", "b") // x has signed the pin of a
		x, token := m.nodes["x"], m.nodes["a"].invite(1)
		must(0, m.nodes["a"].revoke("x"))
		m.checkRevoked(x, "a", "b")
		a, boxes := m.nodes["a"], 0
		for _, message := range m.recorded {
			o := orderIn(message)
			for _, secret := range [][]byte{a.keys()[0], a.state.Load().Authority.Key} {
				if seen := append(must(json.Marshal(o)), o.Keys...); bytes.Contains(seen, []byte(base64.StdEncoding.EncodeToString(secret))) {
					t.Error("an order has a new key in plain text")
				}
			}
			if _, err := x.identity.decrypt(o.keysInfo(), o.Keys); err == nil {
				t.Error("the revoked node can decrypt the new keys")
			}
			if _, err := a.serveOrder(message); err == nil && o.Step != stepCheck {
				t.Errorf("a replay of step %d was accepted", o.Step)
			}
			boxes += min(len(o.Keys), 1)
		}
		if boxes != 2 {
			t.Errorf("the recording has keys for %d nodes, want 2", boxes)
		}
		wantError(t, x.revoke("b"), "not pinned here")
		_, err := a.admit(applicantOf(token, "c", must(NewIdentity())))
		wantError(t, err, "unknown")
		must(0, gossipedPins{a.Node}.Merge(must(gossipedPins{x.Node}.Delta(nil))))
		m.checkRevoked(x, "a", "b")
	})
}

func TestARevocationThatIsInterruptedAtAnyStepCanBeRepeatedOnAnotherNode(t *testing.T) {
	for lost := stepCheck; lost <= stepFinish; lost++ {
		synctest.Test(t, func(t *testing.T) {
			m := newTestMesh(t, "a", "b", "x")
			m.lose = func(to string, o order) bool { return to == "b" && o.Step == lost }
			wantError(t, m.nodes["a"].revoke("x"), "b: lost")
			m.lose = nil
			for _, pair := range [][2]string{{"a", "b"}, {"b", "a"}} {
				m.start(m.nodes[pair[0]].cfg)
				from, to := m.nodes[pair[0]], m.nodes[pair[1]]
				own, _ := from.parts.TLS.Certificates()
				_, roots := to.parts.TLS.Certificates()
				if !slices.ContainsFunc(to.keys(), func(k []byte) bool { return bytes.Equal(k, from.keys()[0]) }) ||
					!slices.ContainsFunc(roots, func(ca *x509.Certificate) bool { return own.CheckSignatureFrom(ca) == nil }) {
					t.Errorf("after step %d was lost, %s rejects %s", lost, pair[1], pair[0])
				}
			}
			must(0, m.nodes["b"].revoke("x"))
			m.checkRevoked(m.nodes["x"], "a", "b")
		})
	}
}

func TestARevocationNamesTheMembersThatCannotTakePart(t *testing.T) {
	m := newTestMesh(t, "a", "b", "x")
	m.members[1].Status = api.MemberFailed
	m.members = append(m.members, gossip.Member{Name: "old", Node: true, Status: api.MemberAlive}, gossip.Member{Name: "away", Node: true, Status: api.MemberLeft})
	err := m.nodes["a"].revoke("x")
	wantError(t, err, "b: it has failed")
	wantError(t, err, "old: it has no pinned key")
	wantError(t, err, "away: it is stopped")
	wantError(t, m.nodes["a"].revoke("a"), "cannot revoke itself")
	wantError(t, m.nodes["a"].revoke("typo"), "no such node")
	if len(m.recorded) > 0 {
		t.Error("orders were sent")
	}
}

func TestARevocationListsTheJoinedNodesThatAreNotMembers(t *testing.T) {
	m := newTestMesh(t, "a", "x", "unstarted")
	p, err := m.nodes["a"].state.Load().planRevocation("x", "a", m.members[:2])
	if err != nil || !slices.Equal(p.leftOut, []string{"unstarted"}) {
		t.Errorf("got %q, %v", p.leftOut, err)
	}
}

func TestTheMeshCAMustNotStayTrustedAsAnExternalCA(t *testing.T) {
	m := newTestMesh(t, "a", "b", "x")
	b, external := m.nodes["b"], must(newAuthority(time.Now())).pem()
	must(0, b.Write("both", append(b.state.Load().Authority.pem(), external...)))
	b.cfg.MeshTLS.ExternalCA = filepath.Join(b.cfg.DataDir, "both")
	wantError(t, m.nodes["a"].revoke("x"), "contains the automatic mesh CA")
	if g := must(b.admit(applicantOf(b.invite(1), "c", must(NewIdentity())))); !bytes.Equal(g.ExternalCA, external) {
		t.Errorf("a new node trusts these external CAs:\n%s", g.ExternalCA)
	}
}

func TestOnlyTheLinksOfRevokedNodesAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestMesh(t, "a", "b", "x", "y")
		a, first := m.nodes["a"], m.nodes["a"].state.Load().Authority
		chainOf := func(name string, id *Identity) []*x509.Certificate { // of a link that was opened before the revocations
			block, _ := pem.Decode(must(first.issue(name, id, time.Now(), time.Hour)))
			return []*x509.Certificate{must(x509.ParseCertificate(block.Bytes)), must(x509.ParseCertificate(first.Certificate))}
		}
		links := map[string][]*x509.Certificate{"x as b": chainOf("b", must(NewIdentity()))}
		for name, n := range m.nodes {
			links[name] = chainOf(name, n.identity)
		}
		var closed []string
		a.parts.RecheckLinks = func() {
			closed = slices.DeleteFunc(slices.Sorted(maps.Keys(links)), func(name string) bool { return !a.IsRevokedLink(links[name]) })
		}
		must(0, m.nodes["b"].revoke("x"))
		if want := []string{"x", "x as b"}; !slices.Equal(closed, want) {
			t.Errorf("closed %q, want %q", closed, want)
		}
		must(0, m.nodes["b"].revoke("y"))
		if want := []string{"x", "x as b", "y"}; !slices.Equal(closed, want) {
			t.Errorf("closed %q, want %q", closed, want)
		}
	})
}

func TestARevokedNodeGetsNoRequestsFromTheFirstStepUntilItJoinsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestMesh(t, "a", "x")
		a := m.nodes["a"]
		expect := func(when, revoking, shunned string) {
			t.Helper()
			if a.Revoking() != revoking || a.Shunned() != shunned {
				t.Errorf("%s: revoking %q and shunning %q, want %q and %q", when, a.Revoking(), a.Shunned(), revoking, shunned)
			}
		}
		expect("before", "", "")
		m.lose = func(_ string, o order) bool { return o.Step == stepAccept }
		wantError(t, a.revoke("x"), "lost")
		expect("interrupted", "x", "x")
		m.lose = nil
		must(0, a.revoke("x"))
		expect("finished", "", "x")
		m.members = m.members[:1]
		must(a.admit(applicantOf(a.invite(1), "x", must(NewIdentity()))))
		expect("joined again", "", "")
	})
}

func FuzzUntrustedInput(f *testing.F) {
	id := must(NewIdentity())
	s := must(Found("a", id, nil, time.Now())).State
	f.Add([]byte(newToken([]string{net.JoinHostPort("::1", "1")}, id.publicKey()).text))
	f.Add(must(json.Marshal(s.Pins)))
	f.Add(must(json.Marshal(must(id.sign(forPin, order{To: id.fingerprint()})))))
	f.Fuzz(func(t *testing.T, data []byte) {
		if token, err := ParseToken(string(data)); err == nil && len(token.addresses) == 0 {
			t.Error("a token has no address")
		}
		var others pins
		if json.Unmarshal(data, &others) == nil && len(s.Pins.merge(others, 0)) != 1 {
			t.Error("a key was pinned without a valid signature")
		}
		if _, _, err := s.readOrder(data, id.fingerprint()); err == nil {
			t.Error("an order without a valid signature was accepted")
		}
	})
}
