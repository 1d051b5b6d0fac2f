package proxy_test

import (
	"testing"

	"github.com/miekg/dns"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

// The first record is valid for an hour, so only the frequent lookups during a start find the changes. Its address
// goes on answering, as it does when the scheduler has given it to another service.
func TestAWaitingRequestFollowsSRVRecords(t *testing.T) {
	t.Parallel()
	names, old, started := startNameServer(t), named(t, "old"), named(t, "started")
	lasting := record(old.URL, 0, 0)
	lasting.Hdr.Ttl = 3600
	names.set(dns.RcodeSuccess, lasting)
	spec := bySRV("dnssrv+http://_http._tcp.orders.test")
	spec.Upstreams[0].OnDemand = &routetable.OnDemand{Start: "http://" + nobodyListens + "/start"}
	upstream := spec.Upstreams[0].Name
	g := startGateway(t, names.gatewayConfig(), spec)
	poll.Until(t, "the service runs", func() bool { return g.Runs(t.Context(), upstream) })

	g.Hold(upstream)
	names.set(dns.RcodeNameError)
	poll.Until(t, "the address of the removed record does not count", func() bool { return !g.Runs(t.Context(), upstream) })
	g.Release(upstream)

	c := g.dial(t).send("GET /x HTTP/1.1\r\nhost: a\r\n\r\n")
	poll.Until(t, "the request waits", func() bool { return g.OnDemand()[0].State == dataplane.Starting })
	names.set(dns.RcodeSuccess, record(started.URL, 0, 0))
	if _, body, _ := c.answer("GET"); body != "started/x" {
		t.Errorf("got %q, want the response of the started service", body)
	}
}
