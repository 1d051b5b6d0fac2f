package spill_test

import (
	"fmt"
	"testing"
)

// A pause stops the service, the nodes or both. The zero value stops nothing.
type pause struct {
	from, length             float64
	stopsService, stopsNodes bool
}

func (p pause) end() float64 { return p.from + p.length }

// overlap returns how much of the pause lies between two times.
func (p pause) overlap(from, to float64) float64 { return max(0, min(to, p.end())-max(from, p.from)) }

// afterWork calls do after the service has been running for d.
func (m *model) afterWork(d float64, do func()) {
	if p := m.pause; p.stopsService && m.now+d > p.from {
		d += p.overlap(m.now, p.end())
	}
	m.after(d, do)
}

// atNode calls do as soon as the nodes run. What has piled up during their pause happens in any order.
func (m *model) atNode(do func()) {
	if p := m.pause; p.stopsNodes && p.from <= m.now && m.now < p.end() {
		m.after(p.end()-m.now+0.001+0.01*m.random.Float64(), do)
		return
	}
	do()
}

func (m *model) afterAtNode(d float64, do func()) { m.after(d, func() { m.atNode(do) }) }

// excused returns for how long the nodes know that they were paused since a time. They miss a short pause.
func (m *model) excused(since float64) float64 {
	if !m.pause.stopsNodes || m.pause.length < 0.5 {
		return 0
	}
	return m.pause.overlap(since, m.now)
}

func TestAPauseCausesRefusalsOnlyForAFewSeconds(t *testing.T) {
	t.Parallel()
	for _, s := range []scenario{
		{name: "quiet", own: 15, moved: 15, draw: skewed(0.3, 0.3)},
		{name: "slow", own: 25, moved: 25, draw: skewed(1.5, 0.1)},
		{name: "busy", own: 100, moved: 100, receivers: 3, draw: skewed(0.03, 0.3)},
		{name: "standby", moved: 30, draw: skewed(0.3, 0.3)},
	} {
		for _, length := range []float64{0.3, 0.8, 2} {
			for _, p := range []pause{{stopsService: true}, {stopsNodes: true}, {stopsService: true, stopsNodes: true}} {
				p.from, p.length = 15, length
				s.pause, s.skip = p, p.end()+3
				s.patience, s.history, s.length = 30, 15, 40
				t.Run(fmt.Sprintf("%s, %+v", s.name, p), func(t *testing.T) {
					if f := play(s, 1); f.refused > 0 {
						t.Errorf("%.1f %% of the later moved requests are refused", 100*f.refused)
					}
				})
			}
		}
	}
}
