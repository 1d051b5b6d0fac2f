package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

// Each release wrote its directory with this keyring. It has routes, and up to 0.4.0 also the usage of a limit and a ban.
// The last two end by the clock, so their packages test them.
// Since 0.3.0 it also has an endpoint set, a secret and a removed secret.
// The directory of 0.4.0 adds the IDs of writes, and an upstream of a controller with the time of its write.
// The directory of 0.5.0 has a set with a lifetime, for one node only.
// The directory of 0.6.0 has a kept drain and a reset. Package node/certificates has the sample of certificates in parts.
// The directory of 0.7.0 has stored tenants. Package node/limits tests its monthly counts, which end by the clock.
// The directory of 0.8.0 has checksums, a mesh ID, a drained region and tenants with a billing day.
// The directory of 0.9.0 has all of that, a ledger, a retired key and a tenant with a cell. Package node tests its counts.
// The directory of 0.10.0 adds statements, a closed month and a tenant with its own quota.
func TestTheDataDirectoriesOfAllReleasesOpenCompletely(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			err := errors.Join(
				os.CopyFS(filepath.Join(w.dir, "a"), os.DirFS(filepath.Join("testdata/releases", release))),
				os.WriteFile(w.keyring, []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`), 0o600))
			if err != nil {
				t.Fatal(err)
			}
			a := w.start("a")
			if got, err := a.get("/hello"); err != nil || got.body != release {
				t.Errorf("got %+v, %v", got, err)
			}
			if strings.Contains(a.log.String(), `"level":"error"`) {
				t.Error("the node logged an error")
			}
			if release == "0.1.0" || release == "0.2.0" {
				return
			}
			secrets, sets := w.run("meshgw", "secret", "list", "--admin", a.listen.Admin), w.run("meshgw", "endpoint-set", "list", "--admin", a.listen.Admin)
			if !strings.Contains(secrets, "kept") || strings.Contains(secrets, "removed") || !strings.Contains(sets, "127.0.0.1:3000") {
				t.Errorf("got\n%s%s", secrets, sets)
			}
			hasAll := release == "0.9.0" || release == "0.10.0"
			if release == "0.4.0" || hasAll {
				w.says(a, 0, []string{"status"}, "nomad owns 1 object, last wrote at")
			}
			if release == "0.5.0" || release == "0.9.0" { // a restarted node uses the addresses of such a set only after the next write
				w.says(a, 0, []string{"endpoint-set", "list", "-o", "json"}, `"web.shop"`, `"lifetime": "24h0m0s"`, `"node": "a"`)
			}
			if release == "0.6.0" || hasAll {
				checkKeptDrainAndReset(t, a)
			}
			if release == "0.7.0" || release == "0.8.0" || hasAll {
				checkStoredTenants(t, a)
			}
			if meshID, ok := map[string]string{"0.8.0": "bce04e33dc44331a", "0.9.0": "cc7ee00ce85228e1", "0.10.0": "5b1fcbc708a52c3a"}[release]; ok {
				w.says(a, 0, []string{"status"}, meshID)
				w.says(a, 0, []string{"region", "list"}, "database migration")
				w.says(a, 0, []string{"tenant", "show", "valid", "-o", "json"}, `"billing_day": 15`)
			}
			if hasAll {
				w.says(a, 0, []string{"tenant", "show", "acme", "-o", "json"}, `"cell": "c1"`, `"uk"`)
			}
		})
	}
}

// checkStoredTenants checks the tenants of a sample, in which each key is named after its fate.
func checkStoredTenants(t *testing.T, p *process) {
	t.Helper()
	for key, status := range map[string]int{"valid": 200, "revoked": 401, "suspended": 403, "removed": 401} {
		if err := wantStatus(status, p.listen.HTTP, "/api", "X-Api-Key: sample-"+key); err != nil {
			t.Errorf("the %s key: %v", key, err)
		}
	}
}

// checkKeptDrainAndReset checks the samples of 0.6.0, 0.9.0 and 0.10.0. Two clients had used up a burst of 20,000 that refills by one
// request a day, and the client "reset" was then reset.
func checkKeptDrainAndReset(t *testing.T, p *process) {
	t.Helper()
	if got := p.readiness(); !strings.Contains(got, "drain") {
		t.Errorf("/readyz says %q, want a drained node", got)
	}
	remaining := func(client string) int {
		response, err := getWith(p.listen.HTTP, "/quota", "X-Client: "+client)
		if err != nil {
			t.Fatal(err)
		}
		n, err := strconv.Atoi(response.header.Get("X-Ratelimit-Remaining"))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if got := remaining("spent"); got > 10_000 {
		t.Errorf("the client that had used up its burst has %d requests left", got)
	}
	if got := remaining("reset"); got != 19_999 {
		t.Errorf("the client that was reset has %d requests left, want 19,999", got)
	}
}

// readiness returns the body of /readyz.
func (p *process) readiness() string {
	response, err := http.Get("http://" + p.listen.Admin + "/readyz")
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return strings.TrimSpace(string(body))
}

func TestANodeIsNotReadyUntilItsListenersAreOpen(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, address := w.start("a"), ownAddress(endpointPort)
	w.run("meshgw", "routes", "apply", w.save("routes.yaml", fmt.Appendf(nil, "listeners: [{name: shop, address: %q}]\n", address)), "--admin", a.listen.Admin)
	a.terminate()
	a.end()
	if _, err := os.Stat(filepath.Join(w.dir, "a.ready")); err == nil {
		t.Error("the ready file outlives the node")
	}
	other, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	a = w.start("a")
	if got := a.readiness(); !strings.Contains(got, "listener shop is not open") {
		t.Errorf("while the port is in use, /readyz says %q", got)
	}
	a.finds(t, api.CheckLoad, []string{"a"}, "has not become ready since it started")
	other.Close()
	eventually(t, "a is ready", func() error {
		if got := a.readiness(); got != "ready" {
			return errors.New(got)
		}
		return nil
	})
}

//test:http2
func TestTheReadyFileOfAKilledNodeIsRemovedAtTheNextStart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ready := filepath.Join(w.dir, "a.ready")
	leaveFile := func(*process) { w.save("a.ready", []byte(`{"http":"127.0.0.1:1"}`)) }
	w.launchWith("a", leaveFile, "--mesh-ca", "missing.pem", "--mesh-cert", "missing.pem", "--mesh-key", "missing.pem").end()
	if _, err := os.Stat(ready); err == nil {
		t.Error("the file is there, although the node has never served")
	}
}

func TestSecretsOutliveAReplacedKeyring(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	oldKey, newKey := strings.TrimSpace(w.run("meshgw", "keygen")), strings.TrimSpace(w.run("meshgw", "keygen"))
	setKeys := func(format string, keys ...any) {
		if err := os.WriteFile(w.keyring, fmt.Appendf(nil, format, keys...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setKeys("[%q]", oldKey)
	a := w.start("a")
	w.run("meshgw", "secret", "put", "users", w.save("users", []byte("x")), "--admin", a.listen.Admin)
	b := w.start("b", "--join", a.listen.Gossip)
	b.terminate()
	b.end()
	a.kill()
	setKeys("[%q]", newKey)
	a = w.launch("a")
	if a.end() == 0 || !strings.Contains(a.log.String(), "secrets.snapshot.locked is encrypted") {
		t.Fatal("a did not refuse to start without its secrets")
	}
	setKeys("[%q, %q]", newKey, oldKey)
	w.start("a").kill()
	setKeys("[%q]", newKey)
	a = w.start("a")
	b = w.start("b", "--join", a.listen.Gossip)
	if list := w.run("meshgw", "secret", "list", "--admin", b.listen.Admin); !strings.Contains(list, "users") {
		t.Errorf("after a has started once with the old key, b has: %s", list)
	}
	b.finds(t, api.CheckLoad, []string{"b"}, "secrets.snapshot.locked")
}

//test:http2
func TestADailyLimitOfANodeOutlivesRestarts(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	routes := w.save("routes.yaml", []byte("limits: [{name: day, rate: 3/d, scope: node}]\nroutes: [{name: all, limits: [day], respond: {status: 200}}]\n"))
	for _, statuses := range [][]int{{200, 200}, {}, {200, 429}} {
		a := w.start("a", "--routes", routes)
		for _, want := range statuses {
			if got, err := a.get("/"); err != nil || got.status != want {
				t.Fatalf("got %d, %v, want %d", got.status, err, want)
			}
		}
		a.terminate()
		a.end()
	}
}
