package node

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/settings"
)

// whileRunning starts a node, calls do once it is ready, and stops it.
func whileRunning(t *testing.T, cfg settings.Config, do func(n *Node)) {
	t.Helper()
	whileRunningIn(t, cfg, Environment{}, do)
}

// whileRunningIn is like whileRunning, but gives the node an environment.
func whileRunningIn(t *testing.T, cfg settings.Config, env Environment, do func(n *Node)) {
	t.Helper()
	n := New(cfg, "test", noLog()).WithEnvironment(env)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	<-n.opened
	if n.plane == nil {
		t.FailNow()
	}
	awaitBody(t, n.addresses.All().Admin+"/readyz", "ready\n")
	do(n)
}

// encryptedRows returns the rows whose files are encrypted with the gossip key.
func encryptedRows(n *Node) []saved.Row {
	return slices.DeleteFunc(n.States().Replicated(), func(row saved.Row) bool { return !row.Encrypted || row.File == nil })
}

// addEntry writes an entry to an encrypted state. It returns bytes by which the entry can be found in the state.
func addEntry(t *testing.T, n *Node, row saved.Row, text string) (marker []byte) {
	t.Helper()
	var err error
	marker = []byte(text)
	switch row.Name {
	case secrets.StateName:
		_, err = n.secrets.PutSecret(api.SecretRequest{Name: text, Content: "x"}, "")
	case certificates.StateName:
		n.automatic.Automatic.Store().SetAccount(time.Now(), text)
	case "login-keys":
		keys := rotating.New(rotating.Config{Now: time.Now, Push: func(string) {}})
		marker = keys.Seal("", nil)[:12] // the ID of the key
		err = row.State.Merge(entriesOf(t, keys.Row()))
	case "node-keys":
		marker = entriesOf(t, row) // the node has pinned its own key
	default:
		t.Fatalf("add a case for the encrypted state %s", row.Name)
	}
	if err != nil {
		t.Fatal(err)
	}
	return marker
}

func entriesOf(t *testing.T, row saved.Row) []byte {
	t.Helper()
	entries, err := row.State.Delta(nil)
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

func TestEveryEncryptedStateOutlivesStartsWithAWrongGossipKey(t *testing.T) {
	t.Parallel()
	for name, withIrreplaceable := range map[string]bool{"all states": true, "states that nodes can create again": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			authority := httptest.NewServer(http.NotFoundHandler())
			defer authority.Close()
			cfg := testNodeConfig(t, "127.0.0.1")
			cfg.Listen.HTTPS = "127.0.0.1:0"
			cfg.Listen.Automatic = []string{"routes"}
			cfg.ACME.Directory = authority.URL
			if withIrreplaceable {
				foundMesh(t, &cfg)
			} else {
				cfg = withGossipKey(t, cfg, "r")
			}
			addEntries := func(n *Node, text string) map[string][]byte {
				markers := map[string][]byte{}
				for _, row := range encryptedRows(n) {
					if withIrreplaceable || row.Name != secrets.StateName {
						markers[row.Name] = addEntry(t, n, row, text)
					}
				}
				return markers
			}
			var markers map[string][]byte
			whileRunning(t, cfg, func(n *Node) { markers = addEntries(n, "original") })

			for _, letter := range []string{"x", "y"} {
				wrong := withGossipKey(t, cfg, letter)
				if withIrreplaceable {
					err := New(wrong, "test", noLog()).Run(t.Context())
					if err == nil || !strings.Contains(err.Error(), "not in the keyring") {
						t.Fatalf("the start with a wrong key ended with %v", err)
					}
					continue
				}
				whileRunning(t, wrong, func(n *Node) {
					if locked := n.states.Locked(); len(locked) < len(markers) {
						t.Errorf("the doctor gets %q, want a file for each of %d states", locked, len(markers))
					}
					addEntries(n, "mistaken")
				})
			}

			whileRunning(t, cfg, func(n *Node) {
				for _, row := range encryptedRows(n) {
					if !bytes.Contains(entriesOf(t, row), markers[row.Name]) {
						t.Errorf("the state %s has lost its entry", row.Name)
					}
				}
			})
		})
	}
}

// withGossipKey returns cfg with a new keyring file, whose key repeats a letter.
func withGossipKey(t *testing.T, cfg settings.Config, letter string) settings.Config {
	t.Helper()
	cfg.Gossip.KeyringFile = filepath.Join(t.TempDir(), "keyring.json")
	key := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte(letter), 32))
	if err := os.WriteFile(cfg.Gossip.KeyringFile, fmt.Appendf(nil, "[%q]", key), 0o600); err != nil {
		t.Fatal(err)
	}
	return cfg
}
