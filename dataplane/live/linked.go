package live

import (
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/dataplane/protocol/link"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
)

// This file finds the upstream for a request that another gateway has forwarded. That gateway has admitted the request
// by its own table, which may be older or newer than the table here. The request may therefore go only to the endpoints
// that the other table names, and the link header identifies them by a digest.

// keepFormerFor is how long an upstream still serves forwarded requests after an edit has removed it or changed its
// endpoints.
const keepFormerFor = 10 * time.Second

// formerUpstreams has the upstreams of recent tables. Their endpoints are no longer checked, and keep no idle connections.
type formerUpstreams map[formerKey]formerUpstream

type formerKey struct {
	name   string
	digest uint64 // zero for the last upstream with the name
}

type formerUpstream struct {
	*Upstream
	until time.Time
}

// digestsOf sums the hashes of a service's endpoints by region. Weights and the order of the endpoints do not count.
// Nodes compare these digests, so the formula cannot change.
func digestsOf(service *routetable.CompiledUpstream) map[string]uint64 {
	digests := map[string]uint64{"": 1}
	if service.Spec.Credentials != nil { // the same endpoints may give such requests more rights
		digests[""]++
	}
	for _, address := range service.Endpoints {
		digests[address.Region] += xxhash.Sum64String(address.URL)
	}
	return digests
}

// Digest identifies the endpoints that the route table gives u in a region. Host names and endpoint sets count by
// their names.
func (u *Upstream) Digest(region string) uint64 {
	if region == "" {
		return u.digests[""]
	}
	return u.digests[""] + u.digests[region]
}

// HasSameEndpoints reports whether the route table gives both upstreams the same endpoints in all regions.
func (u *Upstream) HasSameEndpoints(other *Upstream) bool {
	return maps.Equal(u.digests, other.digests)
}

// AwaitsSet reports whether u has an endpoint set for a region, but no address there yet.
func (u *Upstream) AwaitsSet(region string) bool {
	isSet := func(a routetable.Address) bool { return a.Set && (a.Region == "" || a.Region == region) }
	hasAddress := func(e *endpoint.Endpoint) bool { return e.Local && !e.Configured.Set }
	return slices.ContainsFunc(u.CompiledUpstream.Endpoints, isSet) && !slices.ContainsFunc(u.Endpoints, hasAddress)
}

// keepFormer lets p serve forwarded requests for the upstreams of old that it has removed or changed. old may be nil.
func (p *Table) keepFormer(now time.Time, old *Table) {
	if old == nil {
		p.former.Store(new(formerUpstreams))
		return
	}
	former := old.formerAt(now)
	for _, u := range old.differingFrom(p) {
		digest := u.Digest(p.region)
		if next := p.Successor(u); next != nil && next.Digest(p.region) == digest {
			continue
		}
		f := formerUpstream{u, now.Add(keepFormerFor)}
		former[formerKey{u.Name, digest}] = f
		if u.Trial == "" {
			former[formerKey{name: u.Name}] = f
		}
	}
	p.former.Store(&former)
}

// formerAt returns a copy of the former upstreams that have not expired.
func (p *Table) formerAt(now time.Time) formerUpstreams {
	kept := formerUpstreams{}
	for key, f := range *p.former.Load() {
		if now.Before(f.until) {
			kept[key] = f
		}
	}
	return kept
}

// Linked returns the upstream for a forwarded request, or nil if this node does not have it. The candidates are, in
// this order, the upstream with the request's name, the other upstreams of its route, and the upstreams of recent tables.
func (p *Table) Linked(l *link.Header) *Upstream {
	fits := func(u *Upstream) bool {
		if u == nil || (u.Protocol == routetable.TCP) != l.TCP {
			return false
		}
		return l.Endpoints == 0 || u.Digest(p.region) == l.Endpoints
	}
	if p.HasTrial(l.Trial) {
		if u := p.Trial.Live.UpstreamByName[string(l.Upstream)]; fits(u) {
			return u
		}
	}
	if len(l.Trial) > 0 && l.Endpoints == 0 {
		return nil // the name may mean other endpoints outside of the trial
	}
	if u := p.UpstreamByName[string(l.Upstream)]; fits(u) {
		return u
	}
	rule := p.Compiled.CompiledRoute(string(l.Route))
	if rule != nil && l.Endpoints != 0 && rule.HasInterchangeableTargets() {
		for _, target := range rule.Targets {
			if u := p.UpstreamByName[target.Upstream.Name]; fits(u) {
				return u
			}
		}
	}
	former := *p.former.Load()
	if f := former[formerKey{string(l.Upstream), l.Endpoints}]; fits(f.Upstream) && time.Now().Before(f.until) {
		return f.Upstream
	}
	return nil
}

// HasTrial reports whether the table on trial beside p has the given Ref.
func (p *Table) HasTrial(ref []byte) bool {
	return len(ref) > 0 && p.Trial != nil && p.Trial.Ref == string(ref)
}

// Region returns this node's region.
func (p *Table) Region() string { return p.region }

// Retired returns a channel that is closed when the next table is in use.
func (p *Table) Retired() <-chan struct{} { return p.retired }
