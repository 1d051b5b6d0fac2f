package yearsim

import (
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/bans"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/traffic"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable/endpointset"
	"github.com/meshgw/meshgw/routetable/trial"
)

// longLived is something that lives as long as a node or the mesh. node/LIFETIMES.md lists all.
type longLived struct {
	most int // MB at its bound
	fill func(*mesh)
	use  func(*mesh) // what happens all the time; a request or another node may wait for it
	end  func(*mesh) // time passes, and the housekeeping runs
}

func TestMemoryAtEachBoundAndAfterTheEnd(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	sets := endpointset.New()
	putSet := func(m *mesh, i int) {
		part := endpointset.Part{Region: "eu", Addresses: []endpointset.Address{{Host: "10.0.0.1", Port: 1 + i%60_000}, {Host: "10.0.0.2", Port: 80}}}
		if _, err := sets.Put(m.now, fmt.Sprint("service-", i), part); err != nil {
			m.t.Fatal(err)
		}
	}
	for name, l := range map[string]longLived{
		"usage of long quotas": {110, func(m *mesh) {
			m.use(250_000, 100)
			m.machines[0].usage.Sweep()
			m.machines[1].usage.Sweep()
			m.machines[2].usage.Sweep()
		}, func(m *mesh) {
			m.use(3, 1)
			m.machines[0].usage.Digest()
		}, func(m *mesh) {
			m.now = m.now.Add(26 * time.Hour)
			for _, one := range m.machines {
				one.usage.Sweep()
				one.usage.Changes(1250)
			}
		}},
		"bans": {20, func(m *mesh) {
			for i := range bans.MaxBans {
				m.ban(i, time.Hour)
			}
		}, func(m *mesh) { m.ban(0, time.Hour) }, func(m *mesh) {
			for range 3 { // what has ended is remembered for a day
				m.now = m.now.Add(13 * time.Hour)
				m.machines[0].bans.Expire(m.now)
			}
		}},
		"reports of nodes": {20, func(m *mesh) {
			for i := range 4000 {
				other := roster.New(fmt.Sprint("id-", i), 1)
				other.SetSelf(roster.Report{Name: fmt.Sprint("node-", i), Region: "eu"})
				report, _ := other.Changes(1 << 20)
				if err := m.machines[0].nodes.Merge(report); err != nil {
					m.t.Fatal(err)
				}
			}
		}, func(m *mesh) { m.machines[0].nodes.Nodes() }, func(m *mesh) {
			for i := range 4000 {
				m.machines[0].nodes.Delete(fmt.Sprint("id-", i))
			}
			m.machines[0].nodes.Changes(1 << 30)
			m.machines[0].nodes.SweepTombstones()
			m.machines[0].nodes.SweepTombstones()
		}},
		"endpoint sets": {60, func(m *mesh) {
			for i := range endpointset.MaxParts {
				putSet(m, i)
			}
			sets.Changes(1 << 30)
		}, func(m *mesh) { putSet(m, 1); sets.Digest() }, func(m *mesh) {
			for i := range endpointset.MaxParts {
				if err := sets.Remove(fmt.Sprint("service-", i), "eu", ""); err != nil {
					m.t.Fatal(err)
				}
			}
			sets.Changes(1 << 30)
		}},
		"trials": {110, func(m *mesh) {
			for i := range 3 {
				m.begin(uint64(i+1), 11<<20)
			}
		}, func(m *mesh) { m.machines[0].trials.All() }, func(m *mesh) {
			for _, k := range m.machines[0].trials.All() {
				m.machines[0].trials.DropContent(k.Ref())
			}
			m.machines[0].trials.Changes(1 << 30)
		}},
		"certificates": {110, func(m *mesh) {
			for i := range issuance.MaxNames {
				life := issuance.Life{Until: m.now.Add(time.Hour), Ordered: m.now}
				m.machines[0].certificates.Succeed("a", fmt.Sprintf("host-%d.example", i), issuance.Certificate{Chain: "chain", Key: "key", Life: life})
			}
		}, func(m *mesh) { m.machines[0].certificates.Digest() }, func(m *mesh) {
			m.now = m.now.Add(8 * 24 * time.Hour)
			m.machines[0].certificates.Clean(m.now, nil)
			m.machines[0].certificates.Changes(1250)
			m.machines[0].certificates.Renewed()
		}},
		"keys of limits": {140, func(m *mesh) {
			for i := range 200_000 {
				m.take(i)
			}
		}, func(m *mesh) { m.take(1) }, func(m *mesh) {
			for range 3000 {
				m.now = m.now.Add(100 * time.Millisecond)
				m.poll()
			}
		}},
		"history of routes": {20, func(m *mesh) { m.history.Add(m.now, manyRoutes(traffic.MaxRoutes+1000), 0) }, func(m *mesh) {
			m.history.Total(m.now)
		}, func(m *mesh) { m.history.Add(m.now.Add(2*time.Hour), nil, 0) }},
		"metrics of routes": {60, func(m *mesh) {
			for i := range 10_000 {
				s := m.metrics.Series(fmt.Sprint("route-", i), fmt.Sprint("upstream-", i), "eu")
				s.Count(200)
				s.Durations().Observe(m.now, time.Millisecond, nil, nil)
			}
		}, func(m *mesh) { m.metrics.Series("route-1", "upstream-1", "eu").Count(200) }, func(m *mesh) {
			none := func(string) bool { return false }
			m.metrics.DeleteEnded(none, none)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMesh(t)
			m.engine, m.history, m.metrics = quota.New(0, quota.Config{Self: 1}), traffic.NewHistory(), metrics.New("eu", prometheus.NewRegistry())
			m.engine.Configure(0, []*quota.Limit{perClient})
			before := heap()
			l.fill(m)
			full := heap() - before
			began := cpuTime()
			l.use(m)
			took := cpuTime() - began
			l.end(m)
			left := heap() - before
			t.Logf("%d KB at the bound, %d KB after the end, %v of CPU time for one use", full>>10, left>>10, took)
			if full > l.most<<20 {
				t.Errorf("%d MB at the bound, want %d at most", full>>20, l.most)
			}
			if left > full/10+1<<20 {
				t.Errorf("%d KB are left of %d", left>>10, full>>10)
			}
			if took > time.Second { // about a millisecond
				t.Errorf("one use takes %v of CPU time", took)
			}
			runtime.KeepAlive(m)
		})
	}
}

func heap() int {
	runtime.GC()
	runtime.GC() // what finalizers and pools hold
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return int(memory.HeapAlloc)
}

func (m *mesh) ban(i int, d time.Duration) {
	m.t.Helper()
	if err := m.machines[0].bans.Put(m.now, bans.Ban{Prefix: mustPrefix(fmt.Sprintf("10.1.%d.%d", i>>8, i&255)), For: d, At: m.now}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *mesh) begin(number uint64, size int) {
	m.t.Helper()
	t := &trial.Trial{
		Number: number, Node: "a", Seed: fmt.Sprintf("%016x", number), Steps: []trial.Share{100},
		Changes: []trial.Change{{Kind: "route", Name: "r", After: json.RawMessage(`"` + strings.Repeat("x", size) + `"`)}},
	}
	if err := m.machines[0].trials.Begin(t); err != nil {
		m.t.Fatal(err)
	}
}

var perClient = &quota.Limit{Name: "client", Rate: 10, Burst: 10, Isolated: .5}

func (m *mesh) take(i int) {
	m.engine.Take(m.since(), []quota.Cost{{Limit: perClient, Key: quota.Key(uint64(i+1) * 0x9e3779b97f4a7c15)}})
	if i%1000 == 0 {
		m.poll()
	}
}

func (m *mesh) since() time.Duration { return m.now.Sub(began) }

func (m *mesh) poll() { m.engine.Poll(m.since(), &m.out) }

func manyRoutes(n int) map[string]telemetry.Count {
	all := map[string]telemetry.Count{}
	for i := range n {
		all[fmt.Sprint(i)] = telemetry.Count{Requests: 1}
	}
	return all
}
