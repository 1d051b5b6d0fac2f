package routetable

import (
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable/check"
)

func (v *validator) limit(l *Limit) {
	if l.Descriptor != nil {
		v.descriptor(l)
	} else if l.Rate == nil && l.Concurrency == 0 && l.Cost == "" {
		v.errorf("", "expected rate, concurrency or both")
	}
	switch {
	case l.Rate == nil || l.Rate.N > 0 || (l.Descriptor == nil && !l.Rate.isMonthly()):
		v.rate("", l.Rate, l.explicitBurst(), l.Concurrency)
	case l.Descriptor == nil:
		v.zeroQuota("rate", l)
		v.rate("", nil, nil, l.Concurrency)
	}
	v.credits(l)
	v.monthlyBurst("burst", l.Burst, l.HasMonthlyRate())
	v.cost(l)
	v.count(l)
	v.ownRates(l)
	v.limitKey(l.Key)
	v.scope(l)
	switch wait, _, ok := limitWait(l.Wait); {
	case !ok && l.mayQueue():
		v.errorf("wait", "expected auto or a duration up to %s, got %q", maxQueueWait, l.Wait)
	case !ok || (wait > maxLimitWait && !l.mayQueue()):
		v.errorf(
			"wait",
			"expected auto or a duration up to %s, got %q: only a concurrency limit without a rate may wait up to %s",
			maxLimitWait,
			l.Wait,
			maxQueueWait,
		)
	}
	if l.WhenIsolated != "" && l.WhenIsolated != "open" {
		if part, err := strconv.ParseFloat(l.WhenIsolated, 64); err != nil || !(part >= 0 && part <= 1) {
			v.errorf("when_isolated", "expected open or a number from 0 to 1, got %q", l.WhenIsolated)
		}
	}
}

// mayQueue reports whether requests may wait at the limit until others have ended.
func (l *Limit) mayQueue() bool { return l.Concurrency > 0 && l.Rate == nil && l.Descriptor == nil }

// queues reports routes whose requests would wait in two queues. A request keeps its place in one while it waits in the
// other, so that two of them could wait for each other.
func (v *validator) queues(all Objects) {
	queues := map[string]bool{}
	for _, l := range all.Limits {
		wait, _, _ := limitWait(l.Wait)
		queues[l.Name] = wait > maxLimitWait && !l.Shadow
	}
	for i, r := range all.Routes {
		first := ""
		for j, name := range r.Limits {
			if !queues[name] {
				continue
			}
			if first != "" {
				v.at("routes", i, r)
				v.crossErrorf(
					check.Element("limits", j),
					"limit %q also has a wait above %s: a route can have only one limit that queues requests",
					first,
					maxLimitWait,
				)
			}
			first = name
		}
	}
}

func (v *validator) rate(prefix string, r *Rate, burst *int64, concurrency int) {
	if r != nil {
		units := []string{"s", "m", "h", "d", "month"}
		unitOf := func(text string) string { return text[strings.IndexByte(text, '/')+1:] }
		if r.Per <= 0 || !slices.Contains(units, unitOf(r.String())) {
			v.errorf(prefix+"rate", "expected a rate such as 100/s, 10/m, 5/h, 1/d or 1000/month")
		}
		v.Range(prefix+"rate", r.N, 1, maxCount)
		isSlow := r.Per == time.Minute && r.N > 1 && r.N < 120 // less than two requests a second
		if burst == nil && isSlow {
			v.warnf(
				warnRateWithoutBurst,
				prefix+"rate",
				"%s without burst allows one request every %s: a request that arrives sooner gets 429. To allow %d at once, add burst: %d",
				r,
				(r.Per / time.Duration(r.N)).Round(100*time.Millisecond),
				r.N,
				r.N,
			)
		}
	}
	if burst != nil {
		v.Range(prefix+"burst", *burst, 1, maxCount)
		if r == nil {
			v.errorf(prefix+"burst", "burst needs a rate: add rate, or remove burst")
		}
	}
	v.OptionalRange(prefix+"concurrency", int64(concurrency), 1<<30)
}

func (v *validator) monthlyBurst(field string, burst *int64, hasMonthlyRate bool) {
	if burst != nil && hasMonthlyRate {
		v.errorf(field, "cannot be combined with a rate per month, which may be used all at once: "+
			"remove burst, and slow clients down with a second limit")
	}
}

func (v *validator) limitKey(key []string) {
	if !v.Bounded("key", len(key)) {
		return
	}
	for i, word := range key {
		field := check.Element("key", i)
		if word == "none" {
			if len(key) > 1 {
				v.errorf(field, "\"none\" cannot be combined with other keys")
			}
			continue
		}
		if _, known := keyPart(word); !known {
			v.errorf(field, "expected %s, got %q", limitKeyKeywords, word)
		}
		if slices.Contains(key[:i], word) {
			v.errorf(field, "duplicate key %s", word)
		}
	}
}

func (v *validator) tenant(t *Tenant) {
	if _, known := priority(t.Priority); !known {
		v.errorf("priority", "expected %s, got %q", priorityKeywords, t.Priority)
	}
	if t.Plan != "" {
		v.plan("plan", t.Plan)
	}
	v.placement(t)
	if t.Limits != nil {
		v.rate("limits.", t.Limits.Rate, t.Limits.Burst, t.Limits.Concurrency)
		v.monthlyBurst("limits.burst", t.Limits.Burst, t.HasMonthlyRate())
	}
	if t.Identify == nil {
		v.errorf(
			"identify",
			"expected how to recognize requests of the tenant: header, api_key_sha256, jwt_claim or mtls_san",
		)
		return
	}
	v.identify(t.Identify)
}

func (v *validator) identify(id *Identify) {
	hasKeys := len(id.APIKeySHA256) > 0 || (id.APIKeySHA256 != nil && !id.hasOtherThanKeys())
	v.oneOf("identify", choice{"header", id.Header != "" || id.Value != ""}, choice{"api_key_sha256", hasKeys},
		choice{"jwt_claim", id.JWTClaim != nil}, choice{"mtls_san", id.MTLSSAN != ""})
	if id.Header != "" || id.Value != "" {
		v.HeaderName("identify.header", id.Header)
		if id.Value == "" {
			v.errorf("identify.value", "expected the value that the header must have")
		}
		v.HeaderValue("identify.value", id.Value)
	}
	if c := id.JWTClaim; c != nil {
		if c.Name == "" || c.Value == "" {
			v.errorf("identify.jwt_claim", "expected a name and a value")
		}
		v.exactCase("identify.jwt_claim", *c)
		if c.ValueRegex != "" {
			v.errorf("identify.jwt_claim.value_regex", "a claim is compared with an exact value: use value")
		}
	}
	for field, text := range v.Each("identify.api_key_sha256", id.APIKeySHA256) {
		if sum, err := hex.DecodeString(text); err != nil || len(sum) != 32 {
			v.errorf(field, "expected the SHA-256 of a key in hex, 64 digits")
		} else if IsHashOfEmptyKey([32]byte(sum)) {
			v.warnf(
				warnNeverMatches,
				field,
				"is the hash of an empty key, which is never accepted: check that the script had a key to hash",
			)
		}
	}
}

// hasOtherThanKeys reports whether something else than API keys identifies the tenant.
func (id *Identify) hasOtherThanKeys() bool {
	return id.Header != "" || id.Value != "" || id.JWTClaim != nil || id.MTLSSAN != ""
}

// identities reports tenants that share an identity.
func (v *validator) identities(tenants []*Tenant) {
	owner := map[string]string{}
	for i, t := range tenants {
		if t.Identify == nil {
			continue
		}
		v.at("tenants", i, t)
		for field, id := range t.Identify.all() {
			if other, taken := owner[id]; taken && other != t.Name {
				v.crossErrorf(
					"identify."+field,
					"already identifies tenant %q: two tenants cannot have the same identity",
					other,
				)
			}
			owner[id] = t.Name
		}
	}
}

// all yields each identity of a tenant: the field that sets it and a unique key.
func (id *Identify) all() func(yield func(field, key string) bool) {
	return func(yield func(field, key string) bool) {
		if id.Header != "" && !yield("header", "h\x00"+strings.ToLower(id.Header)+"\x00"+id.Value) {
			return
		}
		if c := id.JWTClaim; c != nil && !yield("jwt_claim", "c\x00"+c.Name+"\x00"+c.Value) {
			return
		}
		if id.MTLSSAN != "" && !yield("mtls_san", "s\x00"+id.MTLSSAN) {
			return
		}
		for i, sum := range id.APIKeySHA256 {
			if !yield(check.Element("api_key_sha256", i), "k\x00"+strings.ToLower(sum)) {
				return
			}
		}
	}
}

// cost checks the key cost and the keys that depend on it.
func (v *validator) cost(l *Limit) {
	v.tokenKeys(l)
	if l.Cost == "" {
		return
	}
	if _, known := parseCost(l.Cost); !known {
		v.errorf("cost", "expected llm_tokens, llm_input_tokens, llm_output_tokens or header:NAME, got %q", l.Cost)
	}
	if l.Rate == nil {
		v.errorf("cost", "needs a rate, such as rate: 1000000/d")
	}
	if l.Concurrency != 0 {
		v.errorf("concurrency", "cannot be combined with cost: put concurrency in a second limit")
	}
	if l.Descriptor != nil {
		v.errorf("descriptor", "cannot be combined with cost: Envoy sends the cost of each call itself")
	}
	if l.Wait != "" && l.Wait != "auto" {
		v.errorf("wait", "cannot be combined with cost: a request always waits for its reservation")
	}
}

// tokenKeys checks the keys that apply only to the tokens of a language model.
func (v *validator) tokenKeys(l *Limit) {
	const needsTokens = "needs a limit that counts tokens, such as cost: llm_tokens"
	const needsOutput = "needs a limit that counts output tokens: set cost to llm_tokens or llm_output_tokens"
	cost, _ := parseCost(l.Cost)
	if valueOr(l.ReserveMaxTokens, false) && !cost.OutputTokens {
		v.errorf("reserve_max_tokens", needsOutput)
	}
	if l.ReserveOutputTokens != nil {
		v.Range("reserve_output_tokens", *l.ReserveOutputTokens, 1, 1<<30)
		if !cost.OutputTokens {
			v.errorf("reserve_output_tokens", needsOutput)
		}
	}
	if cost.InputTokens || cost.OutputTokens {
		v.weights(l.Weights, cost)
		return
	}
	if len(l.Weights) > 0 {
		v.errorf("weights", needsTokens)
	}
	if valueOr(l.IncludeUsage, false) {
		v.errorf("include_usage", needsTokens)
	}
}

// costLimits checks the routes that list limits with a cost.
func (v *validator) costLimits(all Objects) {
	withCost := map[string]*Limit{}
	for _, l := range all.Limits {
		if l.Cost != "" {
			withCost[l.Name] = l
		}
	}
	if len(withCost) == 0 {
		return
	}
	tcpListeners := tcpListenersOf(all.Listeners)
	for i, r := range all.Routes {
		for j, name := range r.Limits {
			if l := withCost[name]; l != nil {
				v.at("routes", i, r)
				v.costRoute(r, r.isTCP(tcpListeners), check.Element("limits", j), l)
			}
		}
	}
}

// costRoute checks a route that lists a limit with a cost in field.
func (v *validator) costRoute(r *Route, isTCP bool, field string, l *Limit) {
	cost, _ := parseCost(l.Cost)
	switch {
	case isTCP:
		v.crossErrorf(
			field,
			"limit %q has a cost, which only HTTP responses report: a TCP route cannot list it",
			l.Name,
		)
	case len(r.upstreams()) == 0:
		v.warnf(
			warnNoEffect,
			field,
			"has no effect, because limit %q has a cost and the route sends no requests to an upstream",
			l.Name,
		)
	case cost.Header == "" && !l.Shadow && r.Upgrade != "" && r.Upgrade != "off":
		v.warnf(
			warnNoEffect,
			"upgrade",
			"has no effect, because limit %q counts tokens, and the route therefore rejects upgrades",
			l.Name,
		)
	}
}

// count checks the statuses that a limit counts, and the keys that rule out refunds.
func (v *validator) count(l *Limit) {
	if l.Count == nil {
		return
	}
	v.NotEmpty("count", l.Count)
	for field, text := range v.Each("count", l.Count) {
		if _, _, ok := check.Statuses(text); !ok {
			v.errorf(field, "expected a status, a class or a range, such as 401, 2xx or 200-399, got %q", text)
		}
	}
	if l.Cost != "" {
		v.errorf("count", "cannot be combined with cost: the response already says what a request costs")
	}
	if l.Concurrency != 0 {
		v.errorf("count", "cannot be combined with concurrency: put concurrency in a second limit")
	}
	if l.Descriptor != nil {
		v.errorf("count", "cannot be combined with descriptor: Envoy does not report the status of a request")
	}
	if wait, isAuto, ok := limitWait(l.Wait); ok && !isAuto && wait == 0 {
		v.errorf("count", "cannot be combined with wait: 0, because such a limit does not return refunds: remove wait")
	}
}

const cannotBeRegional = "cannot be combined with scope: region, because the counts of long quotas are saved for " +
	"the whole mesh"

// scope checks the scope of a limit, and that a regional limit has no long quota among its rates.
func (v *validator) scope(l *Limit) {
	v.keyword("scope", l.Scope, "mesh", "region", "node")
	if l.Scope != "region" || l.Rate == nil || !v.regionalRate("rate", l) {
		return
	}
	v.regionalRates("tenant_rates", l, l.TenantRates)
	v.regionalRates("plan_rates", l, l.PlanRates)
}

func (v *validator) regionalRates(key string, l *Limit, rates map[string]Rate) {
	for _, name := range slices.Sorted(maps.Keys(rates)) {
		v.regionalRate(key+"."+name, l.withOwnRate(rates[name]))
	}
}

// regionalRate checks that the burst of a limit refills within a minute, and reports whether it does.
func (v *validator) regionalRate(field string, l *Limit) bool {
	if l.Rate.N < 1 || !l.Rate.hasKnownUnit() {
		return false // other checks apply
	}
	n, per, burst := compileRate(l.Rate, l.explicitBurst())
	perMinute := float64(n) * time.Minute.Seconds() / per.Seconds()
	switch {
	case per == Month:
		v.errorf(field, "a rate per month %s: move the rate to a limit without a scope", cannotBeRegional)
	case float64(burst) > perMinute:
		v.errorf(
			field,
			"%s takes more than a minute to refill a burst of %d, which %s: "+
				"lower burst, raise the rate, or remove scope",
			l.Rate,
			burst,
			cannotBeRegional,
		)
	default:
		return true
	}
	return false
}

// weights checks the weights of a limit that counts tokens.
func (v *validator) weights(all []Weight, cost Cost) {
	if len(all) == 0 || !v.Bounded("weights", len(all)) {
		return
	}
	entries := compileWeights(all).entries
	for i, w := range all {
		field := check.Element("weights", i)
		earlier := slices.IndexFunc(entries[:i], func(e CompiledWeight) bool { return e.pattern.matches(w.Model) })
		switch {
		case w.Model == "":
			v.errorf(field+".model", "expected the name of a model, or a pattern such as \"large-*\"")
		case earlier >= 0:
			v.warnf(
				warnNoEffect,
				field+".model",
				"has no effect, because the earlier entry %q matches these models: put the narrower pattern first",
				all[earlier].Model,
			)
		}
		v.weight(field+".input", w.Input, cost.InputTokens)
		v.weight(field+".cached_input", w.CachedInput, false)
		v.weight(field+".cache_write", w.CacheWrite, false)
		v.weight(field+".output", w.Output, cost.OutputTokens)
	}
}

func (v *validator) weight(field string, weight *float64, isRequired bool) {
	switch {
	case weight == nil && isRequired:
		v.errorf(field, "expected a weight, because the limit counts these tokens: write 0 if they are free")
	case weight == nil:
	case *weight < 0 || *weight > maxTokenWeight || scaled(*weight)/weightScale != *weight:
		v.errorf(field, "expected a number from 0 to %d with at most six decimals, got %v", maxTokenWeight, *weight)
	}
}

// The paths of the gRPC methods that a route with rate_limits answers.
const (
	// RateLimitMethod is the only method of Envoy's rate limit service.
	RateLimitMethod = "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit"
	// HealthCheckMethod is the gRPC health check.
	HealthCheckMethod = "/grpc.health.v1.Health/Check"
)

func (v *validator) rateLimits(r *Route) {
	if !r.RateLimits {
		return
	}
	if len(r.Auth) == 0 && r.Allow == nil {
		v.errorf(
			"rate_limits",
			"expected auth or allow, to let in only your proxies: anyone who can call this route can use up or refill every limit",
		)
	}
	if len(r.Match) > 0 && !slices.ContainsFunc(r.Match, func(m Match) bool {
		matchesByPrefix := m.Path == "" && m.PathRegex == "" && strings.HasPrefix(RateLimitMethod, m.PathPrefix)
		return m.Path == RateLimitMethod || matchesByPrefix || m.PathRegex != ""
	}) {
		v.warnf(
			warnNeverMatches,
			"match",
			"the route does not match %s, which is the path that Envoy calls",
			RateLimitMethod,
		)
	}
}

func (v *validator) descriptor(l *Limit) {
	d := l.Descriptor
	if d.Domain == "" {
		v.errorf("descriptor.domain", "expected the domain that is set in Envoy's rate limit filter")
	}
	if len(d.Entries) == 0 {
		v.errorf("descriptor.entries", "expected entries such as path=/login or remote_address")
	}
	for field, entry := range v.Each("descriptor.entries", d.Entries) {
		if key, _, _ := strings.Cut(entry, "="); key == "" {
			v.errorf(field, "expected KEY or KEY=VALUE, got %q", entry)
		}
	}
	for field, entry := range v.Each("descriptor.shared", d.Shared) {
		if !slices.Contains(d.Entries, entry) {
			v.errorf(field, "expected an element of entries, written exactly as it is there")
		}
	}
	v.OptionalRange("descriptor.order", int64(d.Order), 1<<30)
	for field, name := range v.Each("descriptor.replaces", d.Replaces) {
		if name == l.Name {
			v.errorf(field, "a limit cannot replace itself")
		}
	}
	if l.Concurrency != 0 {
		v.errorf(
			"concurrency",
			"Envoy does not report when a request ends, so concurrency cannot be counted: remove concurrency or descriptor",
		)
	}
	if len(l.Key) > 0 {
		v.errorf("key", "a limit with a descriptor counts by its entries: remove key")
	}
}

// descriptors reports limits with the same descriptor, and replaced limits that do not exist. It
// returns the names of the limits that have a descriptor.
func (v *validator) descriptors(limits []*Limit) map[string]bool {
	described := map[string]bool{}
	owner := map[string]string{}
	for i, l := range limits {
		if l.Descriptor == nil {
			continue
		}
		described[l.Name] = true
		id := strings.Join(append([]string{l.Descriptor.Domain}, l.Descriptor.Entries...), "\x00")
		if other, taken := owner[id]; taken && other != l.Name {
			v.at("limits", i, l)
			v.crossErrorf("descriptor", "limit %q already has the same descriptor", other)
		}
		owner[id] = l.Name
	}
	for i, l := range limits {
		if l.Descriptor == nil {
			continue
		}
		for j, name := range l.Descriptor.Replaces {
			if !described[name] {
				v.at("limits", i, l)
				v.crossErrorf(check.Element("descriptor.replaces", j), "there is no limit %q with a descriptor", name)
			}
		}
	}
	return described
}
