package cache

import (
	"slices"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/routetable"
)

// A canary rollout compares the latencies of two tables, each of which has its own stored responses. The table on trial
// fetches the pages that the other table has long had, so its upstream gets another mix of requests. Both tables
// therefore leave out the requests for which either of them has a stored response.

// maxTrialKeys bounds the keys of one URL that a request examines.
const maxTrialKeys = 16

// uncachedRoute is the filter of a route that has a cache only in the other table of a trial.
type uncachedRoute struct{ cache *cache }

// Request implements feature.Filter.
func (r uncachedRoute) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	if string(x.Method) == "GET" || x.IsHead() {
		r.cache.markIfCached(x)
	}
	return nil, nil
}

// markIfCached sets x.Result.WasCached if the request is on trial, and either table has a response for it.
func (c *cache) markIfCached(x *exchange.Exchange) {
	if x.Trial == nil {
		return
	}
	c.host.Proxy.ChooseTarget(x)
	if x.Target.Upstream == nil {
		return
	}
	x.Result.WasCached = slices.ContainsFunc(
		c.routes.Load().rules[x.Route.Name],
		func(rule *routetable.CompiledRoute) bool {
			return c.savesFetch(x, rule)
		},
	)
}

// savesFetch reports whether the store has a response that the cache of rule could serve or revalidate for a request.
func (c *cache) savesFetch(x *exchange.Exchange, rule *routetable.CompiledRoute) bool {
	spec := rule.Spec.Cache
	r := route{cache: c, ignoredCookies: spec.IgnoreCookies, ignoredQuery: spec.IgnoreQuery}
	client := feature.HeadOf(x)
	defer client.ApplyTo(x)
	r.removeIgnored(x)
	privacy := httpcache.Anonymous // with per, any stored response may be this user's own
	if len(spec.Per) == 0 {
		asked := httpcache.ParseRequest(x.Fields, r.settings)
		privacy = privacyOf(x, &asked)
	}
	now := c.host.Now()
	return c.store.contains(newURL(x.Host, x.Path, x.Query).address(), func(e *entry) bool {
		isServed := e.policy.Use(&httpcache.Request{}, now) != httpcache.Validate
		isRevalidated := !isServed && !e.policy.HasEnded(now) && httpcache.AppendValidators(nil, e.fields) != nil
		if !isServed && !isRevalidated {
			return false
		}
		return e.policy.Admits(privacy) && e.isVariant(r.appendVariant(nil, x, e.policy.Vary))
	})
}

// contains reports whether the store has a response for a URL that satisfies isUseful.
func (s *store) contains(a address, isUseful func(*entry) bool) bool {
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
