package startup

import (
	"context"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// goal is something that a starting node fetches from its peers.
type goal interface {
	// plan is called before each fetch. It returns the timeout of that fetch, where zero means none, or reports that
	// no fetch is needed any more. waited is the time since the first call.
	plan(waited time.Duration) (timeout time.Duration, isReached bool)

	// review is called after each fetch, with the results for the route table. It reports whether the goal is reached.
	// If not, it returns when the next fetch is due.
	review(ctx context.Context, routes []gossip.FetchResult, waited time.Duration) (isReached bool)
}

// fetchFunc asks all peers once, and returns the results for the route table. The timeout keeps a peer that hangs from
// delaying the answers of other peers. Zero means no timeout.
type fetchFunc func(ctx context.Context, timeout time.Duration) []gossip.FetchResult

// fetchUntil is the retry loop of the start-up. It fetches until the goal is reached or ctx ends.
func fetchUntil(ctx context.Context, fetch fetchFunc, g goal) {
	began := time.Now()
	for ctx.Err() == nil {
		timeout, isReached := g.plan(time.Since(began))
		if isReached {
			return
		}
		routes := fetch(ctx, timeout)
		if ctx.Err() != nil || g.review(ctx, routes, time.Since(began)) {
			return
		}
	}
}
