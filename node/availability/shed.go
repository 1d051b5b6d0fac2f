package availability

import (
	"math"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/node/members/roster"
)

// overload decides from CPU usage and incoming requests which share of them to reject.
type overload struct {
	shedding failover.Shedding
	at       time.Time
	arrived  [failover.Priorities]uint64
	mix      failover.Mix // incoming requests/s
}

// observe takes the CPU usage since the last call and the number of requests so far by
// priority. It returns the share of each priority to reject from now on.
func (o *overload) observe(now time.Time, cpu, threshold float64, arrived [failover.Priorities]uint64) failover.Mix {
	if passed := now.Sub(o.at).Seconds(); !o.at.IsZero() && passed > 0 {
		weight := 1 - math.Exp(-passed/smoothing.Seconds())
		for p := range o.mix {
			o.mix[p] += weight * (float64(arrived[p]-o.arrived[p])/passed - o.mix[p])
		}
		o.shedding = o.shedding.Observe(now, cpu, threshold)
	}
	o.at = now
	o.arrived = arrived
	return o.shedding.Refuse(o.mix)
}

// shed applies the decision to the data plane and reports it to the mesh.
func (a *Manager) shed(o *overload, reject failover.Mix) {
	a.plane.SetShedding(reject)
	if o.shedding.Active() {
		if a.report.switchPhase(roster.Serving, roster.Shedding) {
			a.self.Log.Warn().Float64("cpu", o.shedding.CPU).Msg("shedding began")
		}
	} else if a.report.switchPhase(roster.Shedding, roster.Serving) {
		a.self.Log.Info().Float64("cpu", o.shedding.CPU).Msg("shedding ended")
	}
}
