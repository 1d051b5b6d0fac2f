package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/repo"
)

func TestTheBillInTheDataDirectoryOfRelease070IsExact(t *testing.T) {
	t.Parallel()
	cfg := configWithACME(t)
	cfg.Gossip.KeyringFile = filepath.Join(t.TempDir(), "keyring.json")
	err := errors.Join(
		os.CopyFS(cfg.DataDir, os.DirFS(repo.Path(t, "test/e2e/testdata/releases/0.7.0"))),
		os.WriteFile(cfg.Gossip.KeyringFile, []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	checkOnlyBill(t, cfg, 30)
}

func TestTheBillInTheBackupOfRelease080IsExact(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/backups/0.8.0.backup")
	checkOnlyBill(t, restoredConfig(t, configWithACME(t), parseBackup(t, file, err), "testdata/backups/keyring.json"), 3)
}

// checkOnlyBill starts a node twice in the month of the samples, and expects one complete count each time.
func checkOnlyBill(t *testing.T, cfg settings.Config, want int64) {
	t.Helper()
	for range 2 {
		env := dayOfSample(t, "0.9.0")
		whileRunningIn(t, cfg, env, func(n *Node) {
			page := statementsOf(t, n, "")
			total := int64(0)
			for _, row := range page.Rows {
				total += row.Used
			}
			if len(page.Rows) != 1 || total != want || page.Incomplete {
				t.Errorf("got %+v, want one complete row with %d requests", page, want)
			}
		})
	}
}
