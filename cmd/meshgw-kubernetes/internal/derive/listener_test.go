package derive_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// withTeam is a shop whose Gateway takes listeners from other namespaces, with a ListenerSet of a team there.
func withTeam(t *testing.T, routes ...string) *derive.Cluster {
	t.Helper()
	c := shop(t, routes...)
	all := gateway.NamespacesFromAll
	c.Gateways[0].Spec.AllowedListeners = &gateway.AllowedListeners{Namespaces: &gateway.ListenerNamespaces{From: &all}}
	c.Gateways[0].Spec.Listeners[0].Hostname = new(gateway.Hostname("shop.example.com"))
	c.ListenerSets = []gateway.ListenerSet{parse[gateway.ListenerSet](t, `{metadata: {name: team, namespace: team}, spec: {parentRef: {name: web, namespace: shop}, listeners: [
  {name: own, protocol: HTTP, port: 80, hostname: team.example.com}, {name: taken, protocol: HTTP, port: 80, hostname: shop.example.com}]}}`)}
	return c
}

func TestAListenerSetAddsListenersToAGateway(t *testing.T) {
	t.Parallel()
	c := withTeam(t, `{metadata: {name: r, namespace: team}, spec: {parentRefs: [{kind: ListenerSet, name: team}], rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}]}}`,
		`{metadata: {name: other, namespace: team}, spec: {parentRefs: [{name: web, namespace: shop, sectionName: own}]}}`)
	plan := from(t, c)
	at := slices.IndexFunc(plan.Table.Routes, func(r routetable.Route) bool { return r.Name == "eu.http.team.r.00" })
	if len(plan.Table.Listeners) != 1 || at < 0 || !slices.Equal(plan.Table.Routes[at].Hosts, []string{"team.example.com"}) {
		t.Fatalf("got %+v", plan.Table)
	}
	if hosts := plan.Table.Listeners[0].Hosts; !slices.Equal(hosts, []string{"shop.example.com", "team.example.com"}) {
		t.Errorf("the port serves %v", hosts)
	}
	if got := conditionOf(t, plan, derive.Answer{}, "other", "Accepted"); !strings.HasPrefix(got, "False NoMatchingParent") {
		t.Errorf("a route that names a listener of the set as one of the Gateway is %s", got)
	}
	for _, o := range plan.Statuses(derive.Answer{Listening: map[string]bool{"eu.shop.web.80": true}}) {
		switch o := o.(type) {
		case *gateway.Gateway:
			if n := o.Status.AttachedListenerSets; n == nil || *n != 1 || len(o.Status.Listeners) != 1 {
				t.Errorf("the Gateway has the status %+v", o.Status)
			}
		case *gateway.ListenerSet:
			var got []string
			for _, l := range o.Status.Listeners {
				got = append(got, string(l.Name)+" "+l.Conditions[0].Reason)
			}
			if want := []string{"own Accepted", "taken HostnameConflict"}; !slices.Equal(got, want) || o.Status.Conditions[0].Status != "True" {
				t.Errorf("the ListenerSet has the status %+v", o.Status)
			}
		}
	}
}

func TestAGatewayDecidesWhoAddsListeners(t *testing.T) {
	t.Parallel()
	for _, allowed := range []string{`{}`, `{namespaces: {from: None}}`, `{namespaces: {from: Same}}`, `{namespaces: {from: Selector, selector: {matchLabels: {a: b}}}}`} {
		c := withTeam(t)
		c.Gateways[0].Spec.AllowedListeners = new(parse[gateway.AllowedListeners](t, allowed))
		plan := from(t, c)
		if hosts := plan.Table.Listeners[0].Hosts; len(hosts) != 1 {
			t.Errorf("%s: the port serves %v", allowed, hosts)
		}
		if got := conditionOf(t, plan, derive.Answer{}, "team", "Programmed"); !strings.HasPrefix(got, "False NotAllowed") {
			t.Errorf("%s: the ListenerSet is %s", allowed, got)
		}
	}
}

func TestHostsOfHTTPSListenersHaveConnectionsOfTheirOwn(t *testing.T) {
	t.Parallel()
	c := shop(t)
	c.Secrets = []corev1.Secret{certificate(t, "shop")}
	c.Gateways[0].Spec.Listeners = parse[gateway.Gateway](t, `{spec: {listeners: [
  {name: a, protocol: HTTPS, port: 443, tls: {certificateRefs: [{name: tls}]}}, {name: b, protocol: HTTPS, port: 443, hostname: "*.example.com", tls: {certificateRefs: [{name: tls}]}}]}}`).Spec.Listeners
	l := from(t, c).Table.Listeners[0]
	if l.Hosts != nil || !slices.Equal(l.TLS.SeparateHosts, []string{"*.example.com"}) || len(l.TLS.Certificates) != 1 {
		t.Errorf("got %+v %+v", l, l.TLS)
	}
}

func TestClientsAreVerifiedAsTheGatewaySays(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		validation   string
		ca, required bool
		resolved     string // of the listener
	}{
		{`{caCertificateRefs: [{kind: ConfigMap, name: authority}]}`, true, true, "ResolvedRefs"},
		{`{caCertificateRefs: [{kind: ConfigMap, name: authority}], mode: AllowInsecureFallback}`, false, false, "ResolvedRefs"},
		{`{caCertificateRefs: [{kind: ConfigMap, name: none}]}`, false, false, "InvalidCACertificateRef"},
		{`{caCertificateRefs: [{kind: Secret, name: authority}]}`, false, false, "InvalidCACertificateKind"},
		{`{caCertificateRefs: [{kind: ConfigMap, name: authority, namespace: other}]}`, false, false, "RefNotPermitted"},
	} {
		c := shop(t)
		tls := certificate(t, "shop")
		c.Secrets = []corev1.Secret{tls}
		for _, namespace := range []string{"shop", "other"} {
			authority := parse[corev1.ConfigMap](t, `{metadata: {name: authority}}`)
			authority.Namespace, authority.Data = namespace, map[string]string{"ca.crt": string(tls.Data["tls.crt"])}
			c.ConfigMaps = append(c.ConfigMaps, authority)
		}
		c.Gateways[0] = parse[gateway.Gateway](t, `{metadata: {name: web, namespace: shop}, spec: {gatewayClassName: meshgw, tls: {frontend: {default: {validation: `+tt.validation+`}}},
  listeners: [{name: https, protocol: HTTPS, port: 443, tls: {certificateRefs: [{name: tls}]}}]}}`)
		plan := from(t, c)
		if served := plan.Table.Listeners; (len(served) > 0 && (served[0].TLS.ClientCertRequired != tt.required || (served[0].TLS.ClientCA != "") != tt.ca || served[0].TLS.AnyClientCert == tt.ca)) ||
			(len(served) == 0 && tt.resolved == "ResolvedRefs") {
			t.Errorf("%s: got %+v", tt.validation, served)
		}
		for _, o := range plan.Statuses(derive.Answer{}) {
			if g, is := o.(*gateway.Gateway); is {
				for _, condition := range g.Status.Listeners[0].Conditions {
					if condition.Type == "ResolvedRefs" && condition.Reason != tt.resolved {
						t.Errorf("%s: the listener says %+v", tt.validation, condition)
					}
				}
			}
		}
	}
}

func TestAPolicySaysHowEndpointsAreVerified(t *testing.T) {
	t.Parallel()
	const policy = `{metadata: {name: NAME, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: cart}], validation: {hostname: cart.internal, VALIDATION}}}`
	c := shop(t, cartRoute)
	if r := func() routetable.Route {
		c.Services[0].Spec.Ports[0].AppProtocol = new("https")
		return from(t, c).Table.Routes[0]
	}(); r.Respond == nil || r.Respond.Status != 500 {
		t.Errorf("without a policy: got %+v", r)
	}
	for validation, want := range map[string]string{
		`wellKnownCACertificates: System`: "True Accepted",
		`wellKnownCACertificates: System, subjectAltNames: [{type: URI, uri: "spiffe://shop/cart"}, {type: Hostname, hostname: a.example}]`: "True Accepted",
		`wellKnownCACertificates: example.com/own`:                   "False Invalid: spec.validation.wellKnownCACertificates: only System is known",
		`caCertificateRefs: [{group: "", kind: ConfigMap, name: x}]`: "False NoValidCACertificate: spec.validation.caCertificateRefs[0]: there is no ConfigMap shop/x",
	} {
		c.TLSPolicies = []gateway.BackendTLSPolicy{
			parse[gateway.BackendTLSPolicy](t, strings.NewReplacer("NAME", "a", "VALIDATION", validation).Replace(policy)),
			parse[gateway.BackendTLSPolicy](t, strings.NewReplacer("NAME", "b", "VALIDATION", validation).Replace(policy)),
		}
		plan := from(t, c)
		if got := conditionOf(t, plan, derive.Answer{}, "a", "Accepted"); got != want {
			t.Errorf("%s: got %q, want %q", validation, got, want)
		}
		if got := conditionOf(t, plan, derive.Answer{}, "b", "Accepted"); !strings.HasPrefix(got, "False Conflicted") {
			t.Errorf("the younger policy is %q", got)
		}
		if isAccepted := want == "True Accepted"; (len(plan.Table.Upstreams) == 1) != isAccepted {
			t.Errorf("%s: got %+v", validation, plan.Table.Upstreams)
		} else if isAccepted && (plan.Table.Upstreams[0].TLS.ServerName != "cart.internal" || plan.Table.Upstreams[0].Endpoints[0].URL != "set+https://eu.shop.cart.8080") {
			t.Errorf("%s: got %+v", validation, plan.Table.Upstreams[0])
		}
	}
}

// One of two Gateways shows a certificate to the endpoints, which the other must not get.
func TestEndpointsGetTheCertificateOfTheGateway(t *testing.T) {
	t.Parallel()
	c := shop(t, strings.Replace(cartRoute, "[{name: web}]", "[{name: web}, {name: safe}]", 1))
	c.Secrets = []corev1.Secret{certificate(t, "shop")}
	c.Gateways = append(c.Gateways, parse[gateway.Gateway](t, `{metadata: {name: safe, namespace: shop}, spec: {gatewayClassName: meshgw, tls: {backend: {clientCertificateRef: {name: tls}}},
  listeners: [{name: http, protocol: HTTP, port: 80}]}}`))
	c.TLSPolicies = []gateway.BackendTLSPolicy{parse[gateway.BackendTLSPolicy](t, `{metadata: {name: a, namespace: shop}, spec: {targetRefs: [{group: "", kind: Service, name: cart}],
  validation: {hostname: cart.internal, wellKnownCACertificates: System}}}`)}
	plan, got := from(t, c), map[string]string{}
	for _, r := range plan.Table.Routes {
		at := slices.IndexFunc(plan.Table.Upstreams, func(u routetable.Upstream) bool { return u.Name == r.Split[0].Upstream })
		got[strings.Join(r.Listeners, " ")] = plan.Table.Upstreams[at].TLS.Cert
	}
	if want := map[string]string{"eu.shop.web.80": "", "eu.shop.safe.80": "secret:eu.shop.tls.cert"}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
