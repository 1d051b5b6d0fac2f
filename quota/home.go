package quota

import (
	"maps"
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// homes is the part of an Engine that acts as home. It has the pools of all keys whose
// home this node is, and answers the reports on them. Engine.loopMu guards it.
type homes struct {
	self    *peers.Peer
	peers   *peers.Set  // the Engine's
	members *membership // the Engine's, at present
	maxKeys int
	// shortages records when there was no room for a key.
	shortages *shortages
	limits    map[limitID]*Limit
	byKey     map[Key]keyPool
	// most is the highest number of keys since byKey was last rebuilt.
	most       int
	records    records
	unrecorded map[Key]struct{} // keys of long quotas that were charged since their last record
	// dueRecords are the keys in unrecorded whose records are sent early.
	dueRecords    map[Key]struct{}
	resets        map[Key]Record
	wallClock     wallClock
	ledger        Ledger                // set before the engine is used, so requests read it without the lock
	chargedAt     map[Key]time.Duration // when each monthly pool was created or last charged
	audit         *audit
	unknownLimits uint64 // reports on limits that are not configured here
	hadLocalMonth bool   // a monthly quota was Local, so its usage is kept even if the limit has been removed

	received recentHandovers
	// handoverSeq is the sequence number of the last handover that was sent for a rate limit.
	handoverSeq int64

	// poolSearch and recordSearch size the scans of evictIdle and pruneRecords.
	poolSearch, recordSearch search
}

// search decides how many keys to check for what can be deleted. While it finds nothing, it checks fewer and fewer:
// the usage of a day stays until the next one, and an idle mesh should not look at it all the time.
type search struct{ slowdown uint }

const maxSlowdown = 7 // a 128th

func (s *search) size(most int) int { return 1 + most>>s.slowdown }

func (s *search) ended(found bool) {
	s.slowdown = min(s.slowdown+1, maxSlowdown)
	if found {
		s.slowdown = 0
	}
}

func newHomes(set *peers.Set, maxKeys int, keyShortages *shortages) homes {
	return homes{
		self:       set.Self,
		peers:      set,
		maxKeys:    maxKeys,
		limits:     make(map[limitID]*Limit),
		byKey:      make(map[Key]keyPool),
		records:    make(records),
		unrecorded: make(map[Key]struct{}),
		ledger:     noLedger{},
		chargedAt:  make(map[Key]time.Duration),
		audit:      newAudit(),
		dueRecords: make(map[Key]struct{}),
		resets:     make(map[Key]Record),
		shortages:  keyShortages,
	}
}

// configure replaces the limits. If any has changed, the caller then calls adapt for each pool.
func (hs *homes) configure(limits []*Limit) (changed bool) {
	next := make(map[limitID]*Limit, len(limits))
	for _, l := range limits {
		next[l.id()] = l
		hs.hadLocalMonth = hs.hadLocalMonth || (l.Local && l.Monthly)
	}
	changed = !maps.Equal(next, hs.limits)
	hs.limits = next
	hs.audit.keepOnly(next)
	return changed
}

// adapt adapts a pool to the limit that it has now. What was used is kept.
func (hs *homes) adapt(now time.Duration, k Key, pool keyPool) {
	old := pool.base().limit
	switch l := hs.limits[old.id()]; {
	case l == nil || l.Local:
		hs.deletePool(now, k)
	case l != old:
		mesh := hs.meshState(now, k)
		pool.rescale(now, hs.limitOf(k, l), &mesh)
	}
}

// poolOf returns the token pool of a key, and creates it if there is none. It returns nil if there is no
// room. claim is the rate that a former home has leased to the node that asks.
func (hs *homes) poolOf(now time.Duration, key Key, l *Limit, claim float64, mesh *meshState) *tokenPool {
	if l.Monthly {
		l = hs.limitOf(key, l)
		mesh.counted = hs.counted(key, l)
		hs.reviewMonthlyPool(now, key, l, mesh)
	}
	pool := hs.tokenPoolAt(now, key)
	if pool == nil {
		if !hs.makeRoom(now) {
			return nil
		}
		if mesh.changesInOrder {
			claim = 0 // the former home hands over what is missing
		}
		pool = newTokenPool(now, l, claim, mesh)
		pool.charged = hs.chargedBefore(key, l)
		if l.Monthly {
			hs.chargedAt[key] = now
		}
		if !mesh.noRecentFailure && hs.members.hasMovedTo(hs.self, key, now) {
			pool.assumeLostCount()
		}
		if l.durable() {
			hs.restorePool(now, key, pool, mesh)
		}
		hs.byKey[key] = pool
	}
	if !mesh.standIn {
		if mesh.changesInOrder {
			pool.dropAssumedUse(now)
		}
		hs.takeOverTokens(now, key, pool)
	}
	return pool
}

// evictIdle checks up to most keys and deletes those that have a full pool and no users: a new
// pool would be the same. The order of the map varies, so each call checks other keys.
func (hs *homes) evictIdle(now time.Duration, most int) {
	hs.received.expire(now)
	hs.most = max(hs.most, len(hs.byKey))
	if len(hs.byKey) < hs.most/8 { // a Go map never shrinks
		hs.most = 0
		hs.byKey = maps.Collect(maps.All(hs.byKey))
		hs.records = maps.Collect(maps.All(hs.records))
		hs.chargedAt = maps.Collect(maps.All(hs.chargedAt))
	}
	n := hs.poolSearch.size(most)
	before := len(hs.byKey)
	defer func() { hs.poolSearch.ended(len(hs.byKey) < before) }()
	for k, pool := range hs.byKey {
		n--
		if n < 0 {
			return
		}
		if now-pool.base().lastReport > forgetIdleHome {
			mesh := hs.meshState(now, k)
			_, isIdle := pool.evictionCost(now, &mesh)
			tokens, hasTokens := pool.(*tokenPool)
			if isIdle &&
				(!hasTokens || hs.isLikeNew(now, k, tokens) || tokens.hasStoodIn(&mesh) || hs.isSpare(now, k, tokens)) {
				hs.forgetPool(k)
			}
		}
	}
}

// forgetPool deletes the pool of k, without recording its count.
func (hs *homes) forgetPool(k Key) {
	delete(hs.chargedAt, k)
	delete(hs.byKey, k)
}

// isLikeNew reports whether a pool is full, and a new pool would be too. The records of a long quota can still
// contain an overdraft that the pool has forgiven.
func (hs *homes) isLikeNew(now time.Duration, k Key, pool *tokenPool) bool {
	return pool.bucket.tokens >= pool.capacity() &&
		(!pool.limit.durable() || hs.mostUnused(now, k, pool.limit) > pool.limit.Burst-1)
}

// hasStoodIn reports whether an idle pool is left over from a time in which the home did not answer. Such a pool
// refills slowly, and a later handover would be charged to its few tokens.
func (pool *tokenPool) hasStoodIn(mesh *meshState) bool {
	isMeshStable := mesh.liveFraction == 1 && mesh.noRecentChange
	return mesh.standIn && isMeshStable && pool.limit.kind() == rateLimit
}

// makeRoom makes room for one more key. Of a small sample of unused keys it deletes the
// one with the fullest pool. It returns false if all are in use.
func (hs *homes) makeRoom(now time.Duration) bool {
	if len(hs.byKey) < hs.maxKeys {
		return true
	}
	hs.shortages.note(now)
	victim, found := cheapest(maps.Keys(hs.byKey), func(k Key) (float64, bool) {
		mesh := hs.meshState(now, k)
		return hs.byKey[k].evictionCost(now, &mesh)
	})
	if found {
		hs.deletePool(now, victim)
	}
	return found
}

// meshState is what a home needs to know of the mesh when it processes a report.
type meshState struct {
	liveFraction    float64 // part of the known nodes that can be reached; a higher one applies later
	fractionRising  bool    // a higher liveFraction is known but does not apply yet
	known           int     // nodes that count as members
	noRecentFailure bool
	noRecentChange  bool
	maybePartition  bool // nodes failed recently and more may follow: a crash and a partition begin alike
	standIn         bool // this node is not the home, but answers because some node cannot reach the home
	period          time.Duration
	peers           *peers.Set
	audit           *audit
	counted         float64 // the ledger's count of a monthly key; poolOf sets it
	knownUse        float64 // a more recent count of that key, if this node reports on it: see takeKnownUse
	live            []*peers.Peer
	draining        []*peers.Peer
	reachable       int  // see peers.View.Reachable
	unanswering     int  // see peers.Set.Unanswering
	changesInOrder  bool // see peers.View.ChangesInOrder
	meetsNodes      bool // this node has just joined, and heard of another node a moment ago
	spansRegions    bool
}

// meshState returns what the home of k needs to know of the mesh.
func (hs *homes) meshState(now time.Duration, k Key) meshState {
	members := hs.members
	return meshState{
		liveFraction:    members.FractionInForce(now),
		fractionRising:  members.FractionRising(now),
		known:           members.Known,
		noRecentFailure: members.NoRecentFailure(now),
		noRecentChange:  members.NoRecentChange(now),
		maybePartition:  members.MaybePartition(now),
		standIn:         members.homeOf(k) != hs.self,
		period:          members.period,
		peers:           hs.peers,
		audit:           hs.audit,
		live:            members.Live,
		reachable:       members.Reachable,
		changesInOrder:  members.ChangesInOrder(now),
		draining:        members.Draining,
		unanswering:     hs.peers.Unanswering(),
		meetsNodes:      members.WasAlone && now-members.LastChangeAt < introductionTime,
		spansRegions:    members.spansRegions,
	}
}
