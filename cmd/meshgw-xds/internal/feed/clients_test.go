package feed_test

import (
	"net/netip"
	"testing"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"google.golang.org/genproto/googleapis/rpc/status"

	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/feed"
	"github.com/meshgw/meshgw/cmd/meshgw-xds/internal/translate"
)

// meshIn returns a mesh whose upstream orders has one endpoint in each of these regions.
func meshIn(regions ...string) *translate.Mesh {
	m := mesh("orders")
	u := m.Upstreams["orders"]
	for i, region := range regions {
		address := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 80)
		u.Endpoints = append(u.Endpoints, translate.Endpoint{Address: address, Region: region, Weight: 1, Healthy: true})
	}
	return m
}

// askFrom sends a request for the resource orders as a client of the region us.
func (c *client) askFrom(typ string, r *discovery.DiscoveryRequest) {
	c.t.Helper()
	r.TypeUrl, r.ResourceNames, r.Node = typ, []string{"orders"}, &core.Node{Locality: &core.Locality{Region: "us"}}
	if err := c.stream.Send(r); err != nil {
		c.t.Fatal(err)
	}
}

func firstRegion(t *testing.T, r *discovery.DiscoveryResponse) string {
	t.Helper()
	var all endpoint.ClusterLoadAssignment
	if err := r.GetResources()[0].UnmarshalTo(&all); err != nil || len(all.GetEndpoints()) == 0 {
		t.Fatalf("%v: %v", r, err)
	}
	return all.GetEndpoints()[0].GetLocality().GetRegion()
}

func TestAConnectedClientFollowsTheEndpointsOfItsRegion(t *testing.T) {
	t.Parallel()
	f := feed.New("a", meshIn("eu"), zerolog.Nop(), prometheus.NewRegistry())
	c := start(t, f)
	c.askFrom(resource.EndpointType, new(discovery.DiscoveryRequest))
	for _, regions := range [][]string{{"eu"}, {"eu", "us"}, {"eu"}} {
		f.Set(meshIn(regions...))
		r := c.answer()
		if got, want := firstRegion(t, r), regions[len(regions)-1]; got != want {
			t.Errorf("with endpoints in %v, the client calls %s", regions, got)
		}
		c.askFrom(resource.EndpointType, &discovery.DiscoveryRequest{VersionInfo: r.GetVersionInfo(), ResponseNonce: r.GetNonce()})
	}
}

func TestARejectedResponseIsSentAgainOnlyWhenItChanges(t *testing.T) {
	t.Parallel()
	for _, accepted := range []string{"", "a version of another server"} {
		f := feed.New("a", meshIn("eu"), zerolog.Nop(), prometheus.NewRegistry())
		c := start(t, f)
		c.askFrom(resource.EndpointType, &discovery.DiscoveryRequest{VersionInfo: accepted})
		nonce := c.answer().GetNonce()
		c.askFrom(resource.EndpointType, &discovery.DiscoveryRequest{VersionInfo: accepted, ResponseNonce: nonce, ErrorDetail: &status.Status{Message: "no"}})
		c.askFrom(resource.EndpointType, &discovery.DiscoveryRequest{VersionInfo: accepted, ResponseNonce: nonce})
		c.askFrom(resource.ClusterType, new(discovery.DiscoveryRequest)) // its response shows that the server has read the requests before
		if r := c.answer(); r.GetTypeUrl() != resource.ClusterType {
			t.Fatalf("got the rejected response again: %v", r)
		}
		f.Set(meshIn("eu", "us"))
		if firstRegion(t, c.answer()) != "us" {
			t.Error("got the rejected response again, instead of the change")
		}
	}
}

// After a reconnect, older versions of grpc-go send a request without names for a type that they no longer use.
func TestAClientGetsAListenerAfterARequestWithoutNames(t *testing.T) {
	t.Parallel()
	f := feed.New("a", meshIn("eu"), zerolog.Nop(), prometheus.NewRegistry())
	other := start(t, f)
	other.ask(&discovery.DiscoveryRequest{ResourceNames: []string{"orders"}})
	version := other.answer().GetVersionInfo()

	c := start(t, f)
	c.ask(&discovery.DiscoveryRequest{VersionInfo: version})
	c.askFrom(resource.ClusterType, new(discovery.DiscoveryRequest)) // its response shows that the server has read the request before
	if r := c.answer(); r.GetTypeUrl() != resource.ClusterType {
		t.Fatalf("got listeners that the client would discard: %v", r)
	}
	c.ask(&discovery.DiscoveryRequest{VersionInfo: version, ResourceNames: []string{"orders"}})
	if r := c.answer(); r.GetTypeUrl() != resource.ListenerType || len(r.GetResources()) != 1 {
		t.Errorf("got %v, want the listener", r)
	}
}

// A channel drops its subscriptions when it becomes idle, and subscribes again at its next call.
func TestAClientGetsAListenerAgainAfterItHasUnsubscribed(t *testing.T) {
	t.Parallel()
	c := start(t, feed.New("a", meshIn("eu"), zerolog.Nop(), prometheus.NewRegistry()))
	c.ask(&discovery.DiscoveryRequest{ResourceNames: []string{"orders"}})
	first := c.answer()
	for _, names := range [][]string{{"orders"}, nil, {"orders"}} {
		c.ask(&discovery.DiscoveryRequest{ResourceNames: names, VersionInfo: first.GetVersionInfo(), ResponseNonce: first.GetNonce()})
	}
	if r := c.answer(); len(r.GetResources()) != 1 {
		t.Errorf("got %v, want the listener", r)
	}
}
