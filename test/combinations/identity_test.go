package combinations

import (
	"net/http"
	"slices"
	"strings"
)

// This file has the entries that identify a tenant by a claim or by a key in the query.

const (
	// eve can log in, but has neither a plan nor a stored tenant.
	eve = "user-eve"

	keyParameter = "apikey"
)

func identities() []*entry {
	withQueryKey := func(prefix string) func(*probe, *request) {
		return func(_ *probe, r *request) { r.query = keyParameter + "=" + prefix + r.user }
	}
	withWrongKey := func(r *request) { r.query = keyParameter + "=wrong" }
	return []*entry{{
		Name:        "jwt-tenant",
		Route:       `{auth: [{jwt: {jwks: "$PROVIDER/keys", issuer: "$PROVIDER", audience: site, algorithms: [ES256], tenant_claim: org}}], plans: [pro]}`,
		Credentials: func(p *probe, r *request) { r.with("authorization", "Bearer "+p.mesh.provider.TokenFor(r.user, "")) },
		NeedsTenant: true,
		Stranger:    withoutAuthorization,
		Effect:      namesStoredTenant,
	}, {
		Name:  "introspect-tenant",
		Route: `{auth: [{introspect: {issuer: "$PROVIDER", client_id: site, client_secret: s3cret, audience: site, tenant_claim: org}}], plans: [pro]}`,
		Credentials: func(p *probe, r *request) {
			if r.header.Get("authorization") == "" || r.user == eve { // the provider also knows the token of jwt
				r.with("authorization", "Bearer "+p.mesh.provider.TokenFor(r.user, ""))
			}
		},
		NeedsTenant: true,
		Stranger:    withoutAuthorization,
		Effect:      namesStoredTenant,
	}, {
		Name:        "login-tenant",
		Feature:     "login",
		Provides:    "login page",
		Route:       `{auth: [{login: {issuer: "$PROVIDER", client_id: site, client_secret: s3cret, anyone: true, tenant_claim: org}}], plans: [pro]}`,
		Credentials: withLogin,
		NeedsTenant: true,
		Stranger:    withoutLogin,
		Effect:      namesStoredTenant,
	}, {
		Name:        "query-key",
		Route:       `auth: [{api_key: {query: ` + keyParameter + `}}]`,
		Credentials: withQueryKey("key-"),
		Stranger:    withWrongKey,
		Effect:      authenticates(""),
	}, {
		Name:        "passed-query-key",
		Route:       `{auth: [{api_key: {query: ` + keyParameter + `, pass_query: true}}], plans: [pro]}`,
		Credentials: withQueryKey("stored-key-"),
		NeedsTenant: true,
		Stranger:    withWrongKey,
		Effect: func(p *probe) {
			authenticates("")(p)
			if p.isProxied() {
				calls := p.mesh.services.callsTo(p.get("private").ID, application)
				p.expect(len(calls) > 0 && strings.HasSuffix(calls[0].Target, "=stored-key-"+ann), "the service did not get the key")
			}
		},
	}, {
		Name:    "resource-metadata",
		Feature: "resource_metadata",
		Route:   `auth: [{jwt: {jwks: "$PROVIDER/keys", issuer: "$PROVIDER", audience: "http://$HOST/mcp", algorithms: [ES256], resource_metadata: true}}]`,
		Credentials: func(p *probe, r *request) {
			r.with("authorization", "Bearer "+p.mesh.provider.TokenFor(r.user, "http://"+p.host()+"/mcp"))
		},
		Stranger: withoutAuthorization,
		Effect: func(p *probe) {
			const path = "/.well-known/oauth-protected-resource/mcp"
			authenticates("")(p)
			p.contains(p.send(p.stranger(p.focus, "").at(path)), `"authorization_servers":["`+p.mesh.provider.URL)
		},
	}}
}

func namesStoredTenant(p *probe) {
	authenticates("")(p)
	p.logged(p.get("private"), "the stored tenant", func(line logLine) bool { return line.Tenant == "stored-"+ann })
	p.rejected(p.send(p.claimUnknownTenant(p.request("private"))), http.StatusForbidden, http.StatusUnauthorized)
}

func (e *entry) hasTenantClaim() bool { return strings.Contains(e.Route, "tenant_claim") }

// isOfStoredTenant reports whether a request has the credentials of a stored tenant. The focus must be no method.
func (p *probe) isOfStoredTenant(r *request) bool {
	if strings.Contains(r.header.Get("x-api-key")+r.query, "stored-") {
		return true
	}
	claimed := slices.IndexFunc(p.entries, (*entry).hasTenantClaim)
	return claimed >= 0 && (p.satisfyAll || claimed == slices.IndexFunc(p.entries, (*entry).isAuth))
}

// claimUnknownTenant gives r the credentials of eve for the methods with tenant_claim.
func (p *probe) claimUnknownTenant(r *request) *request {
	defer func(user string) { r.user = user }(r.user)
	r.user = eve
	for _, e := range p.entries {
		if e.hasTenantClaim() {
			e.Credentials(p, r)
		}
	}
	return r
}

// defeatsTenantClaim reports whether the users' credentials cannot identify their stored tenants. Under satisfy: all,
// their keys in the route table belong to other tenants. Otherwise an earlier method may accept the token first.
func (c *combination) defeatsTenantClaim() bool {
	if c.satisfyAll {
		return slices.ContainsFunc(c.entries, (*entry).hasTenantClaim) && (c.uses("api-key") || c.uses("query-key"))
	}
	isTokenTaken := false
	for _, e := range c.entries {
		switch {
		case !strings.Contains(e.Route, "{jwt: ") && !strings.Contains(e.Route, "{introspect: "):
		case !e.hasTenantClaim():
			isTokenTaken = true
		case isTokenTaken:
			return true
		}
	}
	return false
}

// checkQueryKey checks that a service has got the key from the query only if it is the upstream of pass_query.
func (p *probe) checkQueryKey(x *exchange, c call) {
	_, key, _ := strings.Cut(x.query, "=")
	if key == "" || x.elsewhere || (c.Service == application && p.uses("passed-query-key")) {
		return
	}
	texts := []string{c.Target}
	for _, values := range c.Header {
		texts = append(texts, values...)
	}
	if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, x.query) }) {
		p.report(ruleQueryKey, x, "the %s got %s with %v", c.Service, c.Target, c.Header)
	}
}
