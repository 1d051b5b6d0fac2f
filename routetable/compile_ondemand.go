package routetable

import (
	"cmp"
	"time"
)

// CompiledOnDemand is a compiled OnDemand.
type CompiledOnDemand struct {
	Start, Stop string
	Idle, Wait  time.Duration
}

func compileOnDemand(d *OnDemand) *CompiledOnDemand {
	if d == nil {
		return nil
	}
	return &CompiledOnDemand{
		Start: d.Start,
		Stop:  d.Stop,
		Idle:  time.Duration(cmp.Or(d.Idle, Duration(10*time.Minute))),
		Wait:  time.Duration(valueOr(d.Wait, Duration(30*time.Second))),
	}
}
