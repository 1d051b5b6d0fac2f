package envoys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

const endpoint = "http://10.0.0.1:8080"

// mesh has the registries of two nodes, and a clock.
type mesh struct {
	t     *testing.T
	now   time.Time
	nodes [2]*registry
}

func newMesh(t *testing.T) *mesh {
	t.Helper()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	return &mesh{t: t, now: now, nodes: [2]*registry{newRegistry(now), newRegistry(now)}}
}

// connect returns a stream that opens now, and a function that reports it to a node half a second later.
func (m *mesh) connect(node int, name string) (s *api.EnvoyStream, report func(endpoints ...string)) {
	opened := m.now
	s = &api.EnvoyStream{Stream: name, ID: "edge", Address: "192.0.2.1"}
	return s, func(endpoints ...string) {
		m.t.Helper()
		m.now = m.now.Add(time.Second / 2)
		s.OpenMillis = m.now.Sub(opened).Milliseconds()
		if err := m.nodes[node].add(m.now, api.EnvoyReport{Streams: []api.EnvoyStream{*s}, Endpoints: endpoints}); err != nil {
			m.t.Fatal(err)
		}
	}
}

// acknowledge has an Envoy acknowledge the state that a node has a moment from now.
func (m *mesh) acknowledge(node int, s *api.EnvoyStream) {
	m.now = m.now.Add(time.Millisecond)
	s.Mark = m.nodes[node].mark(m.now)
}

func (m *mesh) survey() (s survey) {
	for i, r := range m.nodes {
		s.add(fmt.Sprint("n", i), m.now, r.knowledge(m.now, endpoint+"/"))
	}
	s.envoys = slices.DeleteFunc(withoutReplaced(s.envoys), sighting.hasStopped)
	return s
}

// expectLate checks why an Envoy lacks a change that was made at a moment. An empty reason means that none does.
func (m *mesh) expectLate(moment time.Time, reason string) {
	m.t.Helper()
	late := m.survey().lateFor(moment)
	isExpected := func(entry string) bool { return strings.Contains(entry, reason) && api.NamesEnvoy(entry) }
	if len(late) != min(1, len(reason)) || (reason != "" && !isExpected(late[0])) {
		m.t.Fatalf("got %q, want %q", late, reason)
	}
}

func TestOnlyAStateThatWasReadAfterAChangeCounts(t *testing.T) {
	m := newMesh(t)
	s, report := m.connect(0, "1")
	m.acknowledge(0, s)
	change := m.now
	report()
	m.expectLate(change, "has not answered")
	m.acknowledge(1, s) // as after a restart of the node
	report()
	m.expectLate(change, "has not answered")
	m.acknowledge(0, s)
	report()
	m.expectLate(change, "")
}

func TestAnEnvoyWithoutAReplicaIsStaleUntilItIsForgotten(t *testing.T) {
	m := newMesh(t)
	s, report := m.connect(0, "1")
	m.acknowledge(0, s)
	report()
	if got := m.survey().list().Envoys; len(got) != 1 || got[0].Stale != "" {
		t.Errorf("got %+v", got)
	}
	m.now = m.now.Add(knownFor - time.Second)
	m.expectLate(m.now, "no longer reported")
	if got := m.survey().list().Envoys; len(got) != 1 || got[0].Stale == "" {
		t.Errorf("got %+v", got)
	}
	m.now = m.now.Add(time.Second)
	m.expectLate(m.now, "")
}

func TestAnEnvoyThatChangesItsReplicaAndThenStopsLeavesNoTrace(t *testing.T) {
	m := newMesh(t)
	_, report := m.connect(0, "1")
	report()
	change := m.now
	m.now = m.now.Add(15 * time.Second)
	s, report := m.connect(1, "2")
	m.acknowledge(1, s)
	report()
	m.expectLate(change, "")
	s.Closed = true
	report()
	m.expectLate(m.now, "lost its connection") // it may be about to reconnect
	m.now = m.now.Add(returnsWithin)
	m.expectLate(m.now, "")
}

func TestAnEnvoyDoesNotAnswerForAnotherWithTheSameName(t *testing.T) {
	m := newMesh(t)
	_, reportFirst := m.connect(0, "1")
	reportFirst()
	second, reportSecond := m.connect(1, "2")
	m.now = m.now.Add(2 * time.Second)
	reportFirst()
	change := m.now
	m.now = m.now.Add(time.Minute)
	m.acknowledge(1, second)
	reportSecond()
	m.expectLate(change, "no longer reported by the meshgw-xds of n0")
}

func TestRequestsToAnEndpointGetAMinuteFromTheLastAcknowledgement(t *testing.T) {
	m := newMesh(t)
	s, report := m.connect(0, "1")
	expect := func(wantLate int, wantLeft time.Duration) {
		t.Helper()
		if late, left := m.survey().endpointUse(); len(late) != wantLate || left.Round(time.Second) != wantLeft {
			t.Fatalf("got %q and %v, want %d late Envoys and %v", late, left, wantLate, wantLeft)
		}
	}
	m.acknowledge(0, s)
	report()
	expect(0, 0) // only nodes call it
	report(endpoint)
	for range 10 {
		report()
		expect(1, time.Minute)
	}
	m.acknowledge(0, s)
	report()
	expect(0, time.Minute)
	m.now = m.now.Add(time.Minute)
	m.acknowledge(0, s)
	report()
	expect(0, 0)
}

func TestTheMinuteOfAnEnvoyThatLostItsReplicaBeginsWhenItHasCaughtUp(t *testing.T) {
	m := newMesh(t)
	s, report := m.connect(0, "1")
	m.acknowledge(0, s)
	report(endpoint)
	m.now = m.now.Add(2 * time.Minute)
	s, report = m.connect(1, "2")
	for range 10 {
		report()
	}
	for _, want := range []time.Duration{time.Minute, 30 * time.Second, 0} {
		m.acknowledge(1, s)
		report()
		if late, left := m.survey().endpointUse(); len(late) > 0 || left.Round(time.Second) != want {
			t.Fatalf("got %q and %v, want only a wait of %v", late, left, want)
		}
		m.now = m.now.Add(30*time.Second - time.Second/2)
	}
}

func TestNodesThatStopTogetherHandTheirEnvoysToOneThatStays(t *testing.T) {
	nodes := map[string]*Envoys{}
	call := func(_ context.Context, node, service string, request []byte) ([]byte, error) {
		return nodes[node].Part().Services[service](request)
	}
	for _, name := range []string{"a", "b", "c"} {
		nodes[name] = New(Config{Call: call, Nodes: func() []Node { return []Node{{Name: "c"}} }})
	}
	report := api.EnvoyReport{Streams: []api.EnvoyStream{{Stream: "1", ID: "edge", Address: "192.0.2.1"}}}
	err := errors.Join(
		nodes["b"].registry.add(time.Now(), report),
		nodes["a"].HandOver(t.Context(), "a", []string{"b", "c"}),
		nodes["b"].HandOver(t.Context(), "b", []string{"a", "c"}),
	)
	if got := nodes["c"].List(t.Context()).Envoys; err != nil || len(got) != 1 {
		t.Errorf("got %+v and %v, want the Envoy of b", got, err)
	}
}

func TestReportsAreBounded(t *testing.T) {
	m := newMesh(t)
	for i := range 20 {
		s, report := m.connect(0, fmt.Sprint(i))
		s.Ended = true
		report()
	}
	if got := len(m.nodes[0].streams); got != 1 {
		t.Errorf("an Envoy that reconnects has left %d streams", got)
	}
	var tooMany []api.EnvoyStream
	for i := range maxStreams + 1 {
		tooMany = append(tooMany, api.EnvoyStream{Stream: fmt.Sprint(i), Address: "192.0.2.1"})
	}
	for _, streams := range [][]api.EnvoyStream{
		tooMany,
		{{Address: "192.0.2.1"}},
		{{Stream: "1", Address: "edge"}},
		{{Stream: "1", Address: "192.0.2.1", ID: "\x1b[2J"}},
		{{Stream: "1", Address: "192.0.2.1", OpenMillis: -1}},
	} {
		if err := m.nodes[1].add(m.now, api.EnvoyReport{Streams: streams}); err == nil || len(m.nodes[1].streams) > 0 {
			t.Errorf("%+v is accepted", streams[0])
		}
	}
}

func TestAMeshWithoutEnvoysMakesNoCall(t *testing.T) {
	e := New(Config{Nodes: func() []Node { return nil }}) // a call would panic
	if late := e.Await(t.Context()); late != nil {
		t.Errorf("got %q", late)
	}
}

func TestAnEnvoyOfAStoppedNodeIsLateUntilItReconnects(t *testing.T) {
	m := newMesh(t)
	s, report := m.connect(0, "1")
	m.acknowledge(0, s)
	report(endpoint)
	if err := m.nodes[1].inherit(m.now, m.nodes[0].handOver(m.now, "n0")); err != nil {
		t.Fatal(err)
	}
	m.nodes[0] = newRegistry(m.now)
	m.now = m.now.Add(10 * time.Second)
	change := m.now
	m.expectLate(change, "no longer reported by the meshgw-xds of n0")
	s, report = m.connect(0, "2")
	m.acknowledge(0, s)
	report()
	m.expectLate(change, "")
	if late, left := m.survey().endpointUse(); len(late) > 0 || left <= 0 {
		t.Errorf("got %q and %v, want only a wait for the requests that Envoy has sent", late, left)
	}
}
