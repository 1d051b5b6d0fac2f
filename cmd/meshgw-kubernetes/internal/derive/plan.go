package derive

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/certificates"
)

// Settings are what a Plan depends on besides the cluster.
type Settings struct {
	Controller string            // spec.controllerName of our GatewayClasses
	Region     string            // the region of the nodes in this cluster
	Namespace  string            // the namespace of the nodes' pods
	Nodes      map[string]string // the labels of the nodes' pods
	// LocalDomain is the cluster's DNS domain. If it is set, each Gateway also gets a Service in its own namespace.
	LocalDomain string

	Service ServiceOptions // applies to all generated Services

	// SharedNamespaces are the namespaces whose Services may be shared with other clusters. It may contain AllNamespaces.
	SharedNamespaces []string

	HTTP3 bool // HTTPS listeners also serve HTTP/3, and their Services get a UDP port

	Experimental bool // the cluster has the experimental channel of the Gateway API

	Checker *certificates.Checker // validates Secrets; may be nil
}

// Plan is the desired state of the mesh and the cluster.
type Plan struct {
	Table    *routetable.Spec
	Sets     map[string][]string // addresses of endpoint sets, HOST:PORT
	Secrets  map[string]string   // content of secrets of the mesh
	Services []corev1.Service    // a load balancer for each Gateway, and its optional alias in the Gateway's namespace

	// LeftOut says why Fit has left objects out, by KIND/NAME.
	LeftOut map[string]string

	owners map[string]string  // the namespace that an object counts against, by KIND/NAME
	claims map[string][]Claim // by listener of the table

	kept    map[string]bool // the Gateways whose Services must not be deleted, by NAMESPACE/NAME
	targets map[int32]bool  // the ports of the nodes that TargetOf has assigned

	controller  gateway.GatewayController
	features    []gateway.SupportedFeature
	classes     []*gateway.GatewayClass // the classes of this controller
	gateways    []*ourGateway
	routes      []*route // the routes that refer to our Gateways, or used to
	policies    []*ourPolicy
	tlsPolicies []*tlsPolicy
}

// NewPlan returns an empty plan.
func NewPlan() *Plan {
	return &Plan{
		Table:   new(routetable.Spec),
		Sets:    map[string][]string{},
		Secrets: map[string]string{},
		LeftOut: map[string]string{},
		owners:  map[string]string{},
		claims:  map[string][]Claim{},
		targets: map[int32]bool{},
	}
}

// AddRoute adds a route that counts against a namespace. If namespace is empty, the route belongs to the installation.
func (p *Plan) AddRoute(namespace string, r routetable.Route) {
	p.Table.Routes = append(p.Table.Routes, r)
	p.owners["route/"+r.Name] = namespace
}

// AddSecret adds a secret that counts against a namespace.
func (p *Plan) AddSecret(namespace, name, content string) {
	p.Secrets[name] = content
	p.owners["secret/"+name] = namespace
}

// AddSet adds an endpoint set that counts against a namespace.
func (p *Plan) AddSet(namespace, name string, addresses []string) {
	p.Sets[name] = addresses
	p.owners["endpoint-set/"+name] = namespace
}

// builder builds a Plan.
type builder struct {
	index
	Settings
	plan       *Plan
	backends   map[string]backend // by the names of their upstreams
	gateways   map[string]*ourGateway
	sets       map[string]*listenerSet
	serviceTLS map[string]*serviceTLS

	policies    map[target]*ourPolicy
	conflicting map[target][]*ourPolicy       // the policies that have lost a target to an older policy
	misplaced   map[*ourGateway][]*ourPolicy  // invalid copies of the policies that name a missing listener
	httpHosts   map[*listener]map[string]bool // the hosts of the HTTPRoutes at each listener
}

// From returns the plan for a cluster.
func From(c *Cluster, s Settings) *Plan {
	b := &builder{
		index:       newIndex(c),
		Settings:    s,
		backends:    map[string]backend{},
		gateways:    map[string]*ourGateway{},
		sets:        map[string]*listenerSet{},
		serviceTLS:  map[string]*serviceTLS{},
		policies:    map[target]*ourPolicy{},
		conflicting: map[target][]*ourPolicy{},
		misplaced:   map[*ourGateway][]*ourPolicy{},
		httpHosts:   map[*listener]map[string]bool{},
		plan:        NewPlan(),
	}
	b.plan.controller = gateway.GatewayController(s.Controller)
	b.plan.features = supportedFeatures(s)
	b.addGateways()
	b.keepServices()
	b.addTLSPolicies()
	b.addPolicies()
	b.addRoutes()
	b.isolateListeners()
	b.addUpstreams()
	b.addSharedSets()
	slices.SortFunc(b.plan.Table.Routes, func(a, o routetable.Route) int { return strings.Compare(a.Name, o.Name) })
	slices.SortFunc(b.plan.Table.Upstreams, func(a, o routetable.Upstream) int {
		return strings.Compare(a.Name, o.Name)
	})
	return b.plan
}

// problem says why something cannot be served. reason is a Gateway API reason, and message begins with the field's path.
type problem struct{ reason, message string }

// in returns a copy of p whose path is prefixed with field.
func (p *problem) in(field string) *problem { return &problem{p.reason, field + "." + p.message} }
