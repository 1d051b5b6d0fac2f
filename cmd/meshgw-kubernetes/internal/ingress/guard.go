package ingress

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/auth"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
)

// guard sets who is let in.
func (t *translation) guard() {
	for _, n := range t.config.notes {
		if n.Closed {
			t.close(n.Subject, "%s", n.Message)
		}
	}
	for _, name := range guardNames() {
		if t.of.own(name) != "" {
			t.close(name, "%s", guardReason(name))
		}
	}
	t.route.Allow, t.route.Deny = t.networks("allowlist-source-range", "whitelist-source-range"), t.networks("denylist-source-range")
	if blocked := t.config.value("block-cidrs", ""); blocked != "" {
		t.route.Deny = t.addNetworks(t.route.Deny, "block-cidrs", splitList(blocked))
	}
	t.authenticate()
}

// authenticate sets the logins that a request has to pass. A client certificate is needed whatever satisfy says.
func (t *translation) authenticate() {
	add := func(way *routetable.Auth) {
		if way != nil {
			t.route.Auth = append(t.route.Auth, *way)
		}
	}
	add(t.certificate())
	certified := len(t.route.Auth)
	add(t.password())
	add(t.loginService())
	switch logins, isAny := len(t.route.Auth)-certified, t.of.own("satisfy") == "any"; {
	case isAny && logins > 0 && (t.route.Allow != nil || t.route.Deny != nil):
		t.close("satisfy", "a request has to pass the address lists and the login, not one of them")
	case isAny && logins > 1 && certified > 0:
		t.close("satisfy", "beside a client certificate a request has to pass password and auth-url, not one of them")
	case isAny && logins > 1: // as routes have it by default
	case len(t.route.Auth) > 1:
		t.route.Satisfy = "all"
	}
}

// networks returns the networks of the first of some annotations that is set; nil if none is.
func (t *translation) networks(names ...string) *routetable.CIDRs {
	for _, name := range names {
		if all := t.of.list(name); len(all) > 0 {
			return t.addNetworks(nil, name, all)
		}
	}
	return nil
}

func (t *translation) addNetworks(to *routetable.CIDRs, subject string, all []string) *routetable.CIDRs {
	out := new(routetable.CIDRs)
	if to != nil {
		out.CIDRs = slices.Clone(to.CIDRs)
	}
	for _, text := range all {
		if _, err := check.Network(text); err != nil {
			t.close(subject, "%q is no network", text)
			continue
		}
		out.CIDRs = append(out.CIDRs, text)
	}
	return out
}

// secretOf returns the Secret that an annotation of an Ingress names; nil if it names none or there is none.
func (t *translation) secretOf(o *object, annotation string) *corev1.Secret {
	name := o.own(annotation)
	if name == "" {
		return nil
	}
	namespace, rest, found := strings.Cut(name, "/")
	if !found {
		namespace, rest = o.Namespace, name
	}
	secret := t.secrets[namespace+"/"+rest]
	switch {
	case namespace != o.Namespace && !t.config.isOn("allow-cross-namespace-resources", false): // first, or the answer would tell whether it exists
		t.close(annotation, "Secrets of other namespaces are not allowed: set allow-cross-namespace-resources in the ConfigMap of --ingress-config")
		return nil
	case secret == nil && !t.IsPart:
		t.close(annotation, "there is no Secret %s/%s", namespace, rest)
	}
	return secret
}

// certificate asks for a client certificate. All paths of a host do as soon as one Ingress says so.
func (t *translation) certificate() *routetable.Auth {
	if t.server.guard == nil {
		return nil
	}
	secret := t.secretOf(t.server.guard, "auth-tls-secret")
	if secret == nil {
		return nil
	}
	switch verify := t.server.guard.text("auth-tls-verify-client", "on"); verify {
	case "on":
	case "off":
		return nil
	default:
		t.close("auth-tls-verify-client", "%s is not supported: a certificate is asked for or not", verify)
		return nil
	}
	ca := string(secret.Data[certificates.CAKey])
	if err := certificates.CheckCAs(ca); err != nil {
		t.close("auth-tls-secret", "%v", err)
		return nil
	}
	for _, host := range t.route.Hosts {
		t.clientCAs[host] = t.addSecret(secret, "ca", ca)
	}
	t.setRequest("ssl-client-verify", "SUCCESS")
	for _, name := range []string{"ssl-client-cert", "ssl-client-subject-dn", "ssl-client-issuer-dn"} {
		t.setRequest(name, "") // or clients could send their own
	}
	return &routetable.Auth{MTLS: new(struct{})}
}

// password asks for a user name and a password.
func (t *translation) password() *routetable.Auth {
	kind := t.of.own("auth-type")
	if kind == "" && t.of.own("auth-secret") == "" || t.config.isExempt("no-auth-locations", t.path) {
		return nil
	}
	if kind == "" {
		t.of.tell("auth-type", "it is missing, so that ingress-nginx asks for no password; this gateway does")
	} else if kind != "basic" {
		t.close("auth-type", "only basic is supported")
		return nil
	}
	secret := t.secretOf(t.of, "auth-secret")
	if secret == nil {
		if !t.isClosed && t.of.own("auth-secret") == "" {
			t.close("auth-secret", "it is missing")
		}
		return nil
	}
	users := string(secret.Data["auth"])
	if t.of.own("auth-secret-type") == "auth-map" {
		users = ""
		for _, name := range slices.Sorted(maps.Keys(secret.Data)) {
			users += name + ":" + strings.TrimSpace(string(secret.Data[name])) + "\n"
		}
	}
	if _, err := auth.ParsePasswords([]byte(users)); err != nil {
		t.close("auth-secret", "%v", err)
		return nil
	}
	t.setRequest("authorization", "")
	return &routetable.Auth{Basic: &routetable.Basic{File: t.addSecret(secret, "users", users)}}
}

// loginService asks a login service.
func (t *translation) loginService() *routetable.Auth {
	text := func(name string) string { return t.of.own(name) }
	if text("auth-url") == "" {
		if t.config.value("global-auth-url", "") == "" || !t.of.isOn("enable-global-auth", true) {
			return nil
		}
		text = func(name string) string { return t.config.value("global-"+name, "") }
	}
	if t.config.isExempt("no-auth-locations", t.path) {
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
	out := &routetable.ForwardAuth{URL: at}
	for _, name := range splitList(text("auth-response-headers")) {
		if !strings.EqualFold(name, "set-cookie") { // clients always get it
			out.CopyHeaders = append(out.CopyHeaders, name)
		}
	}
	t.checkAuthSnippet()
	if page := text("auth-signin"); page != "" {
		if out.LoginURL, out.LoginParameter, err = t.loginPage(page, text("auth-signin-redirect-param")); err != nil {
			t.of.tell("auth-signin", "%v: clients without login get 401", err)
		}
	}
	return &routetable.Auth{Forward: out}
}

// serviceURL returns the URL of a login service. One that is a path of an Ingress is asked directly: the way through
// the load balancer may not lead back.
func (t *translation) serviceURL(text string) (string, error) {
	host := t.server.host
	text = strings.NewReplacer("$scheme://", "https://", "$http_host", "$host").Replace(text)
	u, err := url.Parse(strings.Replace(text, "$host", "host.invalid", 1))
	if err != nil {
		return "", fmt.Errorf("expected a URL, got %q", text)
	}
	if u.Host != "host.invalid" {
		host = strings.ToLower(u.Hostname())
	}
	if l := t.plainLocation(host, u.Path); l != nil {
		if service := t.services[l.of.Namespace+"/"+l.service.Name]; service != nil && service.Spec.ClusterIP != "" && service.Spec.ClusterIP != corev1.ClusterIPNone {
			for _, p := range service.Spec.Ports {
				if p.Port == l.service.Port.Number || p.Name != "" && p.Name == l.service.Port.Name {
					u.Scheme, u.Host = "http", net.JoinHostPort(service.Spec.ClusterIP, strconv.Itoa(int(p.Port)))
				}
			}
		}
	}
	if u.Host == "host.invalid" {
		if strings.HasPrefix(host, "*") {
			return "", fmt.Errorf("no Ingress of the host has the path %s", u.Path)
		}
		u.Host = host
	}
	if strings.Contains(u.String(), "$") || strings.Contains(u.String(), "%24") {
		return "", fmt.Errorf("only $host is replaced there: %s", text)
	}
	return u.String(), nil
}

// plainLocation returns the location of a host that gets requests for a path, if it passes them on as they are.
func (t *translation) plainLocation(host, path string) (found *location) {
	s := t.servers[host]
	if s == nil {
		return nil
	}
	for _, l := range s.locations {
		rest, ok := strings.CutPrefix(path, strings.TrimSuffix(l.path, "/"))
		if ok && (rest == "" || rest[0] == '/' && l.kind != networkingv1.PathTypeExact) && (found == nil || len(l.path) > len(found.path)) {
			found = l
		}
	}
	if found == nil || found.service == nil || found.rewrites() || found.of.text("backend-protocol", "HTTP") != "HTTP" {
		return nil
	}
	return found
}

// loginPage returns the URL of a login page, and the parameter that gets the URL of the request.
func (t *translation) loginPage(text, parameter string) (page, name string, err error) {
	text = strings.NewReplacer("$scheme://", "https://", "$http_host", "$host", "$request_method", "GET").Replace(text)
	isHere := strings.HasPrefix(text, "https://$host/") || strings.HasPrefix(text, "http://$host/")
	base, query, _ := strings.Cut(text, "?")
	var kept []string
	for part := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(part, "=")
		switch {
		case strings.HasSuffix(value, "request_uri") || strings.HasSuffix(value, "target_url"): // the gateway adds it
			parameter = key
		case part != "":
			kept = append(kept, part)
		}
	}
	if isHere {
		_, base, _ = strings.Cut(strings.TrimPrefix(strings.TrimPrefix(base, "https://"), "http://"), "/")
		base = "/" + base
	}
	page = base
	if len(kept) > 0 {
		page += "?" + strings.Join(kept, "&")
	}
	if strings.Contains(page, "$") {
		return "", "", fmt.Errorf("only $host and the URL of the request are replaced there, got %q", text)
	}
	if parameter == "rd" {
		parameter = ""
	}
	return page, parameter, nil
}
