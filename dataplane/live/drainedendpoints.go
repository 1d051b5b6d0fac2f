package live

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// EndpointDrains are the drains of endpoints at one moment. A value is immutable and comparable, so a change of the
// drains gives another value.
type EndpointDrains interface {
	// Apply returns an endpoint of an upstream as its drains leave it.
	Apply(upstream string, a routetable.Address) routetable.Address
}

// currentDrains returns nil if no endpoint is drained.
func (a *AddressBook) currentDrains() EndpointDrains {
	if a.EndpointDrains == nil {
		return nil
	}
	return a.EndpointDrains()
}

// withDrains returns the endpoints of a service after drains, which may be nil. Everything else in the data plane knows
// a drain only as the weight 0.
func withDrains(service *routetable.CompiledUpstream, drains EndpointDrains) []routetable.Address {
	if drains == nil {
		return service.Endpoints
	}
	all := slices.Clone(service.Endpoints)
	for i := range all {
		all[i] = drains.Apply(service.Name, all[i])
	}
	return all
}
