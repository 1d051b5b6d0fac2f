package limits

import (
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// ClientKey returns where the requests of a client are counted for a limit of the table: the limit for the client's
// tenant or plan, and the key in that limit. tenant and values are as in exchange.LimitSubjectOf.
func (l *Limiter) ClientKey(
	limit *routetable.CompiledLimit, tenant *routetable.CompiledTenant, values map[string]string,
) (*routetable.CompiledLimit, quota.Key, error) {
	own := limit.For(tenant)
	subject, err := exchange.LimitSubjectOf(own.Key, tenant, values)
	if err != nil {
		return own, 0, err
	}
	if own.Per != routetable.Month {
		return own, l.Key(RateOf(own), subject), nil
	}
	cycle := live.CycleOf(tenant, own.Key)
	return own, cycle.Key(l.Secret(), RateOf(own), subject, cycle.PeriodAt(l.state.now())), nil
}

// RateOf returns the rate of a limit as the Limiter needs it to compute, read and reset the limit's keys.
func RateOf(limit *routetable.CompiledLimit) *quota.Limit {
	rate := &quota.Limit{
		Name:     limit.Name,
		Burst:    float64(limit.Burst),
		Local:    limit.PerNode,
		Regional: limit.PerRegion,
		Monthly:  limit.Per == routetable.Month,
		IsEmpty:  limit.ZeroQuota,
	}
	if limit.N > 0 && !rate.Monthly {
		rate.Rate = float64(limit.N) / limit.Per.Seconds()
	}
	return rate
}
