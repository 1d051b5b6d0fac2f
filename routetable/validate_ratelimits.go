package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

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
