package derive_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	gatewayv1beta1 "sigs.k8s.io/gateway-api/apis/v1beta1"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

// streams returns a cluster with a TCPRoute and a TLSRoute to the Service cart, at a Gateway with the given listeners.
func streams(t *testing.T, listeners string) *derive.Cluster {
	t.Helper()
	c := shop(t)
	c.Secrets = []corev1.Secret{certificate(t, "shop")}
	c.Gateways[0].Spec.Listeners = parse[[]gateway.Listener](t, "["+listeners+"]")
	c.TCPRoutes = parse[[]gateway.TCPRoute](t, `[{metadata: {name: db, namespace: shop}, spec: {parentRefs: [{name: web}],
  rules: [{backendRefs: [{name: cart, port: 8080, weight: 3}, {name: missing, port: 1}]}]}}]`)
	c.TLSRoutes = parse[[]gateway.TLSRoute](t, `[{metadata: {name: mail, namespace: shop}, spec: {parentRefs: [{name: web}], hostnames: [a.test, b.test],
  rules: [{backendRefs: [{name: cart, port: 8080}]}]}}]`)
	return c
}

// describe returns the protocol of the first listener, and each TCP route with its endpoints.
func describe(plan *derive.Plan) string {
	lines := []string{"listener " + plan.Table.Listeners[0].Protocol}
	for _, r := range plan.Table.Routes {
		line := fmt.Sprint(r.Hosts, " ", r.TLS)
		for _, s := range r.Split {
			for _, u := range plan.Table.Upstreams {
				if u.Name == s.Upstream && len(u.Endpoints) > 0 {
					line += fmt.Sprint(" ", s.Weight, " ", u.Endpoints[0].URL)
				} else if u.Name == s.Upstream {
					line += fmt.Sprint(" ", s.Weight, " closed")
				}
			}
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "; ")
}

func TestListenersOfEachModeGetTheirRoutes(t *testing.T) {
	t.Parallel()
	const (
		passthrough = `{name: p, port: 443, protocol: TLS, hostname: a.test, tls: {mode: Passthrough}}`
		terminate   = `{name: t, port: 443, protocol: TLS, hostname: b.test, tls: {certificateRefs: [{name: tls}]}}`
		https       = `{name: h, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}}`
		passed      = "[a.test] passthrough 1 set+tcp://eu.shop.cart.8080; "
	)
	for listeners, want := range map[string]string{
		`{name: db, port: 5432, protocol: TCP}`:                                      "[]  3 set+tcp://eu.shop.cart.8080 1 closed; listener tcp",
		`{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53, protocol: TCP}`: "[]  3 set+tcp://eu.shop.cart.8080 1 closed; listener tcp",
		passthrough + "," + terminate:                                                passed + "[b.test]  1 set+tls://eu.shop.cart.8080; listener tcp",
		passthrough + "," + https + "," + terminate:                                  passed + "listener ",
		strings.Replace(passthrough, "a.test", `"*.test"`, 1):                        "[*.test] passthrough 1 closed; [a.test b.test] passthrough 1 set+tcp://eu.shop.cart.8080; listener tcp",
	} {
		c := streams(t, listeners)
		c.TLSPolicies = parse[[]gateway.BackendTLSPolicy](t, `[{metadata: {name: cart, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: cart}],
  validation: {hostname: cart.test, wellKnownCACertificates: System}}}]`)
		if got := describe(from(t, c)); got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", listeners, got, want)
		}
	}
}

func TestAPolicyGuardsATCPRoute(t *testing.T) {
	t.Parallel()
	for settings, isClosed := range map[string]bool{`allow: {cidrs: [10.0.0.0/8]}, limits: [{concurrency: 20}], max_body: 1MiB`: false, `auth: [{mtls: {}}]`: true} {
		c := streams(t, `{name: db, port: 5432, protocol: TCP}`)
		c.Policies = parse[[]policy.Policy](t, `[{metadata: {name: p, namespace: shop}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], route: {`+settings+`}}}]`)
		plan := from(t, c)
		if r := plan.Table.Routes[0]; (r.Deny != nil) != isClosed || (!isClosed && (r.Allow == nil || len(r.Limits) != 1)) {
			t.Errorf("%s: got %+v", settings, r)
		}
		isAccepted := false
		for _, o := range plan.Statuses(derive.Answer{}) {
			if r, ok := o.(*gateway.TCPRoute); ok {
				isAccepted = meta.IsStatusConditionTrue(r.Status.Parents[0].Conditions, "Accepted")
			}
		}
		if isAccepted == isClosed {
			t.Errorf("%s: the route is accepted: %t", settings, isAccepted)
		}
	}
}

func TestTwoLoadBalancersNeverShareAPortOfTheNodes(t *testing.T) {
	t.Parallel()
	c := streams(t, `{name: db, port: 5432, protocol: TCP}`)
	other := c.Gateways[0]
	other.Namespace = "staff"
	c.Gateways = append(c.Gateways, other)
	written := from(t, c).Services
	written[1].Spec.Ports[0].TargetPort = written[0].Spec.Ports[0].TargetPort
	c.Services = append(c.Services, written...)
	var got []int32
	for _, s := range from(t, c).Services {
		got = append(got, s.Spec.Ports[0].TargetPort.IntVal)
	}
	if want := []int32{20000, 20001}; !slices.Equal(got, want) {
		t.Errorf("got the target ports %v, want %v", got, want)
	}
}

func TestATCPRouteNeedsAGrantForItsOwnKind(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{"TCPRoute": "1 set+tcp://eu.data.db.5432", "HTTPRoute": "1 closed", "TLSRoute": "1 closed"} {
		c := streams(t, `{name: db, port: 5432, protocol: TCP}`)
		c.Services = append(c.Services, parse[corev1.Service](t, `{metadata: {name: db, namespace: data}, spec: {ports: [{port: 5432}]}}`))
		c.TCPRoutes[0].Spec.Rules[0].BackendRefs = parse[[]gateway.BackendRef](t, `[{name: db, namespace: data, port: 5432}]`)
		c.Grants = parse[[]gatewayv1beta1.ReferenceGrant](t, `[{metadata: {name: g, namespace: data}, spec: {
  from: [{group: gateway.networking.k8s.io, kind: `+kind+`, namespace: shop}], to: [{group: "", kind: Service}]}}]`)
		if got := describe(from(t, c)); !strings.Contains(got, want) {
			t.Errorf("with a grant for %s: got %s, want %s", kind, got, want)
		}
	}
}
