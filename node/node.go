package node

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/telemetry/logs"
	"github.com/meshgw/meshgw/node/admin"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/routes/meshroutes"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/node/traffic"

	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/tenants"

	"github.com/meshgw/meshgw/routetable"
)

// Node is one gateway of the mesh, with its admin API.
type Node struct {
	gateway
	adminBans
	adminEndpointSets
	adminSecrets
	adminTenants
	trafficReports
	endpointTraffic *traffic.EndpointReports
	keys            *gossipKeys
	unfinishedWork  unfinishedWork
	findings        findingHistory
	reloadMu        sync.Mutex             // held during a reload
	replacer        *certificates.Replacer // nil = no name gets a certificate by ACME
}

// Parts of the admin API that other packages implement. Their names are not exported, so that Node
// gets their methods but no exported fields.
type (
	adminBans         = admin.Bans
	adminEndpointSets = admin.EndpointSets
	adminSecrets      = admin.Secrets
	adminTenants      = admin.Tenants
	trafficReports    interface {
		Traffic(ctx context.Context, mesh bool) api.Traffic
		admin.TrafficReports
	}
)

// New returns a node with the given configuration. build is its version. Run opens files and
// ports.
func New(cfg settings.Config, build string, log *logs.Log) *Node {
	return &Node{gateway: gateway{self: newLocalNode(cfg, build, log), opened: make(chan struct{})}}
}

// WithEnvironment replaces the environment of n. It has to be called before Run.
func (n *Node) WithEnvironment(e Environment) *Node {
	n.self.env = e
	return n
}

// Table returns the table in service. It may be called once Ready has returned true.
func (n *Node) Table() *routetable.Table { return n.routes.Table() }

// Run serves until ctx ends, then drains and leaves the mesh. It returns nil after that and
// after `serf leave`. It fails before it serves anything if a port is taken or the data
// directory is unusable, and with gossip.ErrNameInUse if another live node has the same name.
// It returns when all its goroutines have ended.
func (n *Node) Run(ctx context.Context) error {
	defer n.close()
	err := n.open(n.queries(), n.services())
	if err == nil {
		n.createAPIParts()
	}
	close(n.opened)
	if err != nil {
		return err
	}
	loops := []func(context.Context){
		func(ctx context.Context) { n.keys.saveKeyUsage(ctx, n.self.Now) },
		func(ctx context.Context) { n.findings.run(ctx, n.self.Dir, n.diagnoseSelf) },
		n.endpointTraffic.Run,
		n.watchInitialKeyring,
		n.watchCertificates,
	}
	loops = append(loops, n.features.loops()...)
	if n.automatic.certificates != nil {
		n.replacer = certificates.NewReplacer(n.automatic.certificates)
		loops = append(loops, n.replacer.Run)
	}
	serveAdmin := func(ctx context.Context) error { return n.admin.serve(ctx, n) }
	return dropSharedIdentity(n.self.Dir, n.serve(ctx, serveAdmin, loops...))
}

// createAPIParts creates the parts that only the admin API needs.
func (n *Node) createAPIParts() {
	n.keys = &gossipKeys{
		keyring: n.mesh.Mesh,
		call:    n.calls.callAll,
		store:   n.self.Dir,
		events:  n.self.Log,
		work:    &n.unfinishedWork,
		failed:  n.failedInGossip,
		missing: n.members.MissingPeers,
	}
	n.adminBans = n.bans
	n.adminEndpointSets = n.sets
	n.adminSecrets = n.secrets
	n.adminTenants = n.tenants
	n.trafficReports = n.observability.reports
	n.endpointTraffic = traffic.NewEndpointReports(traffic.EndpointConfig{
		Endpoints: n.plane.EachEndpoint,
		Members:   func() int { return len(n.mesh.Members()) },
		CallAll:   n.calls.callAll,
	})
	n.observability.registry.MustRegister(collector{n})
}

// services returns what other nodes can call at this one. See gossip.Config.Services.
func (n *Node) services() map[string]gossip.Service {
	return map[string]gossip.Service{
		meshroutes.CheckService:       func(q []byte) ([]byte, error) { return n.routes.ServeCheck(q) },
		meshroutes.ExplainService:     func(q []byte) ([]byte, error) { return n.routes.ServeExplain(q) },
		requestService:                n.serveRequest,
		traffic.RequestService:        func(q []byte) ([]byte, error) { return n.requestLister().Serve(q) },
		keysService:                   n.serveKeys,
		availability.KeptDrainService: func(q []byte) ([]byte, error) { return n.rotation.ServeKeptDrain(q) },
		factsService:                  func([]byte) ([]byte, error) { return json.Marshal(n.reportedFacts()) },
		eventsService:                 n.serveEvents,
		limitService:                  func(key []byte) ([]byte, error) { return json.Marshal(n.limitUse(string(key))) },
		endpointService:               n.serveEndpoint,
		acmeService:                   func(q []byte) ([]byte, error) { return n.automatic.serveChallenge(q) },

		failedMembersService: func([]byte) ([]byte, error) { return json.Marshal(n.ownFailedMembers()) },

		books.Service:          func(q []byte) ([]byte, error) { return n.limitState.Books().Serve(q) },
		tenantUsageService:     n.serveTenantUsage,
		tenants.ConfirmService: func(q []byte) ([]byte, error) { return n.tenants.ServeConfirm(q) },
		secrets.ConfirmService: func(q []byte) ([]byte, error) { return n.secrets.ServeConfirm(q) },
		confirmBanService:      func(q []byte) ([]byte, error) { return n.bans.ServeConfirm(q) },
		confirmRoutesService:   n.serveConfirmRoutes,

		removeKeyService: n.serveRemoveKey,
		challengeService: func(q []byte) ([]byte, error) { return n.dns.serveChallenges(q) },

		traffic.Service:         func(q []byte) ([]byte, error) { return n.observability.reports.Serve(q) },
		traffic.HistoryService:  func(q []byte) ([]byte, error) { return n.observability.reports.ServeHistory(q) },
		traffic.EndpointService: func(q []byte) ([]byte, error) { return n.endpointTraffic.Serve(q) },
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// SetClock shifts this node's wall clock by offset, to test a machine without time
// synchronization. This affects the time of edits, the validity of tokens and certificates,
// and long quotas. It returns an *api.Problem unless the node runs with --allow-chaos.
func (n *Node) SetClock(offset time.Duration) error { return n.self.setClock(offset) }
