package telemetry

import (
	"math"
	"time"
)

// History compares the current traffic of a route with its baseline.
type History struct {
	Age                 time.Duration // length of the baseline
	Rate, UsualRate     float64       // requests/s: now, and in the baseline
	Errors, UsualErrors float64       // share of failed requests, 0..1

	// Busy is how long the baseline had requests. Older slots count less, so it is at most
	// 5 minutes, and 54 s after the first minute of steady traffic.
	Busy time.Duration
}

// History returns the history of all routes with requests now or in their baseline.
func (t *Traffic) History() map[string]History {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[string]History{}
	for route, s := range t.all {
		if h := s.baseline.history(); h.Rate > 0 || h.UsualRate > 0.01 {
			all[route] = h
		}
	}
	return all
}

// baseline has the average of a slot over some minutes, and the last slots, which are
// compared with it.
type baseline struct {
	last             [recentSlots][2]float64 // requests and errors, newest first
	requests, errors float64                 // averages of older slots
	// weight is the weight of the averages. It grows from 0 to 1.
	weight float64
	busy   float64 // average of older slots: 1 = had requests, 0 = had none
	slots  int
}

const (
	recentSlots  = 2               // slots that count as the current traffic
	baselineTime = 5 * time.Minute // time constant of the baseline
)

// decay returns the remaining weight of an average after a number of slots.
func decay(slots int) float64 {
	return math.Exp(-float64(slots) * SlotLength.Seconds() / baselineTime.Seconds())
}

// idleBaseline returns a baseline of slots without requests.
func idleBaseline(slots int) baseline {
	return baseline{slots: slots, weight: 1 - decay(max(0, slots-recentSlots))}
}

func (p *baseline) add(requests, errors uint32) {
	oldest := p.last[recentSlots-1]
	copy(p.last[1:], p.last[:recentSlots-1])
	p.last[0] = [2]float64{float64(requests), float64(errors)}
	p.slots++
	if p.slots <= recentSlots {
		return
	}
	keep := decay(1)
	p.requests = keep*p.requests + (1-keep)*oldest[0]
	p.errors = keep*p.errors + (1-keep)*oldest[1]
	p.weight = keep*p.weight + 1 - keep
	p.busy *= keep
	if oldest[0] > 0 {
		p.busy += 1 - keep
	}
}

func (p *baseline) history() History {
	var h History
	var requests, errors float64
	for _, slot := range p.last {
		requests += slot[0]
		errors += slot[1]
	}
	h.Rate = requests / (recentSlots * SlotLength.Seconds())
	if requests > 0 {
		h.Errors = errors / requests
	}
	if p.weight > 0 {
		h.UsualRate = p.requests / p.weight / SlotLength.Seconds()
		h.Age = time.Duration(p.slots-recentSlots) * SlotLength
	}
	h.Busy = time.Duration(p.busy * float64(baselineTime))
	if p.requests > 0 {
		h.UsualErrors = p.errors / p.requests
	}
	return h
}
