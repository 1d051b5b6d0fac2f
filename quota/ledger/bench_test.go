package ledger

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota/billing"
)

// The mesh of these benchmarks.
const (
	benchTenants   = 100_000
	benchNodes     = 25
	benchPerSecond = 2000
)

func oneSecondOfANode(r *rand.Rand) (entries []Entry) {
	for range benchPerSecond / benchNodes {
		entries = append(entries, entry(hashOf(r.Uint64N(benchTenants)), 1))
	}
	return entries
}

func liveHeap() float64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// A fleet plays all processes of a mesh on one replica.
type fleet struct {
	*Ledger
	r     *rand.Rand
	now   Now
	nodes []Process
}

func (f *fleet) each(do func()) {
	for _, f.self = range f.nodes {
		do()
	}
}

// replaceAll replaces each node in turn. A killed keeper leaves the batches until it counts as late.
func (f *fleet) replaceAll(isKilled bool) {
	for range benchNodes {
		f.self = f.nodes[0]
		if !isKilled {
			f.Stop(f.now)
		}
		id := f.nodes[benchNodes-1].ID + 1
		f.nodes = append(f.nodes[1:], Process{ID: id, Node: uint64(id), Name: "ip-10-0-12-345", StartedAt: int64(id)})
		f.each(func() { f.Beat(f.now) })
	}
	f.serve(LateAfter + time.Second)
	f.serve(foldAfter)
}

func (f *fleet) serve(d time.Duration) {
	for range d / time.Second {
		f.now = at(f.now.Elapsed + time.Second)
		f.Age()
		f.each(func() {
			f.Seal(f.now, billing.MonthAt(f.now.Wall), oneSecondOfANode(f.r))
			f.Beat(f.now)
		})
		f.each(func() { f.Fold(f.now) })
	}
}

// twoMonths returns a replica at the end of a second month, in which every tenant has been active every day.
func twoMonths(isKilled bool) *Ledger {
	f := &fleet{Ledger: newLedger(1, 600_000), r: rand.New(rand.NewPCG(1, 2))}
	for id := range ProcessID(benchNodes) {
		f.nodes = append(f.nodes, Process{ID: id + 1, Node: uint64(id + 1), StartedAt: int64(id + 1)})
	}
	const july = 6
	first := (january + july).Start().Sub(start)
	for day := range time.Duration(62) {
		f.now = at(first + day*24*time.Hour)
		f.each(func() { f.Beat(f.now) })
		all := manyEntries(benchTenants, false)
		for i := range all {
			all[i].Amount = benchPerSecond * 86400 / benchTenants
		}
		f.Seal(f.now, billing.MonthAt(f.now.Wall), all)
		f.serve(foldAfter + time.Second)
		f.replaceAll(isKilled)
	}
	return f.Ledger
}

func BenchmarkSizeWithDailyReplacement(b *testing.B) {
	for name, isKilled := range map[string]bool{"stopped": false, "killed": true} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				before := liveHeap()
				l := twoMonths(isKilled)
				b.ReportMetric((liveHeap()-before)/1e6, "MB-memory")
				b.ReportMetric(float64(len(l.Snapshot(at(0))))/1e6, "MB-snapshot")
				b.ReportMetric(float64(len(l.books)), "books")
			}
		})
	}
}

// Each node exchanges with one random peer a second, and gossip adds an exchange every other second.
func BenchmarkTrafficOfANode(b *testing.B) {
	const seconds = 60
	for b.Loop() {
		r := rand.New(rand.NewPCG(1, 2))
		nodes := benchMesh(b)
		disk := newLedger(99, 600_000)
		fetch(b, at(0), disk, nodes[0])
		var received, written int
		for second := range time.Duration(seconds) {
			now := at(foldAfter + second*time.Second)
			for i, l := range nodes {
				l.Age()
				l.Seal(now, january, oneSecondOfANode(r))
				l.Beat(now)
				if second%5 == 0 {
					l.Fold(now)
				}
				for range 1 + (i+int(second))%2 {
					peer := nodes[(i+1+r.IntN(benchNodes-1))%benchNodes]
					received += len(l.Digest()) + len(peer.Digest()) + fetch(b, now, l, peer) + fetch(b, now, peer, l)
				}
			}
			written += fetch(b, now, disk, nodes[0])
		}
		b.ReportMetric(float64(received)/benchNodes/seconds/1e3, "kB/s-received")
		b.ReportMetric(float64(written)/seconds/1e3, "kB/s-journal")
	}
}

// benchMesh returns replicas that have a book with all tenants.
func benchMesh(b *testing.B) []*Ledger {
	b.Helper()
	first := newLedger(ProcessID(hashOf(1)>>1), 600_000)
	first.Seal(at(0), january, manyEntries(benchTenants, false))
	first.Fold(at(foldAfter))
	first.Beat(at(foldAfter))
	nodes := []*Ledger{first}
	for i := uint64(2); i <= benchNodes; i++ {
		nodes = append(nodes, newLedger(ProcessID(hashOf(i)>>1), 600_000))
		fetch(b, at(foldAfter), nodes[i-1], first)
	}
	return nodes
}
