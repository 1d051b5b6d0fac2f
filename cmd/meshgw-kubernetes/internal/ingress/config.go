package ingress

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// config holds the ingress-nginx settings that apply to all Ingresses.
type config struct {
	name     string            // the name of the ConfigMap
	data     map[string]string // the keys of the ConfigMap
	defaults map[string]string // the keys that are defaults of annotations
	notes    []Note            // a note with the impact Closed closes all paths

	blocked []routetable.NameValue // requests with one of these headers get 403
}

// isDefault reports whether a key of the ConfigMap is the default of the annotation with the same name.
func isDefault(key string) bool {
	switch key {
	case "proxy-body-size", "proxy-connect-timeout", "proxy-read-timeout",
		"proxy-send-timeout", "proxy-next-upstream", "proxy-next-upstream-timeout",
		"proxy-next-upstream-tries", "ssl-redirect", "force-ssl-redirect", "whitelist-source-range",
		"denylist-source-range", "load-balance", "service-upstream",
		"upstream-hash-by", "custom-http-errors", "disable-proxy-intercept-errors", "proxy-request-buffering":
		return true
	}
	return false
}

// isTranslatedKey reports whether the translation applies a key of the ConfigMap, or reports it for the paths that it affects.
func isTranslatedKey(key string) bool {
	switch key {
	case "allow-snippet-annotations", "allow-cross-namespace-resources",
		"http-snippet", "server-snippet", "location-snippet", "modsecurity-snippet",
		"add-headers", "proxy-set-headers", "hide-headers", "allow-backend-server-header",
		"global-allowed-response-headers", "proxy-add-original-uri-header",
		"hsts", "hsts-max-age", "hsts-include-subdomains", "hsts-preload",
		"http-redirect-code", "no-tls-redirect-locations", "no-auth-locations",
		"block-cidrs", "block-user-agents", "block-referers", "limit-req-status-code",
		"limit-conn-status-code", "use-gzip", "gzip-min-length", "gzip-types", "proxy-stream-timeout",
		"global-auth-url", "global-auth-method", "global-auth-signin",
		"global-auth-signin-redirect-param", "global-auth-response-headers", "global-auth-snippet",
		"global-auth-request-redirect":
		return true
	}
	return isDefault(key)
}

// fateOfKey returns what becomes of a key of the ConfigMap.
func fateOfKey(key, value string) fate {
	if isTranslatedKey(key) {
		return fate{kind: translated}
	}
	if f := fateOfForwardingKey(key, value); f.kind != unknown {
		return f
	}
	if onlyValue, why := fixedBehavior(key); why != "" {
		if value == onlyValue {
			return fate{kind: translated}
		}
		return fate{told, why}
	}
	switch key {
	case "ssl-protocols":
		versions := slices.Sorted(slices.Values(strings.Fields(value)))
		if !slices.Equal(versions, []string{"TLSv1.2", "TLSv1.3"}) {
			return fate{told, "the gateway accepts TLS 1.2 and 1.3, and no other versions"}
		}
		return fate{kind: translated}
	case "enable-brotli":
		return fate{needless, "responses are compressed with gzip instead of Brotli"}
	case "enable-modsecurity", "enable-owasp-modsecurity-crs":
		return fate{needless, noFirewall}
	case "large-client-header-buffers", "http2-max-header-size", "http2-max-field-size":
		if headerBytes(value) > nodeMaxHeader {
			return fate{nodeSetting, "set limits.max_header on the nodes, which accept 32 KiB of headers by default"}
		}
		return fate{kind: needless}
	case "main-snippet", "stream-snippet", "app-root", "bind-address":
		return fate{told, "this key is not translated"}
	}
	if tunesNginx(key) {
		return fate{kind: needless}
	}
	if f := fateOf(strings.TrimPrefix(key, "global-"), value); f.kind == needless || f.kind == told {
		return f
	}
	return fate{}
}

// fateOfForwardingKey is fateOfKey for the keys about a load balancer in front of the gateway.
func fateOfForwardingKey(key, value string) fate {
	switch key {
	case "use-proxy-protocol", "use-forwarded-headers", "enable-real-ip",
		"proxy-real-ip-cidr", "compute-full-forwarded-for":
		switch {
		case isOff(value):
			return fate{kind: translated}
		case key == "use-proxy-protocol":
			return fate{nodeSetting, "set proxy_protocol on the nodes to the networks of the load balancer"}
		}
		return fate{nodeSetting, "set trusted_proxies on the nodes to the networks of the load balancer"}
	case "forwarded-for-header":
		if strings.EqualFold(value, "x-forwarded-for") {
			return fate{kind: translated}
		}
		return fate{
			nodeSetting,
			"the nodes read X-Forwarded-For instead, so set trusted_proxies to all proxies that append to that header",
		}
	}
	return fate{}
}

// fixedBehavior returns the only value of a key that the gateway can follow, and what the gateway does. For other keys,
// why is empty.
func fixedBehavior(key string) (onlyValue, why string) {
	switch key {
	case "use-http2":
		return "true", "the gateway always offers HTTP/2"
	case "ssl-reject-handshake":
		return "false", "clients that ask for an unknown host get the default certificate"
	case "generate-request-id":
		return "true", "every request gets an X-Request-ID"
	case "enable-underscores-in-headers":
		return "false", "request headers with underscores in their names are dropped"
	case "retry-non-idempotent":
		return "false", "a request that is not idempotent is retried only if the Service has not received it"
	case "use-geoip", "use-geoip2":
		return "false", "the gateway has no GeoIP database"
	case "server-tokens":
		return "false", "responses have the Server header of the Service instead of nginx's version"
	}
	return "", ""
}

// tunesNginx reports whether a key configures the processes, buffers, logs or validation of nginx.
func tunesNginx(key string) bool {
	return hasAnyPrefix(key,
		"access-log-", "annotation", "brotli-", "client-", "datadog-", "debug-", "default-type",
		"disable-access-log", "disable-http-access-log", "disable-ipv6", "disable-stream-",
		"enable-access-log", "enable-aio-", "enable-auth-access-log", "enable-multi-accept",
		"enable-ocsp", "enable-opent", "enable-serial-", "enable-syslog", "error-log-",
		"geoip2-", "grpc-buffer-", "gzip-", "http-access-log-", "http2-", "ignore-invalid-headers",
		"jaeger-", "keep-alive", "limit-conn-zone-", "log-format-", "lua-shared-", "map-hash-",
		"max-worker-", "nginx-status-", "opentelemetry-", "otel-", "otlp-", "proxy-headers-hash-",
		"proxy-protocol-header-", "proxy-ssl-location-", "proxy-stream-", "reuse-port",
		"server-name-hash-", "skip-access-log-", "ssl-buffer-", "ssl-dh-", "ssl-early-",
		"ssl-ecdh-", "ssl-session-", "stream-access-log-", "strict-validate-", "syslog-",
		"upstream-keepalive-", "variables-hash-", "worker-", "zipkin-")
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(text, p) })
}

// nodeMaxHeader is the default of the nodes' setting limits.max_header.
const nodeMaxHeader = 32 << 10

// headerBytes returns the size that a value such as "4 8k" or "16k" allows.
func headerBytes(value string) int64 {
	total := int64(1)
	for word := range strings.FieldsSeq(value) {
		n, _ := parseSize(word)
		total *= n
	}
	return total
}

// readConfig reads the ConfigMap. A deleted ConfigMap stays in use, because uninstalling ingress-nginx deletes it and its
// access rules must survive that. If the ConfigMap was never seen, its access rules are unknown and all paths are closed.
func (b *builder) readConfig() *config {
	c := &config{name: b.Config, defaults: map[string]string{}}
	switch found := b.configMaps[b.Config]; {
	case found != nil:
		b.lastConfig = found
	case b.lastConfig != nil:
		c.note(
			"--ingress-config",
			Ignored,
			"ConfigMap "+b.Config+" was deleted. Create it again, or all paths answer 503 after the controller restarts",
		)
	case b.Config != "":
		c.note("--ingress-config", Closed, "there is no ConfigMap "+b.Config)
	}
	if b.lastConfig != nil {
		c.data = b.lastConfig.Data
	}
	for _, key := range slices.Sorted(maps.Keys(c.data)) {
		value := c.value(key, "")
		if isDefault(key) {
			c.defaults[key] = value
		}
		if n, isNoted := fateOfKey(key, value).note(c.subject(key)); isNoted && value != "" {
			c.notes = append(c.notes, n)
		}
	}
	c.block("block-user-agents", "user-agent")
	c.block("block-referers", "referer")
	return c
}

// subject returns how notes refer to a key.
func (c *config) subject(key string) string { return fmt.Sprintf("%s in ConfigMap %s", key, c.name) }

func (c *config) note(subject string, impact Impact, message string) {
	c.notes = append(c.notes, Note{Subject: subject, Message: message, Impact: impact})
}

// isOn reports whether a key of the ConfigMap is true.
func (c *config) isOn(key string, otherwise bool) bool {
	on, err := strconv.ParseBool(c.value(key, ""))
	if err != nil {
		return otherwise
	}
	return on
}

// value returns a key of the ConfigMap.
func (c *config) value(key, otherwise string) string {
	if value, ok := c.data[key]; ok {
		return strings.TrimSpace(value)
	}
	return otherwise
}

// allowsOtherNamespaces reports whether Ingresses may refer to objects in other namespaces.
func (c *config) allowsOtherNamespaces() bool {
	return c.isOn("allow-cross-namespace-resources", false)
}

// isExempt reports whether a path begins with one of the paths in a key. By default, these keys list the path of ACME challenges.
func (c *config) isExempt(key, path string) bool {
	return hasAnyPrefix(path, splitList(c.value(key, "/.well-known/acme-challenge"))...)
}
