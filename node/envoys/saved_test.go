package envoys

import (
	"testing"
	"time"
)

func TestEnvoysStayKnownAfterARestart(t *testing.T) {
	m := newMesh(t)
	s, report := m.connect(0, "first")
	m.acknowledge(0, s)
	report(endpoint)
	file := m.nodes[0].save(m.now)
	restart := func(after time.Duration, file []byte) bool {
		m.now = m.now.Add(after)
		m.nodes[0] = newRegistry(m.now)
		return m.nodes[0].restore(m.now, file)
	}

	restart(time.Minute, file)
	m.expectLate(m.now, "is no longer reported")
	if late, _ := m.survey().endpointUse(); len(late) != 1 {
		t.Errorf("a drain waits for %q, want one Envoy", late)
	}

	changed := m.now
	s, report = m.connect(1, "second")
	m.acknowledge(1, s)
	report()
	restart(2*time.Minute, file) // Envoy has changed to another replica while the node was down
	m.expectLate(changed, "")

	if restart(0, file[:len(file)/2]) || restart(knownFor, file) {
		t.Error("a damaged or expired file gives an Envoy")
	}
}

func TestStreamsAreSavedWhenTheyOpenOrEnd(t *testing.T) {
	m := newMesh(t)
	expect := func(when string, want bool) {
		t.Helper()
		if got := m.nodes[0].save(m.now) != nil; got != want {
			t.Errorf("%s, saving is %v, want %v", when, got, want)
		}
	}
	expect("without Envoys", false)
	s, report := m.connect(0, "first")
	report()
	expect("after the first report", true)
	report()
	expect("after the same report", false)
	m.now = m.now.Add(saveEvery)
	expect("later", true)
	s.Ended, s.Closed = true, true
	report()
	expect("after the end", true)
}
