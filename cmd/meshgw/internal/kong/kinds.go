package kong

// kind is what is known of the plugins of one name. An unknown one may reject clients.
type kind struct {
	convert  func(*importer, *action, *plugin) error // nil if it cannot be converted
	harmless bool                                    // the plugin never rejects a client and never changes a request
	login    bool                                    // the plugin authenticates clients
	instead  string                                  // what replaces the plugin in meshgw
}

// kinds returns what is known of Kong's plugins, by name.
func kinds() map[string]kind {
	converted := func(by func(*importer, *action, *plugin) error) kind { return kind{convert: by} }
	harmless := func(instead string) kind { return kind{harmless: true, instead: instead} }
	login := func(instead string) kind { return kind{login: true, instead: instead} }
	log := harmless("the log of the gateway has a line for each request")
	metrics := harmless("GET /metrics of the admin port")
	traces := harmless("meshgw agent --otlp URL")
	cache := harmless("add cache to the route, after checking which responses may be shared")
	return map[string]kind{
		"acl":                    converted((*importer).acl),
		"cors":                   converted((*importer).cors),
		"ip-restriction":         converted((*importer).ipRestriction),
		"key-auth":               converted((*importer).keyAuth),
		"rate-limiting":          converted((*importer).rateLimiting),
		"rate-limiting-advanced": converted((*importer).advancedLimiting),
		"redirect":               converted((*importer).redirect),
		"request-size-limiting":  converted((*importer).sizeLimiting),
		"request-termination":    converted((*importer).termination),
		"request-transformer":    converted((*importer).requestTransformer),
		"response-transformer":   converted((*importer).responseTransformer),

		"acme": harmless("meshgw agent --tls auto orders certificates"),
		"correlation-id": harmless(
			"x-request-id is always set; for another name use request_headers: {set: {NAME: \"${request.id}\"}}",
		),
		"grpc-web": harmless(
			"gRPC-Web is translated for all services with protocol h2c or h2; the route needs cors",
		),
		"prometheus":           harmless(""),
		"datadog":              metrics,
		"statsd":               metrics,
		"statsd-advanced":      metrics,
		"file-log":             log,
		"http-log":             log,
		"tcp-log":              log,
		"udp-log":              log,
		"syslog":               log,
		"loggly":               log,
		"kafka-log":            log,
		"opentelemetry":        traces,
		"zipkin":               traces,
		"proxy-cache":          cache,
		"proxy-cache-advanced": cache,

		"basic-auth":           login("auth: [{basic: {file: FILE}}], made by htpasswd -B"),
		"jwt":                  {convert: (*importer).jwt, login: true, instead: "auth: [{jwt: ...}]"},
		"ldap-auth":            login("auth: [{forward: {url: ...}}]"),
		"mtls-auth":            login("auth: [{mtls: {}}]"),
		"openid-connect":       login("auth: [{jwt: ...}] for bearer tokens, or auth: [{login: ...}] for a login page"),
		"hmac-auth":            login(""),
		"jwt-signer":           login(""),
		"ldap-auth-advanced":   login(""),
		"oauth2":               login(""),
		"oauth2-introspection": login("auth: [{introspect: ...}]"),
		"header-cert-auth":     login(""),
		"key-auth-enc":         login(""),
		"vault-auth":           login(""),
		"session":              login(""),

		"canary": {instead: "split"},
	}
}
