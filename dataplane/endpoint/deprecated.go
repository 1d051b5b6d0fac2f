package endpoint

import (
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// IsQuiet returns false.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) IsQuiet(time.Time) bool { return false }

// IsAwake returns true.
//
// Deprecated: the gateway no longer guesses whether an endpoint is frozen.
func (*Endpoint) IsAwake(*routetable.HealthCheck, func(now time.Time)) bool { return true }

// Probe calls StartProbe and ignores its argument.
//
// Deprecated: use StartProbe.
func (e *Endpoint) Probe(*routetable.HealthCheck) { e.StartProbe() }
