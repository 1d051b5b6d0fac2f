package cache

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/internal/filter"
	"github.com/meshgw/meshgw/internal/httpspec/httpcache"
)

// A canary rollout compares the latencies of two tables, each of which has its own stored responses. The table on trial
// fetches the pages that the other table has long had, so its upstream gets another mix of requests. Both tables
// therefore leave out the URLs that either of them has stored.

// maxTrialKeys bounds the keys of one URL that a request examines.
const maxTrialKeys = 16

// uncachedRoute is the filter of a route that has a cache only in the other table of a trial.
type uncachedRoute struct{ cache *cache }

// Request implements filter.Filter.
func (r uncachedRoute) Request(x *exchange.Exchange) (*filter.Response, filter.Hook) {
	if string(x.Method) == "GET" || x.IsHead() {
		r.cache.markIfCached(x)
	}
	return nil, nil
}

// markIfCached sets x.Result.WasCached if the request is on trial, and either table has a response for its URL.
func (c *cache) markIfCached(x *exchange.Exchange) {
	if x.Trial == nil {
		return
	}
	now := c.host.Now()
	for _, rule := range c.routes.Load().rules[x.Rule.Name] {
		query, _ := withoutParameters(x.Query, rule.Spec.Cache.IgnoreQuery)
		if c.store.savesFetch(newURL(x.Host, x.Path, query).address(), now) {
			x.Result.WasCached = true
		}
	}
}

// savesFetch reports whether the store has a response for a URL that it could serve or revalidate.
func (s *store) savesFetch(a address, now time.Time) bool {
	isUseful := func(e *entry) bool {
		isServed := e.policy.Use(&httpcache.Request{}, now) != httpcache.Validate
		return isServed || (!e.policy.HasEnded(now) && httpcache.AppendValidators(nil, e.fields) != nil)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	examined := 0
	for k := range s.byAddress[a] {
		if slices.ContainsFunc(s.peek(k).variants, isUseful) {
			return true
		}
		examined++
		if examined == maxTrialKeys {
			break
		}
	}
	return false
}
