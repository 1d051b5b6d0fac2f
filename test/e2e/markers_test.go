package e2e

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/repo"
)

// Each secret in this test is a distinct marker. The role write may read the CONFIG markers, which are in the route
// table. No role may read a NEVER marker. Neither kind may appear in metrics, logs or traces.
var (
	anyMarker   = regexp.MustCompile(`(?i)(CONFIG|NEVER)_[a-z0-9]+`)
	neverMarker = regexp.MustCompile(`(?i)NEVER_[a-z0-9]+`)
)

// forSources matches the paths at which the role source may make changes.
var forSources = regexp.MustCompile(`^/v1/(routes(/check|/validate)?|(secrets|endpoint-sets)(/remove)?|endpoint-sets/renew)$`)

// forReaders matches the paths at which the role read may post. meshgw-xds reports with that role.
var forReaders = regexp.MustCompile(`^/v1/(envoys/report|routes/(validate|diff))$`)

// markedRoutes takes the address of a service that fails, so that errors are reported too.
const markedRoutes = `
upstreams:
  - name: failing
    endpoints: ["http://%[1]s"]
    health_check: {path: "/fail?key=CONFIG_healthquery", headers: {authorization: CONFIG_healthheader}, interval: 100ms, timeout: 100ms}
    tls: {subject_alt_names: ["spiffe://u:CONFIG_san@example.com/a"]}
  - {name: up, endpoints: ["http://%[1]s"], balance: {policy: consistent_hash, hash: {header: x-api-key}}}
  - name: asleep
    endpoints: ["set+http://asleep"]
    on_demand: {start: "http://u:CONFIG_start@%[1]s/fail?CONFIG_startquery", stop: "http://CONFIG_stop@%[1]s/fail?CONFIG_stopquery", wait: 0s}
limits:
  - {name: per-key, rate: 100/h, key: ["header:x-api-key", "header:authorization"]}
  - {name: shadow, rate: 1/h, key: ["header:cookie"], shadow: true}
  - {name: envoy, rate: 100/h, descriptor: {domain: d, entries: [user]}}
  - {name: envoy-vip, rate: 100/h, descriptor: {domain: d, entries: [user=CONFIG_descriptor]}}
  - {name: envoy-team, rate: 100/h, descriptor: {domain: d, entries: ["team=CONFIG_team*"], shared: ["team=CONFIG_team*"]}}
tenants: [{name: acme, identify: {header: x-tenant-key, value: CONFIG_tenant}}]
routes:
  - name: api
    match:
      - {path: /api}
      - {path: /api, headers: [{name: x-cdn, value: CONFIG_header}], query: [{name: t, value: CONFIG_query}], cookies: [{name: c, value: CONFIG_cookie}]}
    limits: [per-key, shadow]
    split: [{upstream: up, weight: 1, request_headers: {set: {x-a: CONFIG_split}}, response_headers: {add: {x-token: CONFIG_splitresponse}}}]
    request_headers: {set: {x-b: CONFIG_set}, add: {x-c: CONFIG_add}}
    response_headers: {add: {set-cookie: s=CONFIG_response, link: "<https://u:CONFIG_link@a.test/>"}}
  - {name: failing, match: [{path: /failing}], upstream: failing}
  - {name: asleep, match: [{path: /asleep}], upstream: asleep}
  - {name: fixed, match: [{path: /fixed}], respond: {status: 200, headers: {x-api-key: CONFIG_fixed}}}
  - {name: gather, match: [{path: /gather}], gather: [{name: a, path: "/api?key=CONFIG_gather"}]}
  - {name: envoy, match: [{path_prefix: /envoy.service.ratelimit.v3.RateLimitService}], rate_limits: true, allow: {cidrs: [127.0.0.1]}}
  - name: guarded
    match: [{path: /guarded}]
    upstream: up
    auth:
      - jwt: {jwks: "http://%[1]s/fail?key=CONFIG_jwks", audience: api, algorithms: [ES256]}
      - basic: {file: "secret:users"}
      - api_key: {}
      - login: {issuer: "http://%[1]s/fail", client_id: wiki, client_secret: CONFIG_loginsecret, anyone: true}
      - introspect: {issuer: "http://%[1]s/fail", url: "http://%[1]s/fail?key=CONFIG_introspecturl", client_id: api, client_secret: CONFIG_introspectsecret, anyone: true}
      - forward: {url: "http://%[1]s/fail?key=CONFIG_forward", login_url: "//u:CONFIG_login@login.test/start"}
`

const programRoute = `{name: own, match: [{path: /own}], respond: {status: 200}}`

// adminCall is a request to the admin API. An empty target is the path of the route.
type adminCall struct{ target, body string }

// adminCalls returns the requests for each route of the admin API. hidden is a hidden value of the route api.
func adminCalls(hidden, tokensFile string) map[string][]adminCall {
	plain, mesh := []adminCall{{}}, []adminCall{{}, {target: "?mesh=1"}}
	files := []string{
		"routes: [" + programRoute + "]", // undoes what a person has added
		"routes: []",
		`routes: [{name: api, upstream: up, auth: [{forward: {url: "no-url?` + hidden + `"}}]}]`,
		`routes: [{name: own, respond: {status: 200}, auth: [{basic: {file: "secret:users"}}, {jwt: {jwks: "secret:users", audience: api, algorithms: [ES256]}}]}]`,
		fmt.Sprintf(`routes: [{name: own, respond: {status: 200}, auth: [{basic: {file: %[1]q}}, {jwt: {jwks: %[1]q, audience: api, algorithms: [ES256]}}]}]`, tokensFile),
	}
	withFiles := func(queries ...string) (all []adminCall) {
		for _, query := range queries {
			for _, file := range files {
				all = append(all, adminCall{query, file})
			}
		}
		return all
	}
	unknownKey := []adminCall{{body: `{"fingerprint": "none"}`}}
	return map[string][]adminCall{
		"GET /{$}": {{target: "/"}}, "GET /ui/": {{target: "/ui/page.js"}}, "/": {{target: "/unknown"}},
		"GET /healthz": plain, "GET /readyz": plain, "GET /metrics": plain,
		"GET /v1/status": plain, "GET /v1/mesh": plain, "GET /v1/upstreams": plain, "GET /v1/caller": plain, "GET /v1/doctor": plain,
		"GET /v1/keys": plain, "GET /v1/bans": plain, "GET /v1/endpoint-sets": plain, "GET /v1/secrets": plain, "GET /v1/certificates/replacement": plain,
		"GET /v1/traffic": mesh, "GET /v1/traffic/history": mesh, "GET /v1/traffic/endpoints": mesh, "GET /v1/events": mesh,
		"GET /v1/audit":          {{target: "?limit=1000"}},
		"GET /v1/mesh/failed":    plain,
		"GET /v1/endpoints":      {{target: "?url=set%2Bhttp://asleep"}},
		"GET /v1/limits":         {{}, {target: "?mesh=1"}, {target: "?mesh=1&key=NEVER_apikey"}},
		"GET /v1/requests":       mesh,
		"GET /v1/requests/{id}":  {{target: "/v1/requests/marked"}, {target: "/v1/requests/marked?mesh=1"}},
		"GET /v1/live":           {{}, {target: "?page=1"}},
		"GET /v1/routes":         {{}, {target: "?version=1"}, {target: "?hide_secrets=1"}},
		"GET /v1/routes/backup":  plain,
		"GET /v1/routes/schema":  plain,
		"GET /v1/routes/list":    plain,
		"GET /v1/teams":          plain,
		"GET /v1/certificates":   plain,
		"GET /v1/openapi.json":   plain,
		"GET /v1/routes/history": plain,
		"GET /v1/routes/trial":   plain,
		"GET /v1/routes/explain": {{target: "?url=/api"}, {target: "?url=/api&mesh=1&header=x-cdn:guess"}, {target: "?url=/own"}},

		"GET /v1/certificates/names/{name}": {{target: "/v1/certificates/names/shop.example"}},

		"GET /debug/pprof/":        {{}, {target: "/debug/pprof/cmdline"}, {target: "/debug/pprof/goroutine?debug=2"}, {target: "/debug/pprof/heap?debug=1"}},
		"GET /debug/pprof/profile": {{target: "?seconds=1"}},
		"GET /debug/pprof/symbol":  plain,
		"GET /debug/pprof/trace":   {{target: "?seconds=0.01"}},

		"POST /v1/routes":          append(withFiles("?source=prog&dry_run=1", "?dry_run=1&prune=1"), adminCall{"?source=prog", files[0]}),
		"POST /v1/routes/check":    withFiles("?source=prog"),
		"POST /v1/routes/validate": withFiles(""),
		"POST /v1/routes/diff":     withFiles("?source=prog"),
		"POST /v1/routes/delete":   {{target: "?name=api&dry_run=1"}, {target: "?name=guarded&dry_run=1&source=prog"}},
		"POST /v1/routes/rollback": {{target: "?version=1&dry_run=1"}, {target: "?version=1&dry_run=1&source=prog"}},
		"POST /v1/routes/undo":     {{target: "?version=3&dry_run=1"}, {target: "?version=3&dry_run=1&source=prog"}},
		"POST /v1/routes/retry":    plain, "POST /v1/routes/trial/grow": plain, "POST /v1/routes/trial/promote": plain, "POST /v1/routes/trial/stop": plain,

		"POST /v1/nodes/{name}/keep-drained": {{target: "/v1/nodes/none/keep-drained"}},

		"GET /v1/endpoints/drains":   plain,
		"POST /v1/endpoints/drain":   {{body: `{"url": "http://192.0.2.99"}`}},
		"POST /v1/endpoints/undrain": {{body: `{"url": "http://192.0.2.99"}`}},

		"GET /v1/envoys":         plain,
		"POST /v1/envoys/report": {{body: `{"streams": []}`}},

		"GET /v1/routes/wait": {{target: "/v1/routes/wait?version=1&wait=all"}},

		"GET /v1/tenant-usage":                plain,
		"POST /v1/tenants/{name}/usage/reset": {{"/v1/tenants/stored/usage/reset", `{"limit": "none"}`}},
		"POST /v1/accept-loss":                {{"/v1/accept-loss", `{}`}},
		"POST /v1/tenants/{name}/credits":     {{"/v1/tenants/stored/credits", `{"limit": "none", "granted": 1}`}},
		"POST /v1/tenants/{name}/usage/extra": {{"/v1/tenants/stored/usage/extra", `{"limit": "none", "amount": 1}`}},

		"GET /v1/tenants": plain, "GET /v1/tenant-export": plain, "GET /v1/tenant-history": plain,
		"GET /v1/tenants/{name}":              {{target: "/v1/tenants/stored"}},
		"GET /v1/tenants/{name}/history":      {{target: "/v1/tenants/stored/history"}},
		"GET /v1/tenants/{name}/usage":        {{target: "/v1/tenants/stored/usage"}},
		"POST /v1/tenant-import":              {{body: `{"tenants": [{"name": "stored", "plan": "pro", "keys": [{"sha256": "NEVER_importedkey"}]}]}`}},
		"POST /v1/tenants/{name}":             {{"/v1/tenants/stored", `{"plan": "pro"}`}},
		"POST /v1/tenants/{name}/keys":        {{"/v1/tenants/stored/keys", `{"sha256": "NEVER_givenkey"}`}},
		"POST /v1/tenants/{name}/keys/revoke": {{"/v1/tenants/stored/keys/revoke", `{"name": "NEVER_keyasname"}`}},
		"POST /v1/tenants/{name}/keys/expire": {{"/v1/tenants/stored/keys/expire", `{"name": "NEVER_keyasname", "expires": "1d"}`}},
		"POST /v1/tenants/{name}/create":      {{"/v1/tenants/new/create", `{"plan": "pro", "key": {"sha256": "NEVER_givenkey"}}`}},
		"POST /v1/tenants/{name}/suspend":     {{target: "/v1/tenants/stored/suspend"}},
		"POST /v1/tenants/{name}/resume":      {{target: "/v1/tenants/stored/resume"}},
		"POST /v1/tenants/{name}/remove":      {{target: "/v1/tenants/stored/remove"}, {target: "/v1/tenants/NEVER_keyastenant/remove"}},

		"GET /v1/tokens":         plain,
		"POST /v1/tokens":        {{body: `{"name": "mgwa_NEVER_tokenasname", "role": "read", "expires": "1d"}`}},
		"POST /v1/tokens/trust":  {{body: `{"name": "mgwa_NEVER_tokenasname", "role": "read", "expires": "1d"}`}},
		"POST /v1/tokens/expire": {{body: `{"name": "ci", "id": "NEVER_tokenasid", "expires": "1d"}`}},
		"POST /v1/tokens/revoke": {{body: `{"name": "mgwa_NEVER_tokenasname"}`}, {body: `{"name": "NEVER_filetokenasname"}`}},

		"POST /v1/drain": plain, "POST /v1/undrain": plain, "POST /v1/reload": plain, "POST /v1/certificates/replacement": plain,
		"POST /v1/certificates/forget":  {{body: `{"name": "shop.example"}`}},
		"POST /v1/certificates/retry":   {{body: `{"name": "shop.example"}`}},
		"POST /v1/certificates/import":  {{body: `{"certificates": [{"chain": "", "key": "NEVER_import"}]}`}},
		"POST /v1/nodes/{name}/drain":   {{target: "/v1/nodes/none/drain"}, {target: "/v1/nodes/NEVER_tokenasnode/drain"}},
		"POST /v1/nodes/{name}/remove":  {{target: "/v1/nodes/none/remove"}},
		"POST /v1/nodes/{name}/undrain": {{target: "/v1/nodes/none/undrain"}},
		"POST /v1/limits/reset":         {{body: `{"limit": "none", "subject": {"x-api-key": "NEVER_reset"}}`}},
		"POST /v1/weight":               {{body: `{"weight": 100}`}},
		"POST /v1/chaos/clock":          {{body: `{"offset": "0s"}`}},
		"POST /v1/keys/install":         unknownKey, "POST /v1/keys/use": unknownKey, "POST /v1/keys/remove": unknownKey,
		"POST /v1/bans":                 {{body: `{"cidr": "192.0.2.1", "for": "1m"}`}},
		"POST /v1/bans/remove":          {{body: `{"cidr": "192.0.2.1"}`}},
		"POST /v1/endpoint-sets":        {{body: `{"name": "s", "addresses": []}`}},
		"POST /v1/endpoint-sets/renew":  plain,
		"POST /v1/endpoint-sets/remove": {{body: `{"name": "s"}`}},
		"POST /v1/secrets":              {{body: `{"name": "other", "content": "NEVER_put"}`}, {body: `{"name": "users", "content": "NEVER_replace"}`}},
		"POST /v1/secrets/remove":       {{body: `{"name": "other"}`}},
	}
}

// adminRoutes returns the patterns of the rows in the source code of the admin server and the parts, and that of unknown paths.
func adminRoutes(t *testing.T) []string {
	t.Helper()
	paths := repo.Glob(t, "node/*/*.go", "node/tenants/usage/*.go")
	// Enrollment and backups are features, and their calls hand out secrets on purpose.
	paths = slices.DeleteFunc(paths, regexp.MustCompile(`node.(enroll|backup).[^/\\]+$`).MatchString)
	var source string
	for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		source += string(text)
	}
	patterns := []string{"/"}
	rows := regexp.MustCompile(`\bPattern: +"([^"]+)",`).FindAllStringSubmatch(source, -1)
	for _, row := range rows {
		patterns = append(patterns, row[1])
	}
	for _, page := range regexp.MustCompile(`\bpage\("([^"]+)",`).FindAllStringSubmatch(source, -1) {
		patterns = append(patterns, "GET "+page[1])
	}
	if computed := strings.Count(source, "Pattern: ") - len(rows); computed != 2 { // in pageCalls and newRouter
		t.Fatalf("%d rows have a pattern that is not a literal, want 2", computed)
	}
	slices.Sort(patterns)
	return patterns
}

// roleTokens is a tokens file with a token for each role.
const roleTokens = "ops write NEVER_write-0123456789\nviewer read NEVER_read-0123456789\nprog source NEVER_source-0123456789\n"

// callAs calls the admin API with the token of a role from roleTokens. It returns the headers and the body. It reads a
// stream until every topic has arrived.
func (p *process) callAs(role, method, target, body string) (status int, text string) {
	t := p.w.t
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+p.listen.Admin+target, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Authorization": {"Bearer NEVER_" + role + "-0123456789"}, "Content-Type": {"application/yaml"}}
	resp, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var all bytes.Buffer
	_ = resp.Header.Write(&all)
	lines, topics := bufio.NewReader(resp.Body), map[string]bool{"status": true, "mesh": true, "limits": true, "traffic": true, "events": true, "doctor": true}
	for topic := ""; len(topics) > 0 && err == nil; {
		delete(topics, topic) // its data is the next line
		var line string
		line, err = lines.ReadString('\n')
		all.WriteString(line)
		topic = strings.TrimSpace(strings.TrimPrefix(line, "event:"))
	}
	return resp.StatusCode, all.String()
}

// mustWrite makes a change with the role write.
func (p *process) mustWrite(target, body string) {
	p.w.t.Helper()
	if status, text := p.callAs("write", http.MethodPost, target, body); status != http.StatusOK {
		p.w.t.Fatalf("%s: %d %s", target, status, text)
	}
}

// sendCredentials sends requests with each kind of client credential to the marked routes.
func sendCredentials(t *testing.T, p *process) {
	t.Helper()
	send := func(c *http.Client, method, path string, header http.Header, body []byte) {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+p.listen.HTTP+path, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header = header
		resp, err := c.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	for _, path := range []string{"/api", "/failing", "/asleep", "/gather", "/guarded", "/unknown"} {
		for _, authorization := range []string{"Bearer NEVER_bearer", "Basic " + base64.StdEncoding.EncodeToString([]byte("ann:NEVER_password"))} {
			send(client, http.MethodGet, path+"?token=NEVER_query", http.Header{
				"Authorization": {authorization}, "X-Api-Key": {"NEVER_apikey"}, "Cookie": {"session=NEVER_cookie"}, "X-Request-Id": {"marked"},
			}, nil)
		}
	}
	field := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	user := func(name string) []byte { return field(2, field(1, field(1, []byte("user")), field(2, []byte(name)))) }
	call := slices.Concat(field(1, []byte("d")), user("NEVER_descriptor"), user("CONFIG_descriptor"))
	h2c := &http.Transport{Protocols: new(http.Protocols)}
	h2c.Protocols.SetUnencryptedHTTP2(true)
	defer h2c.CloseIdleConnections()
	send(&http.Client{Transport: h2c}, http.MethodPost, "/envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit",
		http.Header{"Content-Type": {"application/grpc"}}, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(call))), call...))
}

func TestNoRoleSeesASecretThatItMayNotRead(t *testing.T) {
	t.Parallel()
	var traces nodetest.Buffer
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/fail":
			w.WriteHeader(http.StatusInternalServerError)
		case "/v1/traces":
			_, _ = traces.Write(decompressed(r))
		}
	}))
	t.Cleanup(service.Close)
	w := newWorld(t)
	tokens := w.save("tokens", []byte(roleTokens))
	flags := []string{"--admin-tokens", tokens, "--rpc-auth", "NEVER_rpc", "--access-log", "all", "--log-level", "debug", "--otlp", service.URL, "--trace-ratio", "1"}
	a := w.start("a", flags...)
	a.mustWrite("/v1/secrets", `{"name": "users", "content": "ann:NEVER_secret"}`)
	a.mustWrite("/v1/routes?strict=0", fmt.Sprintf(markedRoutes, service.Listener.Addr()))
	a.mustWrite("/v1/routes?source=prog", "routes: ["+programRoute+"]")
	b := w.start("b", append(flags, "--join", a.listen.Gossip, "--routes", w.save("routes.yaml", []byte("routes: []")))...)
	shows := func(target string, texts ...string) {
		t.Helper()
		eventually(t, target+" shows "+strings.Join(texts, ", "), func() error {
			_, got := a.callAs("read", http.MethodGet, target, "")
			if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) }) {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
	shows("/v1/routes/explain?url=/api&mesh=1", `"agree": true`, `"node": "b"`)
	w.save("routes.yaml", []byte(`routes: [{name: bad, upstream: gone, request_headers: {set: {a: NEVER_fileline}}, auth: [{forward: {url: "http://u:NEVER_fileurl@a/?NEVER_filequery"}}]}]`))
	sendCredentials(t, a)
	sendCredentials(t, b)
	shows("/v1/events?mesh=1", "route file not applied", "could not load credentials")
	shows("/v1/limits?mesh=1", "x-api-key=(hidden:", "cookie=(hidden:", "user=(hidden:")
	shows("/v1/limits?mesh=1&key=NEVER_apikey", "x-api-key=(hidden:")
	shows("/v1/limits?mesh=1&key=user=NEVER_descriptor", "user=(hidden:")

	_, table := a.callAs("read", http.MethodGet, "/v1/routes", "")
	calls := adminCalls(regexp.MustCompile(`"x-b": "(.*?)"`).FindStringSubmatch(table)[1], tokens)
	patterns := adminRoutes(t)
	if covered := slices.Sorted(maps.Keys(calls)); !slices.Equal(covered, patterns) {
		t.Fatalf("adminCalls must have a request for each admin route:\n got %q\nwant %q", covered, patterns)
	}
	basic := base64.StdEncoding.EncodeToString([]byte("ann:NEVER_password"))[:20]
	check := func(where, text string, forbidden *regexp.Regexp) {
		t.Helper()
		if at := forbidden.FindStringIndex(strings.ReplaceAll(text, basic, "NEVER_basic")); at != nil {
			t.Errorf("%s has a secret: ...%s", where, text[max(0, at[0]-200):min(len(text), at[1]+20)])
		}
	}
	for _, role := range []string{"unknown", "read", "source", "write"} {
		a.mustWrite("/v1/routes?strict=0", `routes: [{name: own, match: [{path: /own, headers: [{name: x-key, value: CONFIG_added}]}], respond: {status: 200}}]`)
		for _, pattern := range patterns {
			method, path, _ := strings.Cut(pattern, " ")
			for _, call := range calls[pattern] {
				if !strings.HasPrefix(call.target, "/") {
					call.target = path + call.target
				}
				status, text := a.callAs(role, strings.Replace(method, "/", "GET", 1), call.target, call.body)
				isChange := method == http.MethodPost && !forReaders.MatchString(path)
				if isChange && (role == "read" || (role == "source" && !forSources.MatchString(path))) && status != http.StatusForbidden {
					t.Errorf("POST %s as %s: got %d, want 403", call.target, role, status)
				}
				forbidden := anyMarker
				if role == "write" && strings.HasPrefix(path, "/v1/routes") {
					forbidden = neverMarker
				}
				for _, pasted := range neverMarker.FindAllString(call.target, -1) { // an error may quote the caller's own path
					if method == http.MethodPost {
						text = strings.ReplaceAll(text, pasted, "")
					}
				}
				check(fmt.Sprintf("the response to %s %s as %s", method, call.target, role), text, forbidden)
			}
		}
	}
	if status, _ := a.callAs("read", http.MethodGet, "/v1/limits?show_values=1", ""); status != http.StatusForbidden {
		t.Errorf("the role read asks for the values of descriptors: got %d, want 403", status)
	}
	if _, used := a.callAs("write", http.MethodGet, "/v1/limits?mesh=1&show_values=1", ""); !strings.Contains(used, "CONFIG_descriptor") {
		t.Errorf("the role write does not see the value that a descriptor names: %s", used)
	}
	_, backup := a.callAs("write", http.MethodGet, "/v1/routes", "")
	if got, want := len(anyMarker.FindAllString(backup, -1)), strings.Count(markedRoutes, "CONFIG_"); got != want {
		t.Errorf("the role write reads %d of %d secrets in the table", got, want)
	}
	eventually(t, "traces arrive", func() error {
		if !strings.Contains(traces.String(), "/guarded") {
			return io.EOF
		}
		return nil
	})
	a.callAs("write", http.MethodPost, "/v1/NEVER_tokenaspath", "")
	shows("/v1/audit?limit=1000", `"unknown"`, "/v1/tenants/{name}/remove", "tenant/stored")
	_, records := b.callAs("read", http.MethodGet, "/v1/audit?limit=1000", "")
	check("the audit log", records, anyMarker)
	check("a trace", traces.String(), anyMarker)
	check("the log", a.log.String()+b.log.String(), anyMarker)
}

// decompressed returns the body of r.
func decompressed(r *http.Request) []byte {
	var body io.Reader = r.Body
	if r.Header.Get("Content-Encoding") == "gzip" {
		plain, err := gzip.NewReader(body)
		if err != nil {
			return nil
		}
		body = plain
	}
	data, _ := io.ReadAll(body)
	return data
}
