package doctor

import (
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// Facts is the report of one node about itself and the nodes that it sees. The sender
// bounds the lists.
type Facts struct {
	Node   string    `json:"node"`
	Region string    `json:"region"`
	Build  string    `json:"build"`
	Clock  time.Time `json:"clock"` // wall clock at the time of the report

	Started    time.Time  `json:"started,omitzero"` // by Clock
	Unfinished Unfinished `json:"unfinished,omitzero"`
	Past       []Past     `json:"past,omitempty"` // findings of the last day

	// Findings has what the parts of the node have found themselves. See reported.go.
	Findings []api.Finding `json:"findings"`

	// For the check "routes".
	Routes api.RoutesStatus `json:"routes"`
	Drift  api.Drift        `json:"drift"` // the drift of all nodes, as this node sees it

	Sources []api.Source `json:"sources,omitempty"`

	Maintenance []string `json:"maintenance,omitempty"` // the hosts in maintenance mode

	OpenGuards []OpenGuard `json:"open_guards,omitempty"`
	// GuardsUnchecked says that OpenGuards describes an earlier table, because the audit is still running.
	GuardsUnchecked bool `json:"guards_unchecked,omitempty"`

	// For the check "upstreams".
	Upstreams []Upstream `json:"upstreams"`

	// These counts include the upstreams for which the list has no room.
	UpstreamCount int `json:"upstream_count,omitempty"`
	EndpointCount int `json:"endpoint_count,omitempty"`

	DrainedRegions []api.RegionScope `json:"drained_regions,omitempty"`

	// For the check "members".
	Members  []Member `json:"members"` // without the node itself
	Isolated bool     `json:"isolated"`
	// RPC is where the node serves Serf RPC. It is empty if the node does not serve it.
	RPC    string  `json:"rpc,omitempty"`
	Strays []Stray `json:"strays,omitempty"`
	DNS    *DNS    `json:"dns,omitempty"` // nil if the node has no DNS settings

	// For the check "load".
	Uses     []Use `json:"uses"`
	Shedding bool  `json:"shedding"`

	LimitWaits []limitwaits.Frequent `json:"limit_waits,omitempty"`

	// For the check "errors".
	Errors []Failure `json:"errors"` // within the last Recent

	// For the check "certificates".
	OnDemandNames *api.OnDemandCertificates `json:"on_demand_names,omitempty"` // nil if no route has tls_ask
	CAUnreachable string                    `json:"ca_unreachable,omitempty"`  // why the node cannot reach the ACME CA

	Certificates []Certificate     `json:"certificates"`
	Unissued     []api.Certificate `json:"unissued,omitempty"` // could not be ordered by ACME
	Keys         []string          `json:"keys"`               // fingerprints of the gossip keys, primary key first; empty without a keyring

	// ListenerCertificates has the fingerprints of the HTTPS certificates, by their listener in the route table. The
	// certificates in the node's settings have the empty name.
	ListenerCertificates map[string][]string `json:"listener_certificates,omitempty"`

	Enrolled bool `json:"enrolled,omitempty"` // the node was set up by init or join, and renews its mesh certificate

	Sealed map[string]uint64 `json:"sealed,omitempty"` // packets that this node has encrypted with each key since it was installed

	// For the check "traffic".
	Traffic []Traffic `json:"traffic"`

	// For the checks "routes", "errors" and "traffic".
	Trends []trend.Route `json:"trends"`
}

// Recent is the period for which errors are reported.
const Recent = 5 * time.Minute

// Upstream is an upstream with problems, or with something to note.
type Upstream struct {
	Name    string         `json:"name"`
	Total   map[string]int `json:"total"` // number of endpoints by region
	Bad     []api.Endpoint `json:"bad"`   // out of service
	Refused float64        `json:"refused"`
	Alone   string         `json:"alone,omitempty"` // reason why it cannot fail over

	Failing []api.RegionShare `json:"failing,omitempty"` // the regions that fail their requests
	Full    []string          `json:"full,omitempty"`    // the regions that have no capacity for more requests

	Unchecked bool `json:"unchecked,omitempty"` // the upstream has several endpoints and no health check
	TCP       bool `json:"tcp,omitempty"`       // the upstream gets connections instead of requests

	ReuseFailsSince time.Time `json:"reuse_fails_since,omitzero"` // zero unless its endpoints close reused connections without notice
}

// Member is another node, as the reporting node sees it.
type Member struct {
	Name      string    `json:"name"`
	Region    string    `json:"region"`
	Host      string    `json:"host"` // IP address
	Status    string    `json:"status"`
	Since     time.Time `json:"since,omitzero"`      // when it failed
	Successor string    `json:"successor,omitempty"` // live node at the address of a failed one, which may be the same machine with a new name
	Reached   bool      `json:"reached"`             // the member responds to packets; set only for live members
	Heard     float64   `json:"heard"`               // seconds since its last packet, or negative if unknown

	Refuses bool `json:"refuses,omitempty"` // its machine answers, but refuses connections to the gossip port
}

// Stray is a live node that cannot be reached at the address that it advertises.
type Stray struct {
	Name    string `json:"name"`
	Address string `json:"address"`    // advertised IP and port
	From    string `json:"calls_from"` // IP address from which its packets come
}

// Values of Use.What.
const (
	CPU             = "cpu"           // share of the CPU that the process can use
	Memory          = "memory"        // bytes in the cgroup of the process
	Heap            = "heap"          // bytes, against GOMEMLIMIT
	MemoryBudget    = "memory_budget" // bytes that connections and requests hold
	Descriptors     = "file_descriptors"
	Connections     = "connections"   // client connections
	Requests        = "requests"      // requests in flight
	UpstreamPending = "pending"       // requests that wait for a connection to the upstream Of
	UpstreamBusy    = "in_flight"     // requests to the endpoint Of, against max_connections
	LimitUsers      = "limit_users"   // users whose use of hourly and daily limits is remembered
	LimitTraffic    = "limit_traffic" // bytes a second of the limiter's messages; reported if they ran out within Recent
	LimitKeys       = "limit_keys"    // keys that the limiter tracks; reported if there was no room within Recent
)

// Use is the use of a limited resource.
type Use struct {
	What  string  `json:"what"`
	Of    string  `json:"of,omitempty"`
	Used  float64 `json:"used"`
	Limit float64 `json:"limit"`
}

// Failure counts recent requests that failed in the same way.
type Failure struct {
	Route     string    `json:"route"`
	Upstream  string    `json:"upstream"`
	Error     string    `json:"error"`              // code from x-meshgw-error, else the status
	OnTrial   bool      `json:"on_trial,omitempty"` // served by a route table on trial
	TCP       bool      `json:"tcp,omitempty"`      // connections of a TCP route have failed, and not requests
	Count     int       `json:"count"`
	Last      time.Time `json:"last"`
	RequestID string    `json:"request_id"` // the ID of the latest request

	Attempted  int    `json:"attempted,omitempty"`   // the requests whose last attempt went to an endpoint
	Endpoint   string `json:"endpoint,omitempty"`    // the endpoint that got most of those attempts
	AtEndpoint int    `json:"at_endpoint,omitempty"` // the number of attempts that Endpoint got
}

// ByACME is the Certificate.Use of those that nodes order themselves, for HTTPS.
const ByACME = "acme"

// Prefixes of Certificate.Use, followed by the name of an upstream.
const (
	OfUpstream  = "upstream "        // server certificate of an endpoint
	ForUpstream = "upstream client " // client certificate that endpoints get
)

// Certificate is a certificate or CA that a node uses or sees.
type Certificate struct {
	Use         string    `json:"use"` // https, mesh, mesh_ca, ByACME, or a prefix above with an upstream
	Names       string    `json:"names"`
	Fingerprint string    `json:"fingerprint"`
	From        time.Time `json:"from"`
	Until       time.Time `json:"until"`
	Renew       time.Time `json:"renew,omitzero"` // when nodes renew it themselves, or zero if they don't
}

// Traffic compares the current traffic of a route on one node with its baseline.
type Traffic struct {
	Route string        `json:"route"`
	Age   time.Duration `json:"age"` // length of the baseline
	// Busy is how long the baseline had requests. See telemetry.History.
	Busy        time.Duration `json:"busy,omitempty"`
	Rate        float64       `json:"rate"`
	UsualRate   float64       `json:"usual_rate"`
	Errors      float64       `json:"errors"` // share of the requests
	UsualErrors float64       `json:"usual_errors"`
	TCP         bool          `json:"tcp,omitempty"` // the route carries connections instead of requests
}
