package spill

import "time"

const (
	// LongestWait is how long a moved request may wait for room, in all regions together. It leaves time for a refusal
	// to reach the client within a second.
	LongestWait = 800 * time.Millisecond

	// shortestPause bounds the work for a waiting request to about twenty tries.
	shortestPause = 10 * time.Millisecond
)

// NextTry returns the pause before a request that has waited for the given time asks for room again. It is not positive
// if the request has to be refused.
//
// A request asks less often the longer it has waited. Free room therefore goes mostly to the newest requests, whose
// clients are the most likely to wait, and the requests that free it need not wake any other.
func (c Claim) NextTry(waited time.Duration) time.Duration {
	return min(max(shortestPause, waited/4), c.Wait()-waited)
}

// BeginWait adds a request to those that wait for room in the region, unless most are waiting already. If it reports
// true, the caller must call EndWait. Only a gate that has refused the request may be asked.
func (g *Gate) BeginWait(most int) bool {
	if g.region.waiting.Add(1) > int64(most) {
		g.EndWait()
		return false
	}
	return true
}

// EndWait removes a waiting request.
func (g *Gate) EndWait() { g.region.waiting.Add(-1) }
