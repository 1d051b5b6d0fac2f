package routetrends

import (
	"time"

	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// outageRecords counts the failed requests of the current outages, by route.
type outageRecords map[string]*outageCounts

type outageCounts struct {
	since time.Time

	// Requests that have reached an endpoint show the cause. An open circuit breaker only follows from them.
	attempted, unattempted commonest
	regions                commonest
}

func newOutageRecords(now time.Time, routes []trend.Route) outageRecords {
	all := outageRecords{}
	for i := range routes {
		if age := routes[i].Outage.Age; age > 0 {
			all[routes[i].Name] = &outageCounts{since: now.Add(-age)}
		}
	}
	return all
}

// add counts a failed request. A request from another gateway is left to that gateway, as in the trends.
func (o outageRecords) add(r *telemetry.Record) {
	counts := o[string(r.Route)]
	if counts == nil || len(r.FromNode) > 0 || r.End().Before(counts.since) {
		return
	}
	if len(r.Attempts) == 0 {
		counts.unattempted.add(errorOf(r))
		return
	}
	counts.attempted.add(errorOf(r))
	counts.regions.add(r.Attempts[len(r.Attempts)-1].Region)
}

// describe fills in the status and the region of each route's outage.
func (o outageRecords) describe(routes []trend.Route) {
	for i := range routes {
		counts := o[routes[i].Name]
		if counts == nil {
			continue
		}
		outage := &routes[i].Outage
		outage.Region = counts.regions.value
		outage.Status = counts.attempted.value
		if len(counts.attempted.counts) == 0 {
			outage.Status = counts.unattempted.value
		}
	}
}

// commonest finds the value that was added most often.
type commonest struct {
	value  string
	counts map[string]int
}

func (c *commonest) add(value string) {
	if c.counts == nil {
		c.counts = map[string]int{}
	}
	c.counts[value]++
	if c.counts[value] > c.counts[c.value] {
		c.value = value
	}
}
