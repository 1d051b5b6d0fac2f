package ingress

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
)

// guard sets the access rules of the location.
func (t *translation) guard() {
	for _, n := range t.config.notes {
		if n.Impact == Closed {
			t.close(n.Subject, "%s", n.Message)
		}
	}
	for _, name := range guardNames() {
		if t.of.own(name) != "" {
			t.close(name, "%s", guardReason(name))
		}
	}
	hasRules := t.config.value("modsecurity-snippet", "") != ""
	if hasRules && t.of.isOn("enable-modsecurity", t.config.isOn("enable-modsecurity", false)) {
		t.close(t.config.subject("modsecurity-snippet"), "%s", guardReason("modsecurity-snippet"))
	}
	t.route.Allow = t.networks("allowlist-source-range", "whitelist-source-range")
	t.route.Deny = t.networks("denylist-source-range")
	if blocked := t.config.value("block-cidrs", ""); blocked != "" {
		t.route.Deny = t.addNetworks(t.route.Deny, t.config.subject("block-cidrs"), splitList(blocked))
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
	logins := len(t.route.Auth) - certified
	isAny := t.of.own("satisfy") == "any"
	hasAddressLists := t.route.Allow != nil || t.route.Deny != nil
	switch {
	case isAny && logins > 0 && hasAddressLists:
		t.close("satisfy", "a request has to pass the address lists and the login, not one of them")
	case isAny && logins > 1 && certified > 0:
		t.close("satisfy", "beside a client certificate a request has to pass password and auth-url, not one of them")
	case isAny && logins > 1: // by default, a route accepts any of its logins
	case len(t.route.Auth) > 1:
		t.route.Satisfy = "all"
	}
}

// networks returns the networks in the first of the named annotations that is set, or nil.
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
	if total := len(out.CIDRs) + len(all); total > check.MaxList {
		t.close(subject, "a route can have %d networks, got %d", check.MaxList, total)
		return out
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

// secretOf returns the Secret that an annotation of an Ingress names. It returns nil if the annotation is not set or the
// Secret does not exist.
func (t *translation) secretOf(o *object, annotation string) *corev1.Secret {
	name := o.own(annotation)
	if name == "" {
		return nil
	}
	key, isAllowed := o.resolve(name)
	secret := t.secrets[key]
	switch {
	case !isAllowed: // checked first, so that the error does not reveal whether the Secret exists
		t.close(annotation, "Secrets of other namespaces are not allowed: %s", allowOtherNamespaces)
		return nil
	case secret == nil && !t.IsPart:
		t.close(annotation, "there is no Secret %s", key)
	}
	return secret
}

// certificate asks for a client certificate. If the owner of a host asks for one, it applies to all paths of the host.
func (t *translation) certificate() *routetable.Auth {
	owners := t.server.owner().guard
	guard := cmp.Or(owners, t.share.guard)
	if guard == nil {
		return nil
	}
	if guard != t.of && guard.own("auth-tls-match-cn") != "" {
		t.close("auth-tls-match-cn", "%s", guardReason("auth-tls-match-cn"))
	}
	own := t.share.guard
	guestAsks := t.isGuest() && own != nil && own.own("auth-tls-verify-client") != "off"
	if guestAsks && !t.asksAlike(own, owners) {
		t.close(
			"auth-tls-secret",
			"namespace %s owns the host %s and does not ask for the same client certificates",
			t.server.owner().namespace,
			t.server.host,
		)
		return nil
	}
	verify := guard.text("auth-tls-verify-client", "on")
	if verify == "off" {
		return nil
	}
	if verify != "on" && verify != "optional" {
		t.close("auth-tls-verify-client", "%s is not supported: expected on, optional or off", verify)
		return nil
	}
	if secret := t.secretOf(guard, "auth-tls-secret"); secret != nil {
		t.trustClients(secret)
	}
	t.setRequest("ssl-client-verify", "${client.cert.verify}")
	t.setRequest("ssl-client-subject-dn", "${client.cert.subject}")
	t.setRequest("ssl-client-issuer-dn", "${client.cert.issuer}")
	t.setRequest("ssl-client-cert", "")
	if guard.isOn("auth-tls-pass-certificate-to-upstream", false) {
		t.setRequest("ssl-client-cert", "${client.cert.pem}")
	}
	if verify == "optional" {
		return nil
	}
	guard.tell(
		"auth-tls-secret",
		"clients without a certificate get 401, and an invalid certificate ends the handshake, instead of 400",
	)
	return &routetable.Auth{MTLS: new(struct{})}
}

// asksAlike reports whether two Ingresses accept the same client certificates. other may be nil.
func (t *translation) asksAlike(own, other *object) bool {
	if other == nil || own.text("auth-tls-verify-client", "on") != other.text("auth-tls-verify-client", "on") {
		return false
	}
	a := t.secretOf(own, "auth-tls-secret")
	b := t.secretOf(other, "auth-tls-secret")
	if a == nil || b == nil {
		return t.IsPart
	}
	return bytes.Equal(a.Data[certificates.CAKey], b.Data[certificates.CAKey]) &&
		bytes.Equal(a.Data[certificates.CRLKey], b.Data[certificates.CRLKey])
}

// trustClients makes the host verify client certificates with the CAs and the revocation lists in a Secret.
func (t *translation) trustClients(secret *corev1.Secret) {
	ca := string(secret.Data[certificates.CAKey])
	crl, err := certificates.RevocationLists(secret)
	if err = cmp.Or(certificates.CheckCAs(ca), err); err != nil {
		t.close("auth-tls-secret", "%v", err)
		return
	}
	t.server.clientCA = t.addSecret(secret, "ca", ca)
	if crl != "" {
		t.server.clientCRL = t.addSecret(secret, "crl", crl)
	}
}

// password asks for a user name and a password.
func (t *translation) password() *routetable.Auth {
	kind := t.of.own("auth-type")
	if (kind == "" && t.of.own("auth-secret") == "") || t.config.isExempt("no-auth-locations", t.path) {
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
	file := t.addSecret(secret, "users", users)
	return &routetable.Auth{Basic: &routetable.Basic{File: file, Realm: t.of.own("auth-realm")}}
}
