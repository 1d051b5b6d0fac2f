package failover

// Health returns the share of healthy candidates by weight, in [0,1], and the same with
// failed health checks ignored. A candidate that must be probed first is not healthy.
// Of several priority levels, the healthiest counts.
func (b *Balancer) Health() (health, unchecked float64) {
	for i := range b.candidates {
		c := &b.candidates[i]
		gate := c.endpoint.gate.Load() & gateUnusable
		if gate == 0 {
			health += c.weight / b.weights
		}
		if gate&^gateChecks == 0 {
			unchecked += c.weight / b.weights
		}
	}
	if b.nextPriority != nil {
		h, u := b.nextPriority.Health()
		health, unchecked = max(health, h), max(unchecked, u)
	}
	return min(1, health), min(1, unchecked)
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
