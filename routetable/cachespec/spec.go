// Package cachespec is the configuration of the key cache.
package cachespec

import (
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable/check"
)

// Cache stores the upstream's responses to GET requests in the memory of each node, as far as their headers allow
// it. Authentication and limits apply before the cache.
type Cache struct {
	// How long a response stays fresh if it has neither `max-age`, `s-maxage` nor `Expires`. It does not apply to
	// requests with credentials or cookies, unless `per` separates their users or the response is `public`.
	// Allowed: up to `24h`.
	// Default: such responses are not stored.
	DefaultTTL values.Duration `json:"default_ttl,omitempty"`

	// How long after its expiry a response is still sent if the upstream fails, or responds with 500, 502, 503 or
	// 504. A response's own `stale-if-error` takes precedence.
	// Allowed: up to `24h`.
	// Default: only as `stale-if-error` allows.
	StaleOnError values.Duration `json:"stale_on_error,omitempty"`

	// Stores responses separately for each value of `tenant`, `claim:NAME`, `header:NAME` or `cookie:NAME`.
	// Requests that agree in all these values share responses, even if the requests are authenticated.
	// Allowed: up to 8 elements.
	// Default: authenticated requests share only responses that have `public` or `s-maxage`.
	Per []string `json:"per,omitempty"`

	// Cookies that have no effect on responses, such as `_ga`. A name can end in `*`, as in `_ga_*`. They are removed
	// from every request that the cache looks up, so the upstream does not get them.
	// Allowed: up to 64 names.
	IgnoreCookies []string `json:"ignore_cookies,omitempty"`

	// Query parameters that have no effect on responses, such as `gclid`. A name can end in `*`, as in `utm_*`. They
	// are removed from every request that the cache looks up, so the upstream does not get them.
	// Allowed: up to 64 names.
	IgnoreQuery []string `json:"ignore_query,omitempty"`

	// Ignores `Cache-Control` and `Pragma` in requests. A client then cannot get past the cache with `no-cache`, which
	// browsers send for a forced reload.
	IgnoreClientCacheControl bool `json:"ignore_client_cache_control,omitempty"`
}

// The kinds of elements in Cache.Per.
const (
	PerTenant = "tenant"
	PerClaim  = "claim"
	PerHeader = "header"
	PerCookie = "cookie"
)

// Claims returns the names of the claims that the cache reads: the claims in Per, and their issuer. c may be nil.
func (c *Cache) Claims() (names []string) {
	if c == nil {
		return nil
	}
	for _, element := range c.Per {
		if name, isClaim := strings.CutPrefix(element, PerClaim+":"); isClaim {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		names = append(names, "iss")
	}
	return names
}

const (
	maxDuration = 24 * time.Hour // no response is stored for longer
	maxPer      = 8
	maxIgnored  = 64 // each cookie and parameter of a request is compared with all names
	maxName     = 256
)

// Secrets visits nothing, because the configuration has no secret values.
func (*Cache) Secrets(func(field string, value *string)) {}

// Validate reports every error, with the path of its field.
func (c *Cache) Validate(report check.Reporter) {
	duration := func(field string, value values.Duration) {
		if d := time.Duration(value); d < 0 || d > maxDuration {
			report(field, "expected a duration of up to 24h, got %s", d)
		}
	}
	duration("default_ttl", c.DefaultTTL)
	duration("stale_on_error", c.StaleOnError)
	if len(c.Per) > maxPer {
		report("per", "expected at most %d elements, got %d", maxPer, len(c.Per))
	}
	for field, element := range report.Each("per", c.Per) {
		kind, name, _ := strings.Cut(element, ":")
		hasValidLength := name != "" && len(name) <= check.MaxText
		switch {
		case element == PerTenant:
		case kind == PerClaim && hasValidLength && strings.TrimSpace(name) == name:
		case kind == PerHeader && name != "":
			report.HeaderName(field, name)
		case kind == PerCookie && hasValidLength && !strings.ContainsAny(name, "=;, \t"):
		default:
			report(field, "expected tenant, claim:NAME, header:NAME or cookie:NAME, got %q", element)
		}
	}
	validateNames(report, "ignore_cookies", c.IgnoreCookies, "_ga or _ga_*")
	validateNames(report, "ignore_query", c.IgnoreQuery, "gclid or utm_*")
	for i, pattern := range c.IgnoreCookies {
		prefix, isPrefix := strings.CutSuffix(PerCookie+":"+pattern, "*")
		for _, element := range c.Per {
			if element == prefix || (isPrefix && strings.HasPrefix(element, prefix)) {
				report(check.Element("ignore_cookies", i), "%q removes the cookie of %q in per", pattern, element)
			}
		}
	}
}

func validateNames(report check.Reporter, list string, names []string, example string) {
	if len(names) > maxIgnored {
		report(list, "expected at most %d names, got %d", maxIgnored, len(names))
		return
	}
	isInvalid := func(c rune) bool { return c <= ' ' || strings.ContainsRune(`*=;,&?%^\|()`, c) }
	for field, name := range report.Each(list, names) {
		if name == "" || len(name) > maxName || strings.ContainsFunc(strings.TrimSuffix(name, "*"), isInvalid) {
			report(field, "expected a name that may end in *, such as %s, got %q", example, name)
		}
	}
}
