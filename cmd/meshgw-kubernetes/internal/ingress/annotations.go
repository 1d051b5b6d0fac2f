package ingress

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
)

// prefix is the prefix of the ingress-nginx annotations.
const prefix = "nginx.ingress.kubernetes.io/"

// fate says how an ingress-nginx annotation or ConfigMap key is handled.
type fate struct {
	kind fateKind
	why  string // the message of the note
}

type fateKind int

const (
	unknown fateKind = iota
	translated
	needless    // the annotation has no effect, and responses are the same
	nodeSetting // a setting of the nodes replaces it
	told        // the annotation has no effect, and some responses differ
	guards      // the annotation has no effect, and may control access
)

const noFirewall = "the gateway has no web application firewall; without a snippet that turns it on, ModSecurity only logs"

// note returns the note for a fate. Annotations that are translated or control access are noted where they are read.
func (f fate) note(subject string) (n Note, isNoted bool) {
	switch f.kind {
	case unknown:
		return Note{subject, "no effect: the current ingress-nginx does not know it either", Ignored}, true
	case needless:
		return Note{subject, cmp.Or(f.why, "no effect: it tunes nginx"), NoEffect}, true
	case nodeSetting:
		return Note{subject, f.why, NodeSetting}, true
	case told:
		return Note{subject, f.why, Different}, true
	case translated, guards:
	}
	return Note{}, false
}

func isOff(value string) bool { return slices.Contains([]string{"", "false", "off", "0"}, value) }

// fateOf returns how an annotation is handled. A translated annotation may still get a note because of its value.
func fateOf(annotation, value string) fate {
	switch annotation {
	case "affinity", "session-cookie-name", "session-cookie-expires", "session-cookie-max-age",
		"session-cookie-samesite", "session-cookie-path", "session-cookie-domain",
		"allowlist-source-range", "whitelist-source-range", "denylist-source-range", "satisfy",
		"app-root", "rewrite-target", "use-regex", "x-forwarded-prefix", "upstream-vhost", "server-alias",
		"auth-realm", "auth-secret", "auth-secret-type", "auth-type", "auth-tls-secret",
		"auth-tls-verify-client", "auth-tls-pass-certificate-to-upstream",
		"auth-method", "auth-request-redirect", "auth-response-headers", "auth-signin",
		"auth-signin-redirect-param", "auth-snippet", "auth-url", "enable-global-auth",
		"backend-protocol", "proxy-ssl-name", "proxy-ssl-secret",
		"proxy-ssl-verify", "service-upstream", "ssl-passthrough",
		"canary", "canary-by-cookie", "canary-by-header", "canary-by-header-pattern",
		"canary-by-header-value", "canary-weight", "canary-weight-total",
		"configuration-snippet", "server-snippet", "custom-headers",
		"custom-http-errors", "default-backend", "disable-proxy-intercept-errors",
		"cors-allow-credentials", "cors-allow-headers", "cors-allow-methods",
		"cors-allow-origin", "cors-expose-headers", "cors-max-age", "enable-cors",
		"force-ssl-redirect", "ssl-redirect", "from-to-www-redirect", "permanent-redirect",
		"permanent-redirect-code", "temporal-redirect", "temporal-redirect-code",
		"limit-burst-multiplier", "limit-connections", "limit-rpm",
		"limit-rps", "load-balance", "upstream-hash-by", "mirror-target",
		"proxy-body-size", "proxy-request-buffering", "proxy-connect-timeout",
		"proxy-read-timeout", "proxy-send-timeout",
		"proxy-next-upstream", "proxy-next-upstream-timeout", "proxy-next-upstream-tries":
		return fate{kind: translated}
	case "affinity-mode", "session-cookie-change-on-failure", "auth-always-set-cookie",
		"auth-cache-duration", "auth-cache-key", "auth-keepalive", "auth-keepalive-requests",
		"auth-keepalive-share-vars", "auth-keepalive-timeout",
		"client-body-buffer-size", "enable-access-log", "enable-rewrite-log",
		"preserve-trailing-slash", "upstream-hash-by-subset-size",
		"enable-opentelemetry", "opentelemetry-operation-name", "opentelemetry-trust-incoming-span",
		"proxy-buffer-size", "proxy-buffering", "proxy-buffers-number",
		"proxy-busy-buffers-size", "proxy-max-temp-file-size":
		return fate{kind: needless}
	case "proxy-ssl-ciphers", "proxy-ssl-protocols", "proxy-ssl-server-name",
		"proxy-ssl-verify-depth", "ssl-ciphers", "ssl-prefer-server-ciphers":
		return fate{needless, "no effect: the gateway uses TLS 1.2 and 1.3 with its own settings"}
	case "enable-modsecurity", "enable-owasp-core-rules", "modsecurity-transaction-id":
		return fate{needless, noFirewall}
	}
	if why := guardReason(annotation); why != "" {
		return fate{guards, why}
	}
	if why := reason(annotation); why != "" {
		if isOff(value) {
			return fate{needless, "no effect: it is turned off"}
		}
		return fate{told, why}
	}
	if same, why := sameFor(annotation); why != "" {
		if slices.Contains(same, strings.ToLower(value)) {
			return fate{needless, "no effect: the gateway always behaves like this"}
		}
		return fate{told, why}
	}
	return fate{}
}

// reason says why an annotation has no effect.
func reason(annotation string) string {
	switch annotation {
	case "auth-tls-error-page":
		return "clients without a certificate get 401"
	case "http2-push-preload":
		return "the gateway does not push resources"
	case "relative-redirects", "use-port-in-redirects":
		return "redirects have an absolute URL with the port that the client used"
	case "upstream-hash-by-subset":
		return "each key is mapped to one endpoint instead of a subset"
	case "session-cookie-conditional-samesite-none":
		return "all browsers get the same SameSite attribute"
	case "fastcgi-index", "fastcgi-params-configmap":
		return "FastCGI is not spoken"
	case "limit-allowlist", "limit-whitelist":
		return "the limits hold for these clients, too"
	case "limit-rate", "limit-rate-after":
		return "the rate of bytes is not limited"
	case "mirror-host":
		return "copies have the host of the request"
	case "proxy-cookie-domain", "proxy-cookie-path":
		return "cookies of Services are passed on unchanged"
	case "proxy-redirect-from", "proxy-redirect-to":
		return "redirects of Services are passed on unchanged"
	case "stream-snippet":
		return "snippets for TCP and UDP are not translated: use --tcp-services-configmap or a TCPRoute"
	}
	return ""
}

// sameFor returns the values of an annotation that describe what the gateway does anyway, and what differs for other values.
func sameFor(annotation string) (values []string, why string) {
	switch annotation {
	case "session-cookie-secure":
		return []string{"false"}, "the cookie is marked as Secure only over HTTPS"
	case "affinity-canary-behavior":
		return []string{"sticky"}, "a sticky session also decides between the canary and the main Service"
	case "mirror-request-body":
		return []string{"on"}, "mirrored requests have the body"
	case "proxy-http-version":
		return []string{"1.1"}, "Services get HTTP/1.1"
	case "connection-proxy-header":
		return []string{"keep-alive", "upgrade"}, "connections to Services are kept open"
	case "auth-tls-verify-depth":
		return []string{"1"}, "certificate chains of any length are accepted if they lead to the CA"
	}
	return nil, ""
}

// guardNames returns the untranslated annotations that may control access.
func guardNames() [3]string {
	return [3]string{"auth-proxy-set-headers", "auth-tls-match-cn", "modsecurity-snippet"}
}

// guardReason returns why an annotation in guardNames is not translated. It is empty for any other annotation.
func guardReason(annotation string) string {
	switch annotation {
	case "auth-proxy-set-headers":
		return "login services get no headers from a ConfigMap"
	case "auth-tls-match-cn":
		return "names in client certificates are not compared"
	case "modsecurity-snippet":
		return "there is no web application firewall"
	}
	return ""
}

// annotationsOf returns the annotations for ingress-nginx, without their prefix.
func annotationsOf(ing *networkingv1.Ingress) map[string]string {
	var out map[string]string
	for key, value := range ing.Annotations {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			if out == nil {
				out = map[string]string{}
			}
			out[name] = strings.TrimSpace(value)
		}
	}
	return out
}

// noteAnnotations notes the annotations that have no effect.
func (o *object) noteAnnotations() {
	for _, name := range slices.Sorted(maps.Keys(o.values)) {
		f := fateOf(name, o.values[name])
		if o.values[name] == "" {
			continue
		}
		if why := o.whyUnused(name); why != "" && f.kind != unknown && f.kind != guards {
			o.ignore(name, "no effect %s", why)
		} else if n, isNoted := f.note(name); isNoted {
			o.note(n)
		}
	}
	for key := range o.Annotations {
		if hasAnyPrefix(key, "ingress.kubernetes.io/", "nginx.org/", "nginx.com/") {
			o.report(NoEffect, key, "no effect: only annotations that begin with %s are read", prefix)
		}
	}
}

// whyUnused returns why ingress-nginx does not read an annotation of this Ingress, or "" if it does.
func (o *object) whyUnused(name string) string {
	needs := func(other string) string {
		if isOff(o.own(other)) {
			return "without " + other
		}
		return ""
	}
	switch {
	case o.isCanary():
		own := []string{"canary", "load-balance", "upstream-hash-by", "service-upstream", "affinity", "session-cookie-"}
		if !hasAnyPrefix(name, own...) {
			return "on a canary, which uses the annotations of the main Ingress"
		}
	case strings.HasPrefix(name, "canary-"):
		return "without canary"
	case strings.HasPrefix(name, "cors-"):
		return needs("enable-cors")
	case strings.HasPrefix(name, "session-cookie-"):
		return needs("affinity")
	case hasAnyPrefix(name, "auth-signin", "auth-method", "auth-response-headers", "auth-snippet", "auth-request-redirect"):
		return needs("auth-url")
	case strings.HasPrefix(name, "auth-tls-") && name != "auth-tls-secret":
		return needs("auth-tls-secret")
	case name == "x-forwarded-prefix":
		return needs("rewrite-target")
	}
	return ""
}

// own returns the value of an annotation, and ignores the default in the ConfigMap.
func (o *object) own(name string) string { return o.values[name] }

// text returns the value of an annotation, or its default from the ConfigMap.
func (o *object) text(name, otherwise string) string {
	if value := o.own(name); value != "" {
		return value
	}
	if value := o.config.defaults[name]; value != "" {
		return value
	}
	return otherwise
}

// isOn returns a Boolean annotation. Like ingress-nginx, it ignores values that are not Boolean.
func (o *object) isOn(name string, otherwise bool) bool {
	text := o.text(name, "")
	if text == "" {
		return otherwise
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		o.ignore(name, "expected true or false, got %q, which ingress-nginx ignores, too", text)
		return otherwise
	}
	return on
}

// number returns an annotation that is a non-negative integer.
func (o *object) number(name string, otherwise int) int {
	text := o.text(name, "")
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		o.ignore(name, "expected a number, got %q, which ingress-nginx ignores, too", text)
		return otherwise
	}
	return n
}

// seconds returns a timeout annotation, or zero if it is not set.
func (o *object) seconds(name string) time.Duration {
	return time.Duration(min(o.number(name, 0), int(longestTimeout/time.Second))) * time.Second
}

// longestTimeout is the longest timeout that the table accepts.
const longestTimeout = 24 * time.Hour

// list returns values that are separated by commas.
func (o *object) list(name string) []string { return splitList(o.text(name, "")) }

func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool {
		return r == ',' || r == ' ' || r == '\n' || r == '\t' || r == '\r'
	})
}

func (o *object) isCanary() bool { return o.isOn("canary", false) }
