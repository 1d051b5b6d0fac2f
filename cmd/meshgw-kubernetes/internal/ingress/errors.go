package ingress

import (
	"net/http"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/routetable"
)

// errorPages replaces the responses whose status is listed in custom-http-errors with a response of the default backend.
func (t *translation) errorPages() {
	const name = "custom-http-errors"
	subject := name
	if t.of.own(name) == "" {
		if t.hasLoginPage() { // in nginx, the error page for the login replaces those of the ConfigMap
			return
		}
		subject = t.config.subject(name)
	}
	page := routetable.ErrorPage{Source: "any"}
	for _, text := range t.of.list(name) {
		switch status, err := strconv.Atoi(text); {
		case err != nil || status < 400 || status > 599:
			t.of.tell(subject, "only the statuses 400 to 599 can be replaced, got %q", text)
		case status == http.StatusUnauthorized && t.hasLoginPage():
		case !slices.Contains(page.On, strconv.Itoa(status)):
			page.On = append(page.On, strconv.Itoa(status))
		}
	}
	if t.of.isOn("disable-proxy-intercept-errors", false) {
		page.Source = "gateway"
		page.On = slices.DeleteFunc(page.On, func(status string) bool { return !isGatewayStatus(status) })
	}
	if len(page.On) == 0 {
		return
	}
	hasLogin := slices.ContainsFunc(t.route.Auth, func(a routetable.Auth) bool { return a.Forward != nil })
	if hasLogin && (slices.Contains(page.On, "401") || slices.Contains(page.On, "403")) {
		t.of.tell(subject, "a 401 or 403 of the login service is replaced only if it has no body")
	}
	page.Upstream = t.ownDefaultBackend()
	if page.Upstream == "" {
		page.Upstream = t.defaultBackend()
	}
	if page.Upstream == "" {
		t.of.ignore(
			subject,
			"without --default-backend-service these errors become 404, as in an ingress-nginx that has no default backend",
		)
		page.Status = http.StatusNotFound
		page.Body = "404 Not Found\n"
		page.ContentType = "text/plain; charset=utf-8"
	} else {
		page.UsePageStatus = true
		page.RequestHeaders = t.errorHeaders()
	}
	t.route.ErrorPages = []routetable.ErrorPage{page}
}

// isGatewayStatus reports whether the gateway itself can fail with a status. The table warns of a page for any other status.
func isGatewayStatus(status string) bool {
	r := &routetable.Route{
		Name:       "page",
		Upstream:   "page",
		ErrorPages: []routetable.ErrorPage{{On: []string{status}, Body: "page"}},
	}
	return len(routetable.ValidateObject(r)) == 0
}

func (t *translation) hasLoginPage() bool {
	return slices.ContainsFunc(t.route.Auth, func(a routetable.Auth) bool {
		return a.Forward != nil && a.Forward.LoginURL != ""
	})
}

// errorHeaders returns the headers from which a default backend learns what has failed.
func (t *translation) errorHeaders() *routetable.HeaderOps {
	set := map[string]string{
		"x-code":         "${error.status}",
		"x-format":       "${request.header.accept}",
		"x-original-uri": "${request.uri}",
		"x-namespace":    t.of.Namespace,
		"x-ingress-name": t.of.Name,
	}
	if t.service != nil {
		set["x-service-name"] = t.service.Name
		set["x-service-port"] = portName(t.location)
	}
	return &routetable.HeaderOps{Set: set}
}

// ownDefaultBackend returns the upstream for the annotation default-backend, or "" if there is none.
func (t *translation) ownDefaultBackend() string {
	name := t.of.own("default-backend")
	if name == "" {
		return ""
	}
	key := t.of.Namespace + "/" + name
	if t.services[key] == nil && !t.IsPart {
		t.of.ignore("default-backend", "there is no Service %s", key)
		return ""
	}
	return t.addFirstPort(t.name(t.of.Namespace, t.of.Name, "default-backend"), t.services[key], t.of)
}

// defaultBackend returns the upstream for --default-backend-service, or "" if there is none.
func (b *builder) defaultBackend() string {
	service := b.services[b.DefaultBackend]
	if b.DefaultBackend == "" || (service == nil && !b.IsPart) {
		return ""
	}
	return b.addFirstPort(b.name("_default-backend"), service, nil)
}

// addFirstPort adds an upstream for the first port of a Service, which may be nil, and returns its name. user is the
// Ingress that names the Service, or nil.
func (b *builder) addFirstPort(name string, service *corev1.Service, user *object) string {
	if !b.isFirst("upstream " + name) {
		return name
	}
	u := routetable.Upstream{Name: name}
	if service != nil && len(service.Spec.Ports) > 0 {
		port := &service.Spec.Ports[0]
		u.Endpoints = []routetable.Endpoint{{URL: "set+http://" + b.addSet(service, port)}}
		b.reportUnshared(user, b.WhyUnshared(service, port, b.remoteSets))
	}
	b.plan.Table.Upstreams = append(b.plan.Table.Upstreams, u)
	return name
}
