package exchange

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
	"github.com/meshgw/meshgw/quota"
)

// NoteLimitWait records that the request has waited since began for the home node of l, with the given outcome.
func (d *Decision) NoteLimitWait(l *live.Limit, began time.Time, outcome quota.Verdict) {
	now := time.Now()
	wait := limitwaits.Wait{Ended: now, Took: now.Sub(began), Allowed: outcome == quota.Allow}
	d.LimitWait += wait.Took
	l.Counts.Waits.Add(wait, l.Counts.Allowed.Load())
}
