package node

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/status"
	"github.com/meshgw/meshgw/node/tenants"
)

func (n *Node) gossipConfig() gossip.Config {
	c := n.self.Config.Gossip
	// Without this file, the keys seem to be newer than they are.
	encrypted, _ := datadir.ReadJSON[map[string]uint64](n.self.Dir, members.KeyUsageFile)
	var secure *gossip.StreamTLS
	if n.meshTLS.Enabled() {
		secure = &gossip.StreamTLS{
			Client: n.meshTLS.StreamClient,
			Server: n.meshTLS.StreamServer,
			Prefer: c.Streams == "prefer",
		}
	}
	return gossip.Config{
		Name:             n.self.Config.Node.Name,
		ID:               n.self.Identity.ID,
		Region:           n.self.Config.Node.Region,
		Bind:             c.Bind,
		Advertise:        c.Advertise,
		RPC:              c.RPC,
		RPCAuth:          string(c.RPCAuth),
		Seeds:            c.Join,
		Peers:            members.SavedPeers(n.self.Dir),
		Profile:          gossip.Profile(c.Profile),
		KeyringFile:      c.KeyringFile,
		ReplaceFile:      datadir.ReplaceAnywhere,
		RetiredKeys:      n.retiredKeys,
		Sealed:           encrypted,
		ReconnectTimeout: c.ForgetFailedAfter,
		TLS:              secure,
		Queries:          n.queries(),
		Record:           n.record,
		OnChange:         n.memberChanged,
		OnMove: func() {
			n.report.Publish()
			n.addresses.Moved()
		},
		OnLeaveCommand: func() { n.limiter.Retire() },
		Network:        n.self.env.Gossip,
	}
}

func (n *Node) planeConfig() dataplane.Config {
	var link func(node string) *tls.Config
	if n.self.Config.Listen.Mesh != "" {
		link = n.meshTLS.LinkClient
	}
	var linkRevoked func([]*x509.Certificate) bool
	if n.enrollment != nil {
		linkRevoked = n.enrollment.IsRevokedLink
	}
	var traced func(*telemetry.Record)
	if n.observability.Spans != nil {
		traced = n.observability.Spans.Add
	}
	var challenge func(host, token string) string
	if c := n.automatic.Automatic; c != nil {
		challenge = c.HTTPChallenge
	}
	live := n.self.Live.Load()
	return dataplane.Config{
		Link:             link,
		LinkRevoked:      linkRevoked,
		Challenge:        challenge,
		Traced:           traced,
		TraceRatio:       live.Tracing.Ratio,
		Node:             n.self.Config.Node.Name,
		Region:           n.self.Config.Node.Region,
		TrustedProxies:   live.TrustedProxies,
		Envoys:           live.Envoys,
		ForwardedHost:    live.Forwarded.Host,
		ForwardedPrefix:  live.Forwarded.Prefix,
		ForwardedCert:    live.Forwarded.Cert,
		ForwardedHeaders: live.ForwardedHeaders,
		ProxyProtocol:    live.ProxyProtocol,
		MaxInflight:      live.MaxInflight,
		MaxConns:         live.MaxConns,
		MaxConnsPerIP:    live.MaxConnsPerIP,
		AccessLog:        n.self.accessLog(),
		Control:          n.addresses.IsManagementAddr,
		Banned:           n.bans.Contains,
		StoredTenants:    n.tenants.ForRequests(),
		EndpointSets:     n.sets,
		EndpointDrains:   n.drains.Current,
		Secrets:          n.secrets.Find,
		DrainFinish:      live.Drain.FinishIn,
		Traffic:          n.observability.Traffic,
		Requests:         n.observability.Requests,
		Limiter:          n.limiter,
		Secret:           n.limiter.Secret,
		Credentials:      n.credentials,
		Features:         n.features.all,
		Now:              n.self.Now,
		Dial:             n.self.env.Dial,
		Resolve:          n.self.env.Resolve,
		SocketDirs:       n.self.Config.SocketDirs,

		IdleTimeout:      live.IdleTimeout,
		ProxyIdleTimeout: live.ProxyIdleTimeout,
		MaxRequestLine:   n.self.Config.MaxRequestLine,
		MaxHeader:        n.self.Config.MaxHeader,
	}
}

// newCollector returns the collector of the node's metrics. All parts must exist.
func (n *Node) newCollector() *status.Collector {
	return &status.Collector{
		Self:         &n.self.Node,
		Logs:         n.self.logs,
		Mesh:         n.mesh,
		Members:      n.members,
		Routes:       n.routes,
		Drift:        &n.drift,
		Trials:       n.trials,
		Limiter:      n.limiter,
		Bans:         n.bans,
		Startup:      n.startup,
		Report:       n.report,
		Rotation:     n.rotation,
		RegionLinks:  n.regionLinks,
		LastBackup:   n.lastBackup,
		ACME:         n.automatic,
		Spans:        n.observability.Spans,
		Certificates: n.status.Certificates,
	}
}

// newTenants returns the stored tenants. They use the other parts of n only after it has been opened.
func newTenants(n *Node) *tenants.Store {
	return tenants.New(tenants.Config{
		Now:           n.self.Now,
		Log:           n.self.Log,
		Tables:        n.tablesInService,
		HasCaughtUp:   func() bool { return loop.IsClosed(n.mesh.Synced(tenants.StateName)) },
		CheckUpgraded: n.checkUpgraded,
		DrawsGap:      func() string { return n.limitState.Books().DrawsGap() },
		Drawn: func(tenant, limit string, ids []string) int64 {
			return n.limitState.Books().Drawn(tenant, limit, ids)
		},
		Changed: func() {
			n.tenantChanges.Add(1)
			n.statements.Changed()
		},
	})
}
