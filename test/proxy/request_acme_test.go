package proxy_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// An authority gets its answer whatever the routes say; everything else goes its usual way.
func TestRequestsOfAnACMEAuthority(t *testing.T) {
	t.Parallel()
	spec := &routetable.Spec{Routes: []routetable.Route{
		{Name: "to-https", Deny: &routetable.CIDRs{CIDRs: []string{"127.0.0.0/8"}}, Redirect: &routetable.Redirect{Scheme: "https"}},
	}}
	g := startGateway(t, dataplane.Config{Challenge: func(host, token string) string {
		if host == "shop.example" && token == "known" {
			return "known.key"
		}
		return ""
	}}, spec)
	for path, want := range map[string]int{
		"/.well-known/acme-challenge/known": 200, "/.well-known/acme-challenge/unknown": 403, "/.well-known/acme-challenge/": 403, "/": 403,
	} {
		resp, body, err := g.dial(t).send("GET " + path + " HTTP/1.1\r\nHost: Shop.example:80\r\n\r\n").answer("GET")
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != want || (want == 200 && body != "known.key") {
			t.Errorf("%s: status %d, %q, want %d", path, resp.StatusCode, body, want)
		}
	}
}
