package status

import (
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
)

// MarkTrouble sets the field Trouble of an upstream and of its endpoints. The doctor, the status command and the status
// page all rely on that field.
func MarkTrouble(u *api.Upstream) {
	hasOutage := false
	for i := range u.Endpoints {
		e := &u.Endpoints[i]
		e.Trouble = endpointTrouble(e)
		if isInService(*e) && isFailing(u.Regions, e.Region) {
			e.Trouble = api.TroubleFailing
		}
		hasOutage = hasOutage || e.Trouble == api.TroubleOutOfService
	}
	switch {
	case hasOutage && !slices.ContainsFunc(u.Endpoints, isInService):
		u.Trouble = api.TroubleOutOfService
	case u.Refused > 0:
		u.Trouble = api.TroubleRejecting
	case slices.ContainsFunc(u.Regions, func(r api.RegionShare) bool { return r.Failing }):
		u.Trouble = api.TroubleFailingRegion
	case hasOutage:
		u.Trouble = api.TroubleImpaired
	default:
		u.Trouble = api.TroubleNone
	}
}

// HangingUpstreams returns the upstreams of the routes whose requests hang at this node.
func (rep *Reporter) HangingUpstreams() (names []string) {
	table := rep.Routes.Table()
	for route := range rep.Observability.Traffic.Hanging(rep.Self.Now()) {
		if rule := table.CompiledRoute(route); rule != nil {
			for _, target := range rule.Targets {
				names = append(names, target.Upstream.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func endpointTrouble(e *api.Endpoint) string {
	switch {
	case e.Healthy, e.State == dataplane.Asleep, e.State == dataplane.Starting, e.State == stateStandby:
		return ""
	case e.Weight == 0:
		return api.TroubleWhileDrained
	}
	return api.TroubleOutOfService
}

// isFailing reports whether a region fails its requests. After a failover its endpoints get too few requests to show
// that themselves.
func isFailing(regions []api.RegionShare, region string) bool {
	return slices.ContainsFunc(regions, func(r api.RegionShare) bool { return r.Failing && r.Region == region })
}

func isInService(e api.Endpoint) bool { return e.Healthy && e.Weight > 0 }
