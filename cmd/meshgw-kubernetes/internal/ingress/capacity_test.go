package ingress_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// copies returns Ingresses of namespace dev for the hosts h0.test, h1.test and so on, the oldest first.
func copies(of *networkingv1.Ingress, n int) (all []networkingv1.Ingress) {
	for i := range n {
		ing := of.DeepCopy()
		ing.Namespace, ing.Name, ing.CreationTimestamp = "dev", fmt.Sprint("h", i), metav1.Unix(int64(1+i), 0)
		ing.Spec.Rules[0].Host = ing.Name + ".test"
		all = append(all, *ing)
	}
	return all
}

// unserved returns the Ingresses that are told that there is no room for them.
func unserved(result *ingress.Result, plan *derive.Plan) (names []string) {
	for _, of := range result.Notes(plan.LeftOut) {
		if slices.ContainsFunc(of.Notes, func(n ingress.Note) bool {
			return n.Impact == ingress.Unserved && strings.Contains(n.Message, "no room")
		}) {
			names = append(names, of.Ingress.Namespace+"/"+of.Ingress.Name)
		}
	}
	return names
}

func TestANamespaceWithTooManyCertificatesStopsNoOther(t *testing.T) {
	t.Parallel()
	c := new(ingress.Cluster)
	certificate := addSecrets(t, c)
	addService(t, c, "web", "http")
	secret := c.Secrets[0]
	secret.Namespace, secret.Name = "dev", strings.Repeat("long", 25)
	c.Secrets, c.ConfigMaps = append(c.Secrets, secret), []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}}}
	greedy, youngest := newIngress(t, "", "", "permanent-redirect: https://dev.test", "/ web Prefix"), newIngress(t, "shop", "shop.test", "", "/ web Prefix")
	greedy.Spec.TLS, youngest.Spec.TLS = []networkingv1.IngressTLS{{SecretName: secret.Name}}, []networkingv1.IngressTLS{{SecretName: "cert"}}
	youngest.CreationTimestamp = metav1.Unix(5000, 0)
	c.Ingresses = append(copies(&greedy, 1100), youngest)
	s := serve(t, c, certificate, ingress.Options{})
	for host, want := range map[string]string{"shop.test": "200\ncertificate for *.test", "h0.test": "301\ncertificate for *.test", "h800.test": "301\ncertificate for *.test", "h1099.test": "500"} {
		if got := s.ask(t, host, "GET https /"); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
	if names := unserved(s.result, s.plan); !slices.Contains(names, "dev/h1099") || slices.Contains(names, "dev/h800") || slices.Contains(names, "shop/shop") {
		t.Errorf("these Ingresses are told that they do not fit: %v", names)
	}
}

func TestWhatDoesNotFitAffectsOnlyItsNamespace(t *testing.T) {
	t.Parallel()
	for name, add := range map[string]func(c *ingress.Cluster){
		"large routes": func(c *ingress.Cluster) {
			ing := newIngress(t, "", "", "", "/ web Prefix", "/a web Prefix", "/b web Prefix", "/c web Prefix")
			ing.Annotations["nginx.ingress.kubernetes.io/configuration-snippet"] = "return 200 " + strings.Repeat("a", 60<<10) + ";"
			c.Ingresses = append(c.Ingresses, copies(&ing, 70)...)
		},
		"large secrets": func(c *ingress.Cluster) {
			ing := newIngress(t, "", "", "auth-type: basic", "/ web Prefix")
			users := []byte("ann:$apr1$lZL6V/ci$PR6QJXkRFUzdUuaYcwrI//\n#" + strings.Repeat("a", 1000<<10))
			for _, ing := range copies(&ing, 70) {
				ing.Annotations["nginx.ingress.kubernetes.io/auth-secret"] = ing.Name
				c.Ingresses, c.Secrets = append(c.Ingresses, ing), append(c.Secrets, corev1.Secret{ObjectMeta: ing.ObjectMeta, Data: map[string][]byte{"auth": users}})
			}
		},
		"a wildcard above many hosts": func(c *ingress.Cluster) {
			plain, wildcard := newIngress(t, "", "", "", "/ web Prefix"), newIngress(t, "wildcard", "*.test", "", "/ web Prefix")
			for _, ing := range copies(&plain, 1500) {
				ing.Namespace, ing.Spec.Rules[0].Host = "team", strings.Repeat("a", 60)+"."+strings.Repeat("b", 60)+"."+ing.Name+".test"
				c.Ingresses = append(c.Ingresses, ing)
			}
			wildcard.Namespace, wildcard.Spec.TLS = "dev", []networkingv1.IngressTLS{{SecretName: "greedy"}}
			c.Ingresses = append(c.Ingresses, wildcard)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := twoTenants(t)
			plan, _ := planFor(t, new(derive.Cluster), c)
			before := observeShop(t, plan)
			add(c)
			plan, result := planFor(t, new(derive.Cluster), c)
			names := unserved(result, plan)
			if len(names) == 0 || len(names) > 20 || slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, "dev/") }) {
				t.Errorf("these Ingresses are told that they do not fit: %v", names)
			}
			if what := difference(before, observeShop(t, plan)); what != "" {
				t.Error(what)
			}
			checkBounds(t, plan)
		})
	}
}

// checkBounds checks that nodes would take a plan.
func checkBounds(t *testing.T, plan *derive.Plan) {
	t.Helper()
	table, secrets, objects := 0, 0, plan.Table.Objects()
	for o := range objects.All {
		data, err := routetable.StoredJSON(o)
		table += len(data)
		if err != nil || len(data) > 256<<10 {
			t.Errorf("%s has %d bytes: %v", o.ID(), len(data), err)
		}
	}
	for _, content := range plan.Secrets {
		secrets += len(content)
	}
	if table > 16<<20 || secrets > 64<<20 {
		t.Errorf("the table has %d bytes, and the secrets have %d", table, secrets)
	}
}
