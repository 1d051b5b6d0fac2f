package admit_test

import (
	"crypto/sha256"
	"encoding/base64"
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/pki"
)

func TestARouteAcceptsAnIDTokenOnlyIfItRequiresThatKind(t *testing.T) {
	p := startPlatform(t, `
routes:
  - {name: api, upstream: api, auth: {jwt: {`+signed+`}}}
  - {name: ids, match: {path: /ids}, upstream: api, auth: {jwt: {`+signed+`, require: {typ: [ID]}}}}`)
	token := p.token(claims{"typ": "ID"})
	p.expect(200, "", "/ids", token)
	p.expect(401, "such as an ID token", "/", token)
}

func TestABoundTokenPassesOnlyWithTheCertificateOfItsClient(t *testing.T) {
	p := startPlatform(t, `routes: [{name: api, upstream: api, auth: {jwt: {`+signed+`}}}]`, func(_ *platform, cfg *dataplane.Config) {
		cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		cfg.ForwardedCert = "client-cert"
	})
	header := func(der []byte) string { return "Client-Cert: :" + base64.StdEncoding.EncodeToString(der) + ":" }
	owner := pki.NewCA(t, "owner").Cert.Raw
	sum := sha256.Sum256(owner)
	token := p.token(claims{"cnf": claims{"x5t#S256": base64.RawURLEncoding.EncodeToString(sum[:])}})
	p.expect(200, "", "/", token, header(owner))
	p.expect(401, "bound to a client certificate", "/", token)
	p.expect(401, "bound to a client certificate", "/", token, header(pki.NewCA(t, "other").Cert.Raw))
}

func TestAClaimMustNotNameTwoTenantsOfTheRouteFile(t *testing.T) {
	p := startPlatform(t, `
tenants:
  - {name: blue, identify: {jwt_claim: {name: team, value: blue}}}
  - {name: red, identify: {jwt_claim: {name: team, value: red}}}
routes: [{name: api, upstream: api, auth: {jwt: {`+signed+`}}, request_headers: {set: {x-tenant: "${tenant.name}"}}}]`)
	p.expect(200, "for red,", "/", p.token(claims{"team": []string{"green", "red", "red"}}))
	p.expect(403, "several tenants", "/", p.token(claims{"team": []string{"blue", "red"}}))
	p.expect(403, "several tenants", "/", p.token(claims{"team": []string{"red", "blue"}}))
}
