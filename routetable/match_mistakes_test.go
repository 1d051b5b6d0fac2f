package routetable_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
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

func TestAClassWithPercentThatOpensACustomMethodIsReported(t *testing.T) {
	t.Parallel()
	const class = "path_regex: '/jobs/[a-z0-9%]+'"
	for _, c := range []struct {
		name, protected, open string
		isReported            bool
	}{
		{"a protected route for everything", "priority: low", "match: {" + class + "}", true},
		{"a protected prefix", "match: {path_prefix: /}", "match: {" + class + "}", true},
		{"the same host", "hosts: a.test", "hosts: a.test, match: {" + class + "}", true},
		{"a wildcard host", "hosts: '*.test'", "hosts: a.test, match: {" + class + "}", true},
		{"a protected route without hosts", "priority: low", "hosts: a.test, match: {" + class + "}", true},
		{"a class without %", "priority: low", "match: {path_regex: '/jobs/[a-z0-9]+'}", false},
		{"a class that lists the colon", "priority: low", "match: {path_regex: '/jobs/[a-z0-9%:]+'}", false},
		{"the cure", "priority: low", "match: {" + class + ", exclude: [{path_regex: '.*:.*'}]}", false},
		{"another host", "hosts: b.test", "hosts: a.test, match: {" + class + "}", false},
		{"another path", "match: {path_prefix: /admin}", "match: {" + class + "}", false},
		{"a protected path that wins", "match: {path: '/jobs/7:cancel'}", "match: {" + class + "}", false},
		{"a second match that takes the path", "priority: low", "match: [{" + class + "}, {path_prefix: /jobs}]", false},
		{"a silent route", "priority: low", "ignore_warnings: bypassed, match: {" + class + "}", false},
	} {
		spec := specOf(t, fmt.Sprintf("routes: [{name: app, allow: 10.0.0.0/8, respond: {status: 200}, %s}, {name: public, respond: {status: 200}, %s}]", c.protected, c.open))
		table := compile(t, spec)
		for _, changed := range []string{"app", "public"} {
			warnings := table.Bypassed(spec, func(id routetable.ID) bool { return id.Name == changed })
			if got := strings.Contains(warnings.Brief(), "also matches a colon"); got != c.isReported {
				t.Errorf("%s, after a change of %s: got %q", c.name, changed, warnings.Brief())
			}
		}
	}
}

func TestAMatchThatIsProbablyNotMeantGetsAWarning(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string][]string{
		`match: {methods: "*"}`:                                 {"route/a literal-wildcard"},
		`match: {path_prefix: ""}`:                              {"route/a empty-path"},
		`match: [{path: /a}, {path: ""}]`:                       {"route/a empty-path"},
		`match: {path_prefix: "", path: /a}`:                    nil,
		`match: {path_prefix: ""}, ignore_warnings: empty-path`: nil,
		`cors: {origins: "*", methods: "*"}`:                    nil,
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
		if got := warningsOf(t, text); slices.Contains(got, "route/metrics trailing-slash") != isSame {
			t.Errorf("%s: got the warnings %q", other, got)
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
