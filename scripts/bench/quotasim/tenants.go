package main

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"sort"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// tenantLimiter is a quotaLimiter whose requests come from 10,000 tenants, with a Zipf
// distribution.
type tenantLimiter struct {
	quotaLimiter
	perTenant  []quota.Cost
	cumulative []float64 // popularity of the tenants up to each
	rng        *rand.Rand
}

func (m *tenantLimiter) start(s *sim) {
	m.quotaLimiter.start(s)
	const count = 10_000
	m.rng = rand.New(rand.NewPCG(s.seed, 0x21f))
	sum := 0.0
	var secret quota.Secret
	for i := range count {
		sum += 1 / float64(i+1)
		m.cumulative = append(m.cumulative, sum)
		key := secret.Key(m.asks[0].Limit, binary.BigEndian.AppendUint32(nil, uint32(i)))
		m.perTenant = append(m.perTenant, quota.Cost{Limit: m.asks[0].Limit, Key: key})
	}
}

func (m *tenantLimiter) take(i int) bool {
	n := len(m.cumulative)
	which := sort.SearchFloat64s(m.cumulative, m.rng.Float64()*m.cumulative[n-1])
	m.asks[0] = m.perTenant[min(which, n-1)]
	return m.quotaLimiter.take(i)
}

// tenantsTraffic is how many bytes per second a node sends for 10,000 tenants.
func tenantsTraffic(seed uint64) float64 {
	r := run(scenario{
		name:     "tenants",
		nodes:    50,
		limit:    limit{100, 100},
		duration: 6 * time.Second,
		demand:   equal(20_000),
		seed:     seed,
		budget:   math.MaxInt32,
	}, &tenantLimiter{})
	return r.bytes
}
