package ingress

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"
)

func (t *translation) usesGlobalLogin() bool {
	return t.of.own("auth-url") == "" &&
		t.config.value("global-auth-url", "") != "" &&
		t.of.isOn("enable-global-auth", true)
}

// loginSetting returns an annotation about the login service, or the key of the ConfigMap that replaces it. It returns ""
// if the location has no login.
func (t *translation) loginSetting(name string) string {
	switch {
	case t.config.isExempt("no-auth-locations", t.path):
	case t.of.own("auth-url") != "":
		return t.of.own(name)
	case t.usesGlobalLogin():
		return t.config.value("global-"+name, "")
	}
	return ""
}

// loginService returns the authentication method that calls a login service.
func (t *translation) loginService() *routetable.Auth {
	text := t.loginSetting
	if text("auth-url") == "" {
		return nil
	}
	if method := text("auth-method"); method != "" && method != "GET" {
		t.close("auth-method", "login services are asked by GET")
	}
	at, err := t.serviceURL(text("auth-url"))
	if err != nil {
		t.close("auth-url", "%v", err)
		return nil
	}
	out := &routetable.ForwardAuth{URL: at, Host: t.loginHost(), RequestHeaders: t.loginHeaders()}
	for _, name := range splitList(text("auth-response-headers")) {
		if !strings.EqualFold(name, "set-cookie") { // Set-Cookie is always passed to the client
			out.CopyHeaders = append(out.CopyHeaders, name)
		}
	}
	t.checkAuthSnippet(text("auth-snippet"))
	if page := text("auth-signin"); page != "" {
		parameter := cmp.Or(text("auth-signin-redirect-param"), defaultLoginParameter)
		if out.LoginURL, out.LoginParameter, err = t.loginPage(page, parameter); err != nil {
			t.of.tell("auth-signin", "%v: clients without login get 401", err)
		}
	}
	return &routetable.Auth{Forward: out}
}

// loginHost returns the Host for the login service. As in ingress-nginx, it is the name in auth-url without a port, also if
// the Service behind that name is called directly.
func (t *translation) loginHost() string {
	_, p, _ := t.parseLoginURL(t.loginSetting("auth-url")) // serviceURL has parsed it
	if strings.HasPrefix(p.host, "*") {
		t.of.tell(
			"auth-url",
			"the login service gets its own address as Host, and the host of the request in X-Forwarded-Host",
		)
		return ""
	}
	if !routetable.IsHostPattern(p.host) || strings.Contains(p.host, ":") {
		return ""
	}
	return p.host
}

// loginHeaders returns the headers that ingress-nginx sends a login service, and the gateway does not send by itself.
func (t *translation) loginHeaders() *routetable.HeaderOps {
	back, ok := t.expand(cmp.Or(t.loginSetting("auth-request-redirect"), "$request_uri"))
	if !ok {
		t.of.tell(
			"auth-request-redirect",
			"it has variables that are not replaced, so the login service gets the path of the request",
		)
		back = "${request.uri}"
	}
	set := map[string]string{
		"x-real-ip":               "${client.ip}",
		"x-sent-from":             "nginx-ingress-controller",
		"x-auth-request-redirect": back,
	}
	if t.loginSetting("auth-method") != "" {
		set["x-original-uri"] = "${request.uri}"
		set["x-scheme"] = "${request.scheme}"
	}
	return &routetable.HeaderOps{Set: set}
}

// serviceURL returns the URL of a login service. If the Ingress's own namespace serves the URL's host, the Service behind
// the URL is called directly, because the load balancer may not be reachable from inside the cluster. Any other host is
// resolved by DNS, unless a newer Ingress has taken the URL: another namespace can list any name in an Ingress, wherever
// that name really leads.
func (t *translation) serviceURL(text string) (string, error) {
	u, p, err := t.parseLoginURL(text)
	if err != nil {
		return "", err
	}
	if mayLeadToIngress(u, p.host) {
		l, err := t.loginLocation(p)
		if err != nil {
			return "", err
		}
		if address := t.clusterAddress(l, p.path); address != "" {
			u.Scheme = "http"
			u.Host = address
		}
	}
	if u.Host == "host.invalid" {
		if strings.HasPrefix(p.host, "*") {
			return "", fmt.Errorf("no Ingress of the host has the path %s", u.Path)
		}
		u.Host = p.host
	}
	if strings.Contains(u.String(), "$") || strings.Contains(u.String(), "%24") {
		return "", fmt.Errorf("only $host is replaced there: %s", text)
	}
	return u.String(), nil
}

// parseLoginURL returns a URL that has host.invalid in place of $host, and the host and path that the URL means.
func (t *translation) parseLoginURL(text string) (u *url.URL, p loginPath, err error) {
	text = strings.NewReplacer("$scheme://", "https://", "$http_host", "$host").Replace(text)
	if u, err = url.Parse(strings.Replace(text, "$host", "host.invalid", 1)); err != nil {
		return nil, p, fmt.Errorf("expected a URL, got %q", text)
	}
	p = loginPath{host: strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), path: cmp.Or(u.Path, "/")}
	if u.Host == "host.invalid" {
		p.host = t.server.host
	}
	return u, p, nil
}

// takes reports whether the location matches a path.
func (l *location) takes(path string) bool {
	switch {
	case l.share.hasPatterns:
		matches, _ := regexp.MatchString("^"+pattern(l.path), path)
		return matches
	case l.kind == networkingv1.PathTypeExact:
		return path == l.path
	}
	return strings.HasPrefix(path+"/", strings.TrimSuffix(l.path, "/")+"/")
}

// intercepts reports whether the gateway itself may answer the requests of a location for a path. The Service must not be
// asked directly then, because it may admit a client whom a password or a snippet rejects.
func (l *location) intercepts(path string) bool {
	answering := cmp.Or(
		l.of.own("auth-type"),
		l.of.own("auth-secret"),
		l.of.own("permanent-redirect"),
		l.of.own("temporal-redirect"),
	)
	if answering != "" {
		return true
	}
	snippets := []string{
		l.of.own("configuration-snippet"),
		l.of.config.value("server-snippet", ""),
		l.of.config.value("location-snippet", ""),
	}
	for _, o := range []*object{l.server.owner().snippet, l.share.snippet} {
		if o != nil {
			snippets = append(snippets, o.own("server-snippet"))
		}
	}
	return slices.ContainsFunc(snippets, func(text string) bool {
		all, err := parseDirectives(text)
		return err != nil || slices.ContainsFunc(all, func(d directive) bool { return d.mayAnswer(path) })
	})
}

// mayAnswer reports whether a directive may decide the response to a request for a path.
func (d directive) mayAnswer(path string) bool {
	if d.name != "location" && d.name != "rewrite" {
		return !isHarmless(d)
	}
	switch m, isKnown := partOf(d, false); {
	case !isKnown:
		return true
	case m.PathRegex != "":
		matches, _ := regexp.MatchString(m.PathRegex, path) // partOf has validated it
		return matches
	default:
		return m.Path == path || (m.PathPrefix != "" && strings.HasPrefix(path, m.PathPrefix))
	}
}

// onlyForwards reports whether a location passes the requests for a path unchanged to a Service that speaks plain HTTP.
func (l *location) onlyForwards(path string) bool {
	return l.service != nil &&
		!l.rewrites() &&
		!l.intercepts(path) &&
		!l.of.isOn("ssl-passthrough", false) &&
		l.of.text("backend-protocol", "HTTP") == "HTTP"
}

// canCall reports whether the Service of a location can be called directly for a path. Files may lack the Service, and
// they usually lack its cluster IP, which the API server assigns.
func (t *translation) canCall(l *location, path string) bool {
	if t.IsPart && l.onlyForwards(path) {
		s := t.services[l.of.Namespace+"/"+l.service.Name]
		if s == nil || (s.Spec.ClusterIP == "" && s.Spec.Type != corev1.ServiceTypeExternalName) {
			return true
		}
	}
	return t.clusterAddress(l, path) != ""
}

// clusterAddress returns the cluster IP and port of a location's Service, or "" if the location does more than forward
// the requests for a path. l may be nil.
func (t *translation) clusterAddress(l *location, path string) string {
	if l == nil || !l.onlyForwards(path) {
		return ""
	}
	service := t.services[l.of.Namespace+"/"+l.service.Name]
	if service == nil || service.Spec.ClusterIP == "" || service.Spec.ClusterIP == corev1.ClusterIPNone {
		return ""
	}
	port := portOf(service, l)
	if port == nil {
		return ""
	}
	return net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(int(port.Port)))
}
