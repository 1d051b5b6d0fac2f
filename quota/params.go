package quota

import (
	"time"

	"github.com/meshgw/meshgw/quota/peers"
)

// These timers also determine what package peers knows of a node, so they are defined and explained there.
const (
	leaseTTL       = peers.LeaseTTL
	renewAfter     = peers.RenewAfter
	settleTime     = peers.SettleTime
	minWait        = peers.MinWait
	maxWait        = peers.MaxWait
	partitionDoubt = peers.PartitionDoubt
)

// The main constants of the algorithm. They were chosen by simulation: scripts/bench/quotasim
// shows what they achieve.
const (
	leaseGrace    = 50 * time.Millisecond  // the home waits this much longer, so that a lease ends first at its node
	minReportGap  = 20 * time.Millisecond  // between two urgent reports of a key
	slowReportGap = 500 * time.Millisecond // between two reports of a key whose lease is more than it needs
	demandTau     = 200 * time.Millisecond // time constant of the average of demand
	// rareUseAfter is the time without a second request after which a key needs no lease, if its bucket is nearly full.
	rareUseAfter = 20 * time.Millisecond
	keepForRetry = 10 * time.Second // see awaitsRetry
	idlePeriods  = 3                // periods without a request after which a lease is given back

	headroom      = 0.5   // a lease's rate is demand * (1 + headroom)
	lightUseShare = 0.125 // below this used share of the limit, wideHeadroom applies instead
	wideHeadroom  = 3.0   // saves reports while the limit is nearly idle
	// unleasedShare is the part of the rate that is not leased while demand exceeds the limit. It is left for nodes
	// that become active.
	unleasedShare = 0.05
	// initialBurst is the part of the burst that all nodes together may admit before the home answers.
	initialBurst     = 1.0
	minInitialTokens = 8.0 // a node with fewer initial tokens reports at the first request
	// negligibleShare is the fraction of a node's part of the rate below which use is not reported.
	negligibleShare = 0.01
	// slowRefill is a number of seconds. A burst that takes longer to refill is not split before the home answers, and
	// at most one token is admitted.
	slowRefill     = 10.0
	maxDenySeconds = 5.0 // a denial lasts at most five periods plus this: unused tokens may return earlier
	// While demand exceeds the limit, a lease usually takes at most poolShares fair shares of the pool.
	poolShares = 2.0
	// maxPoolPart is the largest part of the pool that such a lease takes.
	maxPoolPart = 0.75
	debtSeconds = 2.0 // maximum debt: this many seconds of rate, plus two bursts and what is admitted ahead

	// All nodes together may admit this part of a limit without knowing that it is unused. For a rate limit, it is a
	// part of the burst and of what refills in guessSeconds.
	guessedPart  = 0.1
	guessSeconds = 10.0

	// A key counts as used up if less than this part of its burst is unused in the whole mesh.
	nearlyEmpty = 0.1
	// If this part of the burst is left, a node admits requests before the home answers.
	plentyLeft = 0.3
	// For a lenient monthly quota, it is also enough that plentyAllowances of each node are left.
	plentyAllowances = 3
	// In a mesh of several regions, a node admits up to mostAhead such requests, and up to aheadBurstPart of the burst.
	mostAhead      = 10.0
	aheadBurstPart = 0.8
	// The record of a long quota is sent early after this part of the burst has been used.
	recordedPart = 0.1
	// standingPart is the part of a concurrency limit that all nodes together may use without asking the home.
	standingPart = 0.2

	// maxKeyWaiters bounds the requests that wait for one key.
	maxKeyWaiters = 64
	// maxLikelyWaiters replaces maxKeyWaiters if the pool probably has enough tokens for the requests.
	maxLikelyWaiters = 1024
	// maxWaiters bounds the requests of all keys that wait for a home. As many again may wait in queues.
	maxWaiters = 4096

	// transitTime is how long a node waits for a message that is probably on its way. It leaves a waiting request the
	// other half of maxWait.
	transitTime = maxWait / 2

	// maxSilence is how long a silent node's rate is held back. It can take 25 s until half of a mesh is seen as
	// failed.
	maxSilence       = 30 * time.Second
	forgetHolder     = 60 * time.Second // a home deletes a node this long after its last report, if it has no lease
	forgetIdleKey    = 30 * time.Second // a node deletes a key that is not used for this long, and up to 10 s more
	forgetIdleHome   = 5 * time.Second  // a home deletes a key this long after the last report, if its pool is full
	forgetUnreported = 60 * time.Second // a node deletes an idle key this late if the home never confirmed its use

	introductionTime = 50 * time.Millisecond // a node that joins hears of the other nodes within about this time
	// A node that joins has fetched the records of the other nodes within fetchTime, even in a large mesh.
	fetchTime = 5 * time.Minute

	handoverRetry     = 300 * time.Millisecond // a handover is sent three times: at once, and after each of these times
	handoverLastRetry = 1200 * time.Millisecond
	moveTime          = 2 * handoverLastRetry // the count of a key can be on its way for so long
	maxHandovers      = 1 << 14               // sent per change of the membership
	maxHandoverIDs    = 1 << 17               // remembered, to recognize repeated handovers

	coalesceFor = 2 * time.Millisecond // urgent messages wait this long, to share a datagram
)

// MaxCallRate is how many calls a second a node sends to the home for one key, if the calls cost 1 and
// the limit allows more than that. Leases serve a busier key, because one token more or less then
// matters little, and a message for each call would cost much.
const MaxCallRate = 100.0

// DefaultReclaimAfter is the default of Config.ReclaimAfter.
const DefaultReclaimAfter = time.Minute

// DefaultMaxKeys is the default of Config.MaxKeys.
const DefaultMaxKeys = 200_000

// DefaultEgressBudget is the default of Config.EgressBudget. An occasional client costs a report and an answer for each
// request and limit, or about 100 bytes, so the budget covers about 80,000 such decisions a second. It does not grow
// with the number of processors, because one goroutine handles all messages.
const DefaultEgressBudget = 8 << 20

// minCallGap is the shortest time after which a call without an answer is sent again.
const minCallGap = 100 * time.Millisecond

// Config has the settings of an Engine. Only Self and Incarnation are required; zero
// means the default for the others.
type Config struct {
	Self        NodeID
	Incarnation uint32 // must grow with every start of the same node

	SyncEvery    time.Duration // between two reports of a busy key; default 100 ms, at most 1 s
	MaxKeys      int           // keys tracked as a node, and keys tracked as a home; default DefaultMaxKeys each
	EgressBudget int           // bytes per second sent, IP and UDP headers included; default DefaultEgressBudget
	// Shards is the number of shards of the key table, rounded up to a power of two. The default is 256.
	Shards int

	// ReclaimAfter is how long a failed node keeps its share of each limit and its slots, on a side with at least half
	// of the nodes. A smaller side waits for ten minutes, or for ReclaimAfter if that is longer.
	ReclaimAfter time.Duration
}

// withDefaults returns c with defaults for what is zero.
func (c Config) withDefaults() Config {
	if c.SyncEvery <= 0 {
		c.SyncEvery = 100 * time.Millisecond
	}
	c.SyncEvery = min(c.SyncEvery, time.Second)
	if c.MaxKeys <= 0 {
		c.MaxKeys = DefaultMaxKeys
	}
	if c.EgressBudget <= 0 {
		c.EgressBudget = DefaultEgressBudget
	}
	if c.Shards <= 0 {
		c.Shards = 256
	}
	if c.ReclaimAfter <= 0 {
		c.ReclaimAfter = DefaultReclaimAfter
	}
	return c
}
