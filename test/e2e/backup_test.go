package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestARestoredMeshOrdersNoCertificateAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.startAuthority(1, time.Hour)
	old := w.start("old", a.flags(0)...)
	names := []string{"shop.example", "blog.example"}
	old.routesCommand("apply", w.hostsFile(names, upstream(t, "shop").URL))
	eventually(t, "the node serves every name", func() error { return a.served(names, old) })
	file := filepath.Join(w.dir, "mesh.backup")
	w.run("meshgw", "backup", "save", file, "--admin", old.listen.Admin)
	orders := a.orders()

	plain := w.start("plain", "--join", old.listen.Gossip)
	allSee(t, old, plain)
	wantIn(t, "save", w.run("meshgw", "backup", "save", file+"2", "--admin", plain.listen.Admin), "save it at old instead")
	old.kill()
	plain.kill()

	w.run("meshgw", "backup", "restore", file, "--data-dir", filepath.Join(w.dir, "restored"), "--keyring", w.keyring)
	restored := w.start("restored", a.flags(0)...)
	eventually(t, "the restored node serves every name", func() error { return a.served(names, restored) })
	if got := a.orders(); got != orders {
		t.Errorf("the CA has %d orders, want %d", got, orders)
	}
}

func TestInitCreatesANewCAForARestoredNodeWhoseSettingsListSeeds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.keyring = ""
	old := w.enroll("old", []string{"init"})
	w.run("meshgw", "tenant", "put", "acme", "--plan", "pro", "--admin", old.listen.Admin)
	file := filepath.Join(w.dir, "mesh.backup")
	w.run("meshgw", "backup", "save", file, "--admin", old.listen.Admin)

	keyring := filepath.Join(w.dir, "old", "keyring.json")
	w.run("meshgw", "backup", "restore", file, "--data-dir", filepath.Join(w.dir, "first"), "--keyring", keyring)
	w.save("first.yaml", []byte("gossip: {join: ['"+old.listen.Gossip+"']}\n"))
	first := w.enroll("first", []string{"init"})
	w.run("meshgw", "keys", "rotate", "--admin", first.listen.Admin)
	second := w.enroll("second", first.invite())
	allSee(t, first, second)
	allSee(t, old)
	wantIn(t, "tenant list", w.run("meshgw", "tenant", "list", "--admin", second.listen.Admin), "acme")
}

func TestOnlyTheRoleWriteSavesABackupAndItCannotReadASecretThere(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--admin-tokens", w.save("tokens", []byte(roleTokens)))
	a.mustWrite("/v1/secrets", `{"name": "users", "content": "ann:NEVER_secret"}`)
	for role, want := range map[string]int{"write": http.StatusOK, "read": http.StatusForbidden, "source": http.StatusForbidden} {
		if status, text := a.callAs(role, http.MethodGet, "/v1/backup", ""); status != want || anyMarker.MatchString(text) {
			t.Errorf("the role %s gets %d: %q", role, status, text)
		}
	}
}

func TestAnExportThatIsCutOffIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	a.applyText(routeWithKeys("shop", "shop"))
	export := a.routesCommand("get", "--owners")
	a.applyText(export)
	cut := ""
	for line := range strings.Lines(export) {
		if cut != "" {
			out, err := w.try("meshgw", "routes", "apply", w.save("cut.yaml", []byte(cut)), "--admin", a.listen.Admin)
			if exitCode(err) != 1 || !strings.Contains(out, "the export is cut off") {
				t.Errorf("%q: %v: %s", cut, err, out)
			}
		}
		cut += line
	}
}
