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

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

// loginOf returns the URL that the routes of an Ingress ask, or "closed".
func loginOf(t *testing.T, c *ingress.Cluster, route string) string {
	t.Helper()
	table, _ := translate(t, c, ingress.Settings{Options: ingress.Options{Config: "nginx/config"}})
	for _, r := range table.Routes {
		switch {
		case r.Name != route:
		case r.Respond != nil:
			return "closed"
		case len(r.Auth) > 0:
			return r.Auth[0].Forward.URL
		}
	}
	return "open"
}

func TestAnApplicationNeverAnswersInPlaceOfALoginService(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ annotations, application, login string }{
		{"", "/", "/oauth2"},
		{"", "/", "/oauth2/auth"},
		{`use-regex: "true"`, "/(.*)", "/oauth2"},
		{"", "/app", "/app/oauth2"},
	} {
		for _, user := range []struct{ namespace, host string }{{"shop", "a.test"}, {"shop", "b.test"}, {"staff", "a.test"}, {"staff", "b.test"}} {
			for _, age := range []int64{1, 3} { // before and after the login service
				c, url := twoTenants(t), "https://a.test/oauth2/auth"
				if tc.application == "/app" {
					url = "https://a.test/app/oauth2/auth"
				}
				protected := newIngress(t, "admin", user.host, `auth-url: "`+url+`"`, "/admin admin Prefix")
				protected.Namespace, protected.CreationTimestamp = user.namespace, metav1.Unix(age, 0)
				login := newIngress(t, "login", "a.test", "", tc.login+" web Prefix")
				login.Namespace, login.CreationTimestamp = "dev", metav1.Unix(2, 0)
				c.Ingresses = []networkingv1.Ingress{newIngress(t, "app", "a.test", tc.annotations, tc.application+" web ImplementationSpecific"), protected, login}
				if got := loginOf(t, c, "eu.ingress."+user.namespace+".admin.00"); got != "closed" {
					t.Errorf("%+v, %+v, created at %d: the login is %s, want closed", tc, user, age, got)
				}
				table, _ := translate(t, c, ingress.Settings{})
				if !slices.ContainsFunc(table.Routes, func(r routetable.Route) bool { return r.Name == "eu.ingress.dev.login.00" }) {
					t.Errorf("%+v, %+v, created at %d: the login service is not served", tc, user, age)
				}
			}
		}
	}
}

func TestAProtectedPathIsNotALoginService(t *testing.T) {
	t.Parallel()
	const url = "https://$host/oauth2/auth"
	login := newIngress(t, "login", "a.test", `enable-global-auth: "false"`, "/oauth2 web Prefix")
	login.Namespace, login.CreationTimestamp = "dev", metav1.Unix(2, 0)
	guest := newIngress(t, "admin", "a.test", "", "/admin web Prefix")
	guest.Namespace, guest.CreationTimestamp = "staff", metav1.Unix(1, 0)
	c := twoTenants(t)
	c.ConfigMaps = []corev1.ConfigMap{configMap("config", map[string]string{"global-auth-url": url})}
	c.Ingresses = []networkingv1.Ingress{newIngress(t, "app", "a.test", "", "/ web Prefix"), guest}
	for _, want := range []string{"https://a.test/oauth2/auth", "http://10.0.0.3:80/oauth2/auth"} { // without and with a login service
		for _, route := range []string{"eu.ingress.shop.app.00", "eu.ingress.staff.admin.00"} {
			if got := loginOf(t, c, route); got != want {
				t.Errorf("%s asks %s, want %s", route, got, want)
			}
		}
		c.Ingresses = append(c.Ingresses, login)
	}
}

func TestALoginCheckDoesNotBypassWhatAnswersItsURL(t *testing.T) {
	t.Parallel()
	const direct, byDNS = "http://10.0.0.1:80/auth", "https://a.test/auth"
	for annotations, want := range map[string]string{
		`auth-type: basic, auth-secret: users`:                            byDNS,
		`permanent-redirect: "https://login.test/"`:                       byDNS,
		`server-snippet: "location = /auth { proxy_pass http://login; }"`: byDNS,
		`server-snippet: "location ~* ^/AUTH { return 401; }"`:            byDNS,
		`configuration-snippet: "if ($http_x_key = bad) { return 403; }"`: byDNS,
		`server-snippet: "location /metrics { deny all; }"`:               direct,
		`configuration-snippet: "proxy_buffer_size 16k; add_header A b;"`: direct,
	} {
		c := twoTenants(t)
		c.Ingresses = []networkingv1.Ingress{newIngress(t, "login", "a.test", annotations, "/ web Prefix"), newIngress(t, "admin", "b.test", `auth-url: "`+byDNS+`"`, "/ web Prefix")}
		if got := loginOf(t, c, "eu.ingress.shop.admin.00"); got != want {
			t.Errorf("%s: the login is %s, want %s", annotations, got, want)
		}
	}
}

// inOrder returns a cluster with Ingresses that were created one after the other. Each is written as
// "NAMESPACE/NAME HOST PATH TYPE [ANNOTATIONS]", where the host * is a rule without a host.
func inOrder(t *testing.T, all ...string) *ingress.Cluster {
	t.Helper()
	c := &ingress.Cluster{ConfigMaps: []corev1.ConfigMap{configMap("config", map[string]string{"allow-snippet-annotations": "true"})}}
	for i, text := range all {
		words := append(strings.SplitN(text, " ", 5), "")
		namespace, name, _ := strings.Cut(words[0], "/")
		if words[1] == "*" {
			words[1] = ""
		}
		ing := newIngress(t, name, words[1], words[4], words[2]+" "+name+" "+words[3])
		ing.Namespace, ing.CreationTimestamp = namespace, metav1.Unix(int64(i), 0)
		c.Ingresses = append(c.Ingresses, ing)
		c.Services = append(c.Services, corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
			Spec:       corev1.ServiceSpec{ClusterIP: fmt.Sprint("10.0.0.", i), Ports: []corev1.ServicePort{{Name: "http", Port: 80}}},
		})
	}
	return c
}

func TestAnAuthURLDoesNotDecideWhoIsServed(t *testing.T) {
	t.Parallel()
	site := observeLogins(t, inOrder(t, "shop/api a.test /api Prefix", `dev/user dev.test / Prefix auth-url: "https://a.test/api/v2"`, "staff/v2 a.test /api/v2 Prefix"))
	if got := site.servedBy("a.test", "/api/v2/users"); got != "staff/v2" {
		t.Errorf("/api/v2 is served by %s", got)
	}
	for _, name := range []string{"shop/api", "staff/v2"} {
		if notes := site.notes[name]; len(notes) > 0 {
			t.Errorf("%s has the notes %v", name, notes)
		}
	}
}

func TestWhoAnswersALoginCheck(t *testing.T) {
	t.Parallel()
	const (
		user     = `shop/user b.test /admin Prefix auth-url: "https://a.test/oauth2/auth"`
		onHost   = `shop/user a.test /admin Prefix auth-url: "https://$host/oauth2/auth"`
		login    = "auth/login a.test /oauth2 Prefix"
		exact    = "auth/exact a.test /oauth2/auth Exact"
		wildcard = "auth/login *.test /oauth2 Prefix"
		longer   = "dev/new a.test /oauth2/auth Prefix"
	)
	for _, tc := range []struct {
		name, want string
		ingresses  []string
	}{
		{"a wider path", "auth/login", []string{login, user, "dev/new a.test / Prefix"}},
		{"a longer path", "auth/login", []string{login, user, longer}},
		{"a longer path before the user", "auth/login", []string{login, longer, user}},
		{"a longer path on the user's host", "shop/login", []string{"shop/login a.test /oauth2 Prefix", onHost, longer}},
		{"a longer path of the user", "shop/login", []string{"dev/app a.test / Prefix", user, "shop/login a.test /oauth2 Prefix"}},
		{"a longer path of the login's namespace", "auth/exact", []string{login, user, "dev/new a.test / Prefix", exact}},
		{"a longer path of a namespace that had lost the URL", "shop/login", []string{"dev/app a.test / Prefix", "shop/login a.test /oauth2 Prefix", user, longer}},
		{"a longer path behind the same login", "auth/login", []string{login, user, longer + ` auth-url: "https://$host/oauth2/auth", configuration-snippet: "return 200;"`}},
		{"a login service behind another login", closed, []string{login + ` auth-url: "https://elsewhere.example/"`, user, longer}},
		{"a login service with a rewrite", closed, []string{login + " rewrite-target: /x", user, longer}},
		{"a login service at /", closed, []string{"auth/login a.test / Prefix", user, longer}},
		{"an application that takes the URL back", closed, []string{"dev/app a.test / Prefix", login, user, longer}},
		{"two newer namespaces on a name that may lead elsewhere", closed, []string{user, login, longer}},
		{"two newer namespaces on the user's host", "auth/login", []string{onHost, login, longer}},
		{"an exact path", "auth/exact", []string{exact, user, longer, "dev/same a.test /oauth2/auth Exact", `dev/regex a.test /oauth2/auth.* Prefix use-regex: "true"`}},
		{"an alias", "auth/login", []string{"auth/login c.test /oauth2 Prefix server-alias: a.test", user, "dev/new c.test /oauth2/auth Prefix"}},
		{"a trailing dot", "auth/login", []string{login, `shop/user b.test / Prefix auth-url: "https://a.test./oauth2/auth"`, longer}},

		{"a wildcard", "auth/login", []string{wildcard, user}},
		{"a longer path on a wildcard", "auth/login", []string{wildcard, user, "dev/new *.test /oauth2/auth Prefix"}},
		{"a name below a wildcard", "auth/login", []string{wildcard, user, "dev/new a.test / Prefix"}},
		{"a name with a snippet", "auth/login", []string{wildcard, user, `dev/new a.test /other Prefix server-snippet: "location /oauth2 { return 200; }"`}},
		{"an alias below a wildcard", "auth/login", []string{"dev/app c.test / Prefix", wildcard, user, "dev/new c.test /other Prefix server-alias: a.test"}},
		{"a wildcard below a rule without a host", "auth/login", []string{"auth/login * /oauth2 Prefix", user, "dev/new *.test / Prefix"}},
		{"a name of the wildcard's namespace", "auth/exact", []string{wildcard, user, exact}},
		{"a newer wildcard", "auth/login", []string{"auth/app a.test /other Prefix", "dev/new *.test / Prefix", login, user}},
		{"a wildcard with another path", "auth/login", []string{"dev/app *.test /other Prefix", login, user}},
		{"a wildcard above the user's host", "auth/login", []string{"dev/app *.test / Prefix", onHost, login}},
		{"a default page without a host", "auth/login", []string{"dev/app * / Prefix", login, user}},
		{"a default page on a wildcard", "auth/login", []string{"dev/app *.test / Prefix", user, "auth/login a.test / Prefix"}},
		{"a default page with a pattern", "auth/login", []string{`dev/app * /(.*) ImplementationSpecific rewrite-target: /$1`, login, user}},
		{"a default page and a longer path", "auth/login", []string{"dev/app * / Prefix", login, user, longer}},
		{"the name of a Service", "", []string{"auth/app * / Prefix", `shop/user b.test / Prefix auth-url: "http://a.auth.svc.cluster.local/"`, "dev/new a.auth.svc.cluster.local / Prefix"}},
	} {
		site := observeLogins(t, inOrder(t, tc.ingresses...))
		if got := site.loginOf("shop/user"); got != tc.want {
			t.Errorf("%s: the login is %q, want %q", tc.name, got, tc.want)
		}
		if notes := site.notes["shop/user"]; tc.want == closed && (len(notes) == 0 || notes[0].Impact != ingress.Closed || !strings.Contains(notes[0].Message, "name of the login Service")) {
			t.Errorf("%s: the notes name no remedy: %v", tc.name, notes)
		}
	}
}

func TestAConflictAboutALoginURLIsReported(t *testing.T) {
	t.Parallel()
	const user = `shop/user b.test /admin Prefix auth-url: "https://a.test/oauth2/auth"`
	for _, tc := range []struct {
		ingresses []string
		impact    ingress.Impact
		names     []string // none if there is no note
	}{
		{[]string{"auth/old a.test /oauth2 Prefix", user, "dev/new a.test /oauth2/auth Prefix"}, ingress.Different, []string{"auth/old", "dev/new"}},
		{[]string{"auth/old *.test /oauth2 Prefix", user, "dev/new a.test / Prefix"}, ingress.Different, []string{"auth/old", "dev/new"}},
		{[]string{"auth/old a.test / Prefix", user, "dev/new a.test /oauth2 Prefix"}, ingress.Closed, []string{"auth/old", "dev/new"}},
		{[]string{"auth/old *.test / Prefix", user, "dev/new a.test / Prefix"}, ingress.Ignored, []string{"auth/old", "dev/new"}},
		{[]string{"auth/old *.test / Prefix", user}, ingress.Ignored, []string{"auth/old"}},
		{ingresses: []string{"auth/old * / Prefix", user}},
		{ingresses: []string{"auth/old a.test /oauth2 Prefix", user, "dev/new * / Prefix"}},
	} {
		notes := observeLogins(t, inOrder(t, tc.ingresses...)).notes["shop/user"]
		if len(notes) != min(len(tc.names), 1) {
			t.Fatalf("%q: got the notes %v", tc.ingresses, notes)
		}
		for _, name := range tc.names {
			if notes[0].Impact != tc.impact || !strings.Contains(notes[0].Message, name) {
				t.Errorf("%q: got %#v, want the impact %d and the name %s", tc.ingresses, notes[0], tc.impact, name)
			}
		}
	}
}

func TestFilesNeedNoClusterIPToKeepALoginService(t *testing.T) {
	t.Parallel()
	c := inOrder(t, "auth/old a.test /oauth2 Prefix", `shop/user b.test / Prefix auth-url: "https://a.test/oauth2/auth"`, "dev/new a.test /oauth2/auth Prefix")
	c.Services[0].Spec.ClusterIP = ""
	for _, services := range [][]corev1.Service{c.Services, nil} {
		c.Services = services
		for _, isPart := range []bool{true, false} {
			table, _ := translate(t, c, ingress.Settings{IsPart: isPart})
			if hasLogin := slices.ContainsFunc(table.Routes, func(r routetable.Route) bool { return len(r.Auth) > 0 && r.Respond == nil }); hasLogin != isPart {
				t.Errorf("with %d Services and IsPart %t: got %+v", len(services), isPart, table.Routes)
			}
		}
	}
}
