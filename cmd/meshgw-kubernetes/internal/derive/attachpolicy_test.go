package derive_test

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

const (
	password      = `route: {auth: [{basic: {secret: {name: users}}}]}`
	policyApplied = "meshgw.github.io/PolicyApplied"
	authApplied   = "meshgw.github.io/AuthApplied"
)

func shopWithUsers(t *testing.T, policies ...policy.Policy) *derive.Cluster {
	t.Helper()
	c := shop(t, cartRoute)
	c.Secrets = []corev1.Secret{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "users"}, Data: map[string][]byte{"auth": []byte(ann)}}}
	c.Policies = policies
	return c
}

func wantCondition(t *testing.T, plan *derive.Plan, name, kind, want string) {
	t.Helper()
	if got := conditionOf(t, plan, derive.Answer{}, name, kind); !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("%s of %s: got %q, want %q", kind, name, got, want)
	}
}

func TestAPolicyCanNameAListener(t *testing.T) {
	t.Parallel()
	c := shopWithUsers(t, policyFor(t, "staff", "Gateway", "web, sectionName: staff", password), policyFor(t, "typo", "Gateway", "web, sectionName: stuff", `route: {cache: {}}`))
	c.HTTPRoutes[0].Spec.Hostnames = []gateway.Hostname{"shop.example.com", "staff.example.com"}
	c.Gateways[0].Spec.Listeners = append(c.Gateways[0].Spec.Listeners, parse[gateway.Listener](t, `{name: staff, protocol: HTTP, port: 80, hostname: staff.example.com}`))
	plan := from(t, c)
	var guarded, open []string
	for _, r := range plan.Table.Routes {
		if len(r.Auth) > 0 {
			guarded = append(guarded, r.Hosts...)
		} else if r.Split != nil {
			open = append(open, r.Hosts...)
		}
	}
	if !slices.Equal(guarded, []string{"staff.example.com"}) || !slices.Equal(open, []string{"shop.example.com"}) {
		t.Errorf("got the guarded hosts %v and the open hosts %v", guarded, open)
	}
	wantCondition(t, plan, "staff", "Accepted", "True")
	wantCondition(t, plan, "typo", "Accepted", "False TargetNotFound: spec.targetRefs[0].sectionName: Gateway shop/web has no listener stuff")
}

func TestAGuardForAMissingListenerClosesTheRoutesThatLackIt(t *testing.T) {
	t.Parallel()
	typo := policyFor(t, "typo", "Gateway", "web, sectionName: stuff", password)
	plan := from(t, shopWithUsers(t, typo))
	if r := plan.Table.Routes[0]; r.Split != nil || r.Respond.Status != 500 {
		t.Errorf("got %+v", r)
	}
	wantCondition(t, plan, "cart", policyApplied, "has no listener stuff")

	plan = from(t, shopWithUsers(t, typo, policyFor(t, "own", "HTTPRoute", "cart", password)))
	if r := plan.Table.Routes[0]; r.Split == nil || len(r.Auth) != 1 {
		t.Errorf("a route with its own password: got %+v", r)
	}
}

func TestAPolicyThatLosesAConflictAddsItsGuards(t *testing.T) {
	t.Parallel()
	plan := from(t, shopWithUsers(t,
		policyFor(t, "first", "HTTPRoute", "cart", `route: {allow: {cidrs: [10.0.0.0/8]}}`),
		policyFor(t, "second", "HTTPRoute", "cart", `route: {auth: [{basic: {secret: {name: users}}}], allow: {cidrs: [0.0.0.0/0]}, cache: {}}`)))
	if r := plan.Table.Routes[0]; len(r.Auth) != 1 || len(plan.Secrets) == 0 || r.Allow.CIDRs[0] != "10.0.0.0/8" || r.Cache != nil {
		t.Errorf("got %+v with %d secrets", r, len(plan.Secrets))
	}
}

func TestARouteKeepsTheAuthenticationOfItsGateway(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		gateway, route string
		isRight        func(r *routetable.Route) bool
		ofRoute        string
		ofPolicies     string
	}{
		"inherited": {
			gateway: password + ", inheritAuth: true", route: `route: {cache: {}}`,
			isRight: func(r *routetable.Route) bool { return len(r.Auth) == 1 && r.Auth[0].Basic != nil && r.Cache != nil },
		},
		"inherited by default": {
			gateway: `route: {auth: [{basic: {secret: {name: users}}}], allow: {cidrs: [10.0.0.0/8]}, deny: {cidrs: [10.0.0.1]}}`,
			route:   `route: {cache: {}}`,
			isRight: func(r *routetable.Route) bool {
				return len(r.Auth) == 1 && r.Allow != nil && r.Deny != nil && r.Cache != nil
			},
		},
		"each guard replaced separately": {
			gateway: `route: {auth: [{basic: {secret: {name: users}}}], allow: {cidrs: [10.0.0.0/8]}, deny: {cidrs: [10.0.0.1]}}`,
			route:   `route: {auth: [{mtls: {}}], allow: {cidrs: [192.0.2.0/24]}}`,
			isRight: func(r *routetable.Route) bool {
				return r.Auth[0].MTLS != nil && r.Allow.CIDRs[0] == "192.0.2.0/24" && r.Deny != nil
			},
		},
		"addresses not inherited": {
			gateway: `route: {allow: {cidrs: [10.0.0.0/8]}}, inheritAuth: false`, route: `route: {cache: {}}`,
			isRight: func(r *routetable.Route) bool { return r.Allow == nil && r.Split != nil },
		},
		"an invalid allow list": {
			gateway: `route: {allow: {cidrs: [office]}}`, route: password,
			isRight: func(r *routetable.Route) bool { return r.Split == nil && r.Respond.Status == 500 },
			ofRoute: "Policy shop/all is invalid",
		},
		"an invalid Policy whose guards are all replaced": {
			gateway: strings.Replace(password, "users", "missing", 1), route: password,
			isRight: func(r *routetable.Route) bool { return r.Split != nil && len(r.Auth) == 1 },
		},
		"replaced by its own": {
			gateway: password + ", inheritAuth: true", route: `route: {auth: [{mtls: {}}]}`,
			isRight: func(r *routetable.Route) bool { return len(r.Auth) == 1 && r.Auth[0].MTLS != nil },
		},
		"inherited from an invalid Policy": {
			gateway: strings.Replace(password, "users", "missing", 1) + ", inheritAuth: true", route: `route: {cache: {}}`,
			isRight: func(r *routetable.Route) bool { return r.Split == nil && r.Respond.Status == 500 },
			ofRoute: "Policy shop/all is invalid",
		},
		"not inherited": {
			gateway: password + ", inheritAuth: false", route: `route: {cache: {}}`,
			isRight: func(r *routetable.Route) bool { return r.Auth == nil },
			ofRoute: "False AuthReplaced", ofPolicies: "False AuthReplaced: HTTPRoute shop/cart has no authentication",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plan := from(t, shopWithUsers(t, policyFor(t, "all", "Gateway", "web", tt.gateway), policyFor(t, "one", "HTTPRoute", "cart", tt.route)))
			r := &plan.Table.Routes[0]
			if !tt.isRight(r) || (len(r.Auth) > 0 && r.Auth[0].Basic != nil && len(plan.Secrets) == 0) {
				t.Errorf("got %+v with %d secrets", r, len(plan.Secrets))
			}
			wantCondition(t, plan, "cart", policyApplied, tt.ofRoute)
			wantCondition(t, plan, "all", authApplied, tt.ofPolicies)
			wantCondition(t, plan, "one", authApplied, tt.ofPolicies)
		})
	}
}

func TestAPolicyThatLosesOneTargetStillAppliesToTheOthers(t *testing.T) {
	t.Parallel()
	both := policyFor(t, "second", "HTTPRoute", "cart", password)
	both.Spec.TargetRefs = append(both.Spec.TargetRefs, policyFor(t, "x", "HTTPRoute", "other", password).Spec.TargetRefs...)
	c := shopWithUsers(t, policyFor(t, "first", "HTTPRoute", "cart", `route: {cache: {}}`), both, policyFor(t, "pods", "Service", "cart", `upstream: {health_check: {strict: true}}`))
	c.HTTPRoutes = append(c.HTTPRoutes, parse[gateway.HTTPRoute](t, strings.Replace(cartRoute, "name: cart,", "name: other,", 1)))
	plan := from(t, c)
	if other := plan.Table.Routes[1]; len(other.Auth) != 1 || other.Split == nil {
		t.Errorf("got %+v", other)
	}
	wantCondition(t, plan, "cart", policyApplied, "Policy shop/second does not apply, because Policy shop/first has the same target")
	wantCondition(t, plan, "other", policyApplied, "Policy shop/pods does not apply to Service shop/cart")
	wantCondition(t, plan, "cart", "Accepted", "True")
}

func TestATCPRouteKeepsTheAllowListOfItsGateway(t *testing.T) {
	t.Parallel()
	c := streams(t, `{name: db, port: 5432, protocol: TCP}`)
	c.Policies = []policy.Policy{
		policyFor(t, "all", "Gateway", "web", `route: {allow: {cidrs: [10.0.0.0/8]}}`),
		policyFor(t, "one", "TCPRoute", "db", `route: {limits: [{concurrency: 20}]}`),
	}
	if r := from(t, c).Table.Routes[0]; r.Allow == nil || r.Deny != nil || len(r.Limits) != 1 {
		t.Errorf("got %+v", r)
	}
}

func TestTenantsAreInheritedOnlyWithTheAuthentication(t *testing.T) {
	t.Parallel()
	for own, want := range map[string][]string{"cache: {}": {"staff"}, "tenants: [admins]": {"admins"}, "auth: [{mtls: {}}]": nil} {
		c := shopWithUsers(t,
			policyFor(t, "all", "Gateway", "web", `route: {auth: [{api_key: {}}], tenants: [staff]}`),
			policyFor(t, "one", "HTTPRoute", "cart", "route: {"+own+"}"))
		plan := derive.From(c, derive.Settings{Controller: "meshgw.github.io/gateway", Region: "eu", Namespace: "meshgw"})
		if got := plan.Table.Routes[0].Tenants; !slices.Equal(got, want) {
			t.Errorf("%s: got the tenants %v, want %v", own, got, want)
		}
	}
}
