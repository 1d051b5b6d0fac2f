package ondemand

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/routetable"
)

// mesh has nodes that share an upstream. Those in dead don't answer, and others don't know yet.
type mesh struct {
	table  *routetable.Table
	silent bool // dead nodes don't even refuse connections

	mu     sync.Mutex
	nodes  map[string]*Starter
	dead   map[string]bool
	wanted bool
	runs   bool
	usedAt time.Time
	calls  []string // NODE URL
	takes  time.Duration
	fail   error
	cause  string
}

func newMesh(t *testing.T, size int) *mesh {
	t.Helper()
	spec := &routetable.Spec{Upstreams: []routetable.Upstream{{
		Name: "u", Endpoints: []routetable.Endpoint{{URL: "http://a"}},
		OnDemand: &routetable.OnDemand{Start: "http://s/up", Stop: "http://s/down", Idle: routetable.Duration(time.Minute)},
	}}}
	table, err := routetable.Compile(spec)
	if err != nil {
		t.Fatal(err)
	}
	m := &mesh{table: table, nodes: map[string]*Starter{}, dead: map[string]bool{}, usedAt: time.Now()}
	for i := range size {
		name := fmt.Sprintf("n%d", i)
		m.nodes[name] = NewStarter(Config{
			Self: name, Nodes: m.all, Call: m.call, CallAll: m.callAll, Table: func() *routetable.Table { return m.table },
			OnTrial:   func() *routetable.Table { return nil },
			Upstreams: m, Called: func(string, string, error) {}, Log: zerolog.Nop(),
			Post: func(_ context.Context, url string) error { return m.post(name, url) },
		})
	}
	return m
}

func (m *mesh) all() (all []feature.Node) {
	for name := range m.nodes {
		all = append(all, feature.Node{Name: name, Alive: true})
	}
	return all
}

func (m *mesh) isDead(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.dead[name]
}

func (m *mesh) call(ctx context.Context, node, service string, request []byte) ([]byte, error) {
	switch {
	case m.isDead(node) && m.silent:
		<-ctx.Done()
		return nil, ctx.Err()
	case m.isDead(node):
		return nil, errors.New("connection refused")
	case service == StartService:
		return m.nodes[node].ServeStart(request)
	}
	return m.nodes[node].ServeUse(request)
}

func (m *mesh) callAll(ctx context.Context, service string, request []byte) map[string][]byte {
	answers := map[string][]byte{}
	for name := range m.nodes {
		if data, err := m.call(ctx, name, service, request); err == nil {
			answers[name] = data
		}
	}
	return answers
}

func (m *mesh) post(node, url string) error {
	m.mu.Lock()
	m.calls = append(m.calls, node+" "+path.Base(url))
	m.runs = path.Base(url) == "up"
	m.mu.Unlock()
	time.Sleep(m.takes)
	return m.fail
}

const lookInterval = 100 * time.Millisecond

func (m *mesh) AwaitWanted(context.Context) []string {
	time.Sleep(lookInterval)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.wanted {
		return []string{"u"}
	}
	return nil
}

func (m *mesh) SetCause(_, cause string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cause = cause
}

func (m *mesh) Rest(_ string, idle time.Duration) (time.Duration, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	used := time.Since(m.usedAt)
	return used, used >= idle
}

func (m *mesh) Hold(string)    {}
func (m *mesh) Release(string) {}

func (m *mesh) Runs(context.Context, string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runs
}

func (m *mesh) set(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
}

// run lets all nodes run, but those that are dead from the beginning, while do does something.
func (m *mesh) run(t *testing.T, do func()) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for name, node := range m.nodes {
		if !m.isDead(name) {
			all.Go(func() { node.Run(ctx) })
		}
	}
	do()
	stop()
	all.Wait()
}

func TestOneNodeStartsAnUpstream(t *testing.T) {
	for _, size := range []int{1, 3, 65} {
		for _, firstIsDead := range []bool{false, true} {
			if size == 1 && firstIsDead {
				continue
			}
			synctest.Test(t, func(t *testing.T) {
				m := newMesh(t, size)
				m.takes = 2 * time.Second
				first := order(m.nodes["n0"].aliveNodes(), "u")
				want := first[0] + " up"
				if firstIsDead {
					m.dead[first[0]] = true
					want = first[1] + " up"
				}
				m.run(t, func() {
					m.set(func() { m.wanted = true })
					time.Sleep(500 * time.Millisecond)
					m.set(func() {
						if len(m.calls) != 1 || m.calls[0] != want {
							t.Errorf("%d nodes: after 0.5 s there were %v, want %s", size, m.calls, want)
						}
					})
					time.Sleep(5 * time.Second)
				})
				if len(m.calls) != 1 {
					t.Errorf("%d nodes: called %v", size, m.calls)
				}
			})
		}
	}
}

// unused is the data plane of a node at which no requests wait.
type unused struct{ Upstreams }

func (unused) AwaitWanted(ctx context.Context) []string {
	<-ctx.Done()
	return nil
}

func TestOneNodeCallsWhenSeveralAreSilent(t *testing.T) {
	for silent, want := range map[int]time.Duration{2: 5 * time.Second, 4: 9 * time.Second, 64: 9 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t, 65)
			m.takes, m.silent = 20*time.Second, true
			nodes := order(m.nodes["n0"].aliveNodes(), "u")
			for _, name := range nodes[:silent] {
				m.dead[name] = true
			}
			m.run(t, func() {
				m.set(func() { m.wanted = true })
				time.Sleep(want)
				m.set(func() {
					if len(m.calls) != 1 || m.calls[0] != nodes[silent]+" up" {
						t.Errorf("%d are silent: called %v", silent, m.calls)
					}
				})
			})
		})
	}
}

func TestTheNextNodeTakesOverWhenOneDiesDuringItsCall(t *testing.T) {
	for _, silent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t, 3)
			m.takes, m.silent = 20*time.Second, silent
			nodes := order(m.nodes["n0"].aliveNodes(), "u")
			m.nodes[nodes[1]].cfg.Upstreams = unused{m} // so it has to be asked, which takes longest
			m.run(t, func() {
				m.set(func() { m.wanted = true })
				time.Sleep(lookInterval + time.Millisecond)
				m.set(func() { m.dead[nodes[0]] = true })
				time.Sleep(4 * time.Second)
				m.set(func() {
					if len(m.calls) != 2 || m.calls[1] != nodes[1]+" up" {
						t.Errorf("silent %v: called %v", silent, m.calls)
					}
					m.wanted = false
				})
			})
		})
	}
}

func TestAFailedStartIsTriedAgainAndSaysWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, 3)
		m.fail = errors.New("status 500")
		m.run(t, func() {
			m.set(func() { m.wanted = true })
			time.Sleep(20 * time.Second)
		})
		if n := len(m.calls); n < 4 || n > 6 || m.cause != "status 500" {
			t.Errorf("%d calls, because of %q", n, m.cause)
		}
	})
}

func TestAnIdleUpstreamIsStoppedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, 7)
		stops := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(after)
			m.set(func() {
				if len(m.calls) != want {
					t.Errorf("called %v, want %d", m.calls, want)
				}
			})
		}
		m.run(t, func() {
			time.Sleep(30 * time.Second)
			m.set(func() { m.usedAt = time.Now() })
			stops(55*time.Second, 0)
			stops(10*time.Second, 1)
			stops(10*time.Minute, 1)
			m.set(func() { m.runs = true }) // by other means, and no request follows
			stops(55*time.Second, 1)
			stops(20*time.Second, 2)
		})
	})
}

func TestNothingIsStoppedWhileANodeMayBeCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, 3)
		last := order(m.nodes["n0"].aliveNodes(), "u")[2]
		m.dead[last] = true
		m.run(t, func() { time.Sleep(5 * time.Minute) })
		if len(m.calls) > 0 {
			t.Errorf("called %v", m.calls)
		}
	})
}
