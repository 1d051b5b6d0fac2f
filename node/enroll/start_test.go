package enroll

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/keystore"
)

func TestANodeRepairsItsCertificateAtTheStart(t *testing.T) {
	for _, offset := range []time.Duration{0, 1000 * time.Hour, -1000 * time.Hour} {
		// Release 0.4.0 made CAs that are valid from an hour before their creation.
		id := must(NewIdentity())
		g := must(Found("a", id, nil, time.Now()))
		ca, key := must(x509.ParseCertificate(g.State.Authority.Certificate)), must(parsePrivate[*ecdsa.PrivateKey](g.State.Authority.Key))
		ca.NotBefore = time.Now().Add(-time.Hour)
		g.State.Authority.Certificate = must(x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key))
		m := &testMesh{t: t, nodes: map[string]*testNode{}}
		m.install("a", id, g)

		cfg, now := m.nodes["a"].cfg, func() time.Time { return time.Now().Add(offset) }
		files := must(Repair(cfg, now()))
		for _, f := range files {
			must(0, os.WriteFile(f.Path, f.Content, 0o600))
		}
		if _, err := keystore.LoadMeshTLS("a", cfg.MeshTLS, now); err != nil || (len(files) == 0) != (offset == 0) {
			t.Errorf("with a clock that is off by %v, %d files were replaced, and loading them returned %v", offset, len(files), err)
		}
	}
}

func TestARevocationChangesNothingIfAClockIsWrong(t *testing.T) {
	for _, wrong := range []string{"a", "b"} {
		m := newTestMesh(t, "a", "b", "x")
		m.nodes[wrong].now = func() time.Time { return time.Now().Add(2 * time.Hour) }
		wantError(t, m.nodes["a"].revoke("x"), "the clocks differ by 2h")
		if m.nodes["a"].IsRotating() || m.nodes["b"].IsRotating() {
			t.Errorf("a revocation has begun although the clock of %s is wrong", wrong)
		}
	}
}

func TestANameIsReservedUntilItsNodeHasStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestMesh(t, "a")
		a := m.nodes["a"]
		join := func() error {
			_, err := a.admit(applicantOf(a.invite(1), "twin", must(NewIdentity())))
			return err
		}
		must(0, join())
		wantError(t, join(), "has just joined")
		time.Sleep(reservedFor)
		must(0, join())
		m.members = append(m.members, gossip.Member{Name: "twin", Status: api.MemberAlive})
		wantError(t, join(), nameInUse)
		a.endReservations()
		m.members[1].Status = api.MemberFailed
		must(0, join())
	})
}

func TestTwoNodesDoNotAdmitOneName(t *testing.T) {
	for _, order := range []string{"ab", "ba", "bc"} {
		m := newTestMesh(t, "a", "b", "c") // no pins are gossiped from here on
		m.members = append(m.members, gossip.Member{Name: "0-older", Node: true, Status: api.MemberAlive})
		first := m.nodes[order[:1]]
		second := m.nodes[order[1:]]
		_, err := second.admit(applicantOf("no token", "twin", must(NewIdentity())))
		wantError(t, err, "unknown")
		winner := must(NewIdentity())
		must(first.admit(applicantOf(first.invite(1), "twin", winner)))
		token := second.invite(1)
		_, err = second.admit(applicantOf(token, "twin", must(NewIdentity())))
		wantError(t, err, "has just joined")
		must(second.admit(applicantOf(token, "twin", winner)))
	}
}
