// Package cache stores the responses of upstreams in memory, and purges them on all nodes. Package httpcache makes
// the decisions of RFC 9111, and this package connects them with requests, memory and the mesh.
//
// A request loses the cookies and parameters that its route ignores (ignore.go), and is then looked up by its key
// (route.go, key.go) in the store (store.go). A hit is answered from an entry (entry.go, loan.go). A miss either waits
// for another request's fetch (flight.go), or is forwarded with a hook (fetch.go) that copies the response while the
// client receives it (fill.go).
//
// Purges are a replicated state (purges.go), which the admin API writes (api.go, warnings.go). Each node removes the
// responses that they select (selection.go, url.go, removal.go). Requests that change a URL invalidate it on other
// nodes as a best effort (invalidate.go). During a canary rollout, trial.go decides which latencies can be compared.
package cache

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
)

// budgetShare limits the cache to one part in so many of the node's memory budget. The node does without
// compression and large buffers once half of the budget is in use.
const budgetShare = 4

// New returns the feature. size is the largest amount of memory for responses, in bytes.
func New(host *feature.Host, size int64) feature.Feature { return newCache(host, size).feature() }

func newCache(host *feature.Host, size int64) *cache {
	c := &cache{host: host, size: size, store: newStore(func(n int64) { host.Proxy.CountMemory(n) })}
	c.purges = newPurges(host.Now, func(all []*purge) {
		c.store.purge(newSelection(all, c.routes.Load().rules))
	})
	c.invalidations = newInvalidations(host, c.store)
	c.metrics = newMetrics(c.store)
	c.routes.Store(&routeSet{})
	return c
}

func (c *cache) feature() feature.Feature {
	return feature.Feature{
		Name:    "cache",
		Build:   c.build,
		Prepare: c.prepare,
		Run:     c.run,
		States:  []saved.Row{c.purges.row()},
		Services: map[string]feature.Service{
			confirmService:    c.purges.confirm,
			invalidateService: c.invalidations.receive,
		},
		Calls:   c.calls(),
		Status:  c.status,
		Metrics: c.metrics.all,
	}
}

// cache is the feature's state on one node.
type cache struct {
	host          *feature.Host
	size          int64
	store         *store
	purges        *purges
	invalidations *invalidations
	metrics       *metrics
	routes        atomic.Pointer[routeSet]
	warnOnce      sync.Once
}

// routeSet describes the routes that have a cache, in the table and on trial. It is immutable.
type routeSet struct {
	revisions map[*routetable.CompiledRoute]revision
	rules     rulesByName
}

// rulesByName has the rules of each route. A route that is on trial can have two rules.
type rulesByName map[string][]*routetable.CompiledRoute

// ignoredQueries returns ignore_query of each rule of a route.
func (rules rulesByName) ignoredQueries(name string) (all []patterns) {
	for _, rule := range rules[name] {
		all = append(all, rule.Spec.Cache.IgnoreQuery)
	}
	return all
}

// revision identifies the configuration of a route and its upstreams. It is part of each key, so a route never
// gets a response that was fetched with another configuration.
type revision [sha256.Size]byte

func revisionOf(rule *routetable.CompiledRoute) revision {
	specs := []any{rule.Spec}
	for _, t := range rule.Targets {
		specs = append(specs, t.Upstream.Spec)
	}
	text, _ := json.Marshal(specs) // the table was decoded from JSON
	return sha256.Sum256(text)
}

func (c *cache) build(rule *routetable.CompiledRoute) (feature.Filter, error) {
	switch {
	case rule.Spec.Cache != nil:
		return newRoute(c, rule), nil
	case c.routes.Load().rules[rule.Name] != nil && len(rule.Targets) > 0:
		return uncachedRoute{c}, nil
	}
	return nil, nil
}

// prepare frees the entries and metrics of routes that have changed or gone.
func (c *cache) prepare(table, onTrial *routetable.Table) {
	old := c.routes.Load()
	next := &routeSet{map[*routetable.CompiledRoute]revision{}, rulesByName{}}
	inUse := map[revision]bool{}
	for _, t := range []*routetable.Table{table, onTrial} {
		if t == nil {
			continue
		}
		for _, rule := range t.CompiledRoutes() {
			if rule.Spec.Cache == nil {
				continue
			}
			r, known := old.revisions[rule]
			if !known {
				r = revisionOf(rule)
			}
			next.revisions[rule] = r
			next.rules[rule.Name] = append(next.rules[rule.Name], rule)
			inUse[r] = true
		}
	}
	c.routes.Store(next)
	c.store.configure(c.capacity(len(inUse) > 0), inUse)
	for name := range old.rules {
		if next.rules[name] == nil {
			c.metrics.forget(name)
		}
	}
}

// capacity returns the size of the cache in bytes. If the cache is used, it logs once that the size was reduced.
func (c *cache) capacity(isUsed bool) int64 {
	most := c.host.Proxy.MemoryBudget() / budgetShare
	if most == 0 || c.size <= most {
		return c.size
	}
	if isUsed {
		c.warnOnce.Do(func() {
			c.host.Log.Warn().
				Int64("bytes", most).
				Msg("the cache is limited to a quarter of the memory budget, which is less than --cache-size")
		})
	}
	return most
}

// cleanInterval is how often old entries and purges are removed. Lookups do not depend on it.
const cleanInterval = time.Hour

func (c *cache) run(ctx context.Context) {
	var sender sync.WaitGroup
	defer sender.Wait()
	sender.Go(func() { c.invalidations.run(ctx) })
	loop.Every(ctx, cleanInterval, func(time.Time) {
		c.store.dropEnded(c.host.Now())
		if err := c.purges.expire(); err != nil {
			c.host.Log.Warn().Err(err).Msg("could not remove old cache purges, will try again")
		}
	})
}
