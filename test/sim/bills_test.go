package sim

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Each request has a tenant of its own, so a request that is counted twice cannot hide one that is lost. The history
// crosses the end of a month. It has partitions that outlast forget_failed_after, kills, new machines, and old and
// cloned disks, and it ends with the restore of a backup.
//
//test:seeds
func TestABillCountsEachRequestOnce(t *testing.T) {
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := customerScenario(seed, r)
		s.forgetFailedAfter = 30 * time.Second
		bubble(t, s, func(w *world) {
			w.net.Delay(time.Millisecond, time.Duration(1+r.IntN(120))*time.Millisecond)
			a := newAudit(w, r)
			steps := []func(){a.partition, a.kill, a.restart, a.replace, a.kill, a.replace, a.reconnect}
			for round := 0; round < 2 && !w.failed(); round++ {
				for _, i := range r.Perm(len(steps)) {
					a.sendEverywhere()
					time.Sleep(pause(r))
					steps[i]()
					a.sendEverywhere()
					time.Sleep(pause(r))
					a.checkAll(auditLag)
				}
			}
			a.reconnect()
			time.Sleep(auditLag)
			a.checkFinal()
			a.restoreBackup()
		})
	}
}

const (
	auditTenants = 400
	auditLag     = 10 * time.Second // a complete report has all requests of this age
)

// An audit compares the reports of all nodes with each request.
type audit struct {
	*world
	r        *rand.Rand
	months   [2]time.Time
	requests []auditedRequest // by the number of the tenant
}

type auditedRequest struct {
	node      *machine
	at        time.Time
	month     time.Time // zero if the request ran at midnight
	isBilled  bool      // the client got 200
	mayBeLost bool
}

func auditTenant(i int) string { return fmt.Sprintf("t%03d", i) }

func newAudit(w *world, r *rand.Rand) *audit {
	month := time.Date(2000, time.Month(1+r.IntN(12)), 1, 0, 0, 0, 0, time.UTC)
	a := &audit{world: w, r: r, months: [2]time.Time{month, month.AddDate(0, 1, 0)}}
	w.setWallClocks(a.months[1].Add(-time.Duration(30+r.IntN(60)) * time.Second))
	var routes strings.Builder
	routes.WriteString(billedRoutes + "\ntenants:\n")
	for i := range auditTenants {
		name := auditTenant(i)
		fmt.Fprintf(&routes, "  - {name: %s, plan: pro, identify: {api_key_sha256: [\"%x\"]}}\n", name, sha256.Sum256([]byte(name)))
	}
	w.applyEverywhere(routes.String())
	w.machines[0].signUp("stored", 0) // it gives the mesh its ID
	for _, m := range w.machines {
		m.seeds = w.machines
	}
	time.Sleep(5 * time.Second)
	a.sendEverywhere()
	time.Sleep(auditLag)
	return a
}

func (a *audit) currentMonth() time.Time {
	if a.wallTime().Before(a.months[1]) {
		return a.months[0]
	}
	return a.months[1]
}

// sendEverywhere sends two requests to each node that is ready. A quarter of them fail.
func (a *audit) sendEverywhere() {
	for _, m := range slices.Repeat(a.up(), 2) {
		if m.isReady() != nil {
			continue
		}
		path := []string{"/", "/", "/", "/broken"}[a.r.IntN(4)]
		request := auditedRequest{node: m, month: a.currentMonth()}
		request.isBilled = m.statusFor(path, auditTenant(len(a.requests))) == http.StatusOK
		request.at = time.Now()
		if request.month != a.currentMonth() {
			request.month = time.Time{}
		}
		a.requests = append(a.requests, request)
	}
}

func (a *audit) partition() {
	a.split(a.r)
	time.Sleep(15 * time.Second)
	a.sendEverywhere()
	time.Sleep(3 * a.scenario.forgetFailedAfter / 2)
}

func (a *audit) reconnect() {
	a.heal(a.r)
	a.within(3*time.Minute, "all see all", a.allSeeAll)
}

func (a *audit) start(m *machine) {
	m.start()
	a.applyCuts()
	time.Sleep(5 * time.Second)
}

func (a *audit) restart() {
	m := a.oneUp(a.r)
	m.stop()
	a.start(m)
}

func (a *audit) kill() {
	m := a.oneUp(a.r)
	a.crash(m)
	a.start(m)
}

func (a *audit) crash(m *machine) {
	m.crash()
	a.log.logf("%s is killed", m.name)
	for i := range a.requests {
		if request := &a.requests[i]; request.node == m && time.Since(request.at) <= 2*time.Second {
			request.mayBeLost = true
		}
	}
}

// replace ends a node and destroys its disk. The next disk is empty, or a copy of any node's disk from before the last
// requests. The first machine keeps its disk, so that the mesh survives.
func (a *audit) replace() {
	m := a.machines[1+a.r.IntN(len(a.machines)-1)]
	next := fmt.Sprintf("%s/%s.replaced.%d", a.dir, m.name, m.starts)
	if a.r.IntN(2) == 0 {
		synctest.Wait()
		if err := os.CopyFS(next, os.DirFS(a.oneUp(a.r).dir)); err != nil {
			a.t.Fatal(err)
		}
	}
	a.sendEverywhere()
	isGraceful := a.r.IntN(2) == 0
	if isGraceful {
		m.stop()
	} else {
		a.crash(m)
	}
	if !isGraceful || len(a.cuts) > 0 {
		a.excuseUnfetched()
	}
	m.dir = next
	a.start(m)
}

// excuseUnfetched allows the loss of the requests that no running node lists.
func (a *audit) excuseUnfetched() {
	isFetched := map[int]bool{}
	for _, m := range a.up() {
		for _, month := range a.months {
			used, _, _ := a.report(m, month)
			for i := range used {
				isFetched[i] = true
			}
		}
	}
	for i := range a.requests {
		a.requests[i].mayBeLost = a.requests[i].mayBeLost || !isFetched[i]
	}
}

// report returns the amounts that are not zero, by the number of the tenant.
func (a *audit) report(m *machine, month time.Time) (used map[int]int64, page api.TenantUsagePage, err error) {
	if err := m.isReady(); err != nil {
		return nil, page, err
	}
	ctx, cancel := a.ask()
	defer cancel()
	page, err = m.process.client.AllTenantUsage(ctx, api.TenantUsageQuery{Month: month.Format("2006-01")})
	used = map[int]int64{}
	for _, row := range page.Rows {
		var i int
		if _, err := fmt.Sscanf(row.Tenant, "t%d", &i); err == nil && row.Used != 0 {
			used[i] = row.Used
		}
	}
	return used, page, err
}

func (a *audit) checkAll(lag time.Duration) {
	for _, m := range a.up() {
		for _, month := range a.months {
			asked := time.Now()
			if used, page, err := a.report(m, month); err == nil {
				a.checkExcess(m, month, used)
				if !page.Incomplete {
					a.checkLoss(m, month, used, asked.Add(-lag))
				}
			}
		}
	}
}

func (a *audit) checkExcess(m *machine, month time.Time, used map[int]int64) {
	for i, amount := range used {
		request := a.requests[i]
		isOfMonth := request.month.IsZero() || request.month.Equal(month)
		if amount != 1 || !request.isBilled || !isOfMonth {
			a.log.fail("%s bills %d for request %d in %v: %+v", m.name, amount, i, month, request)
		}
	}
}

func (a *audit) checkLoss(m *machine, month time.Time, used map[int]int64, before time.Time) {
	for i, request := range a.requests {
		isDue := request.isBilled && !request.mayBeLost && request.month.Equal(month) && request.at.Before(before)
		if isDue && used[i] == 0 {
			a.log.fail("%s lacks request %d, which %s served %v ago", m.name, i, request.node.name, time.Since(request.at))
		}
	}
}

// checkFinal requires every request at every node. The reports must be complete once the lost nodes are removed.
func (a *audit) checkFinal() {
	for _, m := range a.up() {
		for _, month := range a.months {
			used, _, err := a.report(m, month)
			if err != nil {
				a.log.fail("%s has no report: %v", m.name, err)
			}
			a.checkExcess(m, month, used)
			a.checkLoss(m, month, used, time.Now())
		}
	}
	a.removeFailed(a.up()[0])
	a.within(auditLag, "all reports are complete", func() (err error) {
		for _, m := range a.up() {
			for _, month := range a.months {
				if _, page, failure := a.report(m, month); failure != nil || page.Incomplete {
					err = errors.Join(failure, fmt.Errorf("%s says %q", m.name, page.Warnings))
				}
			}
		}
		time.Sleep(time.Second)
		return err
	})
}

func (a *audit) removeFailed(m *machine) {
	ctx, cancel := a.ask()
	defer cancel()
	failed, err := m.process.client.FailedMembers(ctx)
	for _, member := range failed {
		_, failure := m.process.client.RemoveNode(ctx, member.Name)
		err = errors.Join(err, failure)
	}
	if err != nil {
		a.log.fail("remove the failed nodes at %s: %v", m.name, err)
	}
}

// restoreBackup destroys the mesh, and founds another from a backup.
func (a *audit) restoreBackup() {
	m := a.machines[0]
	ctx, cancel := a.ask()
	defer cancel()
	file, err := m.process.client.SaveBackup(ctx)
	if err != nil {
		a.log.fail("save a backup: %v", err)
		return
	}
	for _, old := range a.up() {
		old.crash()
	}
	if !m.restore(file) {
		return
	}
	m.startWith()
	a.within(time.Minute, "the restored node is ready", m.isReady)
	a.sendEverywhere()
	_, page, err := a.report(m, a.months[1])
	if err != nil || !page.Incomplete || !strings.Contains(strings.Join(page.Warnings, ""), "n2 (since ") {
		a.log.fail("the restored node warns %q, and has the error %v, want it to name n2", page.Warnings, err)
	}
	time.Sleep(time.Second)
	a.checkFinal()
}
