package combinations

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// entry is one way to use a feature. In its YAML, $HOST is the host of the combination, $PATH is the path of its route,
// and $UPSTREAM and $UPSTREAM2 are its upstreams. services.variables lists the other variables.
type entry struct {
	Name     string
	Route    string // merged into the route
	Upstream string // merged into both upstreams
	Others   string // a further route of the host
	Feature  string // the name in listFeatures of package node, if the entry uses a feature

	OtherUpstream string // a further upstream, for the route in Others
	Wildcard      bool   // the routes match their host by a wildcard

	Maintenance bool // the host is in maintenance mode, but only for visitorAddress
	OnTrial     bool // the routes exist only in the table of a canary rollout

	// Provides names something that a route can have only once, although the keys differ. Entries with the
	// same value are not combined.
	Provides string

	// Excludes names the entries that this entry is not combined with, because it rules out the requests of their effects.
	Excludes []string

	Credentials func(p *probe, r *request) // adds what r.user needs to be admitted

	// NeedsTenant means that a user who authenticates by the method of another entry also needs a tenant.
	NeedsTenant bool

	Stranger func(r *request) // changes an admitted request, so that the feature rejects it
	Owns     []string         // the request headers whose values clients must not supply
	Removes  []string         // the request headers that no upstream gets
	Varies   []string         // the request headers that differ between two equal requests

	// Effect checks that the entry does its job. It runs at both nodes, and must fail on a route without the entry.
	Effect func(p *probe)
}

func catalogue() []*entry {
	return slices.Concat(matching(), actions(), guards(), authentication(), identities(), placements(), models(), requestChanges(), responseChanges(), upstreams(), circumstances())
}

// asTenant sends a request through a trusted proxy, which names the user's tenant.
func asTenant(_ *probe, r *request) {
	r.from = proxyAddress
	r.with("x-tenant", r.user)
}

func matching() []*entry {
	return []*entry{{
		Name:  "regex",
		Route: `match: [{path_regex: "$PATH/(.*)"}]`,
		Effect: func(p *probe) {
			p.admitted(p.get("private"))
			p.expect(p.send(p.request("").at(guardedPath)).has("x-neighbour", "yes"), "the pattern matched a path without its last segment")
		},
	}, {
		Name:  "exclude",
		Route: `match: [{path_prefix: "$PATH", exclude: [{path: "$PATH/a+b"}]}]`,
		Effect: func(p *probe) {
			p.expect(p.send(p.request("").at(guardedPath+"/a%2Bb")).has("x-neighbour", "yes"), "the route served an excluded path")
		},
	}, {
		Name:  "client-ip",
		Route: `match: [{path_prefix: "$PATH", client_ip: {cidrs: [127.0.0.0/29]}}]`,
		Effect: func(p *probe) {
			p.admitted(p.get("private"))
			if p.uses("maintenance") {
				return // it rejects the other client before a route is matched
			}
			r := p.request("").at(guardedPath + "/")
			r.from = "127.0.0.9"
			p.expect(p.send(r).has("x-neighbour", "yes"), "the route served a client outside its networks")
		},
	}, {
		Name:   "precedence",
		Route:  `precedence: 1`,
		Others: `{match: [{path_regex: "$PATH/rival.txt|/rival"}], respond: {status: 200, body: rival}}`,
		Effect: func(p *probe) {
			p.expect(p.get("rival").Body != "rival", "a more specific route with a lower precedence won")
		},
	}, {
		Name:        "listeners",
		Route:       `listeners: [https]`,
		Credentials: func(_ *probe, r *request) { r.tls = true },
		Effect: func(p *probe) {
			p.admitted(p.get("private"))
			r := p.request("private").at(guardedPath + "/")
			r.tls = false
			p.expect(p.send(r).has("x-neighbour", "yes"), "the route was served on the listener http")
		},
	}, {
		Name:   "tls-ask",
		Others: `{hosts: ["*.$HOST"], tls: auto, tls_ask: "$AUTH/allowed", respond: {status: 200}}`,
		Effect: asksAboutNames,
	}, {
		Name:  "encoded-slashes",
		Route: `encoded_slashes: same_route`,
		Effect: func(p *probe) {
			p.expect(p.get("a%2Fb/private").Status != http.StatusBadRequest, "an encoded slash was rejected")
		},
	}, {
		Name:  "upgrade-off",
		Route: `upgrade: "off"`,
		Effect: func(p *probe) {
			p.rejected(p.send(p.request("private").with("connection", "upgrade").with("upgrade", "chat")), http.StatusForbidden)
		},
	}, {
		Name:   "websocket",
		Route:  `upgrade: websocket`,
		Effect: opensWebSockets,
	}}
}

func actions() []*entry {
	return []*entry{{
		Name:   "respond",
		Route:  `respond: {status: 200, body: "fixed ` + marker + ` $TEXT", headers: {vary: accept-language, set-cookie: fixed=1}}`,
		Effect: func(p *probe) { p.contains(p.get("private"), "fixed") },
	}, {
		Name: "monitor",
		Route: `respond: {status: 200, body: "alive ` + marker + ` $TEXT", headers: {vary: accept-language, set-cookie: fixed=1},
			monitor: {upstream: $ID.watched, min_endpoints: 2}}`,
		OtherUpstream: `{name: $ID.watched, endpoints: [{url: "$APP1"}, {url: "$APP2"}]}`,
		Others:        `{match: [{path: /too-few}], respond: {status: 200, monitor: {upstream: open, min_endpoints: 100}}}`,
		Effect: func(p *probe) {
			p.contains(p.get("private"), "alive")
			x := p.send(p.request("").at("/too-few"))
			p.expect(x.Status == http.StatusServiceUnavailable, "the check of too few endpoints got %d", x.Status)
		},
	}, {
		Name:   "redirect",
		Route:  `redirect: {host: elsewhere.test, status: 308}`,
		Effect: func(p *probe) { p.header(p.get("private"), "location", "elsewhere.test") },
	}, {
		Name:   "redirect-template",
		Route:  `redirect: {host: "www.${request.host}", path_format: "/moved${request.path}", query: "by=${route.name}"}`,
		Effect: func(p *probe) { p.header(p.get("private"), "location", "/private.txt?by="+p.routeName()) },
	}, {
		Name:    "files",
		Feature: "files",
		Route:   `files: {dir: "$FILES"}`,
		Effect:  func(p *probe) { p.contains(p.get("private"), "from a file") },
	}, {
		Name:    "gather",
		Feature: "gather",
		Route:   `gather: [{name: one, path: /open/public}, {name: two, path: /open/private, required: true}]`,
		Effect:  func(p *probe) { p.contains(p.get("private"), `"two":{"status":200`) },
	}, {
		Name: "split",
		Route: `split: [{upstream: $UPSTREAM, weight: 1, response_headers: {set: {x-share: first}}, request_headers: {remove: [x-internal]}},
			{upstream: $UPSTREAM2, weight: 0, keep_sessions: true}]`,
		Removes: []string{"x-internal"},
		Effect:  func(p *probe) { p.header(p.get("private"), "x-share", "first") },
	}, {
		Name: "split-claim",
		Route: `{auth: [` + jwtMethod + `], split: [{upstream: $UPSTREAM, weight: 1},
			{upstream: $UPSTREAM2, weight: 0, request_headers: {set: {x-share-user: "${claim.sub}"}}}]}`,
		Credentials: withToken,
		Stranger:    withoutAuthorization,
		Owns:        []string{"x-share-user"},
		Effect:      func(p *probe) { p.received(p.get("private"), "x-share-user", "") },
	}}
}

func guards() []*entry {
	fromOutside := func(r *request) { r.from = strangerAddress }
	rejectsStranger := func(status int) func(*probe) {
		return func(p *probe) {
			p.admitted(p.get("private"))
			p.rejected(p.send(p.stranger(p.focus, "private")), status)
		}
	}
	return []*entry{{
		Name:     "allow",
		Route:    `allow: {cidrs: [` + userAddress + `, ` + proxyAddress + `]}`,
		Stranger: fromOutside,
		Effect:   rejectsStranger(http.StatusForbidden),
	}, {
		Name:     "deny",
		Route:    `deny: {cidrs: [` + strangerAddress + `]}`,
		Stranger: fromOutside,
		Effect:   rejectsStranger(http.StatusForbidden),
	}, {
		Name:        "tenants",
		Route:       `tenants: [user-ann, user-bob, key-user-ann, key-user-bob]`,
		Credentials: asTenant,
		Stranger:    func(r *request) { r.with("x-tenant", "user-eve").with("x-api-key", "key-user-eve") },
		Effect:      rejectsStranger(http.StatusForbidden),
	}, {
		Name:        "plans",
		Route:       `plans: [pro]`,
		Credentials: asTenant,
		Stranger:    func(r *request) { r.with("x-tenant", "user-eve").with("x-api-key", "key-user-eve") },
		Effect:      rejectsStranger(http.StatusForbidden),
	}, {
		Name:        "plan-rate",
		Route:       `limits: [planned]`,
		Credentials: asTenant,
		Effect:      func(p *probe) { p.header(p.get("private"), "ratelimit-policy", `planned@plan:pro";q=200000000000;`) },
	}, {
		Name:        "maintenance",
		Feature:     "maintenance",
		Maintenance: true,
		Stranger:    func(r *request) { r.from = visitorAddress },
		Effect:      rejectsStranger(http.StatusServiceUnavailable),
	}, {
		Name:   "limits",
		Route:  `limits: [generous]`,
		Effect: func(p *probe) { p.header(p.get("private"), "ratelimit-policy", "generous") },
	}, {
		Name:   "count-by-status",
		Route:  `limits: [successes, guesses]`,
		Effect: func(p *probe) { p.header(p.get("private"), "ratelimit-policy", "successes") },
	}, {
		Name:   "regional-limit",
		Route:  `limits: [regional]`,
		Effect: func(p *probe) { p.header(p.get("private"), "ratelimit-policy", `"regional";q=100000000000;`) },
	}, {
		Name:   "monthly-quota",
		Route:  `limits: [monthly]`,
		Effect: func(p *probe) { p.header(p.get("private"), "ratelimit-policy", `"monthly";q=1000000000000`) },
	}, {
		Name:     "reserved-output",
		Feature:  "cost",
		Route:    `limits: [long-answers]`,
		Provides: "the token limit in the RateLimit headers",
		Effect: func(p *probe) {
			x := p.send(p.request("completion").post("{}", false))
			left, _ := strconv.ParseInt(x.Header.Get("X-Ratelimit-Remaining"), 10, 64)
			p.expect(left > 1e9 && left < 99e8, "%d tokens are left, want a hundredth of the quota to be reserved", left)
		},
	}, {
		Name:     "token-limit",
		Feature:  "cost",
		Route:    `limits: [tokens]`,
		Provides: "the token limit in the RateLimit headers",
		Effect: func(p *probe) {
			x := p.send(p.request("completion").post("{}", false))
			p.header(x, "ratelimit-policy", "tokens")
			p.received(x, "accept-encoding", "identity")
			p.logged(x, "7 tokens of output", func(line logLine) bool { return line.OutputTokens == 7 })
		},
	}, {
		Name:        "tenant-rate",
		Feature:     "cost",
		Route:       `limits: [tiered]`,
		Provides:    "the token limit in the RateLimit headers",
		Credentials: asTenant,
		Effect: func(p *probe) {
			r := p.request("completion").post("{}", false)
			want := `user-ann";q=100000000;`
			if p.isOfStoredTenant(r) { // tenant_rates names only tenants of the route file
				want = `"tiered";q=1000000000;`
			}
			p.header(p.send(r), "ratelimit-policy", want)
		},
	}, {
		Name:     "token-budget",
		Feature:  "cost",
		Route:    `limits: [budget]`,
		Provides: "the token limit in the RateLimit headers",
		Effect: func(p *probe) {
			r := p.request("completions").post(`{"model":"small","max_tokens":1000,"stream":true}`, false)
			r.path = strings.TrimSuffix(r.path, ".txt")
			x := p.send(r)
			p.expect(x.Body == lastEvent, "got the events %q, want no usage", x.Body)
			p.header(x, "ratelimit-policy", "budget")
			p.logged(x, "a charge of 80", func(line logLine) bool { return line.Charged == 80 })
		},
	}, {
		Name:    "header-cost",
		Feature: "cost",
		Route:   `limits: [credits]`,
		Effect: func(p *probe) {
			p.logged(p.get("completion"), "a cost of 3", func(line logLine) bool { return line.Cost == 3 })
		},
	}, {
		Name:  "max-body",
		Route: `max_body: 4KiB`,
		Effect: func(p *probe) {
			p.rejected(p.send(p.request("echo").post(strings.Repeat("x", 6000), false)), http.StatusRequestEntityTooLarge)
			if p.isProxied() {
				p.rejected(p.send(p.request("echo").post(strings.Repeat("x", 6000), true)), http.StatusRequestEntityTooLarge)
			}
		},
	}}
}

const jwtMethod = `{jwt: {jwks: "$PROVIDER/keys", issuer: "$PROVIDER", audience: site, algorithms: [ES256]}}`

func withToken(p *probe, r *request) {
	r.with("authorization", "Bearer "+p.mesh.provider.Tokens[r.user])
}

func withoutAuthorization(r *request) { r.header.Del("authorization") }

func withAuthSession(_ *probe, r *request) { r.cookies["auth-session"] = r.user }

func withoutAuthSession(r *request) { delete(r.cookies, "auth-session") }

// authenticates returns the Effect of an authentication method. If header is not empty, the service gets the user in it.
func authenticates(header string) func(*probe) {
	return func(p *probe) {
		x := p.get("private")
		p.admitted(x)
		if header != "" && p.isProxied() {
			p.received(x, header, ann)
		}
		p.rejected(p.send(p.stranger(p.focus, "private")), http.StatusUnauthorized, http.StatusFound)
	}
}

func authentication() []*entry {
	withCertificate := func(_ *probe, r *request) {
		r.tls = true
		r.certificate = r.user
	}
	withoutCertificate := func(r *request) { r.certificate = "" }
	return []*entry{{
		Name:        "jwt",
		Route:       `auth: [` + jwtMethod + `]`,
		Credentials: withToken,
		Stranger:    func(r *request) { r.with("authorization", "Bearer a.b.c") },
		Effect:      authenticates(""),
	}, {
		Name:        "jwt-discovery",
		Route:       `auth: [{jwt: {issuer: "$PROVIDER", discovery_url: "$PROVIDER_TLS/.well-known/openid-configuration", ca: "$SECURE_CA", audience: site, algorithms: [ES256]}}]`,
		Credentials: withToken,
		Stranger:    func(r *request) { r.with("authorization", "Bearer a.b.c") },
		Effect:      authenticates(""),
	}, {
		Name:        "jwt-secret",
		Route:       `auth: [{jwt: {secret: "secret:jwt-key", issuer: "$PROVIDER", algorithms: [HS256]}}]`,
		Credentials: func(p *probe, r *request) { r.with("authorization", "Bearer "+p.mesh.provider.SharedTokens[r.user]) },
		Stranger:    func(r *request) { r.with("authorization", "Bearer a.b.c") },
		Effect:      authenticates(""),
	}, {
		Name:        "jwt-claim",
		Route:       `{auth: [` + jwtMethod + `], request_headers: {set: {x-user: "${claim.sub}"}}}`,
		Credentials: withToken,
		Stranger:    withoutAuthorization,
		Owns:        []string{"x-user"},
		Effect:      authenticates("x-user"),
	}, {
		Name:        "underscored-claim",
		Route:       `{auth: [` + jwtMethod + `], request_headers: {add: {claimed_user: "${claim.sub}"}}}`,
		Credentials: withToken,
		Stranger:    withoutAuthorization,
		Owns:        []string{"claimed-user", "claimed_user"},
		Effect:      authenticates("claimed_user"),
	}, {
		Name:        "api-key",
		Route:       `auth: [{api_key: {}}]`,
		Credentials: func(_ *probe, r *request) { r.with("x-api-key", "key-"+r.user) },
		Stranger:    func(r *request) { r.with("x-api-key", "wrong") },
		Effect:      authenticates(""),
	}, {
		Name:        "stored-key",
		Route:       `{auth: [{api_key: {}}], plans: [pro]}`,
		Credentials: func(_ *probe, r *request) { r.with("x-api-key", "stored-key-"+r.user) },
		NeedsTenant: true,
		Stranger:    func(r *request) { r.with("x-api-key", "wrong") },
		Effect:      authenticates(""),
	}, {
		Name:        "prepaid",
		Route:       `{auth: [{api_key: {}}], plans: [pro], limits: [prepaid]}`,
		Credentials: func(_ *probe, r *request) { r.with("x-api-key", "stored-key-"+r.user) },
		NeedsTenant: true,
		Stranger:    func(r *request) { r.with("x-api-key", "wrong") },
		Effect: func(p *probe) {
			p.admitted(p.get("private"))
			beyondQuota := p.get("private")
			p.admitted(beyondQuota)
			p.header(beyondQuota, "ratelimit-policy", `"prepaid";q=`)
		},
	}, {
		Name:        "scoped-key",
		Route:       `{auth: [{api_key: {scopes: [orders]}}], plans: [pro]}`,
		Credentials: func(_ *probe, r *request) { r.with("x-api-key", "stored-orders-key-"+r.user) },
		NeedsTenant: true,
		Stranger:    func(r *request) { r.with("x-api-key", "stored-reports-key-"+r.user) },
		Effect: func(p *probe) {
			p.admitted(p.get("private"))
			p.rejected(p.send(p.stranger(p.focus, "private")), http.StatusForbidden)
		},
	}, {
		Name:        "basic",
		Route:       `auth: [{basic: {file: "$PASSWORDS"}}]`,
		Credentials: func(_ *probe, r *request) { (&http.Request{Header: r.header}).SetBasicAuth(r.user, password) },
		Stranger:    withoutAuthorization,
		Effect:      authenticates(""),
	}, {
		Name:        "mtls",
		Route:       `auth: [{mtls: {}}]`,
		Credentials: withCertificate,
		Stranger:    withoutCertificate,
		Effect:      authenticates(""),
	}, {
		Name:        "mtls-subject",
		Route:       `{auth: [{mtls: {}}], request_headers: {add: {x-subject: "${client.cert.subject}"}}}`,
		Credentials: withCertificate,
		Stranger:    withoutCertificate,
		Owns:        []string{"x-subject"},
		Effect:      authenticates("x-subject"),
	}, {
		Name:        "forward",
		Route:       `auth: [{forward: {url: "$AUTH", copy_headers: [x-auth-user]}}]`,
		Credentials: withAuthSession,
		Stranger:    withoutAuthSession,
		Owns:        []string{"x-auth-user"},
		Effect: func(p *probe) {
			authenticates("x-auth-user")(p)
			p.header(p.get("private"), "set-cookie", "auth-session=")
			x := p.send(p.stranger(p.focus, "private"))
			p.expect(x.Status != http.StatusUnauthorized || x.Header.Get("www-authenticate") != "", "the 401 has no challenge")
		},
	}, {
		Name:        "forward-ext-authz",
		Route:       `auth: [{forward: {url: "$AUTH/check", protocol: ext_authz, copy_headers: [x-auth-user]}}]`,
		Credentials: withAuthSession,
		Stranger:    withoutAuthSession,
		Owns:        []string{"x-auth-user"},
		Effect: func(p *probe) {
			authenticates("x-auth-user")(p)
			x := p.get("private")
			for _, c := range p.mesh.services.callsTo(x.ID, authService) {
				isOfAnotherMethod := c.Target == "/"
				p.expect(isOfAnotherMethod || strings.HasPrefix(c.Target, "/check/"), "the auth service was asked for %s", c.Target)
			}
		},
	}, {
		Name:        "forward-send-body",
		Route:       `{satisfy: any, auth: [{forward: {url: "$AUTH/body", send_body: 1MiB, copy_headers: [x-auth-user]}}]}`,
		Credentials: withAuthSession,
		Stranger:    withoutAuthSession,
		Owns:        []string{"x-auth-user"},
		Effect: func(p *probe) {
			authenticates("x-auth-user")(p)
			x := p.send(p.request("echo").post("hello", true))
			for _, c := range p.mesh.services.callsTo(x.ID, authService) {
				isOfAnotherMethod := c.Target != "/body"
				p.expect(isOfAnotherMethod || c.Header.Get("content-length") == "5", "the auth service got %v", c.Header)
			}
		},
	}, {
		Name:        "forward-login-url",
		Provides:    "login page",
		Route:       `auth: [{forward: {url: "$AUTH", copy_headers: [x-auth-user], login_url: /open/login, host: login.test, request_headers: {set: {x-site: "${request.host}"}}}}]`,
		Credentials: withAuthSession,
		Stranger:    withoutAuthSession,
		Owns:        []string{"x-auth-user"},
		Effect: func(p *probe) {
			x := p.send(p.stranger(p.focus, "private").with("accept", "text/html"))
			p.header(x, "location", "/open/login?rd=")
			p.header(x, "set-cookie", "auth-attempt=")
			for _, c := range p.mesh.services.callsTo(x.ID, authService) {
				p.expect(c.Header.Get("host") == "login.test" && c.Header.Get("x-site") == p.host(), "the auth service got %v", c.Header)
			}
		},
	}, {
		Name:        "login",
		Feature:     "login",
		Provides:    "login page",
		Route:       `auth: [{login: {issuer: "$PROVIDER", client_id: site, client_secret: s3cret, anyone: true, headers: {x-login-user: sub}}}]`,
		Credentials: withLogin,
		Stranger:    withoutLogin,
		Owns:        []string{"x-login-user"},
		Effect: func(p *probe) {
			authenticates("x-login-user")(p)
			p.header(p.get("private"), "set-cookie", loginCookie) // the login is due for a refresh
			p.header(p.send(p.stranger(p.focus, "private").with("accept", "text/html")), "location", "/authorize")
		},
	}, {
		Name:  "introspect",
		Route: `auth: [{introspect: {issuer: "$PROVIDER", client_id: site, client_secret: s3cret, audience: site, headers: {x_token_user: sub}}}]`,
		Credentials: func(_ *probe, r *request) {
			if r.header.Get("authorization") == "" { // the provider also knows the token of jwt
				r.with("authorization", "Bearer opaque-"+r.user)
			}
		},
		Stranger: func(r *request) { r.with("authorization", "Bearer revoked") },
		Owns:     []string{"x-token-user", "x_token_user"},
		Effect:   authenticates("x_token_user"),
	}}
}

func requestChanges() []*entry {
	isMirrored := func(p *probe) {
		x := p.get("private")
		if p.expectsMirroring() {
			p.eventually("the mirror got no copy", func() bool { return len(p.mesh.services.callsTo(x.ID, mirror)) > 0 })
		}
	}
	gets := func(resource, target string) func(*probe) {
		return func(p *probe) {
			got := p.call(p.get(resource)).Target
			p.expect(got == target, "the service got the path %q, want %q", got, target)
		}
	}
	return []*entry{{
		Name:     "rewrite-prefix",
		Provides: "path",
		Route:    `rewrite: {path_prefix: "$PATH/v2"}`,
		Effect:   gets("a%3Bb/private", guardedPath+"/v2/a%3Bb/private.txt"),
	}, {
		Name:     "rewrite-template",
		Provides: "path",
		Route:    `{match: [{path_regex: "$PATH/(.*)"}], rewrite: {path_template: "$PATH/v3/$1"}}`,
		Effect:   gets("a%3Bb/private", guardedPath+"/v3/a%3Bb/private.txt"),
	}, {
		Name:     "rewrite-placeholders",
		Provides: "path",
		Route:    `rewrite: {path_format: "$PATH/${request.header.user-agent}${request.path}", query: "by=${request.header.user-agent}&${request.query}"}`,
		Effect:   gets("a%3Bb/private", guardedPath+"/probe"+guardedPath+"/a%3Bb/private.txt?by=probe"),
	}, {
		Name:   "rewrite-host",
		Route:  `rewrite: {host: internal.test}`,
		Effect: func(p *probe) { p.received(p.get("private"), "host", "internal.test") },
	}, {
		Name:  "buffer-body",
		Route: `buffer_body: 1MiB`,
		Effect: func(p *probe) {
			stream := p.request("echo").post("hello", true).with("incremental", "?1") // is not buffered by default
			p.received(p.send(stream), "content-length", "5")
		},
	}, {
		Name:  "merge-leading-slashes",
		Route: `leading_slashes: merge`,
		Effect: func(p *probe) {
			r := p.request("private")
			r.path = "/" + r.path
			p.admitted(p.send(r))
		},
	}, {
		Name:   "set-request-header",
		Route:  `request_headers: {set: {x-route: "of ${route.name}"}}`,
		Effect: func(p *probe) { p.received(p.get("private"), "x-route", "of "+p.routeName()) },
	}, {
		Name:  "underscores",
		Route: `underscores_in_headers: true`,
		Effect: func(p *probe) {
			if p.isProxied() {
				p.received(p.send(p.request("private").with("shop_id", "7")), "shop_id", "7")
			}
		},
	}, {
		Name:  "webdav-destination",
		Route: `webdav_destination: client`,
		Effect: func(p *probe) {
			if !p.isProxied() {
				return
			}
			r := p.request("private").with("destination", "https://"+p.host()+guardedPath+"/moved")
			r.method = "MOVE"
			x := p.send(r)
			got := p.call(x).Header.Get("destination")
			p.expect(strings.HasPrefix(got, "https://"+p.host()+"/"), "the application got the destination %q", got)
		},
	}, {
		Name:  "logged-headers",
		Route: `access_log: {request_headers: [x-version]}`,
		Effect: func(p *probe) {
			x := p.send(p.request("private").with("x-version", "7"))
			p.logged(x, "the header x-version", func(l logLine) bool { return l.RequestHeaders["x-version"] == "7" })
		},
	}, {
		Name:    "remove-request-headers",
		Route:   `request_headers: {remove: [x-api-key, x-affinity, x-internal]}`,
		Removes: []string{"x-api-key", "x-affinity", "x-internal"},
		Effect:  func(p *probe) { p.received(p.get("private"), "x-internal", "") },
	}, {
		Name:    "remove-cookies",
		Route:   `request_headers: {remove: [cookie]}`,
		Removes: []string{"cookie"},
		Effect:  func(p *probe) { p.received(p.get("private"), "cookie", "") },
	}, {
		Name:   "mirror",
		Route:  `mirror: {upstream: mirror, percent: 100}`,
		Effect: isMirrored,
	}, {
		Name:   "mirrors",
		Route:  `mirrors: [{upstream: mirror, percent: 100}]`,
		Effect: isMirrored,
	}, {
		Name:   "retries",
		Route:  `retries: {attempts: 3, on: [5xx], all_methods: true}`,
		Effect: func(p *probe) { p.admitted(p.get("flaky")) },
	}, {
		Name:   "timeouts",
		Route:  `{timeouts: {request: 2h, response: 2h}, request_headers: {set: {x-timeout: "${request.timeout_ms}"}}}`,
		Varies: []string{"x-timeout"},
		Effect: func(p *probe) {
			got := p.call(p.get("private")).Header.Get("x-timeout")
			p.expect(len(got) == len("7200000"), "the service has %q ms, want about two hours", got)
		},
	}}
}

func responseChanges() []*entry {
	return []*entry{{
		Name:   "set-cache-control",
		Route:  `response_headers: {set: {cache-control: "public, max-age=777", cdn-cache-control: max-age=777}}`,
		Effect: func(p *probe) { p.header(p.get("private"), "cache-control", "max-age=777") },
	}, {
		Name:   "set-vary",
		Route:  `response_headers: {set: {vary: x-theme}}`,
		Effect: func(p *probe) { p.header(p.get("private"), "vary", "x-theme") },
	}, {
		Name:  "query-in-header",
		Route: `response_headers: {set: {x-download: "name=${request.query.dl}"}}`,
		Effect: func(p *probe) {
			r := p.request("private")
			r.path += "?dl=a%0D%0Ab"
			p.header(p.send(r), "x-download", "name=a%0D%0Ab")
		},
	}, {
		Name: "headers-by-status",
		Route: `response_headers: {by_status: [{statuses: [2xx, 3xx], set: {x-result: good}, add: {x-kind: "${route.name}"}},
			{statuses: [400-599], set: {cache-control: "public, max-age=777"}, remove: [x-meshgw-region]}]}`,
		Effect: func(p *probe) {
			p.header(p.get("private"), "x-result", "good")
			x := p.get("fail")
			p.expect(x.has("x-kind", p.id) == (x.Status < http.StatusBadRequest), "exactly the successes and redirects must get the header")
		},
	}, {
		Name:  "header-if-absent",
		Route: `response_headers: {set_if_absent: {referrer-policy: same-origin, x-request-id: unused, cdn-cache-control: max-age=777}}`,
		Effect: func(p *probe) {
			x := p.get("private")
			p.header(x, "referrer-policy", "same-origin")
			p.expect(!x.has("x-request-id", "unused"), "a header that was present got the default")
		},
	}, {
		Name:     "subdomain",
		Wildcard: true,
		Route:    `response_headers: {set: {x-subdomain: "${request.subdomain}!"}}`,
		Effect:   func(p *probe) { p.header(p.get("private"), "x-subdomain", subdomain+"!") },
	}, {
		Name:  "location",
		Route: `response_location: [{from: /, to: "//${request.host}/shop/"}]`,
		Effect: func(p *probe) {
			for range 2 { // a cache has the second response
				p.header(p.get("relocated"), "location", "//"+p.host()+"/shop/elsewhere")
			}
		},
	}, {
		Name:    "accel-redirect",
		Feature: "files",
		Route:   `accel_redirect: {path_prefix: /_protected, dir: "$FILES"}`,
		Effect: func(p *probe) {
			x := p.get("download")
			p.contains(x, "from a file")
			p.expect(x.Header.Get("x-accel-redirect") == "", "the client got the path of the file")
		},
	}, {
		Name:    "accel-redirect-list",
		Feature: "files",
		Route:   `accel_redirect: {path_prefix: /, dir: "$FILES", more: [{path_prefix: /_protected, dir: "$FILES"}]}`,
		Effect:  func(p *probe) { p.contains(p.get("download"), "from a file") },
	}, {
		Name:  "cookie-attributes",
		Route: `response_cookies: [{path: {to: /shop}, domain: {from: in.test, to: out.test}, secure: true, http_only: true, same_site: strict}]`,
		Effect: func(p *probe) {
			for _, cookie := range p.get("private").Header.Values("set-cookie") {
				isOwn := strings.HasPrefix(cookie, "app-session=") || strings.HasPrefix(cookie, "fixed=")
				isChanged := strings.HasSuffix(cookie, "; Path=/shop; Secure; HttpOnly; SameSite=Strict")
				p.expect(isOwn == isChanged, "got the cookie %q, but exactly the application's cookies must change", cookie)
			}
		},
	}, {
		Name:  "remove-set-cookie",
		Route: `response_headers: {remove: [set-cookie]}`,
		Effect: func(p *probe) {
			p.expect(!p.get("private").has("set-cookie", "app-session"), "the service's cookie was not removed")
		},
	}, {
		Name:  "remove-cache-control",
		Route: `response_headers: {remove: [cache-control]}`,
		Effect: func(p *probe) {
			p.expect(!p.get("public").has("cache-control", "max-age=600"), "the service's lifetime was not removed")
		},
	}, {
		Name:  "cors",
		Route: `cors: {origins: ["` + origin + `"], credentials: true}`,
		Effect: func(p *probe) {
			x := p.send(p.request("private").preflight())
			p.expect(x.Status == http.StatusNoContent, "the preflight got %d", x.Status)
			p.header(x, "access-control-allow-origin", origin)
		},
	}, {
		Name:   "compress",
		Route:  `compress: {min_bytes: 16, encodings: [gzip]}`,
		Effect: func(p *probe) { p.header(p.get("private"), "content-encoding", "gzip") },
	}, {
		Name:    "cache",
		Feature: "cache",
		Route:   `cache: {default_ttl: 1h}`,
		Effect: func(p *probe) {
			p.eventually("the response was not stored", func() bool { return p.get("public").has("cache-status", "hit") })
		},
	}, {
		Name:    "cache-per-cookie",
		Feature: "cache",
		Route:   `cache: {default_ttl: 2h, per: ["cookie:app-session"]}`,
		Effect: func(p *probe) {
			p.eventually("the response was not stored", func() bool { return p.get("personal").has("cache-status", "hit") })
		},
	}, {
		Name:    "error-page",
		Feature: "error_pages",
		Route:   `error_pages: [{body: "sorry: ${error.status}"}]`,
		Effect:  func(p *probe) { p.contains(p.send(p.request("echo").tooLarge()), "sorry: 413") },
	}, {
		Name:    "error-page-file",
		Feature: "error_pages",
		Route:   `error_pages: [{file: "$FILES/sorry.txt"}]`,
		Effect:  func(p *probe) { p.contains(p.send(p.request("echo").tooLarge()), "sorry from a file") },
	}, {
		Name:    "error-page-service",
		Feature: "error_pages",
		Route:   `error_pages: [{upstream: pages, request_headers: {set: {x-code: "${error.status}"}}}]`,
		Effect:  getsPageUnlessRegionsAreUnknown,
	}, {
		Name:    "error-page-for-upstream",
		Feature: "error_pages",
		Route:   `error_pages: [{source: upstream, on: ["500"], upstream: pages, request_headers: {set: {x-code: "${error.status}"}}}]`,
		Effect:  func(p *probe) { p.contains(p.get("fail"), "page for 500") },
	}, {
		Name:        "error-page-for-month",
		Feature:     "error_pages",
		Route:       `{limits: [small-month], error_pages: [{on: month_used_up, body: "upgrade your plan"}]}`,
		Provides:    "the token limit in the RateLimit headers", // the small quota would replace it
		Credentials: asNewAccount,
		Varies:      []string{"x-account"},
		Effect:      usesUpMonth,
	}}
}

func upstreams() []*entry {
	overHTTP2 := func(p *probe) {
		got := p.call(p.get("private")).Protocol
		p.expect(got == "HTTP/2.0", "the service was reached over %s", got)
	}
	return []*entry{{
		Name:     "h2c",
		Upstream: `protocol: h2c`,
		Effect:   overHTTP2,
	}, {
		Name:     "h2",
		Upstream: `{protocol: h2, endpoints: [{url: "$SECURE", region: eu}], tls: {ca: "$SECURE_CA"}}`,
		Provides: "endpoints",
		Effect:   overHTTP2,
	}, {
		Name:     "grpc",
		Upstream: `protocol: h2c`,
		Effect:   callsGRPC,
	}, {
		Name:     "grpc-web",
		Upstream: `protocol: h2c`,
		Effect: func(p *probe) {
			p.contains(p.send(p.request("grpc").post(grpcMessage, false).with("content-type", "application/grpc-web")), "grpc-status")
		},
	}, {
		Name:     "sticky-cookie",
		Provides: "affinity",
		Upstream: `balance: {policy: round_robin, sticky: {cookie: affinity}}`,
		Effect:   keepsCookieSessions,
	}, {
		Name:     "sticky-header",
		Provides: "affinity",
		Upstream: `balance: {policy: round_robin, sticky: {header: x-session}}`,
		Effect:   keepsHeaderSessions,
	}, {
		Name:     "hash-header",
		Provides: "affinity",
		Upstream: `balance: {policy: consistent_hash, hash: {header: x-affinity}}`,
		Effect:   hashes(func(r *request, key string) { r.with("x-affinity", key) }),
	}, {
		Name:     "hash-cookie",
		Provides: "affinity",
		Upstream: `balance: {policy: consistent_hash, hash: {cookie: cart}}`,
		Effect:   hashes(func(r *request, key string) { r.cookies["cart"] = key }),
	}, {
		Name:     "hash-path",
		Provides: "affinity",
		Upstream: `balance: {policy: consistent_hash, hash: {path: true}}`,
		Effect:   hashes(func(r *request, key string) { r.path = guardedPath + "/" + key + "/private.txt" }),
	}, {
		Name:     "hash-query",
		Provides: "affinity",
		Upstream: `balance: {policy: consistent_hash, hash: {query: room}}`,
		Effect:   hashes(func(r *request, key string) { r.path += "?room=" + key }),
	}, {
		Name:        "hash-claim",
		Provides:    "affinity",
		Route:       `auth: [` + jwtMethod + `]`,
		Upstream:    `balance: {policy: consistent_hash, hash: {claim: sub}}`,
		Credentials: withToken,
		Stranger:    withoutAuthorization,
		Effect:      hashes(func(*request, string) {}),
	}, {
		Name:     "backup",
		Provides: "endpoints",
		Upstream: `endpoints: [{url: "$APP3", region: eu, backup: true}, {url: "$APP1", region: eu}, {url: "$APP2", region: eu}]`,
		Effect:   sparesBackup,
	}, {
		Name:     "skip-check",
		Provides: "endpoints",
		Upstream: `{endpoints: [{url: "$APP1", region: eu, skip_check: true}, {url: "$APP2", region: eu, skip_check: true}, {url: "$APP3", region: eu}],
			health_check: {path: /health/$HOST, interval: 1m, timeout: 1m, statuses: ["418"]}}`,
		Effect: sparesBackup,
	}, {
		Name:     "health-check",
		Upstream: `health_check: {path: /health/$HOST, interval: 1m, timeout: 1m}`,
		Effect: func(p *probe) {
			p.eventually("no endpoint was checked", func() bool { return p.mesh.services.wasChecked(p.host()) })
		},
	}, {
		Name:     "connection-check",
		Upstream: `health_check: {interval: 1m, timeout: 1m}`,
		Effect:   checksEndpoints,
	}, {
		Name:          "restart-wait",
		Upstream:      `retries: {attempts: 1, budget_percent: 100, wait: 50ms}`,
		Others:        `{match: [{path: /stopped}], upstream: $ID.stopped}`,
		OtherUpstream: `{name: $ID.stopped, endpoints: [{url: "$STOPPED"}], retries: {wait: 50ms}}`,
		Effect:        waitsForRestart,
	}, {
		Name:     "no-keepalive",
		Upstream: `keepalive: {enabled: false}`,
		Effect:   func(p *probe) { p.received(p.get("private"), "connection", "close") },
	}, {
		Name:     "endpoint-host",
		Upstream: `host_header: endpoint`,
		Varies:   []string{"host"},
		Effect: func(p *probe) {
			got := p.call(p.get("private"))
			p.expect(got.Endpoint != "" && got.Header.Get("host") == got.Endpoint, "%s got the host %s", got.Endpoint, got.Header.Get("host"))
		},
	}, {
		Name:     "credentials",
		Upstream: `credentials: {header: api-key, prefix: "Key ", secret: "secret:service-key"}`,
		Varies:   []string{"host"},
		Effect: func(p *probe) {
			x := p.send(p.request("private").with("api-key", "from the client"))
			got := p.call(x).Header.Values("api-key")
			p.expect(slices.Equal(got, []string{"Key " + serviceKey}), "the application got the keys %q", got)
			p.received(x, "authorization", "")
			p.received(x, "x-api-key", "")
		},
	}, {
		Name:     "failover-direct",
		Upstream: `failover: {via: direct}`,
		Effect:   func(p *probe) { p.header(p.get("private"), "x-meshgw-node", p.node.Name) },
	}}
}

// circumstances are not keys of the route. Endpoints in another region need no entry, because every endpoint is in the
// region eu, and every probe also runs at the node in us.
func circumstances() []*entry {
	return []*entry{{
		Name:        "trial",
		OnTrial:     true,
		Credentials: func(p *probe, r *request) { r.with("x-meshgw-preview", p.mesh.preview) },
		Effect: func(p *probe) {
			p.admitted(p.get("private"))
			p.rejected(p.send(p.request("private").with("x-meshgw-preview", "").at(guardedPath+"/private.txt")), http.StatusNotFound)
		},
	}, {
		Name:  "team", // see giveToTeam
		Route: `team: $ID`,
		// A team's page is fetched only for a forwarded request, and the effect of that entry is a rejection.
		Excludes: []string{"error-page-service"},
		Others:   `{name: rival-$ID, match: [{path: "$PATH/claimed.txt"}], respond: {status: 200, body: rival}, ignore_warnings: [shadowed]}`,
		Effect: func(p *probe) {
			p.expect(p.get("claimed").Body != "rival", "an operator's route without a precedence won in the area of a team")
		},
	}, {
		Name:   "part",
		Others: `{match: [{path: /gathered}], gather: [{name: part, path: "$PATH/private.txt"}]}`,
		Effect: isGathered,
	}}
}

// exemptions are the keys and features that no entry uses, each with the reason.
func exemptions() map[string]string {
	return map[string]string{
		"route.allow_http":         "See feature.https_redirect.",
		"feature.https_redirect":   "It is a setting of the whole node, and responds before a route applies any of its keys.",
		"route.exempt_from":        "It only changes the outcome of validation.",
		"upstream.ignore_warnings": "It only changes the output of validation.",
		"upstream.team":            "The entry team sets it on all upstreams of its combination.",
		"route.created":            "It only breaks ties between routes.",
		"route.priority":           "It has an effect only on an overloaded node.",
		"route.rate_limits":        "The route answers only Envoy's gRPC call, to which the rules for HTTP resources do not apply.",
		"feature.rate_limits":      "See route.rate_limits.",
		"feature.regiondrain":      "It has no key or filter, and has an effect only if endpoints are in several regions.",
		"upstream.timeouts":        "The route's timeouts are compiled into the same settings, and have an entry.",
		"upstream.max_connections": "It has an effect only on a saturated endpoint.",
		"upstream.max_pending":     "It has an effect only on a saturated endpoint.",
		"upstream.tcp_keepalive":   "It only sets an option of the socket.",
		"upstream.proxy_protocol":  "It needs a TCP route, which has none of the HTTP features.",
		"upstream.on_demand":       "Its endpoints cannot have a region, and it has an effect only while they are down.",
		"feature.on_demand":        "See upstream.on_demand.",
	}
}
