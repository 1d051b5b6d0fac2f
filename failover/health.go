package failover

import "slices"

// Health returns the share of healthy candidates by weight, in [0,1], and the same with
// health checks ignored. A candidate that must be probed first is not healthy, but one that
// only pauses because it is busy is. Candidates that have not passed their first health check
// are left out of health, so that adding endpoints sends no requests to other regions.
// Of several priority levels, the healthiest counts.
func (b *Balancer) Health() (health, unchecked float64) {
	established := 0.0
	for i := range b.candidates {
		c := &b.candidates[i]
		gate := c.endpoint.gate.Load()
		if gate&gatePaused != 0 {
			gate &^= gateBreaker
		}
		if gate&gateNew == 0 {
			established += c.weight
		}
		if gate&gateUnusable == 0 {
			health += c.weight
		}
		if gate&gateUnusable&^(gateChecks|gateNew) == 0 {
			unchecked += c.weight
		}
	}
	health = health / max(1, established)
	unchecked = unchecked / max(1, b.weights)
	if b.nextPriority != nil {
		h, u := b.nextPriority.Health()
		health = max(health, h)
		unchecked = max(unchecked, u)
	}
	return min(1, health), min(1, unchecked)
}

// HasServed reports whether any candidate has ever answered a request or passed a health check.
func (b *Balancer) HasServed() bool {
	for i := range b.candidates {
		if b.candidates[i].endpoint.hasServed() {
			return true
		}
	}
	return b.nextPriority != nil && b.nextPriority.HasServed()
}

// HasLostEndpoint reports whether a candidate that has served is out of service.
func (b *Balancer) HasLostEndpoint() bool {
	for i := range b.candidates {
		if e := b.candidates[i].endpoint; !e.Usable() && e.hasServed() {
			return true
		}
	}
	return b.nextPriority != nil && b.nextPriority.HasLostEndpoint()
}

func (e *Endpoint) hasServed() bool {
	return !e.NeverAnswered() || (e.settings.Load().Checked && !e.IsNew())
}

// AnyUsable reports whether a candidate that is not in tried may get requests.
func (b *Balancer) AnyUsable(tried []*Endpoint) bool {
	for i := range b.candidates {
		if e := b.candidates[i].endpoint; e.Usable() && !slices.Contains(tried, e) {
			return true
		}
	}
	return b.nextPriority != nil && b.nextPriority.AnyUsable(tried)
}

// AwaitsCheck reports whether a candidate has not been checked yet, and no candidate of the same or an earlier priority
// level is usable.
func (b *Balancer) AwaitsCheck() bool {
	hasUnchecked := slices.ContainsFunc(b.candidates, func(c candidate) bool { return c.endpoint.OnlyUnchecked() })
	if slices.ContainsFunc(b.candidates, func(c candidate) bool { return c.endpoint.Usable() }) {
		return false
	}
	return hasUnchecked || (b.nextPriority != nil && b.nextPriority.AwaitsCheck())
}

// HealthOf is like Balancer.Health for endpoints of another region, given their weights
// and what the nodes there have decided.
func HealthOf(weights []int, decisions []Decision) (health, unchecked float64) {
	total := 0.0
	for i, w := range weights {
		total += float64(w)
		if !decisions[i].Out() {
			health += float64(w)
		}
		if !decisions[i].Peers {
			unchecked += float64(w)
		}
	}
	if total == 0 {
		return 0, 0
	}
	return health / total, unchecked / total
}
