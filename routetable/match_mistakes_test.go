package routetable_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

func specOf(t *testing.T, text string) *routetable.Spec {
	t.Helper()
	file, err := routefile.Decode(nil, tabletest.File(text))
	if err != nil {
		t.Fatal(err)
	}
	return file.Spec
}

func TestAMatchThatIsProbablyNotMeantGetsAWarning(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string][]string{
		`match: {methods: "*"}`:                                  {"route/a literal-wildcard"},
		`match: {path_prefix: ""}`:                               {"route/a empty-path"},
		`match: [{path: /a}, {path: ""}]`:                        {"route/a empty-path"},
		`match: {path_prefix: "", path: /a}`:                     nil,
		`match: {path_prefix: ""}, ignore_warnings: empty-path`:  nil,
		`match: {path_regex: /a/.*, exclude: {path_prefix: /a}}`: {"route/a never-matches"},
		`ignore_warnings: bypassed`:                              {"route/a no-effect"},
		`ignore_warnings: trailing-slash`:                        {"route/a unknown-warning"},
		`cors: {origins: "*", methods: "*"}`:                     nil,
	} {
		if got := warningsOf(t, "routes: [{name: a, respond: {status: 200}, "+keys+"}]"); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestUpstreamsThatShareAnEndpointAreOneService(t *testing.T) {
	t.Parallel()
	for other, isSame := range map[string]bool{"http://a:1": true, "http://a:1/": true, "pool": true, "http://a:2": false} {
		text := `
upstreams: [{name: pool, endpoints: ["http://z:1", "http://a:1"]}]
limits: [{name: logins, rate: 3/h}]
routes:
  - {name: site, upstream: "http://a:1"}
  - {name: login, match: {path_prefix: /login}, limits: logins, upstream: "` + other + `"}
  - {name: metrics, match: {path: /metrics}, allow: 10.0.0.0/8, upstream: "` + other + `"}
`
		table := compile(t, specOf(t, text))
		if path, _ := table.ProtectedPath(get("a.test", "/login;x"), table.CompiledRoute("site")); (path != nil) != isSame {
			t.Errorf("%s: the protected path is %q", other, path)
		}
		if path, _ := table.ProtectedSpelling(get("a.test", "/metrics/"), table.CompiledRoute("site")); (path != nil) != isSame {
			t.Errorf("%s: the protected spelling is %q", other, path)
		}
	}
}

func TestAnEmptyKeyIdentifiesNoTenant(t *testing.T) {
	t.Parallel()
	sum := sha256.Sum256(nil)
	text := fmt.Sprintf("tenants: [{name: acme, identify: {api_key_sha256: %x}}]", sum)
	if tenant := compile(t, specOf(t, text)).TenantsOf(nil).ByAPIKey(sum); tenant != nil {
		t.Error("the empty key identifies the tenant")
	}
	if got, want := warningsOf(t, text), []string{"tenant/acme never-matches"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestATenantMayHaveAnEmptyListOfKeys(t *testing.T) {
	t.Parallel()
	for identify, want := range map[string]string{
		"{api_key_sha256: []}":              `{"name":"acme","identify":{"api_key_sha256":[]}}`,
		"{api_key_sha256: [], mtls_san: a}": `{"name":"acme","identify":{"mtls_san":"a"}}`,
	} {
		tenant := &specOf(t, "tenants: [{name: acme, identify: "+identify+"}]").Tenants[0]
		stored, err := routetable.StoredJSON(tenant)
		if problems := routetable.ValidateObject(tenant); err != nil || string(stored) != want || len(problems) > 0 {
			t.Errorf("%s: stored as %s, want %s: %v, %v", identify, stored, want, err, problems)
		}
	}
	if routetable.ValidateObject(&routetable.Tenant{Name: "acme", Identify: new(routetable.Identify)}).Err() == nil {
		t.Error("a tenant without any identity is valid")
	}
}
