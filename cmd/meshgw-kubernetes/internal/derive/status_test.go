package derive_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

// conditionOf returns a condition of an object whose status changes, as STATUS REASON: MESSAGE.
func conditionOf(t *testing.T, plan *derive.Plan, a derive.Answer, name, kind string) string {
	t.Helper()
	for _, o := range plan.Statuses(a) {
		var all []metav1.Condition
		switch o := o.(type) {
		case *gateway.Gateway:
			all = o.Status.Conditions
		case *gateway.HTTPRoute:
			for _, p := range o.Status.Parents {
				all = append(all, p.Conditions...)
			}
		case *gateway.ListenerSet:
			all = o.Status.Conditions
		case *policy.Policy:
			for _, p := range o.Status.Ancestors {
				all = append(all, p.Conditions...)
			}
		case *gateway.BackendTLSPolicy:
			for _, p := range o.Status.Ancestors {
				all = append(all, p.Conditions...)
			}
		}
		for _, c := range all {
			if o.GetName() == name && c.Type == kind {
				return strings.TrimSuffix(string(c.Status)+" "+c.Reason+": "+c.Message, ": ")
			}
		}
	}
	return ""
}

func TestAWrongRouteIsTold(t *testing.T) {
	t.Parallel()
	const mine, toCart = `{metadata: {name: r, namespace: shop}, spec: {parentRefs: [{name: web}], rules: [`, `{backendRefs: [{name: cart, port: 8080}]}`
	for name, tt := range map[string]struct{ route, kind, want string }{
		"a Service that is not there": {
			mine + toCart + `, {backendRefs: [{name: cart, port: 8080}, {name: none, port: 80}]}]}}`,
			"ResolvedRefs", "False BackendNotFound: rules[1].backendRefs[1].name: there is no Service shop/none",
		},
		"a port that is not there": {
			mine + `{backendRefs: [{name: cart, port: 80}]}]}}`,
			"ResolvedRefs", "False BackendNotFound: rules[0].backendRefs[0].port: Service shop/cart has no port 80",
		},
		"an ExternalName": {
			mine + `{backendRefs: [{name: elsewhere, port: 80}]}]}}`,
			"ResolvedRefs", "False InvalidKind: rules[0].backendRefs[0].name: Service shop/elsewhere is an ExternalName, which would get round ReferenceGrants",
		},
		"a Service of others": {
			mine + `{backendRefs: [{name: none, namespace: bank, port: 80}]}]}}`,
			"ResolvedRefs", "False RefNotPermitted: rules[0].backendRefs[0].namespace: no ReferenceGrant in bank lets a HTTPRoute of shop use its Services",
		},
		"another namespace": {
			`{metadata: {name: r, namespace: bank}, spec: {parentRefs: [{name: web, namespace: shop}]}}`,
			"Accepted", "False NotAllowedByListeners: parentRefs: allowedRoutes of the listener does not admit it",
		},
		"a listener that is not there": {
			`{metadata: {name: r, namespace: shop}, spec: {parentRefs: [{name: web, sectionName: none}]}}`,
			"Accepted", "False NoMatchingParent: parentRefs: no listener has this name and port",
		},
		"a match that is not supported": {
			mine + `{matches: [{headers: [{name: a, value: b}, {name: a, value: "(?=b)", type: RegularExpression}]}]}]}}`,
			"Accepted", "False UnsupportedValue: rules[0].matches[0].headers[1].value: not a valid RE2 pattern: error parsing regexp: invalid or unsupported Perl syntax: `(?=`",
		},
		"one of two rules": {
			mine + toCart + `, {filters: [{type: ExternalAuth}]}]}}`,
			"PartiallyInvalid", "True UnsupportedValue: Dropped Rule: rules[1].filters[0].type: ExternalAuth is not supported",
		},
	} {
		c := shop(t, tt.route, cartRoute)
		c.Services = append(c.Services, parse[corev1.Service](t, `{metadata: {name: elsewhere, namespace: shop}, spec: {type: ExternalName, externalName: bank.example, ports: [{port: 80}]}}`))
		plan := from(t, c)
		if got := conditionOf(t, plan, derive.Answer{}, "r", tt.kind); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		if got := conditionOf(t, plan, derive.Answer{}, "cart", "Accepted"); got != "True Accepted" {
			t.Errorf("%s: the other route is %s", name, got)
		}
	}
}

// A node may refuse what the API server takes.
func TestWhatTheMeshRefusesIsTold(t *testing.T) {
	t.Parallel()
	plan := from(t, shop(t, cartRoute))
	refused := derive.Answer{Refused: map[string]string{"route/" + plan.Table.Routes[0].Name: "matches[0]: wrong"}}
	if got, want := conditionOf(t, plan, refused, "cart", "Accepted"), "False UnsupportedValue: rules[0].matches[0]: wrong"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAGatewayIsProgrammedOnceItHasAnAddressAndNodesListen(t *testing.T) {
	t.Parallel()
	c, listening := shop(t, cartRoute), derive.Answer{Listening: map[string]bool{"eu.shop.web.80": true}}
	if got := conditionOf(t, from(t, c), listening, "web", "Programmed"); !strings.HasPrefix(got, "False AddressNotAssigned") {
		t.Errorf("without an address: %s", got)
	}
	service := from(t, c).Services[0]
	service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "192.0.2.1"}}
	c.Services = append(c.Services, service)
	if got := conditionOf(t, from(t, c), derive.Answer{}, "web", "Programmed"); !strings.HasPrefix(got, "False Pending") {
		t.Errorf("before the nodes listen: %s", got)
	}
	if got := conditionOf(t, from(t, c), listening, "web", "Programmed"); got != "True Programmed" {
		t.Errorf("got %s", got)
	}
}

// The status settles: what was written leads to no other write. What others have written stays.
func TestAStatusIsWrittenOnce(t *testing.T) {
	t.Parallel()
	c := shop(t, cartRoute)
	c.HTTPRoutes[0].Status.Parents = []gateway.RouteParentStatus{{ControllerName: "example.com/other"}}
	for _, o := range from(t, c).Statuses(derive.Answer{}) {
		switch o := o.(type) {
		case *gateway.GatewayClass:
			c.Classes[0] = *o
		case *gateway.Gateway:
			c.Gateways[0] = *o
		case *gateway.HTTPRoute:
			c.HTTPRoutes[0] = *o
		}
	}
	if again := from(t, c).Statuses(derive.Answer{}); len(again) > 0 {
		t.Errorf("%T changes again", again[0])
	}
	if parents := c.HTTPRoutes[0].Status.Parents; len(parents) != 2 || parents[0].ControllerName != "example.com/other" {
		t.Errorf("got %+v", parents)
	}
}
