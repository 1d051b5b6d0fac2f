package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/rig"
)

func TestAnUpgradeAndTheWayBackKeepTheBill(t *testing.T) {
	if *previousFlag == "" {
		t.Skip("needs the previous release; make test-release runs it")
	}
	previous := t.TempDir()
	if err := os.Symlink(*previousFlag, filepath.Join(previous, "meshgw")); err != nil {
		t.Fatal(err)
	}
	m := startBillingMesh(t, previous)
	m.useAndCheck()
	backup := filepath.Join(m.dir, "previous.backup")
	m.command("backup", "save", backup)
	backedUp := m.served

	for _, release := range []string{bin, previous, bin} {
		for i := range m.nodes {
			m.restart(release, i)
			m.useAndCheck()
		}
	}
	t.Log("going back and upgrading with all nodes at once")
	m.restart(previous, 0, 1, 2)
	m.useAndCheck()
	m.restart(bin, 0, 1, 2)
	m.useAndCheck()

	t.Log("restoring the backup of the previous release")
	m.run("meshgw", "backup", "restore", backup, "--data-dir", filepath.Join(m.dir, "restored"), "--keyring", m.keyring)
	m.nodes = []*process{m.start("restored")}
	m.served = backedUp
	m.command("remove", "--failed") // accepts the loss of the requests after the backup
	m.checkBill()
}

// billingMesh is a mesh with one tenant, whose requests it counts.
type billingMesh struct {
	upgradeMesh
	key    string
	served int64
}

func startBillingMesh(t *testing.T, release string) *billingMesh {
	t.Helper()
	m := &billingMesh{upgradeMesh: upgradeMesh{world: newWorld(t)}}
	m.bin = release
	for _, name := range []string{"a", "b", "c"} {
		m.flags = append(m.flags, []string{"--bind", fmt.Sprint("127.0.0.1:", rig.FreePort(t)), "--drain", "0s"})
		if name != "a" {
			m.flags[len(m.nodes)] = append(m.flags[len(m.nodes)], "--join", m.flags[0][1])
		}
		m.nodes = append(m.nodes, m.start(name, m.flags[len(m.nodes)]...))
	}
	allSee(t, m.nodes...)
	m.apply(`
limits: [{name: calls, key: tenant, rate: 100000/month}]
routes: [{name: api, auth: [{api_key: {}}], plans: [pro], limits: [calls], respond: {status: 200}}]`)
	// The period lasts for about two more weeks, so that it does not end during the test.
	day := min(time.Now().UTC().AddDate(0, 0, 14).Day(), 28)
	m.command("tenant", "put", "acme", "--plan", "pro", "--billing-day", fmt.Sprint(day), "--wait", "all")
	created, err := m.nodes[0].Admin.CreateTenantKey(t.Context(), "acme", api.TenantKeyRequest{}, api.TenantOptions{Wait: "all"})
	if err != nil {
		t.Fatal(err)
	}
	m.key = "X-Api-Key: " + created.Key
	return m
}

// restart stops the nodes with these indexes, and starts them with a release.
func (m *billingMesh) restart(release string, indexes ...int) {
	m.t.Helper()
	for _, i := range indexes {
		m.nodes[i].terminate()
	}
	for _, i := range indexes {
		m.nodes[i].endWithin(time.Minute)
	}
	m.bin = release
	for _, i := range indexes {
		m.nodes[i] = m.start(m.nodes[i].name, m.flags[i]...)
	}
	allSee(m.t, m.nodes...)
}

// useAndCheck sends requests to every node, and checks the bill before and afterwards.
func (m *billingMesh) useAndCheck() {
	m.t.Helper()
	m.checkBill()
	for _, p := range m.nodes {
		for range 10 {
			if err := wantStatus(http.StatusOK, p.listen.HTTP, "/", m.key); err != nil {
				m.t.Fatal(err)
			}
			m.served++
		}
	}
	m.checkBill()
}

// checkBill waits until every node reports the exact bill as complete. Both releases count in the ledger.
func (m *billingMesh) checkBill() {
	m.t.Helper()
	eventuallyWithin(m.t, time.Minute, fmt.Sprint("all nodes bill ", m.served, " requests"), func() error {
		for _, p := range m.nodes {
			usage, err := p.Admin.TenantUsage(m.t.Context(), "acme")
			if err != nil {
				return err
			}
			if usage.Limits[0].Used != m.served || usage.Incomplete {
				return fmt.Errorf("%s has %+v", p.name, usage)
			}
		}
		return nil
	})
}
