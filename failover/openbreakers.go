package failover

import "time"

// OpenBreakers decides which open breakers a node of a large mesh reports. Two reports rule out an endpoint for the whole
// region: see Decide. If an endpoint fails, all nodes notice at the same time, and each report goes to all nodes. So each
// waits for a short random time, and reports only what fewer than two others do.
type OpenBreakers struct {
	All bool // this node reports all, as in a small mesh

	seen map[breakerKey]openBreaker
}

type breakerKey struct{ upstream, url, address string }

type openBreaker struct {
	due      time.Time
	reported bool
}

const (
	// reportSpread is the spread per node of the region. About 30 nodes report before they hear of the other reports.
	reportSpread    = 10 * time.Millisecond
	maxReportSpread = 2 * time.Second
)

// Filter returns the verdicts that have to be reported now. random returns a duration below most.
func (o *OpenBreakers) Filter(
	now time.Time,
	v *View,
	verdicts []Verdict,
	random func(most time.Duration) time.Duration,
) (reported []Verdict) {
	next := map[breakerKey]openBreaker{}
	spread := time.Duration(len(v.nodesOf(v.self.Region).ids)) * reportSpread
	for _, verdict := range verdicts {
		if !verdict.Open || verdict.Check != CheckUnknown { // results of health checks come from three nodes at most
			reported = append(reported, verdict)
			continue
		}
		key := breakerKey{verdict.Upstream, verdict.URL, verdict.Address}
		breaker, known := o.seen[key]
		if !known {
			breaker.due = now.Add(random(min(spread, maxReportSpread)))
		}
		if !breaker.reported {
			isDue := !now.Before(breaker.due)
			breaker.reported = o.All || (isDue && v.othersWithOpen(key) < 2)
		}
		next[key] = breaker
		if breaker.reported {
			reported = append(reported, verdict)
		}
	}
	o.seen = next
	return reported
}

// othersWithOpen returns how many other nodes of this region report an open breaker.
func (v *View) othersWithOpen(key breakerKey) (nodes int) {
	peers := v.nodesOf(v.self.Region).peers
	for i := range peers {
		if p := &peers[i]; p.ID != v.self.ID && p.Verdicts.on(key.upstream, key.url, key.address).Open {
			nodes++
		}
	}
	return nodes
}
