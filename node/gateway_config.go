package node

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/calls"
)

func (g *gateway) gossipConfig(
	queries map[string]func([]byte) []byte,
	services map[string]gossip.Service,
) gossip.Config {
	c := g.self.Config.Gossip
	// Without this file, the keys seem to be newer than they are.
	encrypted, _ := datadir.ReadJSON[map[string]uint64](g.self.Dir, keyUsageFile)
	var secure *gossip.StreamTLS
	if g.meshTLS.Enabled() {
		secure = &gossip.StreamTLS{
			Client: g.meshTLS.StreamClient,
			Server: g.meshTLS.StreamServer,
			Prefer: c.Streams == "prefer",
		}
	}
	// The relay service makes calls on behalf of another node's callAll.
	services[calls.RelayService] = func(q []byte) ([]byte, error) {
		return calls.ServeRelay(q, g.self.Now, g.mesh.Call)
	}
	return gossip.Config{
		Name:             g.self.Config.Node.Name,
		ID:               g.self.Identity.ID,
		Region:           g.self.Config.Node.Region,
		Bind:             c.Bind,
		Advertise:        c.Advertise,
		RPC:              c.RPC,
		RPCAuth:          string(c.RPCAuth),
		Seeds:            c.Join,
		Peers:            members.SavedPeers(g.self.Dir),
		Profile:          gossip.Profile(c.Profile),
		KeyringFile:      c.KeyringFile,
		ReplaceFile:      datadir.ReplaceAnywhere,
		RetiredKeys:      g.retiredKeys,
		Sealed:           encrypted,
		ReconnectTimeout: c.ForgetFailedAfter,
		TLS:              secure,
		Queries:          queries,
		Services:         services,
		Datagrams:        g.datagramServices(),
		OnChange:         g.memberChanged,
		OnMove: func() {
			g.report.Publish()
			g.addresses.Moved()
		},
		OnLeaveCommand: func() { g.limiter.Retire() },
		Network:        g.self.env.Gossip,
	}
}

func (g *gateway) planeConfig() dataplane.Config {
	var link func(node string) *tls.Config
	if g.self.Config.Listen.Mesh != "" {
		link = g.meshTLS.LinkClient
	}
	var linkRevoked func([]*x509.Certificate) bool
	if g.enrollment != nil {
		linkRevoked = g.enrollment.IsRevokedLink
	}
	var traced func(*telemetry.Record)
	if g.observability.spans != nil {
		traced = g.observability.spans.Add
	}
	var challenge func(host, token string) string
	if c := g.automatic.certificates; c != nil {
		challenge = c.HTTPChallenge
	}
	live := g.self.Live.Load()
	return dataplane.Config{
		Link:             link,
		LinkRevoked:      linkRevoked,
		Challenge:        challenge,
		Traced:           traced,
		TraceRatio:       live.Tracing.Ratio,
		Node:             g.self.Config.Node.Name,
		Region:           g.self.Config.Node.Region,
		TrustedProxies:   live.TrustedProxies,
		ForwardedHost:    live.Forwarded.Host,
		ForwardedPrefix:  live.Forwarded.Prefix,
		ForwardedCert:    live.Forwarded.Cert,
		ForwardedHeaders: live.ForwardedHeaders,
		ProxyProtocol:    live.ProxyProtocol,
		MaxInflight:      live.MaxInflight,
		MaxConns:         live.MaxConns,
		MaxConnsPerIP:    live.MaxConnsPerIP,
		AccessLog:        g.self.accessLog(),
		Control:          g.addresses.IsManagementAddr,
		Banned:           g.bans.Contains,
		StoredTenants:    g.tenants.ForRequests(),
		EndpointSets:     g.sets,
		Secrets:          g.secrets.Find,
		DrainFinish:      live.Drain.FinishIn,
		Traffic:          g.observability.traffic,
		Requests:         g.observability.requests,
		Limiter:          g.limiter,
		Secret:           g.limiter.Secret,
		Credentials:      g.credentials,
		Features:         g.features.all,
		Now:              g.self.Now,
		Dial:             g.self.env.Dial,
		Resolve:          g.self.env.Resolve,
		SocketDirs:       g.self.Config.SocketDirs,

		IdleTimeout:      live.IdleTimeout,
		ProxyIdleTimeout: live.ProxyIdleTimeout,
		MaxRequestLine:   g.self.Config.MaxRequestLine,
		MaxHeader:        g.self.Config.MaxHeader,
	}
}
