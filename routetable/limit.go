package routetable

// Users read the comments of the route file's types. See object.go for how to write them.

import (
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/match"
)

// Limit is a rate limit, a concurrency limit, or both. It applies to the routes that list it in `limits`. A request
// over the limit gets 429.
type Limit struct {
	// The name by which routes refer to the limit.
	Name string `json:"name"`

	// The sustained rate of requests for each key. A limit needs `rate`, `concurrency` or both. `N/month` is a quota
	// for each calendar month in UTC, which does not refill during the month. A rate of zero needs a `descriptor`, with
	// which it rejects every request, or is `0/month` with `credits`.
	Rate *Rate `json:"rate,omitempty"`

	// The number of requests that may arrive at once. It requires `rate`, and is an error with a rate per month.
	// Allowed: at least `1`.
	// Default: the rate per second, but at least 1; N for a rate of `N/h` or `N/d`, or with `cost`.
	Burst *int64 `json:"burst,omitempty"`

	// What the limit counts by. Each combination of the listed values has its own count. `claim:NAME` is a claim of a
	// verified JWT. `[none]` is the same as no key.
	// Allowed: `client_ip`, `tenant`, `route`, `header:NAME`, `claim:NAME` or `none`.
	// Default: one count for all requests.
	Key []string `json:"key,omitempty"`

	// The maximum number of requests in progress for each key.
	// Allowed: `1` to `1073741824`.
	// Default: no concurrency limit.
	Concurrency int `json:"concurrency,omitempty"`

	// Whether the limit is enforced across the whole mesh, in each region separately, or by each node separately. With
	// `region`, the burst must refill within a minute, which rules out daily and monthly quotas.
	// Default: `mesh`.
	Scope string `json:"scope,omitempty"`

	// How long a request may wait for a decision instead of being rejected. With `auto`, a request waits for one round
	// trip to another node if the limit is too small to divide between nodes. In a mesh of several regions, `auto` also
	// admits a few requests ahead of the answer. A limit that has only `concurrency` can
	// wait up to `1m`, which queues the requests.
	// Allowed: `auto`, or a duration from `0` to `500ms`.
	// Default: `auto`.
	Wait string `json:"wait,omitempty"`

	// The fraction of its share of the limit that a node may use while it is cut off from most of the mesh. With `open`, such a
	// node does not enforce the limit.
	// Allowed: a number from `0` to `1`, or `open`.
	// Default: `0.5`.
	WhenIsolated string `json:"when_isolated,omitempty"`

	// Sends the headers X-RateLimit-Limit, X-RateLimit-Remaining and X-RateLimit-Reset in addition to RateLimit and
	// RateLimit-Policy.
	// Default: `true`.
	XHeaders *bool `json:"x_ratelimit_headers,omitempty"`

	// Makes the limit a dry run: it counts the requests that it would reject, but rejects none.
	Shadow bool `json:"shadow,omitempty"`

	// Applies the limit to calls from Envoy to a route with `rate_limits`. It cannot be combined with `key` or
	// `concurrency`, and routes do not list such a limit.
	Descriptor *Descriptor `json:"descriptor,omitempty"`

	// The names of the warnings about this limit that are not reported. A warning shows its name in brackets.
	IgnoreWarnings []string `json:"ignore_warnings,omitempty"`

	// What `rate` and `burst` count instead of requests: the tokens that a language model reports, or the number in a
	// header of the response. It cannot be combined with `concurrency`, `wait` or `descriptor`.
	// Allowed: `llm_tokens`, `llm_input_tokens`, `llm_output_tokens` or `header:NAME`.
	// Default: each request costs 1.
	Cost string `json:"cost,omitempty"`

	// The rates of particular tenants in route files, by name, instead of `rate` and `plan_rates`. Their bursts change
	// in proportion. It requires `rate`, and `tenant` in `key`.
	TenantRates map[string]Rate `json:"tenant_rates,omitempty"`

	// What one token costs, by model and by kind of token. The first entry that matches the model applies. A model that
	// is unknown or matches no entry gets the highest weight of each kind. It requires a `cost` that counts tokens.
	// Default: each token costs 1.
	Weights []Weight `json:"weights,omitempty"`

	// By default, an admitted request reserves the output that it allows with `max_tokens` or an equivalent, even if
	// less is left. With `true`, a request is rejected unless that much is left, and also if its body cannot be read.
	// With `false`, `max_tokens` is ignored. `true` requires a `cost` that counts output tokens.
	// Default: that output is reserved, but need not be left.
	ReserveMaxTokens *bool `json:"reserve_max_tokens,omitempty"`

	// Unless it is `false`, the gateway adds `stream_options.include_usage` to streamed requests for OpenAI's completions,
	// so that they report their usage. A client that has not asked for the usage does not get the extra event. With
	// `true`, a request is rejected if its body cannot be read. `true` requires a `cost` that counts tokens.
	// Default: the gateway asks for the usage, and accepts any body.
	IncludeUsage *bool `json:"include_usage,omitempty"`

	// The rates of the tenants that have particular plans, by plan, instead of `rate`. Their bursts change in
	// proportion. It requires `rate`, and `tenant` in `key`.
	PlanRates map[string]Rate `json:"plan_rates,omitempty"`

	// The tokens of output that must be left for a request, and that it reserves if it sets no `max_tokens` or an
	// equivalent. It requires a `cost` that counts output tokens.
	// Allowed: `1` to `1073741824`.
	// Default: 1,000 must be left. A request reserves 16,000, or 1,000 if the period is shorter than an hour.
	ReserveOutputTokens *int64 `json:"reserve_output_tokens,omitempty"`

	// The statuses that count. A request is charged when it is admitted, and refunded if it ends with another status. On
	// a route with `auth`, a limit that counts 401 and whose `key` needs no identity is checked before authentication,
	// and charged afterwards. It cannot be combined with `cost`, `concurrency`, `descriptor` or `wait: 0`.
	// Allowed: statuses, classes or ranges, such as `401`, `2xx` or `200-399`.
	// Default: every request counts.
	Count []string `json:"count,omitzero"`

	// How much a tenant may use beyond the monthly rate of its plan, by plan. The tenant's usage shows that rate as its
	// `limit`, and the excess as `overage`. Each plan needs a monthly rate in `plan_rates`.
	PlanOverage map[string]int64 `json:"plan_overage,omitempty"`

	// Lets a stored tenant use its prepaid credits once its monthly quota and its extra amount are used up. With the rate
	// `0/month`, the tenant has only its credits, and gets 402 without them. It requires a rate per month and
	// `key: tenant`, and cannot be combined with `scope: node`.
	Credits bool `json:"credits,omitempty"`

	// The team that the limit belongs to. A node adds this key if the name begins with a team's name and a dot.
	Team string `json:"team,omitempty"`
}

// Weight says what one token of a language model costs. If the weights are prices in dollars per million tokens, the
// limit counts millionths of a dollar. A weight is a number from 0 to 1000000 with at most six decimals.
type Weight struct {
	// The name of the model. Each `*` matches any text.
	Model string `json:"model"`

	// The weight of an input token that is neither read from the provider's cache nor written to it. It is required
	// if the limit counts input tokens.
	Input *float64 `json:"input,omitempty"`

	// The weight of an input token that is read from the provider's cache.
	// Default: the same as `input`.
	CachedInput *float64 `json:"cached_input,omitempty"`

	// The weight of an input token that is written to the provider's cache.
	// Default: the same as `input`.
	CacheWrite *float64 `json:"cache_write,omitempty"`

	// The weight of an output token, including reasoning. It is required if the limit counts output tokens.
	Output *float64 `json:"output,omitempty"`
}

// Descriptor selects the descriptors in Envoy's rate limit calls that a limit applies to.
type Descriptor struct {
	// The `domain` of Envoy's rate limit filter.
	Domain string `json:"domain"`

	// The entries that a descriptor must have. `KEY` matches any value, and `*` in a value matches any text. Each
	// value has its own count.
	// Allowed: `KEY` or `KEY=VALUE`.
	Entries []string `json:"entries"`

	// The elements of `entries` whose values all share one count. Write each element exactly as in `entries`.
	Shared []string `json:"shared,omitempty"`

	// If a value matches the patterns of several limits, the limit with the lowest order wins.
	// Allowed: `1` to `1073741824`.
	// Default: after all limits with an order, the longest pattern first.
	Order int `json:"order,omitempty"`

	// The names of other limits with a descriptor. They are skipped in every call to which this limit applies.
	Replaces []string `json:"replaces,omitempty"`
}

// Month is the period of a Rate per calendar month in UTC. Such a quota does not refill, so the length is only nominal.
const Month = 30 * day

func (r *Rate) isMonthly() bool { return r != nil && r.Per == Month }

// isZeroQuota reports whether r is 0/month on a limit with credits. r may be nil.
func (l *Limit) isZeroQuota(r *Rate) bool { return l.Credits && r.isMonthly() && r.N == 0 }

// HasMonthlyRate reports whether the limit has a rate per month, for all requests or for a tenant or a plan.
func (l *Limit) HasMonthlyRate() bool {
	for _, rates := range []map[string]Rate{l.TenantRates, l.PlanRates} {
		for _, rate := range rates {
			if rate.isMonthly() {
				return true
			}
		}
	}
	return l.Rate.isMonthly()
}

// HasMonthlyRate reports whether the tenant's own limit has a rate per month.
func (t *Tenant) HasMonthlyRate() bool { return t.Limits != nil && t.Limits.Rate.isMonthly() }

// TenantClaimOf returns the tenant_claim of the methods jwt, login and introspect. It returns "" for other methods.
func TenantClaimOf(a *Auth) string {
	switch {
	case a.JWT != nil:
		return a.JWT.TenantClaim
	case a.Login != nil:
		return a.Login.TenantClaim
	case a.Introspect != nil:
		return a.Introspect.TenantClaim
	}
	return ""
}

// HasTenantClaim reports whether one of the route's methods of authentication has tenant_claim.
func (r *Route) HasTenantClaim() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return TenantClaimOf(&a) != "" })
}

// ProtectedResource is what a method with resource_metadata says about its route (RFC 9728).
type ProtectedResource struct {
	Audience string
	Issuer   string
	Require  map[string][]string
}

// ProtectedResourceOf returns the resource of a method, and false if the method has no resource_metadata.
func ProtectedResourceOf(a *Auth) (ProtectedResource, bool) {
	switch {
	case a.JWT != nil && a.JWT.ResourceMetadata:
		return ProtectedResource{a.JWT.Audience, a.JWT.Issuer, a.JWT.Require}, true
	case a.Introspect != nil && a.Introspect.ResourceMetadata:
		return ProtectedResource{a.Introspect.Audience, a.Introspect.Issuer, a.Introspect.Require}, true
	}
	return ProtectedResource{}, false
}

// MetadataAddress is where clients find the metadata of a resource.
type MetadataAddress struct {
	URL  string
	Host string // canonical
	Port int    // 0 if the URL has none
	Path string // canonical
}

// Address returns where the metadata of the resource is, and false if the audience is not a suitable URL.
func (p ProtectedResource) Address() (MetadataAddress, bool) {
	isUnsuitable := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"\?#`, r) }
	u, err := url.Parse(p.Audience)
	if err != nil || !check.IsWebURL(p.Audience) || strings.ContainsFunc(p.Audience, isUnsuitable) {
		return MetadataAddress{}, false
	}
	path := "/.well-known/oauth-protected-resource"
	if u.Path != "/" { // RFC 9728, section 3.1
		path += u.EscapedPath()
	}
	host, port, err := canonical.ParseHost(nil, []byte(u.Host))
	if err != nil {
		return MetadataAddress{}, false
	}
	target, err := canonical.ParseTarget(nil, []byte(path))
	if err != nil || string(target.Sent) != path { // dot segments would lead out of /.well-known
		return MetadataAddress{}, false
	}
	return MetadataAddress{
		URL:  u.Scheme + "://" + u.Host + path,
		Host: string(host),
		Port: port,
		Path: string(target.Path),
	}, true
}

// ServesHost reports whether the hosts of the route cover a canonical host.
func (r *Route) ServesHost(host string) bool {
	return slices.ContainsFunc(match.Hosts(r.Hosts), func(pattern string) bool {
		suffix, isWildcard := strings.CutPrefix(pattern, "*")
		return suffix == host || (isWildcard && strings.HasSuffix(host, suffix))
	})
}
