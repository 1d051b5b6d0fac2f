package match

import (
	"crypto/subtle"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/trial"
)

// PreviewHeader is the request header that asks for the table on trial.
const PreviewHeader = "x-meshgw-preview"

// ChooseTable sets the table that serves the request: the one in use, unless the request is on trial.
func (m *Matcher) ChooseTable(x *exchange.Exchange) {
	x.Table = m.Table.Load()
	if x.Table.Trial != nil {
		m.chooseForTrial(x)
	}
}

// chooseForTrial is ChooseTable while a trial is running. Requests that both tables serve in the same
// way are not on trial.
func (m *Matcher) chooseForTrial(x *exchange.Exchange) {
	p := x.Table
	t := p.Trial
	x.Scratch.Match = routetable.Request{
		Listener: x.Listener,
		HTTPS:    x.HTTPS,
		Method:   x.Method,
		Host:     x.Host,
		Path:     x.Path,
		Fields:   &x.Scratch.View,
	}
	// A team's change can make other routes compile again, but must not affect their requests.
	if t.Team != "" && p.Compiled.TeamAt(&x.Scratch.Match) != t.Team {
		return
	}
	bucket := t.Split.Bucket(m.trialKey(x, p))
	previewed := isPreview(t, x)
	if bucket < 0 && !previewed {
		return
	}
	if !t.All && m.routingIn(x, t.Live) == m.routingIn(x, p) {
		return
	}
	x.Trial = t
	x.TrialBucket = bucket
	if previewed {
		x.TrialBucket = -1
	}
	if previewed || bucket < trial.CandidateBuckets {
		x.Table = t.Live
	}
}

// routing is what a table does with a request. The zero value means that no route matches.
type routing struct {
	rule     *routetable.CompiledRoute // the rule that serves the request, or nil
	rejected bool                      // a route matches, but CheckLenientServers rejects the path
}

// routingIn returns what one of the tables would do with a request. It follows CheckLenientServers.
func (m *Matcher) routingIn(x *exchange.Exchange, p *live.Table) routing {
	x.Scratch.Match.Listener = x.Listener // find may have changed it for the other table
	hit, ok := m.find(x, p)
	if !ok {
		return routing{}
	}
	switch path, canHandOver := protectedPath(x, p, hit.Rule); {
	case path == nil:
		return routing{rule: hit.Rule}
	case canHandOver:
		bare := x.Scratch.Match
		bare.Path = path
		return routing{rule: p.Compiled.RouteBehindRedirect(&bare)}
	}
	return routing{rejected: true}
}

// isPreview reports whether a request asks for the table on trial.
func isPreview(t *live.Trial, x *exchange.Exchange) bool {
	if !x.FieldIDs.Has(message.Internal) || t.Preview == "" {
		return false
	}
	value, _ := x.Header(PreviewHeader)
	return subtle.ConstantTimeCompare(value, []byte(t.Preview)) == 1
}

// trialKey returns the hash of what the client of a request is known by. Without the header or
// tenant that the trial goes by, it is the client's address.
func (m *Matcher) trialKey(x *exchange.Exchange, p *live.Table) uint64 {
	switch key := p.Trial.Key; key {
	case "", trial.ByClientIP:
	case trial.ByRequest:
		return rand.Uint64()
	case trial.ByTenant:
		if tenant := shownTenant(x, p, m.routingIn(x, p).rule); tenant != nil {
			return xxhash.Sum64String(tenant.Name)
		}
	default:
		if value, _ := x.Header(key.Header()); len(value) > 0 {
			return xxhash.Sum64(value)
		}
	}
	return trial.HashAddress(x.Client)
}

// shownTenant returns the tenant that a request shows by a trusted header, an API key or a
// certificate. Tokens are not read: they are verified later. rule may be nil.
func shownTenant(x *exchange.Exchange, p *live.Table, rule *routetable.CompiledRoute) *routetable.CompiledTenant {
	tenants := p.Compiled.TenantsOf(rule)
	if rule != nil {
		for i := range rule.Auth {
			if a := rule.Auth[i].APIKey; a != nil {
				if key, count := credentials.FindKey(a, x.Fields, x.Query); count == 1 {
					if t := p.TenantByAPIKey(rule, a.Header, key); t != nil {
						return t.CompiledTenant
					}
				}
			}
		}
	}
	if x.ClientCert != nil {
		for _, name := range x.ClientCert.Names() {
			if t := tenants.BySAN(name); t != nil {
				return t
			}
		}
	}
	if x.Trusted {
		return tenants.ByHeader(x.Header)
	}
	return nil
}
