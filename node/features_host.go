package node

import (
	"context"
	"crypto/x509"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/members"
)

// featureMesh implements feature.Mesh.
type featureMesh struct {
	mesh    *gossip.Mesh
	members *members.List
	calls   *members.Caller
}

func (m featureMesh) Nodes() (all []feature.Node) {
	for _, info := range m.members.All() {
		member := &info.Member
		if member.Node && (member.Status == api.MemberAlive || member.Status == api.MemberFailed) {
			all = append(all, feature.Node{
				Name:     member.Name,
				Alive:    member.Status == api.MemberAlive,
				FailedAt: member.Failed,
			})
		}
	}
	return all
}

func (m featureMesh) Call(ctx context.Context, node, service string, request []byte) ([]byte, error) {
	return m.mesh.Call(ctx, node, service, request)
}

func (m featureMesh) CallAll(ctx context.Context, service string, request []byte) map[string][]byte {
	answers := map[string][]byte{}
	for _, r := range m.calls.CallAll(ctx, service, request) {
		if r.Err == nil {
			answers[r.Node] = r.Data
		}
	}
	return answers
}

// webhookCaller returns the function that calls the URLs of on_demand.
func webhookCaller(n *Node) func(ctx context.Context, url string) error {
	if n.self.env.Post != nil {
		return n.self.env.Post
	}
	return keystore.NewCaller(n.addresses.IsForbiddenAddr).Post
}

// askTransport returns the transport for the tls_ask URLs of the routes.
func askTransport(n *Node) http.RoundTripper {
	if n.self.env.Dial != nil {
		return &http.Transport{DialContext: n.self.env.Dial, DisableKeepAlives: true}
	}
	return keystore.NewTransport(n.addresses.IsForbiddenAddr)
}

// loginConfig returns what the feature login needs from the node.
func loginConfig(n *Node) login.Config {
	return login.Config{
		Transport: func(roots *x509.CertPool) http.RoundTripper {
			return keystore.NewTransportWithCAs(n.addresses.IsForbiddenAddr, roots)
		},
		SharesKeys:       n.self.HasKeyring(),
		Push:             n.states.Push,
		RetireTicketKeys: func() { _ = n.tickets.Retire() }, // they have no file that could fail
		Secret: func(name string) ([]byte, string, bool) {
			v, _, ok := n.secrets.Values().Find(name)
			return v.Content, v.Source, ok
		},
	}
}

// onDemandPlane implements ondemand.Plane. Features are created before the data plane, so it looks the plane up at each call.
type onDemandPlane struct{ n *Node }

func (p onDemandPlane) AwaitWanted(ctx context.Context) []string { return p.n.plane.AwaitWanted(ctx) }

func (p onDemandPlane) SetCause(upstream, cause string) { p.n.plane.SetCause(upstream, cause) }

func (p onDemandPlane) Rest(upstream string, idle time.Duration) (used time.Duration, rests bool) {
	return p.n.plane.Rest(upstream, idle)
}

func (p onDemandPlane) Hold(upstream string) { p.n.plane.Hold(upstream) }

func (p onDemandPlane) Release(upstream string) { p.n.plane.Release(upstream) }

func (p onDemandPlane) Runs(ctx context.Context, upstream string) bool {
	return p.n.plane.Runs(ctx, upstream)
}

func (p onDemandPlane) States() map[string]string {
	all := map[string]string{}
	for _, s := range p.n.plane.OnDemand() {
		all[s.Upstream] = s.State
	}
	return all
}
