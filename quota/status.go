package quota

import (
	"iter"
	"time"
)

// KeyStatus is the state of a key at a node that uses it.
type KeyStatus struct {
	Key   Key
	Limit *Limit
	// Home is the node that granted the last lease. It is zero if there was no lease.
	Home     NodeID
	Leased   bool    // if false, the node admits only what it may without a lease
	Rate     float64 // leased, tokens/s or slots
	Demand   float64 // requested here, tokens/s
	Measured float64 // requests/s here in the last ten seconds, admitted or not
	Admitted int64   // tokens since the key came into use; for a concurrency limit, requests in flight
	Waiting  int     // requests
	Used     float64 // tokens that are missing from the burst; only for a Local limit or a monthly quota
	Mode     string  // normal, waiting, partitioned or isolated
}

// Keys yields all keys in use at this node. The loop must not call the engine.
func (e *Engine) Keys(now time.Duration) iter.Seq[KeyStatus] {
	now -= e.epoch
	return func(yield func(KeyStatus) bool) {
		members := e.membership.Load()
		for i := range e.table.shards {
			for _, en := range e.table.shards[i].entries() {
				if !yield(en.status(now, members)) {
					return
				}
			}
		}
	}
}

// Status returns the state of a key, if it is in use at this node.
func (e *Engine) Status(now time.Duration, k Key) (s KeyStatus, isInUse bool) {
	en := e.table.find(k)
	if en == nil {
		return KeyStatus{}, false
	}
	return en.status(now-e.epoch, e.membership.Load()), true
}

func (e *entry) status(now time.Duration, members *membership) KeyStatus {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fill(now, members)
	s := KeyStatus{
		Key:      e.key,
		Limit:    e.limit,
		Leased:   e.isLeased,
		Rate:     float64(e.rate),
		Demand:   float64(e.demand.rate),
		Measured: e.requests.rate(now),
		Admitted: e.admitted,
		Waiting:  len(e.waiters()),
		Mode:     "normal",
	}
	if e.homeNode != nil {
		s.Home = NodeID(e.homeNode.ID)
	}
	if c := e.calls(); c != nil {
		recent := c.demand
		recent.estimate(now)
		s.Admitted += c.admitted
		s.Demand += float64(recent.rate)
	}
	if e.slots != nil {
		s.Admitted = e.slots.used
	} else if e.limit.Local {
		s.Used = max(0, e.limit.Burst-e.bucket.tokens-float64(e.credit))
		if c := e.calls(); c != nil {
			s.Used += c.overdraft.at(now)
		}
	} else if e.knowsUse() {
		s.Used = float64(e.knownUse)
	}
	switch {
	case e.limit.Local:
	case members.FractionInForce(now) < 0.5 || e.homeUnreachable(now):
		s.Mode = "isolated"
	case members.FractionInForce(now) < 1:
		s.Mode = "partitioned"
	case s.Waiting > 0:
		s.Mode = "waiting"
	}
	return s
}

// HomeStatus is the state of a key at its home.
type HomeStatus struct {
	Key     Key
	Limit   *Limit
	Pool    float64      // tokens not leased; negative = debt
	Charged int64        // tokens, since this node became the home
	Used    float64      // tokens of a rate limit that are missing from the burst, including leases and the overdraft
	Users   []UserStatus // the nodes that use the key
}

// UserStatus is a node that uses a key, as the key's home knows it.
type UserStatus struct {
	Node   NodeID
	Demand float64       // tokens/s, or slots wanted
	Rate   float64       // leased, tokens/s or slots
	Age    time.Duration // since its latest report
	Silent bool          // its lease expired without being released
}

// Homes yields all keys whose home this node is.
func (e *Engine) Homes(now time.Duration) iter.Seq[HomeStatus] {
	now -= e.epoch
	return func(yield func(HomeStatus) bool) {
		for _, k := range e.homeKeys() {
			if s, ok := e.homeStatus(now, k); ok && !yield(s) {
				return
			}
		}
	}
}

func (e *Engine) homeKeys() []Key {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	keys := make([]Key, 0, len(e.homes.byKey))
	steps := 0
	for k := range e.homes.byKey {
		e.letOthersIn(&steps)
		keys = append(keys, k)
	}
	return keys
}

func (e *Engine) homeStatus(now time.Duration, k Key) (s HomeStatus, isHome bool) {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	either, isHome := e.homes.byKey[k]
	if !isHome {
		return HomeStatus{}, false
	}
	pool := either.base()
	s = HomeStatus{Key: k, Limit: pool.limit}
	if tokens, ok := either.(*tokenPool); ok {
		s.Pool = tokens.bucket.tokens
		s.Charged = tokens.charged
		s.Used = tokens.used(now)
	}
	if pool.limit.Monthly {
		s.Used = e.homes.used(now, k, pool.limit)
	}
	for i := range pool.holders {
		holder := &pool.holders[i]
		s.Users = append(s.Users, UserStatus{
			Node:   NodeID(holder.node),
			Demand: float64(holder.demand),
			Rate:   holder.rate,
			Age:    max(0, now-holder.reportedAt), // the report may have arrived during the loop
			Silent: holder.silent,
		})
	}
	return s, true
}

// used returns how many tokens are missing from the pool. It does not change the pool.
func (pool *tokenPool) used(now time.Duration) float64 {
	b := pool.bucket
	b.fill(now, pool.limit.Rate-pool.leasedRate, pool.capacity())
	return pool.capacity() - b.tokens + pool.overdrawn(now) + pool.surplus(now)
}

// Used returns how many tokens of a key's burst are used. Its cost does not depend on the number of keys. The key's home
// knows the exact amount, and other nodes go by the records of a long quota or by the ledger. For a Local limit, it is
// this node's use.
func (e *Engine) Used(now time.Duration, wallTime time.Time, l *Limit, k Key) float64 {
	now -= e.epoch
	if l.Local {
		if en := e.table.find(k); en != nil {
			return en.status(now, e.membership.Load()).Used
		}
		return 0
	}
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	e.homes.wallClock = wallClock{now, wallTime}
	return e.homes.used(now, k, l)
}

func (hs *homes) used(now time.Duration, k Key, l *Limit) float64 {
	if pool := hs.tokenPoolAt(now, k); pool != nil && hs.hasCount(k, pool) {
		return max(0, pool.used(now)-pool.leasedTokens(now, true), hs.counted(k, l))
	}
	return hs.knownUse(now, k, l)
}

// Stats counts events since the engine was created.
type Stats struct {
	Malformed    uint64 // datagrams, and messages in them, that were dropped as invalid
	Strangers    uint64 // datagrams from nodes that are not members
	Stale        uint64 // datagrams from an earlier incarnation of a member
	Ahead        uint64 // datagrams from a later incarnation than the membership has
	UnknownLimit uint64 // reports on limits that are not configured here
	Homes        int    // keys whose home this node is, now
	Keys         int    // keys in use at this node, now

	TrafficShortage Shortage // Config.EgressBudget has delayed messages, or has kept a call from its home
	KeyShortage     Shortage // a new key has replaced an idle key, or has got no count of its own

	Beyond map[string]float64 // by limit: tokens admitted beyond rate and burst, for keys whose home this node is
	Ages   Ages               // time between two reports of a node, for keys whose home this node is
}

// Stats returns the current counts.
func (e *Engine) Stats() Stats {
	e.loopMu.Lock()
	defer e.loopMu.Unlock()
	s := e.stats
	s.TrafficShortage = e.outbox.shortages.status(e.epoch)
	s.KeyShortage = e.table.shortages.status(e.epoch)
	s.UnknownLimit = e.homes.unknownLimits
	s.Homes = len(e.homes.byKey)
	s.Ages = e.homes.audit.ages
	s.Beyond = map[string]float64{}
	for id, l := range e.homes.limits {
		if l.Slots == 0 && !l.Local {
			s.Beyond[l.Name] += e.homes.audit.overshoot[id] // a trial may have another limit of this name
		}
	}
	for i := range e.table.shards {
		sh := &e.table.shards[i]
		sh.mu.Lock()
		s.Keys += sh.keys.count
		sh.mu.Unlock()
	}
	return s
}
