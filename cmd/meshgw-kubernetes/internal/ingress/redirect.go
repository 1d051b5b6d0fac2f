package ingress

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// redirect has the location redirect where an annotation says so.
func (t *translation) redirect() {
	for _, kind := range []struct {
		name         string
		code, newest int
	}{{"temporal-redirect", http.StatusFound, http.StatusTemporaryRedirect}, {"permanent-redirect", http.StatusMovedPermanently, http.StatusPermanentRedirect}} {
		to := t.of.own(kind.name)
		if to == "" {
			continue
		}
		code := t.of.number(kind.name+"-code", kind.code)
		if code < 300 || code > kind.newest {
			code = kind.code
		}
		if !t.redirectTo(to, code) {
			t.close(kind.name, "the URL has variables other than $request_uri at its end: %s", to)
		}
		return
	}
}

// redirectTo has the location redirect to a URL, which may end with $request_uri.
func (t *translation) redirectTo(to string, code int) bool {
	t.route.Respond, t.route.Redirect = nil, nil
	for _, variable := range []string{"$request_uri", "$uri$is_args$args"} {
		if base, ok := strings.CutSuffix(to, variable); ok {
			base = strings.NewReplacer("$scheme://", "//", "$http_host", "$host").Replace(base)
			u, err := url.Parse(strings.Replace(base, "//$host", "//", 1))
			if err != nil || u.Path != "" || strings.Contains(u.Host, "$") || code > 308 {
				return false
			}
			t.route.Redirect = &routetable.Redirect{Scheme: u.Scheme, Host: u.Hostname(), Status: code}
			if port := u.Port(); port != "" {
				t.route.Redirect.Port = parseNumber(port)
			}
			return u.Scheme != "" || u.Host != ""
		}
	}
	for _, here := range []string{"$scheme://$host/", "$scheme://$http_host/", "https://$host/", "https://$http_host/"} {
		if rest, ok := strings.CutPrefix(to, here); ok {
			to = "/" + rest
		}
	}
	if strings.Contains(to, "$") {
		return false
	}
	t.route.Respond = &routetable.Respond{Status: code, Headers: map[string]string{"location": to}}
	return true
}

// redirectRoot redirects requests for / of the host.
func (t *translation) redirectRoot() {
	to := t.of.own("app-root")
	if !strings.HasPrefix(to, "/") || !t.isFirst("root of "+t.server.host) {
		return
	}
	r := t.bare()
	r.Match, r.Listeners = []routetable.Match{{Path: "/"}}, []string{t.listener(httpPort), t.listener(httpsPort)}
	r.Redirect = &routetable.Redirect{Path: to, Status: http.StatusFound}
	t.addOne("root", r)
}

// redirectWWW redirects from www.HOST to HOST, or the other way round.
func (t *translation) redirectWWW() {
	if !t.of.isOn("from-to-www-redirect", false) || strings.HasPrefix(t.server.host, "*") {
		return
	}
	other, hasWWW := strings.CutPrefix(t.server.host, "www.")
	if !hasWWW {
		other = "www." + other
	}
	if t.servers[other] != nil || !t.isFirst("redirect of "+other) {
		return
	}
	t.addOne("www", routetable.Route{
		Hosts: []string{other}, TLS: "off", Created: t.route.Created, Listeners: []string{t.listener(httpPort), t.listener(httpsPort)},
		Redirect: &routetable.Redirect{Host: t.server.host, Status: t.redirectCode()},
	})
}
