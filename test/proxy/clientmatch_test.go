package proxy_test

import (
	"net/netip"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/proxytest"
)

func TestTheRouteWithTheNarrowestClientNetworksWins(t *testing.T) {
	t.Parallel()
	const routes = `routes:
  - {name: a, respond: {status: 200, body: everyone}}
  - {name: b, match: [{client_ip: {cidrs: [10.0.0.0/8, "fd00::/120"]}}], respond: {status: 200, body: company}}
  - {name: c, match: [{client_ip: {cidrs: [10.1.0.0/16]}}], respond: {status: 200, body: office}}`
	behindProxy := proxytest.Start(t, proxytest.Config{Routes: routes, Plane: dataplane.Config{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}})
	for client, want := range map[string]string{"10.1.2.3": "office", "::ffff:10.1.2.3": "office", "10.2.0.1": "company", "fd00::1": "company", "192.0.2.1": "everyone"} {
		if got := behindProxy.Get("/", "X-Forwarded-For: "+client).Body; got != want {
			t.Errorf("the client %s got %q, want %q", client, got, want)
		}
	}
	if got := proxytest.Start(t, proxytest.Config{Routes: routes}).Get("/", "X-Forwarded-For: 10.1.2.3").Body; got != "everyone" {
		t.Errorf("a client that claims another address got %q, want everyone", got)
	}
}
