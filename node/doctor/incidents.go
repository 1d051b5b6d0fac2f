package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// These bounds keep a diagnosis small, however much is wrong.
const (
	maxIncidents = 50
	maxParts     = 60
)

// incidents returns an incident for each cause of problems, the worst first. The result is never nil.
func (r Survey) incidents(checks []api.Check, routes []*routeShares) []api.Incident {
	all := []api.Incident{}
	for _, t := range r.troubles(checks, routes) {
		all = append(all, r.incidentOf(t))
	}
	states := []string{api.IncidentHarming, api.IncidentContained, api.IncidentOver}
	slices.SortStableFunc(all, func(a, b api.Incident) int {
		return cmp.Or(
			cmp.Compare(slices.Index(states, a.State), slices.Index(states, b.State)),
			cmp.Compare(b.Amount, a.Amount),
			cmp.Compare(urgency(b.Code), urgency(a.Code)),
		)
	})
	if more := len(all) - maxIncidents; more > 0 {
		next := all[maxIncidents]
		rest := api.Finding{Code: "more", What: fmt.Sprintf("and %d more", more), Nodes: []string{}, Next: next.Next}
		all = append(all[:maxIncidents], api.Incident{Finding: rest, State: next.State, Parts: []api.Finding{}})
	}
	return all
}

// urgency orders the incidents that harm equally many requests, by how much redundancy is lost. Other codes get -1.
func urgency(code string) int {
	return slices.Index([]string{
		"endpoint_unhealthy", endpointsUnhealthy, "node_silent", "node_failed", "region_failing", "upstream_down",
		servicesFailing, "node_isolated", "region_unreachable", "region_lost", api.FindingHarmfulChange,
	}, code)
}

// incidentOf describes a trouble. The Amount of the result is the number of harmed requests per second.
func (r Survey) incidentOf(t *trouble) api.Incident {
	incident := api.Incident{
		State:           t.state(),
		Regions:         t.regions(),
		Upstreams:       t.services(),
		Status:          commonestStatus(t.withOutage()),
		FailedPerSecond: math.Round(100*t.failureRate()) / 100,
	}
	parts := slices.Clone(t.findings)
	switch {
	case t.lostRegion != "" && len(parts) > 1:
		incident.Finding = lostRegionFinding(t, incident)
	case t.kind() != "" && len(t.services()) >= minServices && len(parts) > 1:
		incident.Finding = r.servicesFinding(t, incident)
	default:
		lead := t.lead()
		incident.Finding = parts[lead]
		parts = slices.Delete(parts, lead, lead+1)
		incident.What = r.headline(t, incident)
	}
	if incident.Code != api.FindingHarmfulChange {
		incident.Since = t.began(r.Now)
	}
	if incident.Nodes == nil {
		incident.Nodes = []string{}
	}
	incident.Amount = t.failureRate() + t.slowRate()
	incident.Parts = limitFindings(parts, maxParts)
	return incident
}

// headline returns the text of an incident that is named after one of its findings. The text names all regions of the
// incident, so that the reader does not move the requests to a region with the same trouble.
func (r Survey) headline(t *trouble, incident api.Incident) string {
	what := incident.What
	where := r.inRegions(incident.Regions)
	isOneOfSeveral := incident.Region != "" && incident.Upstream != "" && len(incident.Regions) > 1
	if isOneOfSeveral {
		what = incident.Upstream + " has problems" + where + "; for example, " + what
	}
	switch {
	case incident.FailedPerSecond > 0:
		what += "; " + t.rateText(incident) + where
	case incident.Code == api.FindingRequestsFailing && where != "":
		what += "; they failed" + where
	}
	return what
}

// state judges by the latest requests, because a finding counts failures for five minutes.
func (t *trouble) state() string {
	harms := func(f api.Finding) bool { return f.Harms }
	isUnserved := len(t.unserved) > 0 && len(t.unserved) == len(t.services())
	if isUnserved || t.failureRate() > 0 || t.slowRate() > 0 || slices.ContainsFunc(t.findings, harms) {
		return api.IncidentHarming
	}
	remains := func(f api.Finding) bool {
		return f.Code != api.FindingRequestsFailing && f.Code != api.FindingHarmfulChange && f.Code != "upstream_slow"
	}
	if slices.ContainsFunc(t.findings, remains) {
		return api.IncidentContained
	}
	return api.IncidentOver
}

// failureRate returns the requests per second that fail now, or that a change makes the gateway or a service reject.
func (t *trouble) failureRate() (rate float64) {
	for _, route := range t.failing {
		rate += route.FailureRate()
	}
	for _, route := range t.rejected {
		rate += route.harm.RejectionRate()
	}
	return rate
}

// slowRate returns the requests per second that are slow now.
func (t *trouble) slowRate() (rate float64) {
	for _, route := range t.slow {
		if route.IsStillSlow() {
			rate += float64(route.Minute[trend.Slow]) / 60
		}
	}
	return rate
}

// lead returns the index of the finding that best names the cause. Endpoints that are out of service don't explain
// failed requests while the upstream has other endpoints.
func (t *trouble) lead() int {
	isHarming := t.state() == api.IncidentHarming
	isChange := func(f api.Finding) bool { return f.Code == api.FindingHarmfulChange }
	if i := slices.IndexFunc(t.findings, isChange); i >= 0 {
		return i
	}
	return max(0, slices.IndexFunc(t.findings, func(f api.Finding) bool {
		isOutOfService := f.Code == "endpoint_unhealthy" || f.Code == "upstream_down"
		return !isHarming || !isOutOfService || f.Harms
	}))
}

func (t *trouble) rateText(incident api.Incident) string {
	routes := slices.Concat(t.failing, t.rejected)
	rate := fmt.Sprintf("%.0f", incident.FailedPerSecond)
	if incident.FailedPerSecond < 10 {
		rate = fmt.Sprintf("%.2g", incident.FailedPerSecond)
	}
	return rate + " " + unit(routes[0].TCP) + "s/s fail"
}

// outcome ends the text of an incident with many findings.
func (t *trouble) outcome(incident api.Incident) string {
	switch {
	case incident.FailedPerSecond > 0:
		return "; " + t.rateText(incident)
	case len(t.unserved) > 0:
		return "; requests for " + joinSome(t.unserved) + " fail"
	case incident.State == api.IncidentContained && len(t.services()) > 0:
		return "; their requests are still served"
	}
	return ""
}

func lostRegionFinding(t *trouble, incident api.Incident) api.Finding {
	found := api.Finding{Code: "region_lost", Region: t.lostRegion, Next: showStatus}
	for _, f := range t.findings {
		if isAboutLostNodes(f) {
			found.Nodes = append(found.Nodes, f.Nodes...)
		}
	}
	slices.Sort(found.Nodes)
	found.What = "region " + t.lostRegion + " has no nodes"
	if n := len(found.Nodes); n > 0 {
		found.What = fmt.Sprintf("region %s is lost: %s %s not respond",
			t.lostRegion, joinSome(found.Nodes), verb(n, "does", "do"))
	}
	if n := len(t.services()); n > 0 {
		found.What += fmt.Sprintf(", and %s %s lost endpoints there", prose.Count(n, "service"), verb(n, "has", "have"))
	}
	found.What += t.outcome(incident)
	if incident.FailedPerSecond > 0 {
		found.What += withStatus(incident.Status)
	}
	return found
}

func (r Survey) servicesFinding(t *trouble, incident api.Incident) api.Finding {
	found := api.Finding{Code: t.kind(), Next: showStatus}
	filter := api.RequestFilter{Since: listedFor}
	var predicate string
	switch {
	case found.Code == endpointsUnhealthy:
		predicate = "have unhealthy endpoints"
	case found.Code == servicesSlow:
		predicate = "have become slow"
		filter.SlowerThan = t.slow[0].SlowFrom
	case len(t.failing) > 0 || incident.State == api.IncidentOver:
		predicate = "began to fail together" + withStatus(incident.Status)
		filter.Status = "failed"
	default:
		predicate = "are failing" + withStatus(incident.Status)
	}
	if filter.Status != "" || filter.SlowerThan > 0 {
		found.Next = listRequests(filter)
		found.Requests = filter.Query().Encode()
	}
	services := t.services()
	found.What = fmt.Sprintf("%d services %s%s (%s)%s",
		len(services), predicate, r.inRegions(incident.Regions), joinSome(services), t.outcome(incident))
	if found.Code != endpointsUnhealthy && incident.State != api.IncidentOver {
		found.What += "; look for something that they share, such as a database or a network"
	}
	return found
}

func withStatus(status string) string {
	if status == "" {
		return ""
	}
	return " with " + status
}

// commonestStatus returns the status or error code with which most requests of the routes fail.
func commonestStatus(routes []*routeShares) (commonest string) {
	counts := map[string]uint64{}
	for _, route := range routes {
		// A few failures make no outage, so only their records have a status.
		counts[cmp.Or(route.Outage.Status, commonestFailure(route).Error)] += route.Period[trend.Failed]
	}
	delete(counts, "")
	for _, status := range slices.Sorted(maps.Keys(counts)) {
		if counts[status] > counts[commonest] {
			commonest = status
		}
	}
	return commonest
}
