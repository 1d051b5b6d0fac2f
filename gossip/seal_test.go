package gossip_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/gossip"
)

func TestSealedFilesCanBeReadAsLongAsTheirKeyIsInTheKeyring(t *testing.T) {
	bubble(t, func(l *lab) {
		const old, next = `"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="`, `"MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWE="`
		ring := filepath.Join(l.t.TempDir(), "keyring")
		n := l.start("n1", "10.0.0.1", func(c *gossip.Config) { c.KeyringFile = ring; write(l.t, ring, "["+old+"]") })
		secret := []byte("a private key")
		before, sealed := n.PrimaryKey(), n.Seal(secret)
		if bytes.Contains(sealed, secret) {
			l.t.Error("the file is not encrypted")
		}
		for _, step := range []struct {
			keys     string
			readable bool
		}{{"[" + old + "]", true}, {"[" + next + "," + old + "]", true}, {"[" + next + "]", false}} {
			write(l.t, ring, step.keys)
			if err := n.ReloadKeys(); err != nil {
				l.t.Fatal(err)
			}
			if got, err := n.Unseal(sealed); (err == nil) != step.readable || (step.readable && !bytes.Equal(got, secret)) {
				l.t.Errorf("with %s: got %q, %v", step.keys, got, err)
			}
		}
		if n.PrimaryKey() == before {
			l.t.Error("the primary key has the same name as the old one")
		}
		sealed = n.Seal(secret)
		sealed[len(sealed)-1]++
		if _, err := n.Unseal(sealed); err == nil {
			l.t.Error("a changed file is accepted")
		}
		open := l.start("open", "10.0.0.2", func(c *gossip.Config) { c.KeyringFile, c.Seeds = "", nil })
		if got, err := open.Unseal(open.Seal(secret)); err != nil || !bytes.Equal(got, secret) || open.PrimaryKey() != "" {
			l.t.Errorf("without a keyring: got %q, %v", got, err)
		}
	})
}

func write(t *testing.T, file, content string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
