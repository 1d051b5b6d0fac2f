package admit_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/credentials"
)

// readOnlyKeys gives all keys of a platform the scope read.
type readOnlyKeys struct{ *platform }

func (k readOnlyKeys) LabelOf(sum [32]byte) credentials.KeyLabel {
	label := k.platform.LabelOf(sum)
	label.Scopes = "read"
	return label
}

func TestAKeyWithOtherScopesGivesALaterMethodNothing(t *testing.T) {
	p := startPlatform(t, `
defaults:
  route: {upstream: api, plans: pro, request_headers: {set: {x-tenant: "${tenant.name}[${tenant.key_scopes}]"}}}
routes:
  - {name: user, match: {path: /user}, auth: [&key {api_key: {scopes: write}}, {jwt: {`+signed+`}}]}
  - {name: org, match: {path: /org}, auth: [*key, {jwt: {`+signed+`, tenant_claim: org}}]}
`, func(p *platform, cfg *dataplane.Config) { cfg.StoredTenants = readOnlyKeys{p} })
	const key = "X-Api-Key: key-acme"
	p.expect(403, "scope_not_allowed", "/user", key)
	p.expect(403, "plan_not_allowed", "/user", key, p.token(nil))
	p.expect(200, "for acme[]", "/org", key, p.token(claims{"org": "acme"}))
}
