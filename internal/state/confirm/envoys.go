package confirm

import (
	"context"
	"time"

	"github.com/meshgw/meshgw/api"
)

// EnvoyTimeout limits the wait for Envoys of a change that takes no timeout. An Envoy usually needs a second, and a few
// seconds for thousands of hosts.
const EnvoyTimeout = 10 * time.Second

// Envoys waits until every known Envoy has acknowledged the state that the nodes have now, or until ctx ends. It returns
// the late Envoys. Only changes that Envoys apply may wait for them: routes, bans, drains and maintenance mode. A nil
// Envoys knows no Envoy.
type Envoys func(ctx context.Context) (late []string)

// AwaitBriefly waits for at most EnvoyTimeout.
func (await Envoys) AwaitBriefly(ctx context.Context) (late []string) {
	if await == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, EnvoyTimeout)
	defer cancel()
	return await(ctx)
}

// After runs a wait for nodes. If that wait is for all nodes and succeeds, After spends the rest of its time waiting
// for the Envoys.
func (await Envoys) After(
	ctx context.Context, o api.WaitOptions, awaitNodes func(context.Context) (isDone bool),
) (late []string) {
	ctx, cancel := WithTimeout(ctx, o)
	defer cancel()
	isForAll := o.Wait == "all" || o.Wait == ""
	if !awaitNodes(ctx) || !isForAll || await == nil {
		return nil
	}
	return await(ctx)
}
