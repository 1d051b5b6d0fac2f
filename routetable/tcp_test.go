package routetable_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

const tcpObjects = `
listeners:
  - {name: db, address: ":5432", protocol: tcp}
  - {name: secure, address: ":5433", protocol: tcp, hosts: ["*.example.com"], tls: {certificates: [{cert: c, key: k}]}}
  - {name: web, address: ":8080"}
limits: [{name: plan, rate: 1/s, key: ["header:x-plan"], ignore_warnings: [unused-limit]}]
upstreams:
  - {name: db, protocol: tcp, endpoints: ["tcp://10.0.0.1:5432", "set+tls://pool", "unix:/run/db.sock"]}
  - {name: web, endpoints: ["http://10.0.0.1"]}
`

func decodeTCP(t *testing.T, text string) *routetable.Spec {
	t.Helper()
	f, err := routefile.Decode(tabletest.Env, tabletest.File(text))
	if err != nil {
		t.Fatal(err)
	}
	return f.Spec
}

func TestTheValidatorKeepsTCPAndHTTPApart(t *testing.T) {
	t.Parallel()
	route := func(keys string) string { return tcpObjects + "routes: [{name: r, " + keys + "}]" }
	upstream := func(keys string) string { return "upstreams: [{name: u, " + keys + "}]" }
	listener := func(keys string) string { return `listeners: [{name: l, address: ":1", ` + keys + "}]" }
	for text, want := range map[string]string{
		route("listeners: [db], upstream: db, priority: high, timeouts: {idle: 0s}"):      "",
		route("listeners: [db], upstream: web"):                                           "routes[0].upstream",
		route("upstream: db"):                                                             "routes[0].upstream",
		route("upstream: web, mirror: {upstream: db, percent: 1}"):                        "routes[0].mirror.upstream",
		route("listeners: [db], upstream: db, auth: [{mtls: {}}]"):                        "routes[0].auth",
		route("listeners: [db], upstream: db, timeouts: {request: 1s}"):                   "routes[0].timeouts.request",
		route("listeners: [db], split: [{weight: 1, respond: {status: 500}}]"):            "routes[0].split[0].respond",
		route("listeners: [db], upstream: db, limits: [plan]"):                            "routes[0].limits[0]",
		route("listeners: [db, web], upstream: db"):                                       "routes[0].listeners[1]",
		route("listeners: [db], hosts: [a.example.com], upstream: db"):                    "routes[0].hosts",
		route("listeners: [web], hosts: [a], tls: passthrough, upstream: db"):             "routes[0].listeners[0]",
		route("tls: passthrough, upstream: db"):                                           "routes[0].tls",
		upstream(`protocol: tcp, endpoints: ["tcp://db"]`):                                "upstreams[0].endpoints[0].url",
		upstream(`protocol: tcp, endpoints: ["tcp://db:1/path"]`):                         "upstreams[0].endpoints[0].url",
		upstream(`protocol: tcp, endpoints: ["http://db"]`):                               "upstreams[0].endpoints[0].url",
		upstream(`endpoints: ["tcp://db:1"]`):                                             "upstreams[0].endpoints[0].url",
		upstream("proxy_protocol: v2"):                                                    "upstreams[0].proxy_protocol",
		upstream("health_check: {path: /, strict: true}"):                                 "upstreams[0].health_check.strict",
		upstream("protocol: tcp, balance: {sticky: {}}"):                                  "upstreams[0].balance.sticky",
		upstream("protocol: tcp, health_check: {statuses: [200]}"):                        "upstreams[0].health_check.statuses",
		upstream("protocol: tcp, tcp_keepalive: {idle: 1m, interval: 5s, probes: 3}"):     "",
		upstream("protocol: tcp, tcp_keepalive: {idle: 10ms}"):                            "upstreams[0].tcp_keepalive.idle",
		upstream("protocol: tcp, tcp_keepalive: {probes: 128}"):                           "upstreams[0].tcp_keepalive.probes",
		upstream("protocol: tcp, tls: {alpn: postgresql}"):                                "",
		upstream("tls: {alpn: postgresql}"):                                               "upstreams[0].tls.alpn",
		upstream("tcp_keepalive: {}"):                                                     "upstreams[0].tcp_keepalive",
		listener("tls: {certificates: [{cert: c, key: k}], alpn: [h2]}"):                  "listeners[0].tls.alpn",
		listener("protocol: tcp, tls: {certificates: [{cert: c, key: k}], alpn: ['']}"):   "listeners[0].tls.alpn[0]",
		listener("protocol: udp"):                                                         "listeners[0].protocol",
		listener("protocol: tcp, tls: {certificates: [{cert: c, key: k}], client_ca: a}"): "listeners[0].tls.client_ca",
	} {
		var got []string
		for _, p := range routetable.Validate(decodeTCP(t, text)).Errors() {
			got = append(got, p.Path)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got errors at %q, want %q", strings.TrimPrefix(text, tcpObjects), got, want)
		}
	}
}

func TestTheNarrowestHostAndThenTheOldestRouteGetsAConnection(t *testing.T) {
	t.Parallel()
	spec := decodeTCP(t, tcpObjects+`routes:
  - {name: a-newer, listeners: [db], upstream: db, created: 2026-02-01T00:00:00Z}
  - {name: b-older, listeners: [db, secure], upstream: db, created: 2026-01-01T00:00:00Z}
  - {name: wide, listeners: [secure, https], hosts: ["*.example.com"], tls: passthrough, upstream: db}
  - {name: narrow, listeners: [secure], hosts: ["*.eu.example.com"], upstream: db}
  - {name: mail, hosts: [Mail.example.com], tls: passthrough, upstream: db}
  - {name: http, hosts: [mail.example.com, www.example.com], upstream: web}`)
	table, problems := routetable.Compile(spec)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	for at, want := range map[[2]string]string{
		{"db", ""}: "b-older", {"db", "mail.example.com"}: "b-older",
		{"secure", "www.example.com"}: "wide", {"secure", "a.eu.example.com"}: "narrow", {"secure", "example.org"}: "",
		{"https", "mail.example.com"}: "mail", {"https", "a.eu.example.com"}: "wide", {"https", "www.example.com"}: "", {"https", ""}: "",
	} {
		got := ""
		if rule := table.MatchTCP(at[0], []byte(at[1])); rule != nil {
			got = rule.Name
		}
		if got != want {
			t.Errorf("%q got route %q, want %q", at, got, want)
		}
	}
	if table.NeedsServerName("db") {
		t.Error("a listener without routes by host waits for the client")
	}
	if warnings := table.Unused(spec); len(warnings) != 1 || warnings[0].Object != "route/a-newer" {
		t.Errorf("got the warnings %v, want one for the newer route", warnings)
	}
}

// Two nodes can accept the route and the change of its listener at the same time.
func TestAnHTTPRouteIsBrokenOnceItsListenerBecomesTCP(t *testing.T) {
	t.Parallel()
	objects := decodeTCP(t, tcpObjects+"routes: [{name: r, listeners: [web], upstream: web}]").Objects()
	before := new(routetable.Table).Recompile(objects, crdt.Stamp{}, "")
	objects.Listeners = []*routetable.Listener{{Name: "web", Address: ":8080", Protocol: "tcp"}}
	if rule := before.Recompile(objects, crdt.Stamp{}, "").MatchTCP("web", nil); rule == nil || rule.Broken == "" {
		t.Errorf("got %+v, want a broken route", rule)
	}
}
