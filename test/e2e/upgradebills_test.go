package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/rig"
)

// This test follows docs/upgrade.md, in the middle of a billing period.
func TestAnUpgradeAndTheWayBackKeepTheBill(t *testing.T) {
	previous := previousRelease(t)
	m := startBillingMesh(t, previous)
	m.useAndCheck()
	backup := filepath.Join(m.dir, "previous.backup")
	m.command("backup", "save", backup)
	backedUp := m.served

	t.Log("upgrading one node, and going back with an empty data directory")
	m.underLoad(func() { m.restart(bin, 1) })
	m.underLoad(func() {
		m.stop(1)
		m.removeData(1)
		m.startAgain(previous, 1)
	})
	t.Log("upgrading one node at a time")
	for i := range m.nodes {
		m.underLoad(func() { m.restart(bin, i) })
	}

	for _, release := range []string{previous, bin} {
		t.Log("restoring the backup from before the upgrade with", release)
		for i := range m.nodes {
			m.stop(i)
			m.removeData(i)
		}
		m.bin = release
		m.run("meshgw", "backup", "restore", backup, "--data-dir", filepath.Join(m.dir, "a"), "--keyring", m.keyring)
		m.startAgain(release, 0, 1, 2)
		m.served = backedUp
		m.command("remove", "--failed") // accepts the loss of the requests after the backup
		m.useAndCheck()
	}
}

func TestAnUpgradeOfAllNodesAtOnceKeepsTheBill(t *testing.T) {
	m := startBillingMesh(t, previousRelease(t))
	m.useAndCheck()
	m.restart(bin, 0, 1, 2)
	m.useAndCheck()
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
		var flags []string
		for _, listener := range []string{"--bind", "--http", "--admin"} {
			flags = append(flags, listener, fmt.Sprint("127.0.0.1:", rig.FreePort(t)))
		}
		if name != "a" {
			flags = append(flags, "--join", m.flags[0][1])
		}
		flags = append(flags, "--drain", "2s")
		m.flags = append(m.flags, flags)
		m.nodes = append(m.nodes, m.start(name, flags...))
	}
	allSee(t, m.nodes...)
	m.apply(`
limits: [{name: calls, key: tenant, rate: 10000000/month}]
routes: [{name: api, auth: [{api_key: {}}], plans: [pro], limits: [calls], respond: {status: 200}}]`)
	// The period lasts for about two more weeks, so that it does not end during the test.
	day := min(time.Now().UTC().AddDate(0, 0, 14).Day(), 28)
	m.command("tenant", "put", "acme", "--plan", "pro", "--billing-day", fmt.Sprint(day), "--wait", "all")
	created, err := m.nodes[0].Admin.CreateTenantKey(t.Context(), "acme", api.TenantKeyRequest{}, api.TenantOptions{Wait: "all"})
	if err != nil {
		t.Fatal(err)
	}
	m.key = created.Key
	return m
}

// restart stops the nodes with these indexes, and starts them with a release.
func (m *billingMesh) restart(release string, indexes ...int) {
	m.t.Helper()
	m.stop(indexes...)
	m.startAgain(release, indexes...)
}

// startAgain starts stopped nodes with a release.
func (m *billingMesh) startAgain(release string, indexes ...int) {
	m.t.Helper()
	m.bin = release
	for _, i := range indexes {
		m.nodes[i] = m.start(m.nodes[i].name, m.flags[i]...)
	}
	allSee(m.t, m.nodes...)
}

// underLoad takes a step while the tenant sends requests. No request may fail, and each must be billed once.
func (m *billingMesh) underLoad(step func()) {
	m.t.Helper()
	stopLoad := m.startLoad(m.key)
	time.Sleep(time.Second) // so that each node has counts that it has not yet shared
	step()
	time.Sleep(time.Second) // so that the restarted node counts too
	results := stopLoad()
	checkNoneFailed(m.t, results)
	m.served += int64(len(results))
	m.checkBill()
}

// useAndCheck sends requests to every node, and checks the bill before and afterwards.
func (m *billingMesh) useAndCheck() {
	m.t.Helper()
	m.checkBill()
	for _, p := range m.nodes {
		for range 10 {
			if err := wantStatus(http.StatusOK, p.listen.HTTP, "/", "X-Api-Key: "+m.key); err != nil {
				m.t.Fatal(err)
			}
			m.served++
		}
	}
	m.checkBill()
}

// checkBill waits until every node reports the exact bill as complete.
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
