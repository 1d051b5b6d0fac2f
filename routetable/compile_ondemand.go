package routetable

import (
	"cmp"
	"time"
)

// OnDemandRule is a compiled OnDemand.
type OnDemandRule struct {
	Start, Stop string
	Idle, Wait  time.Duration
}

func compileOnDemand(d *OnDemand) *OnDemandRule {
	if d == nil {
		return nil
	}
	return &OnDemandRule{
		Start: d.Start,
		Stop:  d.Stop,
		Idle:  time.Duration(cmp.Or(d.Idle, Duration(10*time.Minute))),
		Wait:  time.Duration(valueOr(d.Wait, Duration(30*time.Second))),
	}
}
