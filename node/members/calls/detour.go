package calls

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// detourAfter is how long a direct call may stay unanswered before other nodes are asked to make it.
const detourAfter = time.Second

// WithDetour returns a Call that gets around a broken link. If a direct call fails or is slow, one live node of each
// region also makes the call. The first answer counts, so the service must be idempotent and the request small. A node
// that lacks the service has answered too.
//
// others returns the nodes except the caller. random returns a number below n.
func WithDetour(call Call, others func() []Node, random func(n int) int) Call {
	return func(ctx context.Context, node, service string, request []byte) ([]byte, error) {
		var callers sync.WaitGroup
		defer callers.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		isFinal := func(err error) bool { return err == nil || errors.Is(err, gossip.ErrNoService) }

		var direct Result
		ended := make(chan struct{})
		callers.Go(func() {
			defer close(ended)
			direct.Data, direct.Err = call(ctx, node, service, request)
			if isFinal(direct.Err) {
				cancel()
			}
		})
		select {
		case <-ended:
		case <-time.After(detourAfter):
		}
		if ctx.Err() != nil {
			<-ended
			return direct.Data, direct.Err
		}

		relays := relaysFor(node, others(), random)
		answers := make(chan Result, len(relays))
		for _, relay := range relays {
			callers.Go(func() {
				results, err := throughRelay(ctx, relay, []string{node}, time.Now, service, request, call)
				if err == nil && isFinal(results[0].Err) {
					answers <- results[0]
					cancel()
				}
			})
		}
		callers.Wait()
		if len(answers) > 0 {
			answer := <-answers
			return answer.Data, answer.Err
		}
		return direct.Data, direct.Err
	}
}

// relaysFor picks one live node of each region, other than the target.
func relaysFor(target string, nodes []Node, random func(n int) int) (relays []string) {
	byRegion := map[string][]string{}
	for _, n := range nodes {
		if n.Alive && n.Name != target {
			byRegion[n.Region] = append(byRegion[n.Region], n.Name)
		}
	}
	for _, names := range byRegion {
		relays = append(relays, names[random(len(names))])
	}
	return relays
}
