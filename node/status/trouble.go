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

func endpointTrouble(e *api.Endpoint) string {
	switch {
	case e.Healthy, e.State == dataplane.Asleep, e.State == dataplane.Starting, e.State == stateStandby:
		return ""
	case e.Weight == 0:
		return api.TroubleWhileDrained
	}
	return api.TroubleOutOfService
}

func isInService(e api.Endpoint) bool { return e.Healthy && e.Weight > 0 }
