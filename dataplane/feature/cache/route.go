package cache

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache/httpcache"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

// route is the filter of a route with a cache.
type route struct {
	cache             *cache
	name              string
	revision          revision
	settings          httpcache.Settings
	per               []separator
	credentialHeaders []string
	ignoredCookies    patterns
	ignoredQuery      patterns
	invalidator       *invalidator
	counters          [results]prometheus.Counter

	hasOtherCredentials bool // a key in the query, a token or a login can take the place of a tenant's header
}

func newRoute(c *cache, rule *routetable.CompiledRoute) *route {
	spec := rule.Spec.Cache
	r := &route{
		cache:             c,
		name:              rule.Name,
		revision:          revisionOf(rule),
		credentialHeaders: credentialHeaders(rule),
		counters:          c.metrics.countersOf(rule.Name),
		ignoredCookies:    spec.IgnoreCookies,
		ignoredQuery:      spec.IgnoreQuery,
		invalidator:       &invalidator{c.invalidations, spec.IgnoreQuery},
		settings: httpcache.Settings{
			DefaultTTL:              time.Duration(spec.DefaultTTL),
			StaleOnError:            time.Duration(spec.StaleOnError),
			IgnoreRequestDirectives: spec.IgnoreClientCacheControl,
		},
		hasOtherCredentials: rule.HasQueryKeys() || rule.Spec.HasTenantClaim(),
	}
	for _, text := range spec.Per {
		r.per = append(r.per, parseSeparator(text))
	}
	return r
}

// lookup is a request's search in the cache.
type lookup struct {
	route   *route
	client  feature.Head // the request as the client has sent it
	asked   httpcache.Request
	key     key
	privacy httpcache.Privacy

	now      time.Time
	resource *resource // what the store has for the key, or nil
	entry    *entry    // the variant for this request, which may be stale, or nil
	since    uint64    // the number of removals that the store had made
}

// Request implements feature.Filter.
func (r *route) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	if string(x.Method) != "GET" && !x.IsHead() {
		if httpcache.IsSafe(x.Method) || x.GRPC {
			return nil, nil
		}
		return nil, r.invalidator
	}
	r.cache.markIfCached(x)
	r.cache.host.Proxy.ChooseTarget(x)
	if x.Target.Upstream == nil {
		return nil, nil // this share of the split has a response of its own
	}
	l := lookup{route: r, asked: httpcache.ParseRequest(x.Fields, r.settings)}
	isEnabled := r.cache.size != 0 && x.Regions.Allows(x.Route.Table.Region()) // a tenant's data stays in its regions
	if l.asked.Bypass || !isEnabled || isBoundToClient(x, &l.asked) {
		r.count(x, bypass)
		return nil, bypassed{}
	}
	l.asked.Reload = l.asked.Reload || needsStickyCookie(x)
	l.client = feature.HeadOf(x)
	r.removeIgnored(x)
	own, hook := l.answer(x)
	if _, isForwarded := hook.(*fetch); !isForwarded {
		l.client.ApplyTo(x)
	}
	return own, hook
}

// answer returns a stored response, or the fetch that forwards the request.
func (l *lookup) answer(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	l.key, l.privacy = l.route.keyOf(x, &l.asked)
	l.find(x)
	if l.entry != nil && l.entry.policy.Use(&l.asked, l.now) == httpcache.Serve {
		return l.serve(x, hit)
	}
	return l.resolve(x)
}

// isBoundToClient reports whether the response depends on more than the request's head: on a body, or on a session
// or connection that the client has with one endpoint.
func isBoundToClient(x *exchange.Exchange, asked *httpcache.Request) bool {
	if x.Length != 0 ||
		x.Upgrade != nil ||
		x.GRPC ||
		(asked.Credentials && x.AuthenticatesConn()) ||
		x.Private.EndpointOf(x.Target.Upstream) != nil {
		return true
	}
	return hasSessionID(x, x.Fields) || hasSessionID(x, x.AuthUpstreamFields)
}

// needsStickyCookie reports whether the client must reach an endpoint to get the cookie that keeps it with one
// share of a split. If it got hits instead, it would alternate between the shares.
func needsStickyCookie(x *exchange.Exchange) bool {
	sticky := x.Target.Upstream.Sticky
	usesCookie := sticky != nil && sticky.Header == ""
	return usesCookie && x.StickyEndpoint == nil && len(x.Route.TargetsFor(x.CompiledTenant())) > 1
}

// hasSessionID reports whether fields have the header of the upstream's sticky sessions.
func hasSessionID(x *exchange.Exchange, fields []message.Field) bool {
	sticky := x.Target.Upstream.Sticky
	if sticky == nil || sticky.Header == "" {
		return false
	}
	_, count := message.Named(fields, sticky.Header)
	return count > 0
}

// find looks for the newest variant that the request may use.
func (l *lookup) find(x *exchange.Exchange) {
	l.now = l.route.cache.host.Now()
	l.entry = nil
	l.resource, l.since = l.route.cache.store.find(l.key)
	if l.resource == nil {
		return
	}
	var vary []string
	variant := x.Scratch.Small[:0]
	for _, e := range l.resource.variants {
		if !slices.Equal(vary, e.policy.Vary) {
			vary = e.policy.Vary
			variant = l.route.appendVariant(variant[:0], x, e.policy.Vary)
		}
		if e.policy.Admits(l.privacy) && e.isVariant(variant) {
			l.entry = e
			return
		}
	}
}

// serve answers the request from l.entry, without an upstream.
func (l *lookup) serve(x *exchange.Exchange, as result) (*feature.Response, feature.Hook) {
	r := l.adapt(x, l.entry.hit(l.now))
	if len(r.Body) > downloadBody && !x.IsHead() && !feature.ReserveResponse(x, 0, int64(len(r.Body))) {
		feature.RejectOutOfMemory(x)
		return nil, nil
	}
	l.route.count(x, as)
	feature.RespondForTarget(x)
	if lent := l.route.cache.store.lend(l.entry); lent != nil {
		return r, lent
	}
	return r, nil
}

// adapt applies the conditions and the range of the request to a complete response.
func (l *lookup) adapt(x *exchange.Exchange, r *feature.Response) *feature.Response {
	switch {
	case l.asked.Conditional && httpcache.IsNotModified(x.Fields, r.Status, r.Fields):
		return &feature.Response{Status: 304, Fields: httpcache.NotModifiedFields(r.Fields)}
	case l.asked.Range && r.Status == 200 && !x.IsHead():
		status, fields, body := httpcache.SelectRange(x.Fields, r.Fields, r.Body)
		return &feature.Response{Status: status, Fields: fields, Body: body, FromUpstream: true}
	}
	return r
}

func (r *route) count(x *exchange.Exchange, as result) {
	x.Result.Cache = as.String()
	r.counters[as].Inc()
	r.cache.metrics.totals[as].Add(1)
}

// bypassed is the hook of a request that the cache does not look up.
type bypassed struct{}

// Response implements feature.Hook.
func (bypassed) Response(x *exchange.Exchange) *feature.Response {
	if x.Result.Problem == nil {
		x.Attempt.Response.Fields = appendStatus(x.Attempt.Response.Fields, "fwd=bypass")
	}
	return nil
}

// Finish implements feature.Hook.
func (bypassed) Finish(*exchange.Exchange, error) {}
