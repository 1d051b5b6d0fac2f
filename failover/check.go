package failover

import (
	"cmp"
	"time"

	"github.com/cespare/xxhash/v2"
)

// CheckVerdict is what one node's health checks say of an endpoint.
type CheckVerdict uint8

// The results of health checks.
const (
	CheckUnknown CheckVerdict = iota // not checked, or not often enough yet
	CheckUp
	CheckDown
)

// String returns the verdict as the status shows it.
func (v CheckVerdict) String() string {
	switch v {
	case CheckUp:
		return "up"
	case CheckDown:
		return "down"
	default:
		return "unknown"
	}
}

// CheckConfig is the timing of an endpoint's health checks.
type CheckConfig struct {
	Interval     time.Duration
	FastInterval time.Duration // while results contradict the verdict; zero means a quarter of Interval
	Rise         int           // consecutive successes that make an endpoint healthy
	Fall         int           // consecutive failures that make it unhealthy
}

// Check is the progress of one node's health checks of an endpoint, as a plain value:
// methods return the next state. The zero Check is due immediately.
type Check struct {
	Verdict CheckVerdict
	Since   time.Time // when Verdict last changed
	Failure string    // error of the latest failed check
	Run     int       // consecutive results that contradict Verdict: positive for successes, negative for failures
	Next    time.Time // when the next check is due
}

// checkJitter is the largest part of the interval by which a check comes early.
const checkJitter = 0.1

// Due reports whether a check is due at now.
func (c Check) Due(now time.Time) bool { return !now.Before(c.Next) }

// Observe adds the result of a check; failure is empty for a success. While results
// contradict the verdict, checks come at the fast interval, so that it changes soon.
// jitter, uniform in [0,1), shortens the wait by up to a tenth, so that nodes do not
// check at the same moment.
func (c Check) Observe(now time.Time, failure string, cfg CheckConfig, jitter float64) Check {
	finding := CheckUp
	if failure != "" {
		finding = CheckDown
		c.Failure = failure
	}
	switch finding {
	case c.Verdict:
		c.Run = 0
	case CheckUp:
		c.Run = max(c.Run, 0) + 1
	default:
		c.Run = min(c.Run, 0) - 1
	}
	if c.Run >= cfg.Rise || -c.Run >= cfg.Fall {
		c.Verdict = finding
		c.Since = now
		c.Run = 0
	}
	wait := cfg.Interval
	if c.Run != 0 {
		wait = cmp.Or(cfg.FastInterval, wait/4)
	}
	c.Next = now.Add(wait - time.Duration(checkJitter*jitter*float64(wait)))
	return c
}

// MaxCheckers is the largest number of nodes that check the same endpoint.
const MaxCheckers = 3

// Checkers returns which of the region's live nodes check an endpoint: the first three
// by rendezvous hashing (Thaler, Ravishankar 1998). All nodes get the same result
// without talking to each other, and when a node joins or leaves, only its own checks
// move. The first two always check, the third if ThirdNeeded.
func Checkers(nodes []string, upstream, url string) []string {
	top := firstByHash(nodes, hashesOf(nodes), endpointHash(upstream, url))
	ids := make([]string, len(top))
	for place, i := range top {
		ids[place] = nodes[i]
	}
	return ids
}

func endpointHash(upstream, url string) uint64 {
	return xxhash.Sum64String(upstream)*31 + xxhash.Sum64String(url)
}

func hashesOf(nodes []string) []uint64 {
	hashes := make([]uint64, len(nodes))
	for i, id := range nodes {
		hashes[i] = xxhash.Sum64String(id)
	}
	return hashes
}

// firstByHash returns the indexes of the first three nodes in the order of their random weights for key. hashes are those
// of the nodes.
func firstByHash(nodes []string, hashes []uint64, key uint64) []int {
	top := make([]int, 0, MaxCheckers)
	weights := [MaxCheckers]uint64{}
	for i, hash := range hashes {
		weight := scramble(key ^ hash)
		place := len(top)
		outranks := func(other int) bool {
			return weight > weights[other] || (weight == weights[other] && nodes[i] < nodes[top[other]])
		}
		for place > 0 && outranks(place-1) {
			place--
		}
		if place == MaxCheckers {
			continue
		}
		top = top[:min(len(top)+1, MaxCheckers)]
		copy(top[place+1:], top[place:])
		copy(weights[place+1:], weights[place:])
		top[place] = i
		weights[place] = weight
	}
	return top
}

// ThirdNeeded reports whether the third checker has to check too, because the first two
// disagree or one of them is silent. The third checker also checks an endpoint that is down, so
// that the endpoint stays out of service when one of the first two leaves.
func ThirdNeeded(first, second NodeReport) bool {
	return first.Silent ||
		second.Silent ||
		first.Check != second.Check ||
		first.Check == CheckDown
}
