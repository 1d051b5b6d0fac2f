package routetable

import (
	"encoding/hex"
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
	if l.Descriptor == nil || l.Rate == nil || l.Rate.N > 0 {
		v.rate("", l.Rate, l.explicitBurst(), l.Concurrency)
	}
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
