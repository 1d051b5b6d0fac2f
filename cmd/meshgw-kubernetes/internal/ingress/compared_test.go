package ingress_test

import (
	"regexp"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/ingress"
)

const (
	allowsOrigin      = "access-control-allow-origin: "
	allowsCredentials = "access-control-allow-credentials: true"
)

// comparedScenes has the defaults of ingress-nginx that no annotation mentions. The expected values are those of
// ingress-nginx 1.15, unless docs/reference/ingress.md lists a difference.
func comparedScenes() []scene {
	return slices.Concat(corsScenes(), loginPageScenes(), headerScenes(), []scene{
		{name: "defaults", asks: [][]string{
			{"GET http / proxy: evil.test, x-forwarded-for: 9.9.9.9", "200", "!got proxy", "got x-forwarded-for: 127.0.0.1\n", "!server: pod"},
			{"POST http / x-size: 9, x-chunked: 1", "200", "got content-length: 9\n"},
			{"POST http / x-size: 900000, x-chunked: 1", "200", "got content-length: 900000\n"},
			{"POST http / x-size: 1048577, x-chunked: 1", "413"},
			{"GET http //a//b", "200", "web got GET //a//b "},
			{"GET http /healthz", "200", "web got"},
		}},
		{name: "unbuffered", annotations: `proxy-request-buffering: "off"`, asks: [][]string{{"POST http / x-size: 9, x-chunked: 1", "with 9 bytes", "!got content-length"}}},
		{name: "directories", paths: []string{"/docs/ web Prefix", "/file/ web Exact", "/both/ web Prefix", "/both canary Exact"}, asks: [][]string{
			{"GET http /docs?a=1", "301", "location: http://directories.test/docs/?a=1\n"},
			{"GET http /docs/", "200"},
			{"GET http /file", "301"},
			{"GET http /both", "200", "canary got"},
			{"GET http //docs/a", "200", "web got GET /docs/a "},
			{"GET http /healthz", "404"},
		}},
		{name: "plain-and-tls", hasTLS: true, annotations: `ssl-redirect: "false"`, asks: [][]string{
			{"GET http /", "200", "!strict-transport-security"}, {"GET https /", "200", "strict-transport-security"},
		}},
		{name: "moved-first", hasTLS: true, annotations: `permanent-redirect: "https://new.test/"`, asks: [][]string{{"GET http /a", "301", "location: https://new.test/\n"}}},
		{name: "root-port", annotations: `app-root: /app`, asks: [][]string{{"GET http /?a=1 x-port: 8080", "302", "location: http://root-port.test:8080/app\n"}}},
		{
			name:        "host-port",
			annotations: `configuration-snippet: 'proxy_set_header X-Own "$http_host $host";', server-snippet: 'location /old { return 301 https://$http_host$request_uri; }'`,
			asks: [][]string{
				{"GET http / x-port: 8080", "got x-own: host-port.test:8080 host-port.test\n"},
				{"GET http /old?a=1 x-port: 8080", "301", "location: https://host-port.test:8080/old?a=1\n"},
			},
		},
		{name: "login-host", annotations: `auth-url: "https://login.test/auth", auth-response-headers: X-Seen`, asks: [][]string{
			{"GET http /a?b=1 x-login: ann, x-real-ip: 9.9.9.9, x-auth-request-redirect: /evil", "got x-seen: login.test 127.0.0.1 /a?b=1\n"},
		}},
		{name: "login-back", annotations: `auth-url: "https://login.test/auth", auth-response-headers: X-Seen, auth-request-redirect: /back`, asks: [][]string{
			{"GET http /a x-login: ann", "got x-seen: login.test 127.0.0.1 /back\n"},
		}},
		{name: "cookie-paths", annotations: `affinity: cookie`, paths: []string{"/app web Prefix", "/app/deep web Prefix", "/shop web Prefix", "/api canary Prefix"}, asks: [][]string{
			{"GET http /app/a", "; Path=/app; HttpOnly\n"}, {"GET http /app/deep", "; Path=/app;"}, {"GET http /shop", "; Path=/shop;"}, {"GET http /api", "; Path=/api;"},
		}},
		{name: "cookie-pattern", annotations: `affinity: cookie, rewrite-target: /$2`, paths: []string{"/api(/|$)(.*) web ImplementationSpecific"}, asks: [][]string{
			{"GET http /api/a", "; Path=/api;"},
		}},
		{name: "cookie-of-application", annotations: `affinity: cookie, session-cookie-name: JSESSIONID`, asks: [][]string{
			{"GET http / cookie: JSESSIONID=abc", "set-cookie: JSESSIONID_ROUTE=", "!set-cookie: JSESSIONID=", "got cookie: JSESSIONID=abc\n"},
		}},
		{name: "cookie-scope", annotations: `affinity: cookie, session-cookie-path: /x, session-cookie-domain: cookie-scope.test`, asks: [][]string{
			{"GET http /", "; Domain=cookie-scope.test; Path=/x;"},
		}},
		{name: "fallback", annotations: `default-backend: errors`, paths: []string{"/ missing Prefix"}, asks: [][]string{{"GET http /a", "503", "errors got GET /a ", "got x-code: 503"}}},
	})
}

func corsScenes() []scene {
	return []scene{
		{name: "cors-default", annotations: `enable-cors: "true"`, asks: [][]string{
			{"GET http / origin: https://evil.test, cookie: a=1", "200", allowsOrigin + "*\n", allowsCredentials},
			{"GET http /", "200", allowsOrigin + "*\n"},
			{"OPTIONS http /", "204", allowsOrigin + "*\n", "access-control-max-age: 1728000"},
		}},
		{
			name: "cors-listed", annotations: `enable-cors: "true", cors-allow-origin: "https://a.test, https://*.shop.test"`,
			canary: `canary: "true", canary-by-header: x-canary`, asks: [][]string{
				{"GET http / origin: https://a.test", "web got", allowsOrigin + "https://a.test\n", allowsCredentials},
				{"GET http / origin: https://a.test, x-canary: always", "canary got", allowsOrigin + "https://a.test\n"},
				{"OPTIONS http / origin: https://ann.shop.test", "204", allowsOrigin + "https://ann.shop.test\n"},
				{"GET http / origin: https://ann.pages.shop.test", "200", "!" + allowsOrigin},
				{"GET http / origin: https://a.test.evil.test", "200", "!" + allowsOrigin},
				{"OPTIONS http / origin: https://evil.test", "200", "web got OPTIONS", "!" + allowsOrigin},
			},
		},
		{name: "cors-variable", annotations: `enable-cors: "true", cors-allow-origin: "$http_origin"`, asks: [][]string{
			{"OPTIONS http / origin: https://a.test", "204", allowsOrigin + "*\n"},
		}},
		{name: "cors-slash", annotations: `enable-cors: "true", cors-allow-origin: "https://a.test/, https://b.test/app"`, asks: [][]string{
			{"OPTIONS http / origin: https://a.test", "204", allowsOrigin + "https://a.test\n"},
			{"GET http / origin: https://b.test", "200", "!" + allowsOrigin},
		}},
		{name: "cors-guarded", hasTLS: true, annotations: `enable-cors: "true", cors-allow-origin: "https://a.test", auth-type: basic, auth-secret: users`, asks: [][]string{
			{"OPTIONS http / origin: https://a.test", "204"},
			{"OPTIONS https / origin: https://evil.test", "401"},
			{"GET https / origin: https://a.test", "401", allowsOrigin + "https://a.test\n"},
		}},
		// Both patterns match /admin. The guarded one is tried first, whichever headers a request has.
		{name: "cors-patterns", locked: "/admin", annotations: `enable-cors: "true", cors-allow-origin: "https://a.test", use-regex: "true"`, paths: []string{"/a.... web Prefix"}, asks: [][]string{
			{"GET http /admin origin: https://a.test", "401"}, {"GET http /about origin: https://a.test", "200"},
		}},
	}
}

func TestAPageOnlyForErrorsOfTheGatewayLeavesOutOtherStatuses(t *testing.T) {
	t.Parallel()
	ing := newIngress(t, "a", "a.test", `custom-http-errors: "404,418,502", disable-proxy-intercept-errors: "true"`, "/ web Prefix")
	table, _ := translate(t, &ingress.Cluster{Ingresses: []networkingv1.Ingress{ing}}, ingress.Settings{IsPart: true})
	if pages := table.Routes[0].ErrorPages; len(pages) != 1 || !slices.Equal(pages[0].On, []string{"502"}) {
		t.Errorf("got %+v, want one page for 502", pages)
	}
}

func TestRedirectsAndTheDefaultBackendGetTheUsualHeaders(t *testing.T) {
	t.Parallel()
	c := &ingress.Cluster{ConfigMaps: []corev1.ConfigMap{
		{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}, Data: map[string]string{"add-headers": "nginx/headers"}},
		{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "headers"}, Data: map[string]string{"X-Extra": "1"}},
	}}
	addService(t, c, "web", "")
	addService(t, c, "errors", "")
	c.Ingresses = []networkingv1.Ingress{newIngress(t, "app", "app.test", `force-ssl-redirect: "true"`, "/docs/ web Prefix")}
	site := serve(t, c, addSecrets(t, c), ingress.Options{DefaultBackend: "shop/errors"})
	site.expect(t, "app.test", "GET http /docs/", "308", "x-extra: 1")
	site.expect(t, "app.test", "GET http /docs", "301", "x-extra: 1")
	site.expect(t, "unknown.test", "GET http /healthz", "200", "x-extra: 1")
	site.expect(t, "unknown.test", "GET http / x-scheme: forged", "errors got", "x-extra: 1", "got x-scheme: http\n", "got x-real-ip: 127.0.0.1", "!server: pod")
}

func loginPageScenes() []scene {
	const login = `auth-url: "https://login.test/auth", auth-signin: `
	return []scene{
		{name: "return-fixed", annotations: login + `"https://sso.test/start?rd=https://portal.test/home"`, asks: [][]string{
			{"GET http /a", "302", "location: https://sso.test/start?rd=https://portal.test/home&requested_url="},
			{"GET http /a x-login: ann", "200"},
		}},
		{name: "return-host", annotations: login + `"https://$host/start?rd=https://$host/home"`, asks: [][]string{
			{"GET http /a", "302", "location: /start?rd=https://return-host.test/home&requested_url="},
		}},
	}
}

func headerScenes() []scene {
	return []scene{
		{
			name:        "added-twice",
			annotations: `configuration-snippet: 'add_header Content-Security-Policy "img-src a"; add_header content-security-policy "font-src b" always;'`,
			asks:        [][]string{{"GET http /", "content-security-policy: img-src a, font-src b\n"}},
		},
		{
			name:        "hidden-last",
			annotations: `configuration-snippet: 'more_set_headers "X-Powered-By: own"; proxy_hide_header X-Powered-By;'`,
			asks:        [][]string{{"GET http /", "x-powered-by: own\n"}},
		},
		{name: "uncompressed", annotations: `configuration-snippet: 'proxy_set_header Accept-Encoding "";'`, asks: [][]string{
			{"GET http / accept-encoding: gzip", "200", "!got accept-encoding"},
		}},
		{name: "prefix-group", annotations: `rewrite-target: /$2, x-forwarded-prefix: /$1`, paths: []string{"/(a)/(.*) web ImplementationSpecific"}, asks: [][]string{
			{"GET http /a/b", "200", "!got x-forwarded-prefix"},
		}},
	}
}

func TestHashKeysFollowTheFirstSupportedVariable(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]routetable.Hash{
		"$arg_WOPISrc":          {Query: "WOPISrc"},
		"$host$request_uri":     {Path: true},
		"$http_x_a$http_x_b":    {Header: "x-a"},
		"$http_x_a-$http_x_b":   {Header: "x-a"},
		"${cookie_a}-some-text": {Cookie: "a"},
		"$cookie_connect.sid":   {Cookie: "connect.sid"},
	} {
		c := &ingress.Cluster{Ingresses: []networkingv1.Ingress{newIngress(t, "a", "a.test", `upstream-hash-by: "`+text+`"`, "/ web Prefix")}}
		table, _ := translate(t, c, ingress.Settings{IsPart: true})
		if got := table.Upstreams[0].Balance; got == nil || got.Hash == nil || *got.Hash != want {
			t.Errorf("%s: got %+v, want the key %+v", text, got, want)
		}
	}
}

func TestACanaryWithoutPodsGetsNoRequestsAndUnknownHostsHaveAHealthCheck(t *testing.T) {
	t.Parallel()
	c := &ingress.Cluster{ConfigMaps: []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}}}}
	addService(t, c, "web", "")
	addService(t, c, "canary", "")
	c.Slices[1].Endpoints = nil
	c.Ingresses = []networkingv1.Ingress{
		newIngress(t, "app", "app.test", "", "/ web Prefix"),
		newIngress(t, "next", "app.test", `canary: "true", canary-weight: "100", canary-by-header: x-canary`, "/ canary Prefix"),
	}
	site := serve(t, c, addSecrets(t, c), ingress.Options{})
	site.expect(t, "app.test", "GET http /", "200", "web got")
	site.expect(t, "app.test", "GET http / x-canary: always", "200", "web got")
	site.expect(t, "10.0.0.1", "GET http /healthz", "200")
	site.expect(t, "unknown.test", "GET http /", "404")
}

func TestStickySessionsOutlastTheWeightOfACanary(t *testing.T) {
	t.Parallel()
	c := &ingress.Cluster{ConfigMaps: []corev1.ConfigMap{{ObjectMeta: metav1.ObjectMeta{Namespace: "nginx", Name: "config"}}}}
	addService(t, c, "web", "")
	addService(t, c, "canary", "")
	for _, weight := range []string{"0", "100"} {
		host := "weight-" + weight + ".test"
		c.Ingresses = append(c.Ingresses,
			newIngress(t, "app-"+weight, host, `affinity: cookie`, "/ web Prefix"),
			newIngress(t, "next-"+weight, host, `canary: "true", canary-by-header: x-canary, canary-weight: "`+weight+`"`, "/ canary Prefix"),
		)
	}
	site := serve(t, c, addSecrets(t, c), ingress.Options{})
	for _, want := range []struct{ host, choice, ofSession, ofOthers string }{
		{"weight-0.test", "always", "canary got", "web got"},
		{"weight-100.test", "never", "web got", "canary got"},
	} {
		cookie := regexp.MustCompile(`INGRESSCOOKIE=[^;]+`).FindString(site.ask(t, want.host, "GET http / x-canary: "+want.choice))
		site.expect(t, want.host, "GET http / cookie: "+cookie, "200", want.ofSession)
		site.expect(t, want.host, "GET http /", "200", want.ofOthers)
	}
}

func TestSettingsWithAnotherEffectCountAsDifferences(t *testing.T) {
	t.Parallel()
	for annotations, subject := range map[string]string{
		`enable-cors: "true", cors-allow-origin: "https://a.test/"`:          "cors-allow-origin",
		`enable-cors: "true", cors-allow-origin: "https://a.test/app"`:       "cors-allow-origin",
		`affinity: cookie, session-cookie-name: PHPSESSID`:                   "session-cookie-name",
		`auth-url: "http://login.auth.svc/check", custom-http-errors: "403"`: "custom-http-errors",

		`upstream-hash-by: $request_uri`:              "upstream-hash-by",
		`upstream-hash-by: $http_x_a$http_x_b`:        "upstream-hash-by",
		`rewrite-target: /a, x-forwarded-prefix: /$1`: "x-forwarded-prefix",

		`auth-url: "http://a.b.svc/check", auth-signin: "/start?rd=/go/$host$request_uri"`: "auth-signin",
	} {
		c := &ingress.Cluster{Ingresses: []networkingv1.Ingress{newIngress(t, "a", "a.test", annotations, "/ web Prefix")}}
		_, notes := translate(t, c, ingress.Settings{IsPart: true})
		if !slices.ContainsFunc(notes, func(n ingress.Note) bool { return n.Subject == subject && n.Impact == ingress.Different }) {
			t.Errorf("%s: got %v, want a difference for %s", annotations, notes, subject)
		}
	}
}
