package status

import (
	"encoding/json"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/node/availability"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/endpointsets"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/envoys"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/nameserver"
	"github.com/meshgw/meshgw/node/regions"
	"github.com/meshgw/meshgw/node/routes"
	"github.com/meshgw/meshgw/node/routes/drift"
	"github.com/meshgw/meshgw/node/routes/trials"
	"github.com/meshgw/meshgw/node/secrets"
	"github.com/meshgw/meshgw/node/startup"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/routetable"
)

// Reporter describes a node by reading its parts. It is safe for concurrent use once its fields are set.
type Reporter struct {
	Self          *local.Node
	Gossip        *gossip.Mesh
	Members       *members.List
	Reach         *reach.Monitor
	Keys          *members.Keys
	Record        *meshrecord.Record
	Routes        *routes.Routes
	Trials        *trials.Trials
	Drift         *drift.Watch
	Limits        limits.Admin
	Sets          *endpointsets.Sets
	Envoys        *envoys.Envoys
	Secrets       *secrets.Secrets
	Tenants       *tenants.Store
	MeshTLS       *keystore.MeshTLS
	Enrollment    *enroll.Node // nil unless the mesh certificate is automatic
	ACME          *certificates.Coordinator
	DNS           *nameserver.MeshDNS
	Listeners     *listeners.FromTable
	Addresses     *listeners.Addresses
	Plane         *dataplane.Server
	Report        *availability.Report
	Rotation      *availability.Rotation
	Startup       *startup.Startup
	Health        *health.State
	RegionLinks   *regions.Links
	Observability *Observability
	Reloads       *Reloads

	Caller          *members.Caller
	PartFindings    func() []api.Finding
	FeatureStatus   func() map[string]json.RawMessage
	FeatureProblems func() []string
	IsDiverted      func(*routetable.CompiledRoute) bool
	KnownRegions    func() regions.Known

	findings findingHistory
	guards   guardAudit
}
