package yearsim

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/test/tabletest"
)

// cost is what a day has cost.
type cost struct {
	memory    int // bytes at its end
	cpu       time.Duration
	exchanged map[string]int // bytes, by state
}

func TestAYearLeavesNothingBehind(t *testing.T) {
	days, users, flood := 40, 500, 5000
	if testing.Short() {
		days = 5
	}
	if os.Getenv("MESHGW_FULL") != "" {
		days, users, flood = 365, 100_000, 300_000
	}
	cryptotest.SetGlobalRandom(t, 1) // for the IDs of writers
	m := newMesh(t)
	m.fillHistory()
	var second, last cost
	for day := range days {
		last = m.day(day, users, flood)
		if day == 1 {
			second = last
		}
		if day%30 == 1 {
			t.Logf("day %d: %d MB, %v CPU, %v bytes exchanged", day+1, last.memory>>20, last.cpu, last.exchanged)
		}
	}
	if last.memory > second.memory*11/10+2<<20 {
		t.Errorf("the last day ends with %d KB of memory, the second one with %d", last.memory>>10, second.memory>>10)
	}
	for _, name := range slices.Sorted(maps.Keys(last.exchanged)) {
		if now, then := last.exchanged[name], second.exchanged[name]; now > then*11/10+15_000 {
			t.Errorf("%s: the last day exchanges %d bytes, the second one %d", name, now, then)
		}
	}
	if last.cpu > 2*second.cpu+time.Second {
		t.Errorf("the last day takes %v of CPU time, the second one %v", last.cpu, second.cpu)
	}
}

const (
	steps        = 6 // of a day
	routesPerDay = 5
)

func (m *mesh) day(day, users, flood int) (c cost) {
	m.t.Helper()
	clear(m.exchanged)
	before := cpuTime()
	m.release(day)
	for step := range steps {
		m.now = m.now.Add(24 * time.Hour / steps)
		m.use(users/steps, 100)
		if day%30 == 20 && step == 3 {
			m.use(flood, 1)
		}
		m.spread()
		for i := range 20 {
			b := bans.Ban{Prefix: mustPrefix(fmt.Sprintf("10.%d.%d.%d", day%256, step, i)), For: 5 * time.Hour, At: m.now}
			if err := m.machines[i%3].bans.Put(m.now, b); err != nil {
				m.t.Fatal(err)
			}
		}
		m.report()
		m.gossip()
		m.machines[0].bans.Remove(m.now, mustPrefix(fmt.Sprintf("10.%d.%d.7", day%256, step)))
		for _, one := range m.machines {
			one.bans.Expire(m.now)
			one.usage.Sweep()
		}
		m.cleanCertificates()
		m.gossip()
	}
	c.exchanged, c.cpu = maps.Clone(m.exchanged), cpuTime()-before
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	c.memory = int(memory.HeapAlloc)
	return c
}

// fillHistory has more edits, by nodes that have left since, than the history of the table keeps.
func (m *mesh) fillHistory() {
	m.t.Helper()
	first := m.machines[0].routes
	for i := range 100 {
		former := replica.NewStore(fmt.Sprint("former-", i))
		m.send("routes", first, former)
		m.edit(former, fmt.Sprint("early-", i))
		m.send("routes", former, first)
	}
}

// edit replaces all routes.
func (m *mesh) edit(at *replica.Store, name string) {
	m.t.Helper()
	spec := new(routetable.Spec)
	for i := range routesPerDay {
		spec.Routes = append(spec.Routes, tabletest.Respond(fmt.Sprintf("%s-%d", name, i), nil, routetable.Match{PathPrefix: fmt.Sprint("/", i)}))
	}
	p, err := at.Prepare(replica.Edit{Spec: spec, Prune: true, At: m.now})
	if err == nil {
		err = at.Commit(p)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// release replaces the routes and host names, restarts two nodes and replaces the third.
func (m *mesh) release(day int) {
	m.t.Helper()
	m.edit(m.machines[0].routes, fmt.Sprint("route-", day))
	m.try(day + 1)
	gone := m.machines[0]
	m.machines = []*machine{m.start(m.machines[1]), m.start(m.machines[2]), m.start(nil)}
	m.report()
	m.gossip()
	for _, one := range m.machines {
		one.nodes.Delete(gone.name)
		one.health.DeleteNode(gone.name)
		one.nodes.SweepTombstones()
		one.health.SweepTombstones()
		one.certificates.SetScope(one.name, issuance.Scope{Select: []string{"auto"}})
	}
	m.host = fmt.Sprintf("host-%d.example", day)
	life := issuance.Life{From: m.now, Until: m.now.Add(6 * time.Hour), Renew: m.now.Add(4 * time.Hour), Ordered: m.now}
	m.machines[0].certificates.Succeed(m.machines[0].name, m.host, issuance.Certificate{Chain: "chain", Key: "key", Life: life})
}

// cleanCertificates drops those of host names that are gone.
func (m *mesh) cleanCertificates() {
	var present []string
	for _, one := range m.machines {
		present = append(present, one.name)
	}
	for _, one := range m.machines {
		one.certificates.Plan(m.now, issuance.View{Self: one.name, Nodes: present}, nil)
		one.certificates.Clean(m.now, []string{m.host})
	}
}

func mustPrefix(text string) netip.Prefix {
	p, err := bans.ParsePrefix(text)
	if err != nil {
		panic(err)
	}
	return p
}

func cpuTime() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
