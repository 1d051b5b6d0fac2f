package e2e

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"
)

// After a theft of keys one command replaces every certificate of the mesh, and the account.
func TestStolenCertificatesAreReplacedAndRevoked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.startAuthority(2, time.Hour)
	names := []string{"a.example", "b.example", "c.example", "d.example"}
	nodes := []*process{w.start("a", a.flags(0)...)}
	nodes = append(nodes, w.start("b", append(a.flags(1), "--join", nodes[0].listen.Gossip)...))
	allSee(t, nodes...)
	w.run("meshgw", "routes", "apply", "--admin", nodes[0].listen.Admin, w.hostsFile(names, upstream(t, "shop").URL))
	eventually(t, "every node serves every name", func() error { return a.served(names, nodes...) })
	stolen := map[string]*x509.Certificate{}
	for _, name := range names {
		var err error
		if stolen[name], err = a.handshake(t.Context(), nodes[0], name); err != nil {
			t.Fatal(err)
		}
	}

	out := w.run("meshgw", "cert", "replace", "--admin", nodes[1].listen.Admin, "--timeout", "50s")
	for _, name := range names {
		if !strings.Contains(out, name+": new certificate until ") {
			t.Errorf("no word of %s", name)
		}
		for _, p := range nodes {
			if c, err := a.handshake(t.Context(), p, name); err != nil || c.Equal(stolen[name]) {
				t.Errorf("%s still serves the old certificate of %s, %v", p.name, name, err)
			}
		}
	}
	if strings.Count(out, "the old one is revoked") != len(names) || !strings.Contains(out, "the old account is closed") {
		t.Errorf("it says\n%s", out)
	}
	if placed := a.orders(); placed != 2*len(names) {
		t.Errorf("%d orders for %d names", placed, len(names))
	}
	for _, p := range nodes {
		a.keepsSecrets(p)
	}
}
