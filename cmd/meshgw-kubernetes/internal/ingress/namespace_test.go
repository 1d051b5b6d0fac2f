package ingress_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/url"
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

// userAgent is a request that has only the header User-Agent.
type userAgent string

func (u userAgent) Header(name string) ([]byte, bool) { return []byte(u), name == "user-agent" }
func (userAgent) Query(string) ([]byte, bool)         { return nil, false }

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

// The path / of the protected Service must not answer the login checks that are meant for another namespace.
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
	const direct = "http://10.0.0.2:80/oauth2/auth"
	for _, tc := range []struct{ url, user, host, served, added, before string }{
		{"https://$host/oauth2/auth", "shop", "a.test", "/oauth2 login Prefix", "/oauth2/auth web Prefix", direct},
		{"https://a.test/oauth2/auth", "staff", "a.test", "/oauth2 login Prefix", "/oauth2/auth web Prefix", ""},
		{"https://a.test/oauth2/auth", "staff", "a.test", "/oauth2/auth login Prefix", "/oauth2/auth web Exact", ""},
		{"https://alias.test/oauth2/auth", "staff", "a.test", "/oauth2 login Prefix", "/oauth2/auth web Prefix", ""},
		{"https://a.test/oauth2/auth", "staff", "*.test", "/oauth2 login Prefix", "/ web Prefix", ""},
		{"https://a.test/oauth2/auth", "staff", "", "/oauth2 login Prefix", "/oauth2 web Prefix", ""},
	} {
		c := twoTenants(t)
		protected, guest := newIngress(t, "a", "a.test", `auth-url: "`+tc.url+`"`, "/admin web Prefix"), newIngress(t, "guest", "a.test", "", tc.added)
		guest.Namespace, guest.CreationTimestamp = "dev", metav1.Unix(1, 0)
		protected.Namespace = tc.user
		if tc.user != "shop" {
			protected.Spec.Rules[0].Host = "staff.test"
		}
		translator := ingress.Translator{Settings: ingress.Settings{Settings: derive.Settings{Region: "eu"}, Options: ingress.Options{Classes: []string{"nginx"}}}}
		observe := func(all ...networkingv1.Ingress) string {
			plan := derive.NewPlan()
			c.Ingresses = all
			translator.Add(plan, c)
			table, _ := routetable.Compile(plan.Table)
			hit, _ := table.Match(&routetable.Request{Listener: plan.Table.Listeners[0].Name, Method: []byte("GET"), Host: []byte(protected.Spec.Rules[0].Host), Path: []byte("/admin"), Fields: userAgent("browser")})
			if auth := hit.Rule.Spec.Auth; len(auth) > 0 {
				return auth[0].Forward.URL
			}
			return closed
		}
		login := newIngress(t, "login", tc.host, "server-alias: alias.test", tc.served)
		if got, want := observe(protected, login), cmp.Or(tc.before, tc.url); got != want {
			t.Errorf("%+v: without the guest, the login is %s, want %s", tc, got, want)
		}
		for _, when := range []string{"before", "after"} {
			if got := observe(protected, login, guest); got != direct {
				t.Errorf("%+v, %s a restart: the login is %s", tc, when, got)
			}
			translator = ingress.Translator{Settings: translator.Settings}
		}
		protected.CreationTimestamp = metav1.Unix(2, 0)
		if got := observe(protected, login, guest); got != direct {
			t.Errorf("%+v: a protected path that is younger than both paths uses %s", tc, got)
		}
	}
}

func TestTheOrderOfArrivalDoesNotDecideWhoOwnsAHost(t *testing.T) {
	t.Parallel()
	first, second := newIngress(t, "a", "a.test", "", "/ web Prefix"), newIngress(t, "a", "a.test", "", "/ web Prefix")
	first.UID, second.UID, second.Namespace = "1", "2", "dev"
	for _, earlier := range [][]networkingv1.Ingress{nil, {first}, {second}} {
		translator := ingress.Translator{Settings: ingress.Settings{Settings: derive.Settings{Region: "eu"}, Options: ingress.Options{Classes: []string{"nginx"}}}}
		translator.Add(derive.NewPlan(), &ingress.Cluster{Ingresses: earlier})
		plan := derive.NewPlan()
		translator.Add(plan, &ingress.Cluster{Ingresses: []networkingv1.Ingress{first, second}})
		if routes := routesOfIngresses(plan); len(routes) != 1 || routes[0].Name != "eu.ingress.dev.a.00" {
			t.Errorf("got %+v", routes)
		}
	}
}

// closed is the login of a path that responds with 503.
const closed = "closed"

// logins shows who serves the requests and the login checks of a cluster that inOrder has made.
type logins struct {
	t       *testing.T
	cluster *ingress.Cluster
	spec    *routetable.Spec
	table   *routetable.Table
	notes   map[string][]ingress.Note // by NAMESPACE/NAME
}

func observeLogins(t *testing.T, c *ingress.Cluster) *logins {
	t.Helper()
	plan, result := planFor(t, new(derive.Cluster), c)
	table, problems := routetable.Compile(plan.Table)
	if len(problems.Errors()) > 0 {
		t.Fatalf("the table is not valid: %v", problems.Errors())
	}
	l := &logins{t: t, cluster: c, spec: plan.Table, table: table, notes: map[string][]ingress.Note{}}
	for _, of := range result.Notes(nil) {
		l.notes[of.Ingress.Namespace+"/"+of.Ingress.Name] = of.Notes
	}
	return l
}

// servedBy returns NAMESPACE/NAME of the Ingress that gets a request, or "".
func (l *logins) servedBy(host, path string) string {
	hit, ok := l.table.Match(&routetable.Request{Listener: l.spec.Listeners[0].Name, Method: []byte("GET"), Host: []byte(host), Path: []byte(path), Fields: userAgent("browser")})
	if !ok || strings.HasPrefix(hit.Rule.Name, "eu.ingress._") {
		return ""
	}
	return strings.Join(strings.Split(hit.Rule.Name, ".")[2:4], "/")
}

// loginOf returns the Ingress that gets the login checks of an Ingress, if all names except those of Services lead to the
// gateway. It returns "" if no Ingress gets them, and closed if the path is closed.
func (l *logins) loginOf(name string) string {
	l.t.Helper()
	i := slices.IndexFunc(l.spec.Routes, func(r routetable.Route) bool { return r.Name == "eu.ingress."+strings.Replace(name, "/", ".", 1)+".00" })
	switch {
	case i < 0:
		return ""
	case l.spec.Routes[i].Respond != nil:
		return closed
	}
	u, err := url.Parse(l.spec.Routes[i].Auth[0].Forward.URL)
	if err != nil {
		l.t.Fatal(err)
	}
	for _, s := range l.cluster.Services {
		if s.Spec.ClusterIP == u.Hostname() {
			return s.Namespace + "/" + s.Name
		}
	}
	if strings.HasSuffix(u.Host, ".svc.cluster.local") {
		return ""
	}
	return l.servedBy(u.Host, u.Path)
}

// Three namespaces create Ingresses on each other's hosts, and use each other's paths as login services.
func TestANewIngressNeverTakesTheLoginChecksOfAnotherNamespace(t *testing.T) {
	if testing.Short() {
		t.Skip("tries 100 seeds; make test-long runs it")
	}
	t.Parallel()
	hosts := []string{"a.test", "b.test", "c.x.test"}
	namespaceOf := func(name string) string { return strings.Split(name, "/")[0] }
	outcomes := map[string]int{}
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 0))
		var all, withoutLogins []string
		var before *logins
		loginHosts := map[string]string{} // of the Ingresses that have an auth-url
		place, isWide, isCatchAll := map[string]int{}, map[string]bool{}, map[string]bool{}
		for i := range 7 {
			added, host := fmt.Sprint(pick(r, "shop", "auth", "dev"), "/i", i), pick(r, "a.test", "a.test", "b.test", "c.x.test", "*.test", "*.x.test", "*")
			text := fmt.Sprint(added, " ", host, " ", pick(r, "/", "/api", "/api/auth", "/other"), " ", pick(r, "Prefix", "Prefix", "ImplementationSpecific", "Exact"))
			place[added], isWide[added] = i, strings.Contains(text, " / ")
			isCatchAll[added] = isWide[added] && strings.HasPrefix(host, "*")
			text += " " + pick(r, "", "", "", "", `use-regex: "true",`, "server-alias: "+pick(r, hosts...)+",")
			withoutLogins = append(withoutLogins, text)
			if r.IntN(3) == 0 {
				loginHosts[added] = pick(r, hosts...)
				text += ` auth-url: "https://` + loginHosts[added] + `/api/auth"`
			}
			all = append(all, text)
			now := observeLogins(t, inOrder(t, all...))
			for user, host := range loginHosts {
				if namespaceOf(user) == namespaceOf(added) {
					continue
				}
				was, is := before.loginOf(user), now.loginOf(user)
				isTaken := now.servedBy(host, "/api/auth") != before.servedBy(host, "/api/auth")
				isAlias := strings.Contains(strings.Join(all, " "), "server-alias: "+host) // a wildcard can have the exact name as an alias
				mayClose := was == "" || (isWide[was] && (!isCatchAll[was] || isAlias)) || loginHosts[was] != "" || place[was] > place[user] || namespaceOf(was) == namespaceOf(added)
				switch {
				case is == was && is != closed && isTaken:
					outcomes["kept"]++
				case is == was:
					outcomes["unchanged"]++
				case isCatchAll[was] && is != closed && (is == "" || is == added):
					outcomes["catch-all"]++
				case is == closed && isTaken && mayClose && now.notes[user][0].Impact == ingress.Closed:
					outcomes["closed"]++
				case was == "" || (is != closed && (loginHosts[was] != "" || namespaceOf(was) == namespaceOf(added))):
					outcomes["first or moved"]++ // there was no login service, or its own namespace has replaced it
				case was == closed && slices.ContainsFunc(all[:i], func(text string) bool {
					return namespaceOf(text) == namespaceOf(added) && strings.Contains(text, "server-alias: "+host)
				}):
					outcomes["first or moved"]++ // a namespace has turned its alias into a host of its own
				default:
					t.Fatalf("seed %d: the login of %s was %q and is %q after the last of\n%s", seed, user, was, is, strings.Join(all, "\n"))
				}
			}
			before = now
		}
		plain := observeLogins(t, inOrder(t, withoutLogins...))
		for _, host := range hosts {
			for _, path := range []string{"/", "/api", "/api/auth", "/api/auth/a"} {
				if got, want := before.servedBy(host, path), plain.servedBy(host, path); got != want {
					t.Fatalf("seed %d: %s%s is served by %q, but without auth-url by %q:\n%s", seed, host, path, got, want, strings.Join(all, "\n"))
				}
			}
		}
	}
	if len(outcomes) < 5 {
		t.Errorf("the seeds do not cover all outcomes: %v", outcomes)
	}
}
