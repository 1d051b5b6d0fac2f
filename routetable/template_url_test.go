package routetable_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// findingsIn returns the errors and warnings of a route file as one text.
func findingsIn(text string) string {
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
	if err != nil {
		return err.Error()
	}
	_, problems := routetable.Compile(file.Spec)
	var all []string
	for _, p := range problems {
		all = append(all, p.Error())
	}
	return strings.Join(all, "\n")
}

func expectFinding(t *testing.T, text, want string) {
	t.Helper()
	if got := findingsIn(text); !strings.Contains(got, want) || (want == "" && got != "") {
		t.Errorf("%s: got %q, want %q", text, got, want)
	}
}

func TestURLTemplatesAreValidated(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		`redirect: {host: "www.${request.host}"}`:                            "would let a client choose",
		`hosts: ["*"], redirect: {host: "www.${request.host}"}`:              "would let a client choose",
		`hosts: [a.test], redirect: {host: "${request.header.x-host}"}`:      "the only placeholder allowed here",
		`hosts: [a.test], redirect: {host: "${request.query.to}"}`:           "the only placeholder allowed here",
		`hosts: ["*.a.test"], redirect: {host: "www.${request.host}"}`:       "",
		`redirect: {path: "/${request.host}"}`:                               "in the path_format, query and host",
		`redirect: {path: /a, path_format: /b}`:                              "cannot be combined with path",
		`redirect: {path_format: "/${request.host}/$1"}`:                     "needs a match by path_regex",
		`redirect: {path: "/a?b=1"}`:                                         "into the key query",
		`redirect: {path_format: "${request.path}/"}`:                        "",
		`redirect: {path_format: "${request.host}/a"}`:                       "begins with / or ${request.path}",
		`redirect: {path_format: "/a${request.uri}"}`:                        "unknown placeholder ${request.uri}",
		`redirect: {query: "user=${claim.sub}"}`:                             "unknown placeholder ${claim.sub}",
		`redirect: {query: "?a=1"}`:                                          "without the question mark",
		`redirect: {query: "a=b c"}`:                                         "percent-encoded",
		`redirect: {query: "a=100%"}`:                                        "percent-encoded",
		`redirect: {query: "a=$1"}`:                                          "needs a match by path_regex",
		`redirect: {query: "a=$2"}, match: [{path_regex: "/(.*)"}]`:          "$2 refers to group 2",
		`redirect: {query: "a=1&$args"}`:                                     "write ${request.query}",
		`upstream: u, rewrite: {query: "user=${claim.sub}"}`:                 "the route verifies no claims",
		`upstream: u, rewrite: {host: "${request.header.x-host}"}`:           "unknown placeholder",
		`upstream: u, request_headers: {set: {x-id: "${request.cookie.i}"}}`: "unknown placeholder",
		`upstream: u, match: [{client_ip: {cidrs: [office]}}]`:               "match[0].client_ip.cidrs[0]",
	} {
		expectFinding(t, `{upstreams: [{name: u, endpoints: ["http://10.0.0.1"]}], routes: [{name: a, `+keys+`}]}`, want)
	}
}

func TestBackupsAndCheckOptionsAreValidated(t *testing.T) {
	t.Parallel()
	const (
		web = `endpoints: ["http://10.0.0.1"], `
		tcp = `protocol: tcp, endpoints: ["tcp://10.0.0.1:1"], `
	)
	for keys, want := range map[string]string{
		`endpoints: ["http://10.0.0.1", {url: "http://10.0.0.2", backup: true}]`:                                      "",
		`endpoints: [{url: "http://10.0.0.1", region: eu}, {url: "http://10.0.0.2", region: us, backup: true}]`:       "region us has no other endpoint",
		`endpoints: ["http://10.0.0.1", {url: "http://10.0.0.2", backup: true}], on_demand: {start: "http://a.test"}`: "cannot be combined with on_demand",
		`endpoints: [{url: "http://10.0.0.1", check_port: 81}]`:                                                       "needs health_check",
		`endpoints: [{url: "http://10.0.0.1", skip_check: true}]`:                                                     "has no health_check",
		`endpoints: [{url: "http://10.0.0.1", skip_check: true, check_port: 81}], health_check: {path: /}`:            "cannot be combined with skip_check",
		`endpoints: ["unix:/run/a.sock"], health_check: {path: /, port: 81}`:                                          "a unix socket has no host",
		web + `health_check: {path: /, port: 81, tls: true}, tls: {server_name: a.test}`:                              "",
		web + `health_check: {path: /, send: a, expect: b}`:                                                           "needs an upstream with protocol: tcp",
		web + `protocol: h2c, health_check: {grpc: {}, expect: b}`:                                                    "cannot be combined with grpc",
		web + `balance: {policy: consistent_hash, hash: {query: a, claim: b}}`:                                        "balance.hash",
		tcp + `health_check: {send: a}`:                                                                               "needs expect",
		tcp + `health_check: {send: 'PING\r\n', expect: PONG}`:                                                        "only between double quotes",
		tcp + `health_check: {send: "PING\r\n", expect: PONG}`:                                                        "",
	} {
		expectFinding(t, `upstreams: [{name: u, `+keys+`}]`, want)
	}
}

func TestARouteIsHiddenOnlyByRoutesForAllItsClients(t *testing.T) {
	t.Parallel()
	for winner, want := range map[string]bool{"10.0.0.0/8": true, "10.1.1.0/24": false, "192.168.0.0/16": false} {
		text := `routes: [{name: a, precedence: 1, match: [{client_ip: {cidrs: [` + winner + `]}}], respond: {status: 200}},
  {name: b, match: [{client_ip: {cidrs: [10.1.0.0/16]}}], respond: {status: 200}}]`
		file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		table, _ := routetable.Compile(file.Spec)
		if got := table.Unused(file.Spec); (len(got) > 0) != want {
			t.Errorf("behind a route for %s, got the warnings %v", winner, got)
		}
	}
}

// An earlier release would drop a route whose match it cannot read, and a wider route would get its requests.
func TestARouteForSomeClientsIsStoredWithAWiderMatch(t *testing.T) {
	t.Parallel()
	route := &routetable.Route{Name: "a", Match: []routetable.Match{{Path: "/a", ClientIP: &routetable.CIDRs{CIDRs: []string{"10.0.0.0/8"}}}}, Upstream: "u"}
	stored, err := routetable.StoredJSON(route)
	if want := `{"name":"a","match":[{"path":"/a"}],"created":"0000-01-01T00:00:00Z","wrapped_route":`; err != nil || !strings.HasPrefix(string(stored), want) {
		t.Errorf("got %s and the error %v, want it to begin with %s", stored, err, want)
	}
}

func TestWhatRewritesAndChecksSendIsHidden(t *testing.T) {
	t.Parallel()
	for _, o := range []routetable.Object{
		&routetable.Route{Name: "a", Rewrite: &routetable.Rewrite{Query: new("key=s3cret")}},
		&routetable.Upstream{Name: "a", HealthCheck: &routetable.HealthCheck{Send: "AUTH s3cret\r\n"}},
	} {
		routetable.Hide(o, func(string) string { return "x" })
		if shown, _ := json.Marshal(o); strings.Contains(string(shown), "s3cret") {
			t.Errorf("a reader sees %s", shown)
		}
	}
}
