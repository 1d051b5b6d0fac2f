package ingress_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

const sharedSet = "_shared.shop.cart.80"

// sharedCart returns a cluster with an Ingress for a shared Service that has no pods.
func sharedCart(t *testing.T, annotations string) *ingress.Cluster {
	t.Helper()
	return &ingress.Cluster{
		Ingresses: []networkingv1.Ingress{newIngress(t, "cart", "cart.test", annotations, "/ cart Prefix")},
		Services: parse[[]corev1.Service](t, `[
  {metadata: {namespace: shop, name: cart, annotations: {meshgw.github.io/shared: "true"}},
    spec: {clusterIP: 10.96.0.9, ports: [{name: http, port: 80}]}},
  {metadata: {namespace: shop, name: sorry}, spec: {ports: [{name: http, port: 80}]}}]`),
		RemoteSets: map[string]bool{sharedSet: true},
	}
}

// translateSharing translates a cluster for a controller that shares one namespace.
func translateSharing(c *ingress.Cluster, namespace string, options ingress.Options) (*derive.Plan, *ingress.Result) {
	options.Classes = []string{"nginx"}
	settings := derive.Settings{Region: "eu", SharedNamespaces: []string{namespace}}
	translator := ingress.Translator{Settings: ingress.Settings{Settings: settings, Options: options}}
	plan := derive.NewPlan()
	return plan, translator.Add(plan, c)
}

// destinations returns the endpoints to which the routes of a plan forward their requests.
func destinations(plan *derive.Plan) (urls []string) {
	for _, r := range plan.Table.Routes {
		for _, u := range plan.Table.Upstreams {
			if slices.ContainsFunc(r.Split, func(s routetable.Split) bool { return s.Upstream == u.Name }) {
				urls = append(urls, u.Endpoints[0].URL)
			}
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

func TestAnIngressUsesASharedServiceOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	const (
		shared   = "set+http://" + sharedSet
		fallback = "set+http://eu.shop.sorry.80"
	)
	for _, test := range []struct {
		name, annotations, namespace string
		change                       func(*ingress.Cluster)
		url, reason                  string
	}{
		{name: "both clusters share it", namespace: "shop", url: shared},
		{name: "failover comes before default-backend", annotations: "default-backend: sorry", namespace: "shop", url: shared},
		{
			name: "the namespace is not listed", annotations: "default-backend: sorry", namespace: "pay",
			url: fallback, reason: derive.ReasonNotPermitted,
		},
		{
			name: "no other cluster shares it", namespace: "shop", change: func(c *ingress.Cluster) { c.RemoteSets = nil },
			url: shared, reason: derive.ReasonNoOtherCluster,
		},
		{
			name: "service-upstream", annotations: `service-upstream: "true"`, namespace: "shop",
			url: "http://10.96.0.9:80", reason: derive.ReasonUnsupported,
		},
		{
			name: "service-upstream keeps default-backend", annotations: `service-upstream: "true", default-backend: sorry`,
			namespace: "shop", url: fallback, reason: derive.ReasonUnsupported,
		},
		{
			name: "an ExternalName", namespace: "shop",
			change: func(c *ingress.Cluster) {
				c.Services[0].Spec = corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "cart.example"}
			},
			url: "http://cart.example:80", reason: derive.ReasonUnsupported,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := sharedCart(t, test.annotations)
			if test.change != nil {
				test.change(c)
			}
			plan, result := translateSharing(c, test.namespace, ingress.Options{})
			if got := destinations(plan); !slices.Equal(got, []string{test.url}) {
				t.Errorf("the requests go to %v, want %s", got, test.url)
			}
			reasons := ""
			for _, report := range result.Unshared {
				if report.Ingress == &c.Ingresses[0] {
					reasons += report.Reason
				}
			}
			if reasons != test.reason {
				t.Errorf("got the reports %+v, want the reason %q", result.Unshared, test.reason)
			}
		})
	}
}

func TestPassthroughAndTCPServicesUseASharedService(t *testing.T) {
	t.Parallel()
	c := sharedCart(t, `ssl-passthrough: "true"`)
	c.ConfigMaps = []corev1.ConfigMap{configMap("tcp", map[string]string{"5432": "shop/cart:80"})}
	options := ingress.Options{SSLPassthrough: true, TCPServices: "nginx/tcp"}
	plan, _ := translateSharing(c, "shop", options)
	if got, want := destinations(plan), []string{"set+https://" + sharedSet, "set+tcp://" + sharedSet}; !slices.Equal(got, want) {
		t.Errorf("the connections go to %v, want %v", got, want)
	}
	c.Ingresses = nil
	_, result := translateSharing(c, "pay", options)
	if len(result.Unshared) != 1 || result.Unshared[0].Ingress != nil || len(result.TCPNotes) > 0 {
		t.Errorf("got the reports %+v and the notes %v, want one report without an Ingress", result.Unshared, result.TCPNotes)
	}
}
