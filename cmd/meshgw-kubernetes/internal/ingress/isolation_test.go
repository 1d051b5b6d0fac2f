package ingress_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

func TestObjectsOfOneNamespaceDoNotChangeAnother(t *testing.T) {
	if testing.Short() {
		t.Skip("tries many changes; make test-long runs it")
	}
	t.Parallel()
	ingresses, gateways := twoTenants(t), shopGateway(t)
	for i := range ingresses.Secrets {
		ingresses.Secrets[i].Type = corev1.SecretTypeTLS
	}
	plan, _ := planFor(t, gateways, ingresses)
	before := observeShop(t, plan)
	if seen := before["eu.shop.edge.443 store.test/cart browser"]; !strings.Contains(seen, "http://10.0.0.2:80/auth") || !strings.Contains(seen, "10.1.0.1:8080") {
		t.Fatalf("the Gateway does not serve the shop with its login: %s", seen)
	}
	for seed := range uint64(250) {
		d := dice{t: t, Rand: rand.New(rand.NewPCG(seed, 0)), gateways: *gateways, ingresses: *ingresses}
		for i := range 1 + d.IntN(12) {
			d.addObject(fmt.Sprint("random-", i))
		}
		plan, _ := planFor(t, &d.gateways, &d.ingresses)
		if what := difference(before, observeShop(t, plan)); what != "" {
			added, _ := json.Marshal(d.added)
			t.Fatalf("seed %d: %s\nafter adding %s", seed, what, added)
		}
	}
}

// shopGateway returns a Gateway of namespace shop that other namespaces may use too, with a route behind a login.
func shopGateway(t *testing.T) *derive.Cluster {
	t.Helper()
	return &derive.Cluster{
		Classes: parse[[]gateway.GatewayClass](t, `[{metadata: {name: meshgw}, spec: {controllerName: `+derive.DefaultController+`}}]`),
		Gateways: parse[[]gateway.Gateway](t, `[{metadata: {namespace: shop, name: edge}, spec: {gatewayClassName: meshgw, allowedListeners: {namespaces: {from: All}}, listeners: [
  {name: http, port: 80, protocol: HTTP, hostname: store.test, allowedRoutes: {namespaces: {from: All}}},
  {name: https, port: 443, protocol: HTTPS, hostname: store.test, tls: {certificateRefs: [{name: cert}]}, allowedRoutes: {namespaces: {from: All}}}]}}]`),
		HTTPRoutes: parse[[]gateway.HTTPRoute](t, `[{metadata: {namespace: shop, name: store}, spec: {parentRefs: [{name: edge}], hostnames: [store.test], rules: [
  {matches: [{path: {value: /}}, {path: {value: /cart}}], backendRefs: [{name: web, port: 80}]}]}}]`),
		Policies: parse[[]policy.Policy](t, `[{metadata: {namespace: shop, name: login}, spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: store}],
  route: {limits: [{rate: 10/s}], auth: [{forward: {service: {name: login, port: 80}, path: /auth}}]}}}]`),
		Slices: parse[[]discoveryv1.EndpointSlice](t, `[{metadata: {namespace: shop, name: web, labels: {kubernetes.io/service-name: web}}, addressType: IPv4,
  ports: [{name: http, port: 8080}], endpoints: [{addresses: [10.1.0.1]}]}]`),
	}
}

// planFor translates the objects of both APIs as the controller does.
func planFor(t *testing.T, gateways *derive.Cluster, ingresses *ingress.Cluster) (*derive.Plan, *ingress.Result) {
	t.Helper()
	g, c := *gateways, *ingresses
	g.Services, g.Secrets, g.ConfigMaps, c.Slices = c.Services, c.Secrets, c.ConfigMaps, g.Slices
	settings := derive.Settings{Controller: derive.DefaultController, Region: "eu", Namespace: "meshgw"}
	plan := derive.From(&g, settings)
	translator := ingress.Translator{Settings: ingress.Settings{Settings: settings, Options: ingress.Options{Classes: []string{"nginx"}, Config: "nginx/config", SSLPassthrough: true}}}
	result := translator.Add(plan, &c)
	plan.Fit()
	return plan, result
}

// dice adds random objects of namespace dev to a cluster.
type dice struct {
	*rand.Rand
	t         *testing.T
	gateways  derive.Cluster
	ingresses ingress.Cluster
	added     []any
}

// choices matches alternatives such as <a|b>.
var choices = regexp.MustCompile(`<[^<>]*>`)

// roll adds an object to a list, or replaces the object with its name. It picks one of each set of alternatives in text, the innermost first.
func roll[T any, O interface {
	*T
	metav1.Object
}](d *dice, to *[]T, name, text string) *T {
	d.t.Helper()
	text = `{metadata: {namespace: dev, name: ` + name + `, creationTimestamp: "1970-01-01T00:00:01Z", labels: {kubernetes.io/service-name: <web|login>}}, ` + text + `}`
	for choices.MatchString(text) {
		text = choices.ReplaceAllStringFunc(text, func(all string) string { return pick(d.Rand, strings.Split(all[1:len(all)-1], "|")...) })
	}
	added := parse[T](d.t, text)
	others := slices.DeleteFunc(slices.Clone(*to), func(o T) bool { return O(&o).GetNamespace() == "dev" && O(&o).GetName() == O(&added).GetName() })
	*to, d.added = append(others, added), append(d.added, text)
	return &(*to)[len(*to)-1]
}

// addObject adds a valid or invalid object. Objects often have the names that objects of namespace shop have, and refer to each other.
func (d *dice) addObject(name string) {
	const (
		host     = `"<store.test|shop.test|*.test|dev.test|aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.test>"`
		parents  = `parentRefs: [<{name: edge, namespace: shop}|{name: edge, namespace: shop}|{name: edge}|{kind: ListenerSet, name: edge}>]`
		backends = `backendRefs: [{name: <web|login|missing>, port: <80|80|81><|, namespace: shop>}]`
		listener = `{name: a, port: <80|443|443|8443>, hostname: ` + host + `, protocol: <HTTP|UDP|TCP|TLS, tls: {mode: Passthrough}|<HTTPS|TLS>, tls: {certificateRefs: [{name: <greedy|cert|damaged|missing><||, namespace: shop>}]}>}`
	)
	g, c := &d.gateways, &d.ingresses
	switch d.IntN(15) {
	case 0:
		like := c.Secrets[d.IntN(len(c.Secrets))]
		roll(d, &c.Secrets, "<cert|greedy|ca|revoking|users|missing>", `type: <kubernetes.io/tls|Opaque>`).Data = []map[string][]byte{like.Data, nil, {"tls.crt": {0xff}, "ca.crt": {0xff}, "auth": {0xff}}}[d.IntN(3)]
	case 1:
		roll(d, &c.Services, "<web|login|missing|ingress>", `spec: {<clusterIP: 10.0.0.9|clusterIP: None|type: ExternalName, externalName: <shop.test|localhost|"a b">>,
  ports: [<|{name: http, port: 80, targetPort: <19080|20000|web>, protocol: <TCP|UDP>, appProtocol: <http|https|kubernetes.io/h2c>}>]}`)
	case 2:
		roll(d, &g.Slices, name, `addressType: <IPv4|FQDN>, ports: [{name: http<|, port: 8080>}], endpoints: [{addresses: [<10.6.6.6|"a b">]}]`)
	case 3:
		roll(d, &c.ConfigMaps, "<config|headers>", `data: {<|block-cidrs: 0.0.0.0/0|global-auth-url: "https://dev.test/"|ca.crt: damaged|"a b": c>}`)
	case 4, 5:
		roll(d, &g.HTTPRoutes, "<store|"+name+">", `spec: {`+parents+`, hostnames: [<|`+host+`>], rules: [{`+backends+`,
  matches: [{path: <{value: </|/cart|/dev>}|{type: RegularExpression, value: "</dev/.*|/(?!a)>"}>}],
  filters: [<|{type: ExtensionRef}|{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: <x-a|connection>, value: b}]}}>]}]}`)
	case 6:
		roll(d, &g.GRPCRoutes, "<store|"+name+">", `spec: {`+parents+`, hostnames: [`+host+`], rules: [{`+backends+`, matches: [<|{method: {service: dev.Cart}}>]}]}`)
	case 7:
		roll(d, &g.Policies, "<login|"+name+">", `spec: {targetRefs: [{group: "", <kind: HTTPRoute, name: store|kind: Gateway, name: edge|kind: Service, name: web>}],
  <upstream: {balance: {policy: <ewma|nonsense>}}|route: {<limits: [{rate: <1/s|fast>}]|deny: {cidrs: [0.0.0.0/0]}|auth: [{basic: {secret: {name: users<|, namespace: shop>}}}]|auth: [{forward: {service: {name: web, port: 80}}}]>}>}`)
	case 8:
		roll(d, &g.Gateways, "edge", `spec: {gatewayClassName: meshgw, listeners: [`+listener+`]}`)
	case 9:
		roll(d, &g.ListenerSets, "<edge|"+name+">", `spec: {parentRef: {name: edge, namespace: shop}, listeners: [`+listener+`]}`)
	case 10:
		roll(d, &g.TCPRoutes, name, `spec: {`+parents+`, rules: [{`+backends+`}]}`)
	case 11:
		roll(d, &g.TLSRoutes, name, `spec: {`+parents+`, hostnames: [`+host+`], rules: [{`+backends+`}]}`)
	default:
		ing := randomIngress(d.t, d.Rand, name)
		c.Ingresses, d.added = append(slices.Clip(c.Ingresses), ing), append(d.added, ing)
	}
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
			`affinity: cookie, session-cookie-name: "a;b"`, `custom-http-errors: "404,99", default-backend: web`, `force-ssl-redirect: "true"`, `ssl-passthrough: "true"`,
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

// observeShop describes what the hosts of namespace shop do: their certificates, their client CAs, and the routes of
// requests to the paths that the namespace serves. The routes include their login services, upstreams and endpoints.
func observeShop(t *testing.T, plan *derive.Plan) map[string]string {
	t.Helper()
	table, problems := routetable.Compile(plan.Table)
	for _, p := range problems.Errors() { // the controller leaves such a route out
		if !strings.HasPrefix(p.Object, "route/") || !strings.Contains(p.Object, ".dev.") {
			t.Errorf("the mesh would refuse %s: %s", p.Object, p.Message)
		}
	}
	seen := map[string]string{}
	for _, r := range plan.Table.Routes {
		if r.TLS == derive.Passthrough && ((slices.Contains(r.Listeners, "eu.ingress.443") && slices.ContainsFunc(r.Hosts, func(h string) bool { return h != "dev.test" && h != "login.elsewhere.test" })) ||
			(slices.Contains(r.Listeners, "eu.shop.edge.443") && slices.Contains(r.Hosts, "store.test"))) {
			t.Errorf("%s takes the connections for %v", r.Name, r.Hosts)
		}
	}
	for _, l := range plan.Table.Listeners {
		hosts := map[string][]string{
			"shop.test": {"/", "/cart", "/cart/a", "/staff"}, "alias.test": {"/", "/cart"}, "www.shop.test": {"/"}, "admin.test": {"/", "/cart"},
			"bank.test": {"/", "/cart/a", "/staff"}, "plain.test": {"/", "/cart"}, "no.certificate.test": {"/"},
		}
		if !strings.HasPrefix(l.Name, "eu.ingress.") {
			hosts = map[string][]string{"store.test": {"/", "/cart", "/cart/a"}}
		}
		for host, paths := range hosts {
			if l.TLS != nil && len(l.TLS.Certificates) > 0 {
				seen[l.Name+" "+host] = observeTLS(plan, l.TLS, host)
			}
			for _, path := range paths {
				for _, agent := range []userAgent{"browser", "bot"} {
					if hit, ok := table.Match(&routetable.Request{Listener: l.Name, Method: []byte("GET"), Host: []byte(host), Path: []byte(path), Fields: agent}); ok {
						seen[fmt.Sprint(l.Name, " ", host, path, " ", agent)] = l.Address + observeRoute(t, plan, *hit.Rule.Spec)
					}
				}
			}
		}
	}
	return seen
}

func observeTLS(plan *derive.Plan, tls *routetable.ListenerTLS, host string) (seen string) {
	shown := slices.Clone(tls.HostCertificates[host])
	for _, rest, _ := strings.Cut(host, "."); rest != ""; _, rest, _ = strings.Cut(rest, ".") {
		shown = append(shown, tls.HostCertificates["*."+rest]...)
	}
	shown = append(shown, tls.Certificates[len(tls.Certificates)-1])
	for _, name := range []string{shown[0].Cert, tls.CAs().For(host), tls.CAs().RevocationFileFor(host)} {
		seen += " " + name
		if !strings.Contains(name, "self-signed") { // each translator makes its own
			seen += fmt.Sprintf(" %.4x", sha256.Sum256([]byte(plan.Secrets[strings.TrimPrefix(name, "secret:")])))
		}
	}
	return seen
}

func observeRoute(t *testing.T, plan *derive.Plan, route routetable.Route) string {
	t.Helper()
	route.Match, route.Created = nil, "" // these only say how the route is found
	parts := []any{route}
	for _, u := range plan.Table.Upstreams {
		if len(u.Endpoints) > 0 && slices.ContainsFunc(route.Split, func(s routetable.Split) bool { return s.Upstream == u.Name }) {
			parts = append(parts, u, plan.Sets[strings.TrimPrefix(u.Endpoints[0].URL, "set+http://")])
		}
	}
	for _, l := range plan.Table.Limits {
		if slices.Contains(route.Limits, l.Name) {
			parts = append(parts, l)
		}
	}
	text, err := json.Marshal(parts)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// difference describes an observation that has changed, or returns "". Namespace dev may add listeners.
func difference(before, now map[string]string) string {
	for _, what := range slices.Sorted(maps.Keys(before)) {
		if now[what] != before[what] {
			return fmt.Sprintf("%s was\n%s\nand is\n%s", what, before[what], now[what])
		}
	}
	return ""
}
