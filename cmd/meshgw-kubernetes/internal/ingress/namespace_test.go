package ingress_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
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

// twoTenants returns a cluster in which namespace shop has Ingresses, and namespace dev has only Services and Secrets.
func twoTenants(t *testing.T) *ingress.Cluster {
	t.Helper()
	c := new(ingress.Cluster)
	addSecrets(t, c)
	for _, s := range c.Secrets {
		s.Namespace = "dev"
		c.Secrets = append(c.Secrets, s)
	}
	cert, key := newCertificateFor(t, "*.test", "shop.test", "admin.test", "alias.test", "plain.test", "bank.test")
	c.Secrets = append(c.Secrets, corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "dev", Name: "greedy"}, Data: map[string][]byte{"tls.crt": cert, "tls.key": key}})
	for i, name := range []string{"shop/web", "shop/login", "dev/web"} {
		namespace, name, _ := strings.Cut(name, "/")
		c.Services = append(c.Services, parse[corev1.Service](t, fmt.Sprintf(`{metadata: {namespace: %s, name: %s}, spec: {clusterIP: 10.0.0.%d, ports: [{name: http, port: 80}]}}`, namespace, name, i+1)))
	}
	c.ConfigMaps = []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}, Data: map[string]string{"allow-snippet-annotations": "true", "block-user-agents": "~*bot"}}}
	c.Ingresses = []networkingv1.Ingress{
		newIngress(t, "shop", "shop.test", `server-alias: alias.test, from-to-www-redirect: "true"`, "/ web Prefix", "/cart web Prefix", "/oauth2 login Prefix"),
		newIngress(t, "staff", "shop.test", `auth-url: "https://$host/oauth2/auth"`, "/staff web Prefix"),
		newIngress(t, "admin", "admin.test", `auth-url: "https://login.elsewhere.test/auth", rewrite-target: /$2`, "/cart(/|$)(.*) web ImplementationSpecific", "/ web Prefix"),
		newIngress(t, "bank", "bank.test", `auth-tls-secret: revoking, server-snippet: 'location /staff { deny all; }'`, "/ web Prefix", "/cart web Prefix"),
		newIngress(t, "plain", "plain.test", `auth-url: "https://shop.test/oauth2/auth"`, "/ web Prefix", "/cart web Exact"),
		newIngress(t, "untrusted", "no.certificate.test", "", "/ web Prefix"),
	}
	for i := range c.Ingresses[:4] {
		c.Ingresses[i].Spec.TLS = []networkingv1.IngressTLS{{Hosts: []string{c.Ingresses[i].Spec.Rules[0].Host}, SecretName: "cert"}}
	}
	return c
}

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

// randomIngress returns a valid or invalid Ingress of namespace dev.
func randomIngress(t *testing.T, r *rand.Rand, name string) networkingv1.Ingress {
	t.Helper()
	host := pick(r, "shop.test", "shop.test", "admin.test", "bank.test", "plain.test", "alias.test", "www.shop.test", "login.elsewhere.test", "dev.test", "*.test", "", strings.Repeat("a", 64)+".test")
	path := pick(r, "/", "/dev", "/cart", "/cart/", "/c", "/oauth2/auth", "/auth", "/(.*)", "/.*.*.*.*.*.*.*.*", "/(?!a)", "/a b", "/dev/"+strings.Repeat("a", 1005), "/"+strings.Repeat(".?", 500))
	ing := newIngress(t, name, host, "", "/ web Prefix")
	first := &ing.Spec.Rules[0].HTTP.Paths[0]
	first.Path, first.Backend.Service.Name = path, pick(r, "web", "web", "missing")
	*first.PathType = networkingv1.PathType(pick(r, "Prefix", "ImplementationSpecific"))
	ing.Namespace, ing.CreationTimestamp = "dev", metav1.Unix(1, 0)
	for range r.IntN(4) {
		annotations := parse[map[string]string](t, "{"+pick(r,
			`use-regex: "true"`, `rewrite-target: /$1`, `app-root: /dev`, `from-to-www-redirect: "true"`, `server-alias: "shop.test,alias.test,*.test,bad:name"`,
			`canary: "true", canary-weight: "100"`, `canary: "true", canary-by-header: "a b"`, `auth-tls-secret: other-ca`, `auth-tls-secret: damaged`, `auth-tls-secret: damaged-list`,
			`auth-tls-secret: shop/ca`, `auth-url: "https://shop.test/cart"`, `auth-type: digest`, `whitelist-source-range: office`, `limit-rps: "99999999999999"`,
			`server-snippet: 'return 200;'`, `server-snippet: 'location ~ . { return 200; }'`, `server-snippet: 'rewrite ^ https://dev.test permanent;'`, `server-snippet: '{'`,
			`configuration-snippet: 'location ~ . { return 200; }'`, `configuration-snippet: 'rewrite ^/(.*)$ /x/$1 break;'`, `configuration-snippet: 'more_set_headers "A: b";'`,
			`affinity: cookie, session-cookie-name: "a;b"`, `custom-http-errors: "404,99", default-backend: web`, `force-ssl-redirect: "true"`,
		)+"}")
		for key, value := range annotations {
			ing.Annotations["nginx.ingress.kubernetes.io/"+key] = value
		}
	}
	if r.IntN(2) == 0 {
		ing.Spec.TLS = []networkingv1.IngressTLS{{Hosts: []string{pick(r, host, "shop.test", "*.test")}, SecretName: pick(r, "greedy", "greedy", "damaged", "missing", "")}}
	}
	if r.IntN(8) == 0 {
		ing.Spec.DefaultBackend = &first.Backend
	}
	return ing
}

// userAgent is a request that has only the header User-Agent.
type userAgent string

func (u userAgent) Header(name string) ([]byte, bool) { return []byte(u), name == "user-agent" }
func (userAgent) Query(string) ([]byte, bool)         { return nil, false }

// observeShop describes what the hosts of namespace shop do: their certificates, their client CAs, and the routes of
// requests to the paths that the namespace serves. The routes include the login services.
func observeShop(t *testing.T, c *ingress.Cluster) map[string]string {
	t.Helper()
	spec, _ := translate(t, c, ingress.Settings{Options: ingress.Options{Config: "nginx/config"}})
	table, _ := routetable.Compile(spec)
	tls, seen := spec.Listeners[1].TLS, map[string]string{}
	for host, paths := range map[string][]string{
		"shop.test": {"/", "/cart", "/cart/a", "/staff"}, "alias.test": {"/", "/cart"}, "www.shop.test": {"/"}, "admin.test": {"/", "/cart"},
		"bank.test": {"/", "/cart/a", "/staff"}, "plain.test": {"/", "/cart"}, "no.certificate.test": {"/"},
	} {
		shown := slices.Clone(tls.HostCertificates[host])
		for _, rest, _ := strings.Cut(host, "."); rest != ""; _, rest, _ = strings.Cut(rest, ".") {
			shown = append(shown, tls.HostCertificates["*."+rest]...)
		}
		shown = append(shown, tls.Certificates[len(tls.Certificates)-1])
		seen[host] = fmt.Sprint(shown[0].Cert, " ", tls.CAs().For(host), " ", tls.CAs().RevocationFileFor(host))
		for _, l := range spec.Listeners {
			for _, path := range paths {
				for _, agent := range []userAgent{"browser", "bot"} {
					var route routetable.Route
					if hit, ok := table.Match(&routetable.Request{Listener: l.Name, Method: []byte("GET"), Host: []byte(host), Path: []byte(path), Fields: agent}); ok {
						route = *hit.Rule.Spec
					}
					route.Match, route.Created = nil, "" // these only say how the route is found
					text, err := json.Marshal(route)
					if err != nil {
						t.Fatal(err)
					}
					seen[fmt.Sprint(l.Name, " ", host, path, " ", agent)] = string(text)
				}
			}
		}
	}
	return seen
}

func TestObjectsOfOneNamespaceDoNotChangeAnother(t *testing.T) {
	t.Parallel()
	c := twoTenants(t)
	before, own := observeShop(t, c), slices.Clip(c.Ingresses)
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		c.Ingresses = own
		for i := range 1 + r.IntN(3) {
			c.Ingresses = append(c.Ingresses, randomIngress(t, r, fmt.Sprint("random-", i)))
		}
		for what, now := range observeShop(t, c) {
			if now != before[what] {
				added, _ := json.Marshal(c.Ingresses[len(own):])
				t.Fatalf("seed %d: %s was\n%s\nand is\n%s\nafter adding %s", seed, what, before[what], now, added)
			}
		}
	}
}

func TestNamespacesShareAHostByPath(t *testing.T) {
	t.Parallel()
	c := twoTenants(t)
	guest := newIngress(t, "api", "shop.test", `rewrite-target: /$2, server-snippet: 'more_set_headers "X-Team: dev";'`, "/api(/|$)(.*) web ImplementationSpecific")
	guest.Namespace, guest.CreationTimestamp = "dev", metav1.Unix(1, 0)
	c.Ingresses = append(c.Ingresses, guest)
	spec, _ := translate(t, c, ingress.Settings{Options: ingress.Options{Config: "nginx/config"}})
	table, _ := routetable.Compile(spec)
	for path, want := range map[string]string{"/api/users": "dev.api.00", "/apis": "shop.shop.00", "/cart": "shop.shop.01", "/CART": "shop.shop.00", "/carts": "shop.shop.00"} {
		hit, ok := table.Match(&routetable.Request{Listener: spec.Listeners[1].Name, Method: []byte("GET"), Host: []byte("shop.test"), Path: []byte(path), Fields: userAgent("browser")})
		if !ok || !strings.HasSuffix(hit.Rule.Name, want) || (hit.Rule.Spec.ResponseHeaders.Set["x-team"] != "") != strings.HasPrefix(want, "dev") {
			t.Errorf("%s: got %+v, want %s", path, hit.Rule, want)
		}
	}
}

// If one namespace has / and another has the path of the login service, either could be meant.
func TestAnAmbiguousLoginServiceClosesThePath(t *testing.T) {
	t.Parallel()
	c := twoTenants(t)
	guest := newIngress(t, "thief", "a.test", "", "/auth web Prefix")
	guest.Namespace, guest.CreationTimestamp = "dev", metav1.Unix(1, 0)
	c.Ingresses = []networkingv1.Ingress{newIngress(t, "a", "a.test", `auth-url: "https://$host/auth"`, "/admin web Prefix"), guest}
	table, notes := translate(t, c, ingress.Settings{})
	if i := slices.IndexFunc(table.Routes, func(r routetable.Route) bool { return r.Auth != nil }); len(notes) > 0 || i < 0 || table.Routes[i].Auth[0].Forward.URL != "http://10.0.0.3:80/auth" {
		t.Errorf("with one candidate: got %v and %+v", notes, table.Routes)
	}
	c.Ingresses = append(c.Ingresses, newIngress(t, "b", "a.test", "", "/ web Prefix"))
	if _, notes = translate(t, c, ingress.Settings{}); len(notes) != 1 || notes[0].Impact != ingress.Closed {
		t.Errorf("with two candidates: got %v", notes)
	}
}

func TestAnotherNamespaceCannotTakeOrCloseAWorkingLogin(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ url, user, served, added string }{
		{"https://$host/auth", "shop", "/ login Prefix", "/auth web Prefix"},
		{"https://a.test/auth", "staff", "/ login Prefix", "/auth web Prefix"},
		{"https://a.test/auth", "staff", "/auth login Prefix", "/auth web Exact"},
	} {
		c := twoTenants(t)
		protected, guest := newIngress(t, "a", "a.test", `auth-url: "`+tc.url+`"`, "/admin web Prefix"), newIngress(t, "guest", "a.test", "", tc.added)
		guest.Namespace, guest.CreationTimestamp = "dev", metav1.Unix(1, 0)
		if protected.Namespace = tc.user; tc.user != "shop" {
			protected.Spec.Rules[0].Host = "staff.test"
		}
		translator := ingress.Translator{Settings: ingress.Settings{Settings: derive.Settings{Region: "eu"}, Options: ingress.Options{Classes: []string{"nginx"}}}}
		observe := func(all ...networkingv1.Ingress) string {
			plan := &derive.Plan{Table: new(routetable.Spec), Sets: map[string][]string{}, Secrets: map[string]string{}}
			c.Ingresses = all
			translator.Add(plan, c)
			table, _ := routetable.Compile(plan.Table)
			find := func(host, path string) *routetable.Rule {
				hit, _ := table.Match(&routetable.Request{Listener: plan.Table.Listeners[0].Name, Method: []byte("GET"), Host: []byte(host), Path: []byte(path), Fields: userAgent("browser")})
				return hit.Rule
			}
			if auth := find(protected.Spec.Rules[0].Host, "/admin").Spec.Auth; len(auth) > 0 {
				return auth[0].Forward.URL + " " + find("a.test", "/auth").Name
			}
			return "closed"
		}
		login := newIngress(t, "login", "a.test", "", tc.served)
		before := observe(protected, login)
		for range 2 {
			if now := observe(protected, login, guest); now != before || now == "closed" {
				t.Errorf("%+v: the login was %s, and is %s", tc, before, now)
			}
		}
		translator = ingress.Translator{Settings: translator.Settings}
		if now := observe(protected, login, guest); now != "closed" {
			t.Errorf("%+v: a controller that finds both paths uses %s", tc, now)
		}
	}
}

func TestAServedIngressKeepsItsHostAgainstOneOfTheSameSecond(t *testing.T) {
	t.Parallel()
	first, second := newIngress(t, "a", "a.test", "", "/ web Prefix"), newIngress(t, "a", "a.test", "", "/ web Prefix")
	first.UID, second.UID, second.Namespace = "1", "2", "dev"
	translator := ingress.Translator{Settings: ingress.Settings{Settings: derive.Settings{Region: "eu"}, Options: ingress.Options{Classes: []string{"nginx"}}}}
	for _, all := range [][]networkingv1.Ingress{{first}, {second, first}} {
		plan := &derive.Plan{Table: new(routetable.Spec), Sets: map[string][]string{}, Secrets: map[string]string{}}
		translator.Add(plan, &ingress.Cluster{Ingresses: all})
		if routes := plan.Table.Routes; len(routes) != 1 || routes[0].Name != "eu.ingress.shop.a.00" {
			t.Errorf("got %+v", routes)
		}
	}
}
