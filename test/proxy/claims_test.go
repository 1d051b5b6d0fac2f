package proxy_test

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestOnlyVerifiedClaimsReachTheUpstreamInHeaders(t *testing.T) {
	creds := newCredentials(t)
	up := startRecorder(t, nil)
	spec := behind(up.addr, jwt("keys"), routetable.Auth{APIKey: &routetable.APIKey{}})
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{
		Set: map[string]string{"x-user": "${claim.sub}", "x-org": "${claim.https://example.com/org}"},
		Add: map[string]string{"x-roles": "${claim.realm_access.roles}"},
	}
	g := startGateway(t, dataplane.Config{Credentials: creds}, spec)
	bearer := func(claims map[string]any) string { return "Authorization: Bearer " + creds.token(claims) + "\r\n" }
	unverified := "x-api-key: acme-key\r\nAuthorization: Bearer " + newCredentials(t).token(map[string]any{"sub": "root"}) + "\r\n"
	for i, c := range []struct{ name, credentials, user, org, roles string }{
		{"all kinds", bearer(map[string]any{"sub": "Zoë", "https://example.com/org": 7, "realm_access": map[string]any{"roles": []string{"a", "b"}}}), "Zoë", "7", "a,b"},
		{"a name with dots wins", bearer(map[string]any{"realm_access.roles": "a", "realm_access": map[string]any{"roles": "b"}}), "", "", "a"},
		{"missing claims", bearer(nil), "", "", ""},
		{"line break", bearer(map[string]any{"sub": "ann\r\nx-org: 1"}), "", "", ""},
		{"space that parsers trim", bearer(map[string]any{"sub": "root "}), "", "", ""},
		{"accepted by another method", unverified, "", "", ""},
	} {
		if a, body := g.ask(t, c.credentials+"X-User: root\r\nX-Roles: admin\r\nx_user: root\r\n"); a.StatusCode != 200 {
			t.Fatalf("%s: got %d %s", c.name, a.StatusCode, body)
		}
		request, err := http.ReadRequest(bufio.NewReader(strings.NewReader(up.seen()[i])))
		if err != nil {
			t.Fatal(err)
		}
		got := request.Header
		for name, want := range map[string][]string{"x-user": {c.user}, "x-org": {c.org}, "x-roles": {c.roles}, "x_user": nil} {
			if !slices.Equal(got.Values(name), want) {
				t.Errorf("%s: %s is %q, want %q", c.name, name, got.Values(name), want)
			}
		}
	}
}

func TestAClientCannotSendAClaimHeaderAsATrailer(t *testing.T) {
	creds := newCredentials(t)
	trailers := make(chan http.Header, 1)
	up := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		trailers <- r.Trailer
	}))
	defer up.Close()
	spec := behind(up.Listener.Addr().String(), jwt("keys"))
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{Set: map[string]string{"x-user": "${claim.sub}"}}
	g := startGateway(t, dataplane.Config{Credentials: creds}, unbuffered(spec))
	a, _, err := g.dial(t).send("POST / HTTP/1.1\r\nHost: a.test\r\nAuthorization: Bearer " + creds.token(nil) +
		"\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nX-User: root\r\nX-Sum: 1\r\n\r\n").answer("POST")
	if err != nil || a.StatusCode != 200 {
		t.Fatalf("got %v and %v", a, err)
	}
	if got := <-trailers; got.Get("x-user") != "" || got.Get("x-sum") != "1" {
		t.Errorf("got the trailers %v, want only x-sum", got)
	}
}

func TestALimitCountsByAClaim(t *testing.T) {
	creds := newCredentials(t)
	spec := limitedSpec(startRecorder(t, nil).addr, routetable.Limit{Name: "l", Rate: hourly(1), Key: []string{"claim:org", "claim:sub"}})
	spec.Routes[0].Auth = []routetable.Auth{jwt("keys")}
	g := startGateway(t, dataplane.Config{Credentials: creds, Limiter: newLone()}, spec)
	for _, c := range []struct {
		claims map[string]any
		want   int
	}{
		{map[string]any{"sub": "ann"}, 200},
		{map[string]any{"sub": "ann", "jti": "another token"}, 429},
		{map[string]any{"sub": "bob"}, 200},
		{map[string]any{"org": "a\x00b", "sub": "c"}, 200},
		{map[string]any{"org": "a", "sub": "b\x00c"}, 200},
		{nil, 200},
		{map[string]any{"name": "no subject either"}, 429},
	} {
		if a, _ := g.ask(t, "Authorization: Bearer "+creds.token(c.claims)+"\r\n"); a.StatusCode != c.want {
			t.Errorf("%v: got %d, want %d", c.claims, a.StatusCode, c.want)
		}
	}
}
