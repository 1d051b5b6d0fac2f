package abilities

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/tabletest"
)

// compiled returns the rules and upstreams of a route file.
func compiled(t *testing.T, text string) *routetable.Table {
	t.Helper()
	f, err := routefile.Decode(nil, tabletest.File(text))
	if err != nil {
		t.Fatal(err)
	}
	table, problems := routetable.Compile(f.Spec)
	if problems := problems.Errors(); len(problems) > 0 {
		t.Fatal(problems)
	}
	return table
}

func TestWhatANodeLacksForATableIsFoundWithoutConnecting(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	broken := filepath.Join(dir, "users")
	if err := os.WriteFile(broken, []byte("no colon"), 0o600); err != nil {
		t.Fatal(err)
	}
	table := compiled(t, strings.ReplaceAll(`
upstreams:
- {name: secure, tls: {ca: DIR/ca.pem}, endpoints: ["https://10.0.0.1"]}
- {name: plain, tls: {ca: DIR/ca.pem}, endpoints: ["http://10.0.0.1"]}
- name: named
  endpoints: ["http://known", "http://gone", "http://served", "dnssrv+http://records", "dnssrv+http://nothing", {url: "http://far", region: us}]
routes:
- {name: inner, listeners: [inner], respond: {status: 200}}
- {name: secret, auth: [{basic: {file: DIR/users}}], respond: {status: 200}}
- {name: token, auth: [{jwt: {jwks: DIR/keys, algorithms: [ES256]}}, {jwt: {jwks: "https://issuer/keys", algorithms: [ES256]}}], respond: {status: 200}}
`, "DIR", dir))
	looked := make(chan string, 9)
	n := Node{
		Region: "eu", InUse: compiled(t, `{upstreams: [{name: old, endpoints: ["http://served"]}], routes: [{name: r, upstream: old}]}`),
		Missing: func(r *routetable.CompiledRoute) []string {
			if r.Name == "inner" {
				return []string{"no node has a listener inner"}
			}
			return nil
		},
		Lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
			looked <- host
			if host == "known" {
				return []netip.Addr{netip.MustParseAddr("10.0.0.1")}, nil
			}
			return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		},
		LookupSRV: func(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
			if name == "records" {
				return "", []*net.SRV{{Target: "x"}}, nil
			}
			return "", nil, nil
		},
	}
	var got []string
	for _, m := range n.Lacks(table.CompiledRoutes(), table.CompiledUpstreams()) {
		got = append(got, strings.ReplaceAll(m.Object+" "+m.Field+" "+m.Detail, dir, "DIR"))
	}
	want := []string{
		"route/inner  no node has a listener inner",
		"route/secret auth.basic.file DIR/users: ",
		"route/token auth.jwt.jwks DIR/keys: no such file or directory",
		"upstream/secure tls read CA: open DIR/ca.pem: no such file or directory",
		"upstream/named endpoints http://gone: no address found",
		"upstream/named endpoints dnssrv+http://nothing: no address found",
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	close(looked)
	if len(looked) != 2 {
		t.Errorf("looked up %d names, want known and gone", len(looked))
	}
}
