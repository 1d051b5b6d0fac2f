//go:build linux

package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// reference is whom ratios are to: nginx, or else the first.
func (b *bench) reference() string {
	if slices.Contains(names(b.peers), "nginx") {
		return "nginx"
	}
	return b.peers[0].name
}

// subjects launches all peers beside one upstream.
func (b *bench) subjects(all []*peer, features bool) ([]*process, error) {
	var subjects []*process
	for i, p := range all {
		run, err := b.launch(p, i, features, 1)
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, run)
	}
	return subjects, nil
}

// inTurn does f to every subject in every round, each round beginning with the next.
func (b *bench) inTurn(subjects []*process, f func(i int) error) error {
	for round := range b.rounds {
		for k := range subjects {
			if err := f((k + round) % len(subjects)); err != nil {
				return err
			}
		}
	}
	return nil
}

// atOnce does f to all subjects at the same time, in every round.
func (b *bench) atOnce(subjects []*process, f func(i int) error) error {
	for range b.rounds {
		var round errgroup.Group
		for i := range subjects {
			round.Go(func() error { return f(i) })
		}
		if err := round.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// plain and features measure what a core can do, as a mere proxy and as a gateway.
func (b *bench) plain() error    { return b.loadAll(b.peers, false, b.ways(), b.reference()) }
func (b *bench) features() error { return b.loadAll(b.peers, true, b.ways(), b.reference()) }

// http2 measures what a core can do for clients that speak HTTP/2.
func (b *bench) http2() error {
	ways := []way{{body: "1k", conns: 10, streams: 64}, {body: "1k", conns: 10, streams: 6}}
	return b.loadAll(b.peers, false, ways, b.reference())
}

// way is how a peer is loaded.
type way struct {
	body    string
	conns   int
	streams int // the concurrent HTTP/2 streams of each connection; zero means HTTP/1.1
	tls     bool
	once    bool   // a connection for each request
	calls   string // the kind of gRPC calls, "unary" or "streaming"; if empty, clients send GET requests for body
}

func (w way) String() string {
	if w.calls != "" {
		over := "h2c"
		if w.tls {
			over = "TLS"
		}
		return fmt.Sprintf(
			"messages in %s gRPC calls over %s, %d connections of %d calls",
			w.calls,
			over,
			w.conns,
			w.streams,
		)
	}
	if w.streams > 0 {
		return fmt.Sprintf("HTTP/2 in clear, %s, %d connections of %d streams", w.body, w.conns, w.streams)
	}
	text := fmt.Sprintf("%s, %d connections", w.body, w.conns)
	if w.tls {
		text = "TLS, " + text
	}
	if w.once {
		text += ", each for one request"
	}
	return text
}

// small is the way of which most is asked.
func small() []way { return []way{{body: "1k", conns: 64}} }

func (b *bench) ways() []way {
	return append(small(), way{body: "1k", conns: 512}, way{body: "64k", conns: 64})
}

// loadAll loads the peers to their limit, in each of the ways.
func (b *bench) loadAll(peers []*peer, features bool, ways []way, ref string) error {
	subjects, err := b.subjects(peers, features)
	if err != nil {
		return err
	}
	return b.loadSubjects(subjects, peers, features, ways, ref)
}

// loadSubjects is loadAll for peers that run, each as the subject of its index.
func (b *bench) loadSubjects(subjects []*process, peers []*peer, features bool, ways []way, ref string) error {
	for _, way := range ways {
		got, err := b.loadRounds(subjects, peers, way)
		if err != nil {
			return err
		}
		b.throughputTable(got, peers, features, way, ref)
	}
	return nil
}

// loadRounds loads the subjects in turn, each as the peer of its index.
func (b *bench) loadRounds(subjects []*process, peers []*peer, way way) (samples, error) {
	for i := range subjects { // connections to the upstream are open, memory is in place
		if _, err := b.load(subjects[i], way, peers[i].script, 1); err != nil {
			return nil, err
		}
	}
	got := samples{}
	rounds := b.inTurn
	if b.together {
		rounds = b.atOnce
	}
	var mu sync.Mutex // guards got
	return got, rounds(subjects, func(i int) error {
		before := subjects[i].cpu()
		core := watchCore(loadCore)
		done, err := b.load(subjects[i], way, peers[i].script, b.seconds)
		idle, _ := core()
		used := subjects[i].cpu() - before
		name := peers[i].name
		mu.Lock()
		defer mu.Unlock()
		got.add(name, "rate", done.Rate)
		got.add(name, "cpu", float64(used.Microseconds())/max(1, done.Requests))
		got.add(name, "p99", done.P99)
		got.add(name, "bad", done.Bad)
		got.add(name, "idle", idle)
		return err
	})
}

func (b *bench) throughputTable(got samples, peers []*peer, features bool, way way, ref string) {
	kind := "plain"
	if features {
		kind = "features on"
	}
	title := fmt.Sprintf("%s, %v, %d rounds of %d s", kind, way, b.rounds, b.seconds)
	table(title,
		"", "requests/s", "to "+ref, "CPU µs/request", "to "+ref,
		"p99 under full load, ms", "core of the load idle", "failed")
	for _, p := range peers {
		p99 := fmt.Sprintf("%.1f", got.median(p.name, "p99"))
		if way.streams > 0 && way.calls == "" {
			p99 = "not told"
		}
		rowf(
			"%s | %.0f | %s | %.1f | %s | %s | %.0f %% | %.0f",
			p.name,
			got.median(p.name, "rate"),
			got.ratio(p.name, "rate", ref),
			got.median(p.name, "cpu"),
			got.ratio(p.name, "cpu", ref),
			p99,
			got.median(p.name, "idle"),
			got.median(p.name, "bad"),
		)
	}
}

// openLoad is load at a fixed rate on p; act, which may be nil, happens a third into it.
func (b *bench) openLoad(
	p *process,
	rate float64,
	length, warm time.Duration,
	act func() error,
) (found loaded, err error) {
	load := p.plan("1k")
	load.Rate = rate
	load.Conns = 64
	load.Length = length
	load.Warm = warm
	if p.setup != nil && p.setup.CheckedOften {
		load.Patience = checkedPatience
	}
	err = b.client(b.part("open", load), &found, func() error {
		if act == nil {
			return nil
		}
		time.Sleep(length / 3)
		return act()
	})
	return found, err
}

// latency measures what a proxy adds at a fixed rate.
func (b *bench) latency() error { return b.latencyOf(b.peers, 3000) }

func (b *bench) latencyOf(peers []*peer, rate float64) error {
	got, err := b.latencies(peers, rate)
	title := fmt.Sprintf(
		"latency at %.0f requests/s, open loop, features on, 64 connections, %d rounds of %d s",
		rate,
		b.rounds,
		b.seconds,
	)
	table(title,
		"", "p50 ms", "p99 ms", "p99.9 ms", "p50 added ms", "p99 added ms", "of a core", "failed")
	for _, name := range append([]string{"direct"}, names(peers)...) {
		median := func(column string) float64 { return got.median(name, column) }
		rowf(
			"%s | %.2f | %.2f | %.2f | %.2f | %.2f | %.1f %% | %.0f",
			name,
			median("p50"),
			median("p99"),
			median("p999"),
			median("p50")-got.median("direct", "p50"),
			median("p99")-got.median("direct", "p99"),
			median("cpu"),
			median("failed"),
		)
	}
	return err
}

// latencies measures the peers, and the upstream itself as "direct", at a fixed rate.
func (b *bench) latencies(peers []*peer, rate float64) (samples, error) {
	subjects, err := b.subjects(peers, true)
	if err != nil {
		return nil, err
	}
	return b.latencyRounds(subjects, peers, rate, func(string) {})
}

// latencyRounds is latencies for peers that run, each as the subject of its index. It tells next whose turn it is.
func (b *bench) latencyRounds(
	subjects []*process,
	peers []*peer,
	rate float64,
	next func(name string),
) (samples, error) {
	all := append([]*process{b.backends[0]}, subjects...)
	called := append([]string{"direct"}, names(peers)...)
	got := samples{}
	return got, b.inTurn(all, func(i int) error {
		next(called[i])
		length := time.Duration(b.seconds+1) * time.Second
		before := all[i].cpu()
		core := watchCore(loadCore)
		found, err := b.openLoad(all[i], rate, length, time.Second, nil)
		_, stolen := core()
		got.add(called[i], "stolen", stolen)
		got.add(called[i], "cpu", 100*(all[i].cpu()-before).Seconds()/length.Seconds())
		got.add(called[i], "p50", found.P50)
		got.add(called[i], "p99", found.P99)
		got.add(called[i], "p999", found.P999)
		got.add(called[i], "failed", float64(found.Failed))
		return err
	})
}

func names(peers []*peer) (all []string) {
	for _, p := range peers {
		all = append(all, p.name)
	}
	return all
}

// failover kills, then stops, one of three upstreams under load. nginx, HAProxy and meshgw
// balance by least connections, and no peer has an HTTP health check.
func (b *bench) failover() error {
	for _, how := range []struct {
		name string
		does syscall.Signal
	}{{"killed", syscall.SIGKILL}, {"hung (accepts, never answers)", syscall.SIGSTOP}} {
		title := fmt.Sprintf(
			"one of three upstreams %s, %d requests/s, clients give up after 3 s, no HTTP health check",
			how.name,
			failoverRate,
		)
		table(title,
			"", "failed of 20,000", "slowest answer ms", "last failure, s after", "kinds")
		for i, p := range b.peers {
			found, err := b.loseUpstream(i, p, how.does)
			if err != nil {
				return err
			}
			rowf(
				"%s | %d | %.0f | %.1f | %s",
				p.name,
				found.Failed,
				found.Max,
				max(0, found.LastFailure-failoverLength.Seconds()/3),
				kinds(found.Kinds),
			)
		}
	}
	return nil
}

const failoverRate, failoverLength = 2000, 10 * time.Second

// checkedPatience is how long clients wait if there are health checks. Three failed checks take more than 3 s.
const checkedPatience = 10 * time.Second

// loseUpstream loads p while a signal ends or stops one of three upstreams.
func (b *bench) loseUpstream(i int, p *peer, signal syscall.Signal) (loaded, error) {
	defer b.stopAll()
	run, err := b.launch(p, i, false, 3)
	if err != nil {
		return loaded{}, err
	}
	time.Sleep(2 * time.Second) // checks have found all
	return b.openLoad(run, failoverRate, failoverLength, 0, func() error {
		return b.backends[1].Process.Signal(signal)
	})
}

func kinds(counts map[string]int) string {
	var all []string
	for _, k := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, fmt.Sprintf("%d %s", counts[k], k))
	}
	return strings.Join(all, ", ")
}

// reloads makes a peer take a changed configuration under load.
func (b *bench) reloads() error {
	const rate, length = 2000, 9 * time.Second
	title := fmt.Sprintf("reload under %d requests/s, features on", rate)
	table(title, "", "failed", "idle connections closed", "worst before ms", "worst in the 2 s after ms")
	for i, p := range b.peers {
		run, err := b.launch(p, i, true, 1)
		if err != nil {
			return err
		}
		found, err := b.openLoad(run, rate, length, 0, func() error { return p.reload(run.setup, run.Process.Pid) })
		if err != nil {
			return err
		}
		b.stopAll()
		rowf(
			"%s | %d | %d | %.1f | %.1f",
			p.name,
			found.Failed,
			found.IdleClosed,
			slices.Max(found.Worst[10:29]),
			slices.Max(found.Worst[30:50]),
		)
	}
	return nil
}

// scale measures what many routes cost meshgw.
func (b *bench) scale(meshgw *peer) error {
	routes := []*peer{
		meshgw.variant("10 routes", func(s *setup) { s.routes(10) }),
		meshgw.variant("10,000 routes", func(s *setup) { s.routes(10_000) }),
	}
	return b.loadAll(routes, true, small(), routes[0].name)
}

// cores measures what a request costs meshgw with a second core. On a machine with only two, it shares that with the load.
func (b *bench) cores(meshgw *peer) error {
	second := loadCore
	if runtime.NumCPU() > 2 {
		second = "2"
	}
	subjects := []*peer{
		meshgw.variant("one core", nil),
		meshgw.variant("two cores", func(s *setup) { s.Cores = proxyCore + "," + second }),
	}
	return b.loadAll(subjects, true, append(small(), way{body: "1k", conns: 512}), subjects[0].name)
}

// limits measures what it costs meshgw to hold requests to a limit that is never
// hit: against none, one key for all, and 100,000 that come at random.
func (b *bench) limits(meshgw *peer) error {
	script := filepath.Join(b.dir, "keys.lua")
	const lua = "function request() return wrk.format(nil, nil, {Host = wrk.headers.Host, ['x-key'] = math.random(100000)}) end\n"
	if err := os.WriteFile(script, []byte(lua), 0o600); err != nil {
		return err
	}
	subjects := []*peer{
		meshgw.variant("no limit", func(s *setup) { s.Unlimited = true }),
		meshgw.variant("one key", nil),
		meshgw.variant("100,000 keys", func(s *setup) { s.Keys = true }),
	}
	for _, p := range subjects {
		p.script = script
	}
	return b.loadAll(subjects, true, small(), subjects[0].name)
}
