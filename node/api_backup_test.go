package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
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
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/test/poll"
)

// configWithACME returns the settings of a node that has the state of certificates, and whose CA issues none.
func configWithACME(t *testing.T) settings.Config {
	t.Helper()
	authority := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(authority.Close)
	cfg := testNodeConfig(t, "127.0.0.1")
	cfg.Listen.HTTPS = "127.0.0.1:0"
	cfg.Listen.Automatic = []string{"routes"}
	cfg.ACME.Directory = authority.URL
	return cfg
}

func downloadBackup(t *testing.T, n *Node) ([]byte, error) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true}
	client, err := api.New(n.addresses.All().Admin, "", &http.Client{Transport: transport})
	if err != nil {
		t.Fatal(err)
	}
	return client.SaveBackup(t.Context())
}

func parseBackup(t *testing.T, file []byte, err error) *backup.Backup {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	b, err := backup.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// restoredConfig restores a backup, and returns the settings of a node that starts with it.
func restoredConfig(t *testing.T, cfg settings.Config, b *backup.Backup, keyring string) settings.Config {
	t.Helper()
	restored, err := b.Restore(backup.Target{Dir: cfg.DataDir, Keyring: keyring, Load: LoadSnapshot})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Gossip.KeyringFile = restored.Keyring
	return cfg
}

func TestABackupRestoresEverySavedStateExceptNodeKeysRetiredKeysAndAdminTokens(t *testing.T) {
	t.Parallel()
	old := configWithACME(t)
	foundMesh(t, &old)
	markers := map[string][]byte{
		meshroutes.StateName:   []byte("marked-route"),
		tenants.StateName:      []byte("marked-tenant"),
		endpointsets.StateName: []byte("marked-set"),
		bans.StateName:         []byte("marked-ban"),
		"maintenance":          []byte("marked.test"),
		"audit":                []byte("tenant/marked-tenant"),
		"endpoint-drains":      []byte("marked-drain"),
	}
	var b *backup.Backup
	whileRunning(t, old, func(n *Node) {
		admin := n.addresses.All().Admin
		askNode(t, admin+"/v1/routes", `{"routes": [{"name": "marked-route", "respond": {"status": 200}}]}`)
		askNode(t, admin+"/v1/tenants/marked-tenant", `{"plan": "pro"}`)
		askNode(t, admin+"/v1/endpoint-sets", `{"name": "marked-set", "addresses": ["127.0.0.1:1"]}`)
		askNode(t, admin+"/v1/bans", `{"cidr": "192.0.2.1", "for": "1h", "reason": "marked-ban"}`)
		askNode(t, admin+"/v1/features/maintenance/on", `{"host": "marked.test"}`)
		askNode(t, admin+"/v1/routes", `{"upstreams": [{"name": "shop", "endpoints": ["http://127.0.0.1:1"]}]}`)
		askNode(t, admin+"/v1/endpoints/drain", `{"url": "http://127.0.0.1:1", "reason": "marked-drain"}`)
		markers[limits.StateName] = n.limitState.MeshSecret()
		for _, row := range encryptedRows(n) {
			if row.Backup == saved.BackedUp {
				markers[row.Name] = addEntry(t, n, row, "marked-entry")
			}
		}
		file, err := downloadBackup(t, n)
		b = parseBackup(t, file, err)
		if bytes.Contains(file, []byte("marked")) {
			t.Error("the backup is not encrypted")
		}
		for _, row := range n.States().Replicated() {
			isInBackup := slices.ContainsFunc(b.States, func(s backup.State) bool { return s.Name == row.Name })
			isSaved := row.File != nil || row.Name == meshroutes.StateName || row.Name == books.StatementsState
			isLeftOut := slices.Contains([]string{"node-keys", "retired-keys", "admin-tokens"}, row.Name)
			if isInBackup != (isSaved && !isLeftOut) {
				t.Errorf("the state %s is saved: %t, and in the backup: %t", row.Name, isSaved, isInBackup)
			}
		}
	})

	// The directory has its own keyring, so the restore has to encrypt the states with another key.
	cfg := configWithACME(t)
	newKeyring := withGossipKey(t, cfg, "n").Gossip.KeyringFile
	cfg.DataDir = filepath.Dir(newKeyring)
	cfg = restoredConfig(t, cfg, b, old.Gossip.KeyringFile)
	for range 2 { // the first run splits the files that have parts
		whileRunning(t, cfg, func(n *Node) {
			if id := n.record.ID().String(); id == "" || id == b.Mesh || n.record.IsIncomplete() {
				t.Errorf("the restored node is %s in the mesh %q, and the old mesh is %q", n.record.Status(), id, b.Mesh)
			}
			for _, row := range n.States().Replicated() {
				if !bytes.Contains(entriesOf(t, row), markers[row.Name]) {
					t.Errorf("the state %s has lost its entry", row.Name)
				}
			}
			askNode(t, n.addresses.All().Admin+"/v1/tenants/another", `{"plan": "pro"}`)
		})
	}
}

func TestWithoutAGossipKeyABackupLeavesOutTheEncryptedStatesAndSaysSo(t *testing.T) {
	t.Parallel()
	var b *backup.Backup
	whileRunning(t, configWithACME(t), func(n *Node) {
		askNode(t, n.addresses.All().Admin+"/v1/tenants/acme", `{"plan": "pro"}`)
		n.automatic.Automatic.Store().SetAccount(time.Now(), "private-account")
		file, err := downloadBackup(t, n)
		b = parseBackup(t, file, err)
		if bytes.Contains(file, []byte("private-account")) || !strings.Contains(fmt.Sprint(b.Warnings), certificates.StateName) {
			t.Errorf("got the states %v and the warnings %q", b.States, b.Warnings)
		}
	})
	whileRunning(t, restoredConfig(t, testNodeConfig(t, "127.0.0.1"), b, ""), func(n *Node) {
		if n.tenants.Find("acme") == nil {
			t.Error("the tenant is lost")
		}
	})
}

func TestANodeWithADamagedFileSavesNoBackupUntilTheFileIsRemoved(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	if err := os.WriteFile(filepath.Join(cfg.DataDir, "bans.snapshot"), []byte("\xff\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
	whileRunning(t, cfg, func(n *Node) {
		if _, err := downloadBackup(t, n); err == nil || !strings.Contains(err.Error(), "bans.snapshot.unrecovered.damaged") {
			t.Errorf("got %v", err)
		}
		n.self.Dir.Remove("bans.snapshot.unrecovered.damaged")
		awaitBody(t, n.addresses.All().Admin+"/v1/backup", "meshgw backup 1\n")
	})
}

func TestADamagedFileThatIsNotReplicatedIsOnlySetAside(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	writeGarbage(t, cfg.DataDir, "node-limits.snapshot")
	whileRunning(t, cfg, func(n *Node) {
		if _, err := downloadBackup(t, n); err != nil || !n.self.Dir.Exists("node-limits.snapshot.damaged") {
			t.Errorf("got %v and the files %q", err, n.self.Dir.Damaged())
		}
	})
}

func TestAStateThatNoNodeCanLoadIsNeitherSavedNorRestored(t *testing.T) {
	t.Parallel()
	table := saved.NewTable(false)
	garbage := func() saved.Snapshot { return saved.Snapshot{File: "tenants.snapshot", Data: []byte("\xff\xff")} }
	if err := table.Add(saved.Row{Name: tenants.StateName, Backup: saved.BackedUp, Snapshot: garbage}); err != nil {
		t.Fatal(err)
	}
	source := &backup.Source{
		States:     table,
		Keys:       noGossipKey{},
		Describe:   func() backup.Header { return backup.Header{} },
		Unreadable: func() []string { return nil },
		Check:      checkSnapshot,
	}
	if _, err := source.Take(); err == nil || !strings.Contains(err.Error(), "state tenants") {
		t.Errorf("save: got %v", err)
	}

	source.Check = func(string, []byte) error { return nil } // as in release 0.8.0
	taken, err := source.Take()
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	err = taken.Write(&file)
	dir := filepath.Join(t.TempDir(), "data")
	_, err = parseBackup(t, file.Bytes(), err).Restore(backup.Target{Dir: dir, Load: LoadSnapshot})
	if err == nil || !strings.Contains(err.Error(), "state tenants") {
		t.Errorf("restore: got %v", err)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the restore has created the directory")
	}
}

type noGossipKey struct{}

func (noGossipKey) Sealer() func(dst, data []byte) []byte { return nil }

func TestTheTimeOfTheLastBackupOutlastsARestart(t *testing.T) {
	t.Parallel()
	const metric = "\nmeshgw_last_backup_timestamp_seconds "
	cfg := testNodeConfig(t, "127.0.0.1")
	whileRunning(t, cfg, func(n *Node) {
		awaitBody(t, n.addresses.All().Admin+"/metrics", metric+"0\n")
		if _, err := downloadBackup(t, n); err != nil {
			t.Fatal(err)
		}
		poll.Within(t, time.Minute, "the time is saved", func() error {
			_, err := os.Stat(filepath.Join(cfg.DataDir, "last-backup.json"))
			return err
		})
	})
	whileRunning(t, cfg, func(n *Node) {
		_, rest, _ := strings.Cut(askNode(t, n.addresses.All().Admin+"/metrics", ""), metric)
		var seconds float64
		if _, err := fmt.Sscan(rest, &seconds); err != nil || time.Since(time.Unix(int64(seconds), 0)).Abs() > time.Hour {
			t.Errorf("got %v and %v", seconds, err)
		}
	})
}

// isCompleteAtStart starts and stops a node. An incomplete node has to name the damaged file of the tenants.
func isCompleteAtStart(t *testing.T, cfg settings.Config) bool {
	t.Helper()
	n := New(cfg, "test", noLog())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	<-n.opened
	isComplete := !n.record.IsIncomplete()
	if !isComplete {
		awaitBody(t, n.addresses.All().Admin+"/readyz", ".snapshot.unrecovered.damaged")
	}
	cancel()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	return isComplete
}

func writeGarbage(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte("\xff\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestANodeWithDamagedTenantsIsIncompleteUntilItHasFetchedThemOnce(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	peer := testNodeConfig(t, "127.0.0.1")
	peer.Node.Name = "b"
	whileRunning(t, cfg, func(n *Node) {
		askNode(t, n.addresses.All().Admin+"/v1/routes", `{"routes": [{"name": "all", "respond": {"status": 200}}]}`)
		askNode(t, n.addresses.All().Admin+"/v1/tenants/acme", `{"plan": "pro"}`)
		peer.Gossip.Join = []string{n.addresses.All().Gossip}
		whileRunning(t, peer, func(b *Node) { awaitBody(t, b.addresses.All().Admin+"/v1/tenants/acme", "acme") })
	})
	writeGarbage(t, cfg.DataDir, "tenants.snapshot")
	for range 2 { // a restart does not end the wait
		if isCompleteAtStart(t, cfg) {
			t.Error("the node is complete, and would admit a tenant whose suspension is lost")
		}
	}
	whileRunning(t, peer, func(b *Node) {
		cfg.Gossip.Join = []string{b.addresses.All().Gossip}
		whileRunning(t, cfg, func(n *Node) { awaitBody(t, n.addresses.All().Admin+"/v1/tenants/acme", "acme") })
	})
	if !isCompleteAtStart(t, cfg) {
		t.Fatal("the node waits again, although it has fetched the tenants")
	}
	whileRunning(t, cfg, func(n *Node) { awaitBody(t, n.addresses.All().Admin+"/v1/tenants/acme", "acme") })

	writeGarbage(t, cfg.DataDir, "tenants.snapshot")
	if isCompleteAtStart(t, cfg) {
		t.Error("the node does not wait after the file was damaged again")
	}
	if err := os.Remove(filepath.Join(cfg.DataDir, "tenants.snapshot.unrecovered.damaged")); err != nil {
		t.Fatal(err)
	}
	if !isCompleteAtStart(t, cfg) {
		t.Error("the node waits although the file was deleted")
	}
}

func TestADamagedRecordDoesNotMakeANodeComplete(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	whileRunning(t, cfg, func(n *Node) {
		askNode(t, n.addresses.All().Admin+"/v1/routes", `{"routes": [{"name": "all", "respond": {"status": 200}}]}`)
	})
	writeGarbage(t, cfg.DataDir, "mesh.snapshot")
	for range 2 { // a restart does not end the wait
		if isCompleteAtStart(t, cfg) {
			t.Fatal("the node is complete, although its first fetch may have been interrupted")
		}
	}
	if err := os.Remove(filepath.Join(cfg.DataDir, "mesh.snapshot.unrecovered.damaged")); err != nil {
		t.Fatal(err)
	}
	if !isCompleteAtStart(t, cfg) {
		t.Error("the node waits although the file was deleted")
	}
}

func TestANodeDoesNotWaitBecauseOfTenantsThatAnEarlierReleaseHasSetAside(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	writeGarbage(t, cfg.DataDir, "tenants.snapshot.damaged")
	if !isCompleteAtStart(t, cfg) {
		t.Error("the node is incomplete")
	}
}

func TestANodeWithoutACMEKeepsRestoredCertificatesThroughAKeyRotationAndInItsBackups(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/backups/0.8.0.backup")
	sample := parseBackup(t, file, err)
	plain := restoredConfig(t, testNodeConfig(t, "127.0.0.1"), sample, "testdata/backups/keyring.json")
	var later *backup.Backup
	whileRunning(t, plain, func(n *Node) {
		rotateGossipKey(t, n)
		file, err := downloadBackup(t, n)
		later = parseBackup(t, file, err)
	})

	restarted := configWithACME(t)
	restarted.DataDir = plain.DataDir
	restarted.Gossip.KeyringFile = plain.Gossip.KeyringFile
	for name, cfg := range map[string]settings.Config{
		"the data directory": restarted,
		"the later backup":   restoredConfig(t, configWithACME(t), later, plain.Gossip.KeyringFile),
	} {
		whileRunning(t, cfg, func(n *Node) {
			if !bytes.Contains(n.automatic.Automatic.Store().Snapshot(), []byte("shop.example")) {
				t.Errorf("%s lacks the certificate, and has the locked files %q", name, n.states.Locked())
			}
		})
	}
}

// rotateGossipKey replaces the only gossip key of a node.
func rotateGossipKey(t *testing.T, n *Node) {
	t.Helper()
	keys := n.addresses.All().Admin + "/v1/keys"
	old := n.mesh.Keys()[0].Fingerprint
	var installed struct {
		Fingerprint string `json:"fingerprint"`
	}
	if err := json.Unmarshal([]byte(askNode(t, keys+"/install", "{}")), &installed); err != nil {
		t.Fatal(err)
	}
	askNode(t, keys+"/use", fmt.Sprintf(`{"fingerprint": %q}`, installed.Fingerprint))
	askNode(t, keys+"/remove", fmt.Sprintf(`{"fingerprint": %q}`, old))
	if got := n.mesh.Keys(); len(got) != 1 || got[0].Fingerprint == old {
		t.Fatalf("got the keys %v after the rotation", got)
	}
}

func TestARouteFileDoesNotUndoTheEditsInARestoredTable(t *testing.T) {
	t.Parallel()
	routesFile := filepath.Join(t.TempDir(), "routes.yaml")
	writeRoutes := func(routes string) {
		if err := os.WriteFile(routesFile, []byte("routes: ["+routes+"]"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const open = "{name: api, respond: {status: 200, body: open-to-all}}"
	const welcome = "{name: welcome, match: [{path: /welcome}], respond: {status: 200}}"
	writeRoutes(open)
	old := testNodeConfig(t, "127.0.0.1")
	old.RoutesFile = routesFile
	var b *backup.Backup
	whileRunning(t, old, func(n *Node) {
		askNode(t, n.addresses.All().Admin+"/v1/routes", `{"routes": [{"name": "api", "respond": {"status": 403}}]}`)
		file, err := downloadBackup(t, n)
		b = parseBackup(t, file, err)
	})

	writeRoutes(open + "," + welcome)
	cfg := restoredConfig(t, testNodeConfig(t, "127.0.0.1"), b, "")
	cfg.RoutesFile = routesFile
	for range 2 {
		whileRunning(t, cfg, func(n *Node) {
			admin := n.addresses.All().Admin
			got := askNode(t, admin+"/v1/routes", "")
			if strings.Contains(got, "open-to-all") || strings.Contains(got, "welcome") {
				t.Errorf("the route file was applied: %s", got)
			}
			awaitBody(t, admin+"/v1/status", "the file differs in: route welcome")
		})
	}
	whileRunning(t, cfg, func(n *Node) {
		writeRoutes("{name: api, respond: {status: 200, body: changed-later}}")
		awaitBody(t, n.addresses.All().Admin+"/v1/routes", "changed-later")
	})
}

func TestABackupWarnsOfPeersThatTheNodeCannotReach(t *testing.T) {
	t.Parallel()
	cfg := testNodeConfig(t, "127.0.0.1")
	peer := testNodeConfig(t, "127.0.0.1")
	peer.Node.Name = "b"
	var peersWithB []byte
	peersFile := filepath.Join(cfg.DataDir, "peers.json")
	whileRunning(t, cfg, func(n *Node) {
		askNode(t, n.addresses.All().Admin+"/v1/routes", `{"routes": [{"name": "api", "respond": {"status": 200}}]}`)
		peer.Gossip.Join = []string{n.addresses.All().Gossip}
		whileRunning(t, peer, func(*Node) {
			poll.Within(t, time.Minute, "the peer is saved", func() (err error) {
				peersWithB, err = os.ReadFile(peersFile)
				if !bytes.Contains(peersWithB, []byte(`"b"`)) {
					return errors.Join(err, fmt.Errorf("got %s", peersWithB))
				}
				return nil
			})
			file, err := downloadBackup(t, n)
			if got := fmt.Sprint(parseBackup(t, file, err).Warnings); strings.Contains(got, "cannot reach") {
				t.Errorf("got the warnings %s", got)
			}
		})
	})

	// The node starts as if it had not seen its peer leave.
	if err := os.WriteFile(peersFile, peersWithB, 0o600); err != nil {
		t.Fatal(err)
	}
	whileRunning(t, cfg, func(n *Node) { awaitBody(t, n.addresses.All().Admin+"/v1/backup", "cannot reach b, so") })
}
