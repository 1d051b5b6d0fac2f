package derive_test

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1beta1 "sigs.k8s.io/gateway-api/apis/v1beta1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy/policykeys"
)

// policyFor returns a Policy for an object in the namespace shop.
func policyFor(t *testing.T, name, kind, target, settings string) policy.Policy {
	t.Helper()
	return parse[policy.Policy](t, `{metadata: {name: `+name+`, namespace: shop}, spec: {targetRefs: [{group: "", kind: `+kind+`, name: `+target+`}], `+settings+`}}`)
}

const ann = "ann:$apr1$lZL6V/ci$PR6QJXkRFUzdUuaYcwrI//\n" // a line of a password file

func TestTheNearestPolicyHolds(t *testing.T) {
	t.Parallel()
	c := shop(t, cartRoute, strings.Replace(cartRoute, "name: cart,", "name: other,", 1))
	c.Policies = []policy.Policy{
		policyFor(t, "all", "Gateway", "web", `route: {limits: [{rate: 100/s, key: [client_ip]}], allow: {cidrs: [10.0.0.0/8]}, max_body: 1MiB}`),
		policyFor(t, "one", "HTTPRoute", "cart", `route: {limits: [{rate: 5/s}, {concurrency: 3}], timeouts: {request: 5s}}`),
		policyFor(t, "late", "HTTPRoute", "cart", `route: {upgrade: "off"}`),
		policyFor(t, "cart", "Service", "cart", `upstream: {retries: {attempts: 3}, failover: {enabled: false}}`),
	}
	c.Policies[2].CreationTimestamp = metav1.NewTime(time.Unix(1, 0))
	plan := from(t, c)
	one, all := plan.Table.Routes[0], plan.Table.Routes[1]
	if !slices.Equal(one.Limits, []string{"eu.policy.shop.one.0", "eu.policy.shop.one.1"}) || one.Allow == nil || one.Timeouts == nil || one.Upgrade != "" {
		t.Errorf("the route with a policy of its own: got %+v", one)
	}
	if !slices.Equal(all.Limits, []string{"eu.policy.shop.all.0"}) || all.Allow == nil || *all.MaxBody != 1<<20 {
		t.Errorf("the other route: got %+v", all)
	}
	if u := plan.Table.Upstreams[0]; u.Retries == nil || u.Retries.Attempts != 3 || u.Failover == nil || len(u.Endpoints) != 1 {
		t.Errorf("got the upstream %+v", u)
	}
	for name, want := range map[string]string{"all": "True Accepted", "one": "True Accepted", "cart": "True Accepted", "late": "False Conflicted: spec.targetRefs[0]: one has the same target, and is older"} {
		if got := conditionOf(t, plan, derive.Answer{}, name, "Accepted"); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// What a policy protects is not served without it.
func TestAWrongPolicyIsTold(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		`route: {auth: [{basic: {secret: {name: plain}}}]}`:                                 "False Invalid: spec.route.auth[0].basic.secret: the Secret shop/plain: ",
		`route: {limits: [{burst: 5}]}`:                                                     "False Invalid: spec.route.limits[0]: expected rate, concurrency or both",
		`route: {allow: {cidrs: [x]}}`:                                                      "False Invalid: spec.route.allow.cidrs[0]: expected a network such as 10.0.0.0/8, got \"x\"",
		`route: {auth: [{basic: {secret: {name: none}}}]}`:                                  "False Invalid: spec.route.auth[0].basic.secret: there is no Secret shop/none with the key auth",
		`route: {auth: [{basic: {secret: {name: users, namespace: bank}}}]}`:                "False RefNotPermitted: spec.route.auth[0].basic.secret: no ReferenceGrant in bank lets a Policy of shop use its Secrets",
		`route: {auth: [{forward: {service: {name: login, namespace: bank, port: 80}}}]}`:   "False RefNotPermitted: spec.route.auth[0].forward.service: no ReferenceGrant in bank lets a Policy of shop use its Services",
		`route: {auth: [{forward: {service: {name: cart, port: 8080}, login_url: "a b"}}]}`: "False Invalid: spec.route.auth[0].forward.service: there is no Service shop/cart with a cluster IP",

		`route: {auth: [{login: {issuer: "http://id.bank", client_id: a, anyone: true}}]}`:              "False Invalid: spec.route.auth[0].login.issuer: expected an https:// URL",
		`route: {auth: [{login: {issuer: "https://id.example", client_id: a}}]}`:                        "False Invalid: spec.route.auth[0].login: say who may enter",
		`route: {auth: [{login: {issuer: "https://id.example", client_id: a, secret: {name: plain}}}]}`: "False Invalid: spec.route.auth[0].login.secret: there is no Secret shop/plain with the key client-secret",
		`route: {auth: [{login: {issuer: "https://id.example", secret: {name: a, namespace: bank}}}]}`:  "False RefNotPermitted: spec.route.auth[0].login.secret: no ReferenceGrant in bank",
		`route: {auth: [{login: {issuer: "https://id.example", tenant_claim: org}}]}`:                   "False Invalid: spec.route.auth[0].tenant_claim: a Policy cannot set it, because its issuer could act as any tenant",
		`route: {auth: [{introspect: {issuer: "https://id.example", url: "http://id.bank"}}]}`:          "False Invalid: spec.route.auth[0].introspect.url: expected an https:// URL",
	} {
		c := shop(t, cartRoute)
		c.Secrets = []corev1.Secret{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "plain"}, Data: map[string][]byte{"auth": []byte("ann")}}}
		c.Policies = []policy.Policy{policyFor(t, "p", "HTTPRoute", "cart", settings)}
		plan := from(t, c)
		if got := conditionOf(t, plan, derive.Answer{}, "p", "Accepted"); !strings.HasPrefix(got, want) {
			t.Errorf("%s:\ngot  %q\nwant %q", settings, got, want)
		}
		if r := plan.Table.Routes[0]; r.Respond == nil || r.Respond.Status != 500 || r.Split != nil {
			t.Errorf("%s: the route is served: %+v", settings, r)
		}
	}
}

func TestAPolicyNamesSecretsAndServices(t *testing.T) {
	t.Parallel()
	c := shop(t, cartRoute)
	users := parse[corev1.Secret](t, `{metadata: {name: users, namespace: bank}, type: Opaque}`)
	users.Data = map[string][]byte{"auth": []byte(ann)}
	c.Secrets = []corev1.Secret{users}
	c.Services = append(c.Services, parse[corev1.Service](t, `{metadata: {name: login, namespace: shop}, spec: {clusterIP: 10.96.0.7, ports: [{port: 80}]}}`))
	c.Grants = []gatewayv1beta1.ReferenceGrant{parse[gatewayv1beta1.ReferenceGrant](t, `{metadata: {name: g, namespace: bank}, spec: {from: [{group: meshgw.github.io, kind: Policy, namespace: shop}], to: [{group: "", kind: Secret}]}}`)}
	c.Policies = []policy.Policy{policyFor(t, "p", "HTTPRoute", "cart",
		`route: {auth: [{basic: {secret: {name: users, namespace: bank}}}, {forward: {service: {name: login, port: 80}, path: /check, copy_headers: [x-user]}}, {jwt: {jwks: "https://a.example/keys", algorithms: [ES256]}}]}`)}
	plan := from(t, c)
	auth := plan.Table.Routes[0].Auth
	if len(auth) != 3 || auth[0].Basic.File != "secret:eu._policy.shop.p.0.users" || plan.Secrets["eu._policy.shop.p.0.users"] != ann ||
		auth[1].Forward.URL != "http://10.96.0.7:80/check" || auth[2].JWT.JWKS != "https://a.example/keys" {
		t.Errorf("got %+v and the secrets %v; %s", auth, plan.Secrets, conditionOf(t, plan, derive.Answer{}, "p", "Accepted"))
	}
}

func TestAPolicyTakesClientSecretsOnlyFromSecrets(t *testing.T) {
	t.Parallel()
	c := shop(t, cartRoute)
	c.Secrets = []corev1.Secret{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "client"}, Data: map[string][]byte{"client-secret": []byte("s3cret\n")}}}
	c.Policies = []policy.Policy{policyFor(t, "p", "HTTPRoute", "cart", `route: {auth: [
		{login: {issuer: "https://id.example", client_id: cart, secret: {name: client}, require: {groups: [staff]}, lifetime: 1h}},
		{introspect: {issuer: "https://id.example", client_id: cart, url: "https://api.example", secret: {name: client}, audience: cart}},
		{login: {issuer: "https://id.example", client_id: public, client_secret: "secret:of-another-namespace", anyone: true}}]}`)}
	plan := from(t, c)
	auth := plan.Table.Routes[0].Auth
	if len(auth) != 3 {
		t.Fatalf("got %+v; %s", auth, conditionOf(t, plan, derive.Answer{}, "p", "Accepted"))
	}
	for i, want := range []string{`{"issuer":"https://id.example","client_secret":"s3cret"}`, "s3cret", ""} {
		name := strings.TrimPrefix(auth[i].ClientSecret(), "secret:")
		if plan.Secrets[name] != want || (name == "") != (want == "") {
			t.Errorf("method %d: got the secret %q with %q, want %q", i, name, plan.Secrets[name], want)
		}
	}
	if got := auth[0].Login; got.Require["groups"][0] != "staff" || got.Lifetime.String() != "1h" {
		t.Errorf("got %+v", got)
	}
}

// What a Policy cannot choose stays as the Gateway API says, whatever its text has.
func TestAPolicyChoosesNoHostsOrEndpoints(t *testing.T) {
	t.Parallel()
	c := shop(t, cartRoute)
	c.Policies = []policy.Policy{
		policyFor(t, "r", "HTTPRoute", "cart", `route: {hosts: [bank.example.com], match: [{path_prefix: /}], listeners: [other], priority: critical, respond: {status: 200}}`),
		policyFor(t, "u", "Service", "cart", `upstream: {endpoints: [{url: "http://10.9.9.9"}], tls: {ca: /etc/passwd}}`),
	}
	plan := from(t, c)
	if len(plan.Table.Routes) > 0 && plan.Table.Routes[0].Split != nil {
		r, u := plan.Table.Routes[0], plan.Table.Upstreams[0]
		if !slices.Equal(r.Hosts, []string{"shop.example.com"}) || r.Match[0].PathPrefix != "/cart" || r.Priority != "" || u.Endpoints[0].URL != "set+http://eu.shop.cart.8080" || u.TLS != nil {
			t.Errorf("got %+v and %+v", r, u)
		}
	}
	if got := conditionOf(t, plan, derive.Answer{}, "r", "Accepted"); got == "" {
		t.Error("the policy has no status")
	}
}

// Each key that a Policy may have reaches the table as it is written.
func TestEachKeyOfAPolicyHolds(t *testing.T) {
	t.Parallel()
	route := parse[map[string]any](t, `{allow: {cidrs: [10.0.0.0/8]}, deny: {cidrs: [10.0.0.1]}, auth: [{api_key: {header: x-key}}, {mtls: {}}], satisfy: all, tenants: [acme], compress: {min_bytes: 5}, cache: {default_ttl: 30s},
  buffer_body: 1MiB, encoded_slashes: keep, error_pages: [{body: sorry}], limits: [{rate: 5/s}], max_body: 1MiB, retries: {attempts: 3}, timeouts: {request: 5s}, upgrade: websocket}`)
	upstream := parse[map[string]any](t, `{balance: {policy: ewma}, circuit_breaker: {consecutive_failures: 9}, failover: {regions: [us]}, health_check: {path: /well}, max_connections: 7,
  max_pending: 8, outlier: {max_ejected_percent: 10}, retries: {budget_percent: 5}, timeouts: {connect: 1s}}`)
	if !slices.Equal(slices.Sorted(maps.Keys(route)), policykeys.Route()) || !slices.Equal(slices.Sorted(maps.Keys(upstream)), policykeys.Upstream()) {
		t.Fatalf("want a value for each of %v and %v", policykeys.Route(), policykeys.Upstream())
	}
	asJSON := func(value any) string {
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	c := shop(t, cartRoute)
	c.Policies = []policy.Policy{policyFor(t, "r", "HTTPRoute", "cart", "route: "+asJSON(route)), policyFor(t, "u", "Service", "cart", "upstream: "+asJSON(upstream))}
	table := derive.From(c, derive.Settings{Controller: "meshgw.github.io/gateway", Region: "eu"}).Table
	route["limits"] = []any{"eu.policy.shop.r.0"}
	for text, want := range map[string]map[string]any{asJSON(table.Routes[0]): route, asJSON(table.Upstreams[0]): upstream} {
		got := parse[map[string]any](t, text)
		for key := range want {
			if !reflect.DeepEqual(got[key], want[key]) {
				t.Errorf("%s: got %v, want %v", key, got[key], want[key])
			}
		}
	}
}

func TestARedirectGetsNoKeysOfAPolicyThatNeedAnUpstream(t *testing.T) {
	t.Parallel()
	c := shop(t, `{metadata: {name: cart, namespace: shop}, spec: {parentRefs: [{name: web}], rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}]}}`)
	c.Policies = []policy.Policy{policyFor(t, "r", "HTTPRoute", "cart", `route: {cache: {}, timeouts: {request: 5s}, retries: {attempts: 3}, encoded_slashes: keep}`)}
	r := from(t, c).Table.Routes[0]
	if r.Redirect == nil || r.EncodedSlashes != "keep" || r.Cache != nil || r.Timeouts != nil || r.Retries != nil {
		t.Errorf("got %+v, want a redirect with only the Policy's encoded_slashes", r)
	}
}

// Whether a health check goes with an upstream depends on its protocol, which the Service says.
func TestAHealthCheckByGRPCNeedsHTTP2(t *testing.T) {
	t.Parallel()
	for protocol, want := range map[string]string{
		"kubernetes.io/h2c": "True Accepted", "http": "False Invalid: spec.upstream.health_check.grpc: needs an upstream with protocol h2c or h2",
	} {
		c := shop(t, cartRoute)
		c.Services[0].Spec.Ports[0].AppProtocol = &protocol
		c.Policies = []policy.Policy{policyFor(t, "p", "Service", "cart", `upstream: {health_check: {grpc: {}}}`)}
		plan := from(t, c)
		if got, check := conditionOf(t, plan, derive.Answer{}, "p", "Accepted"), plan.Table.Upstreams[0].HealthCheck; got != want || (check == nil) != (protocol == "http") {
			t.Errorf("%s: got %q and %+v, want %q", protocol, got, check, want)
		}
	}
}
