package api

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// Values of Node.State.
const (
	StateStarting = "starting" // its listeners or its route table are not ready yet
	StateServing  = "serving"
	StateShedding = "shedding" // rejects some requests, because it is out of CPU
	StateDraining = "draining" // out of rotation; it finishes open requests
)

// Values of Member.Status, as Serf names them.
const (
	MemberAlive   = "alive"
	MemberLeaving = "leaving"
	MemberLeft    = "left"
	MemberFailed  = "failed"
)

// Status is the state of a node.
type Status struct {
	Node       Node         `json:"node"`                 // The node itself.
	Commit     string       `json:"commit,omitempty"`     // The commit that the node was built from.
	Listen     Listen       `json:"listen"`               // The addresses on which the node listens.
	Members    []Member     `json:"members"`              // The members of the mesh, including this node, ordered by name.
	Isolated   bool         `json:"isolated"`             // Whether the node reaches less than half of the mesh.
	MeshID     string       `json:"mesh_id,omitempty"`    // The ID of the mesh. It is absent until the mesh is established.
	Incomplete bool         `json:"incomplete,omitempty"` // Whether the node has not received all data of its mesh yet.
	Routes     RoutesStatus `json:"routes"`               // The route table that the node serves.
	Drift      Drift        `json:"drift"`                // The nodes that do not serve the newest route table.
	Upstreams  []Upstream   `json:"upstreams"`            // The upstreams, with the health of their endpoints.
	Limits     []Limit      `json:"limits"`               // The limits that the node enforces.

	Certificates *Certificates `json:"certificates,omitempty"` // The state of the ACME certificates. It is absent if the node does not use ACME.

	DNS *DNS `json:"dns,omitempty"` // The DNS zone of the mesh. It is absent if the node has no zone in its settings.

	Sources []Source `json:"sources,omitempty"` // The controllers that own any object, ordered by name.

	Load     Load     `json:"load"`               // The node's current load.
	Problems []string `json:"problems,omitempty"` // Why the node is not ready or cannot save its routes, which seeds it has never reached, and which calls to login providers have failed.

	RestartFor []string `json:"restart_for,omitempty"` // The settings whose new values need a restart, as of the last reload.

	HTTPSRedirect bool     `json:"https_redirect,omitempty"` // Whether the node has the setting `--https-redirect`.
	ProxyHeaders  []string `json:"proxy_headers,omitempty"`  // The headers that the node's settings accept only from trusted proxies, in lower case.

	HasEnvoys bool `json:"has_envoys,omitempty"` // Whether a meshgw-xds reports Envoys to some member. `GET /v1/envoys` lists them.

	Features map[string]json.RawMessage `json:"features,omitempty"` // What optional features report, by feature name.
}

// Node describes a node.
type Node struct {
	Name      string    `json:"name"`                // The name, which is unique in the mesh.
	Region    string    `json:"region"`              // The node's region.
	Zone      string    `json:"zone"`                // The node's zone within its region.
	Weight    int       `json:"weight"`              // The node's relative capacity, from 1 to 65535.
	Version   string    `json:"version"`             // The version of meshgw.
	StartedAt time.Time `json:"started_at,omitzero"` // When the process started.
	State     string    `json:"state"`               // One of `starting`, `serving`, `shedding` and `draining`.

	DrainKept bool `json:"drain_kept,omitempty"` // Whether the node stays drained after a restart. It is absent from lists of members.
}

// Weight is the body of POST /v1/weight.
type Weight struct {
	Weight int `json:"weight"` // The relative capacity, from 1 to 65535.
}

// Clock is the body of POST /v1/chaos/clock.
type Clock struct {
	Offset string `json:"offset"` // How far the clock is set ahead, such as `90m` or `-24h`.
}

// Listen lists the addresses on which a node listens, as HOST:PORT. An address is empty if its listener is off. The
// ready file has the same content.
type Listen struct {
	HTTP   string `json:"http"`   // The address for HTTP clients.
	HTTPS  string `json:"https"`  // The address for HTTPS clients.
	Mesh   string `json:"mesh"`   // The address for requests from other regions.
	Admin  string `json:"admin"`  // The address of the admin port.
	Gossip string `json:"gossip"` // The address for gossip.
	RPC    string `json:"rpc"`    // The address of Serf's RPC.

	DNS string `json:"dns,omitempty"` // The address for DNS queries. It is absent unless the node is a name server.

	More map[string]string `json:"more,omitempty"` // The additional listeners by name. Only the node itself reports them.
}

// Member is a member of the mesh, as another node sees it.
type Member struct {
	Name          string   `json:"name"`           // The name of the node.
	Address       string   `json:"address"`        // The gossip address, as HOST:PORT.
	Region        string   `json:"region"`         // The node's region.
	Weight        int      `json:"weight"`         // The member's relative capacity, or 0 if it is not known yet.
	Status        string   `json:"status"`         // One of `alive`, `leaving`, `left` and `failed`.
	RTTMillis     *float64 `json:"rtt_ms"`         // The estimated round-trip time in milliseconds, or null if it is unknown.
	RoutesVersion uint64   `json:"routes_version"` // The version of the node's route table.
	RoutesDigest  string   `json:"routes_digest"`  // The digest (checksum) of the node's route table.
	Load          Load     `json:"load"`           // The node's current load.

	Plain bool `json:"plain,omitempty"` // Whether the member is a stock Serf agent, which has no routes.

	FailedAt time.Time `json:"failed_at,omitzero"` // When this node saw the member fail. It is absent unless the status is `failed`.
}

// Load is the current load of a node.
type Load struct {
	CPU      float64 `json:"cpu"`      // The share of the available CPU that is in use, from 0 to 1.
	Inflight int     `json:"inflight"` // The number of requests in progress.
	RPS      float64 `json:"rps"`      // The requests per second over the last few seconds.
	Shedding bool    `json:"shedding"` // Whether the node rejects requests because it is overloaded.
}

// RoutesStatus describes the route table that a node serves.
type RoutesStatus struct {
	Version   uint64    `json:"version"`             // The version of the route table. Version 0 is the empty table.
	Digest    string    `json:"digest"`              // The SHA-256 hash of the route table, in hexadecimal.
	AppliedAt time.Time `json:"applied_at,omitzero"` // When the node began to serve this route table.
	Conflicts int       `json:"conflicts"`           // The number of edits that concurrent edits have overwritten.
	Pending   []Pending `json:"pending"`             // The objects that the node cannot serve.

	// Blamed is the change after which requests began to fail on this node.
	Blamed *Blame `json:"blamed,omitempty"`

	Trial *Trial `json:"trial,omitempty"` // The running trial, without its list of changes.

	Files []string `json:"files,omitempty"` // The route files that nodes watch, as NODE:PATH.
}

// Blame is a change of the route table after which requests began to fail, to be rejected or to be slow.
type Blame struct {
	Version string    `json:"version"` // The version of the change, as VERSION@NODE.
	Since   time.Time `json:"since"`   // when the node began to serve it
	Route   string    `json:"route"`   // The route whose requests fail. It is empty if no route matches these requests any more.
	Path    string    `json:"path"`    // The host and path of a failed request.
	Failed  int       `json:"failed"`  // The number of affected requests.
	Cause   string    `json:"cause"`   // Why the requests fail.
	Undo    string    `json:"undo"`    // The command that undoes the change.
}

// Text describes b in a sentence. now is the current time by the clock of the node.
func (b *Blame) Text(now time.Time) string {
	on := "on route " + b.Route
	if b.Route == "" {
		on = "to " + b.Path
	}
	age := max(0, now.Sub(b.Since)).Round(time.Second)
	const format = "since version %s, %s ago, %d requests %s have failed: %s"
	return fmt.Sprintf(format, b.Version, age, b.Failed, on, b.Cause)
}

// Pending is an object of the route table that a node cannot serve, or a route file that
// it cannot apply.
type Pending struct {
	Kind   string `json:"kind"`   // The kind of object, such as `route` or `upstream`. It is `file` for a route file, and `version` for a change that crashed the node.
	Name   string `json:"name"`   // The name of the object or file.
	Reason string `json:"reason"` // Why the node cannot serve or apply it.

	Code string `json:"code,omitempty"` // The reason for programs: `held_back`, `lacks_input`, `no_listener`, `address_in_use`, `not_open`, `set_aside`, `file_invalid`, `file_differs`, `not_deleted`, `awaits_nodes` or `on_trial`.
}

// Text describes p in a sentence.
func (p Pending) Text() string {
	switch {
	case p.Kind != "file":
		return fmt.Sprintf("%s %s is not served: %s", p.Kind, p.Name, p.Reason)
	case strings.Contains(p.Reason, p.Name):
		return "the route file is not applied: " + p.Reason
	}
	return fmt.Sprintf("the route file %s is not applied: %s", p.Name, p.Reason)
}

// Drift lists the nodes that do not serve the newest route table.
type Drift struct {
	MaxVersionsBehind uint64      `json:"max_versions_behind"` // The highest `versions_behind` of any node.
	Nodes             []DriftNode `json:"nodes"`               // The nodes that are behind.

	Unknown []string `json:"unknown,omitempty"` // The nodes whose route table this node has not learned since it started.

	Unreachable []string `json:"unreachable,omitempty"` // The nodes that had the newest route table when this node last reached them. They may have changed it since.
}

// DriftNode is a node that does not serve the newest route table.
type DriftNode struct {
	Name           string    `json:"name"`            // The name of the node.
	RoutesVersion  uint64    `json:"routes_version"`  // The version of the node's route table.
	RoutesDigest   string    `json:"routes_digest"`   // The digest (checksum) of the node's route table.
	VersionsBehind uint64    `json:"versions_behind"` // How many versions the node is behind. It is 0 if the node has the same version with another digest.
	Reason         string    `json:"reason"`          // Why the node is behind.
	Since          time.Time `json:"since,omitzero"`  // When the node fell behind.

	Code string `json:"code,omitempty"` // The reason for programs: `not_received`, `unreachable` or `not_served`.

	UnreachableSince time.Time `json:"unreachable_since,omitzero"` // When the node became unreachable, for the code `unreachable`.
}

// Upstream is an upstream with its endpoints, as this node sees them.
type Upstream struct {
	Name      string     `json:"name"`      // The name of the upstream.
	Pending   int        `json:"pending"`   // The number of requests that wait for a connection.
	Endpoints []Endpoint `json:"endpoints"` // The endpoints with their health.

	Regions []RegionShare `json:"regions"` // The regions that get requests, in failover order, starting with the node's region.
	Refused float64       `json:"refused"` // The share of requests that are rejected because no region has capacity, from 0 to 1.

	Moving bool `json:"moving,omitempty"` // Whether a node of any region has moved requests away from their home region in the last few seconds.

	Alone string `json:"alone,omitempty"` // Why the upstream cannot fail over. It is absent if the upstream can fail over, or if no route uses it.
	TCP   bool   `json:"tcp,omitempty"`   // Whether the upstream gets TCP connections instead of HTTP requests.

	Trouble string `json:"trouble,omitempty"` // The upstream's worst problem: `out_of_service` (no endpoint is in service), `rejecting` (no region has capacity), `failing_region`, `impaired` (some endpoints are out of service) or `none`. Nodes before 0.11.0 omit it.
}

// Values of Upstream.Trouble and Endpoint.Trouble.
const (
	TroubleOutOfService  = "out_of_service"
	TroubleRejecting     = "rejecting"
	TroubleFailingRegion = "failing_region"
	TroubleFailing       = "failing"
	TroubleImpaired      = "impaired"
	TroubleWhileDrained  = "unhealthy_while_drained"
	TroubleNone          = "none"
)

// RegionShare is the share of requests for an upstream that a node sends to one region.
type RegionShare struct {
	Region string  `json:"region"`         // The region that receives the requests.
	Share  float64 `json:"share"`          // The share of the requests, from 0 to 1.
	Room   float64 `json:"room,omitempty"` // The requests per second that the region's nodes accept from other regions. It is absent for the node's own region.

	Failing bool   `json:"failing,omitempty"` // Whether the region fails its requests, whatever its health checks say.
	Reason  string `json:"reason,omitempty"`  // Why the region gets fewer requests than the health of its endpoints would allow.

	Since time.Time `json:"since,omitzero"` // When the region began to count as failing. It is absent otherwise.

	Full bool `json:"full,omitempty"` // Whether requests go elsewhere or are rejected because the region has no capacity for them.
}

// Endpoint is an endpoint of an upstream, as this node sees it.
type Endpoint struct {
	URL      string    `json:"url"`              // The endpoint's URL.
	Region   string    `json:"region"`           // The endpoint's region.
	Weight   int       `json:"weight"`           // The endpoint's share of the requests, relative to the other endpoints.
	Healthy  bool      `json:"healthy"`          // Whether the endpoint is in service.
	State    string    `json:"state"`            // One of `closed` (in service), `stalled`, `ejected`, `unhealthy`, `half_open` and `open`. While an on-demand upstream is not running, it is `asleep`, `starting` or `failing`.
	Since    time.Time `json:"since,omitzero"`   // When the state began. It is absent for the state `closed`.
	Breaker  string    `json:"breaker"`          // The state of the circuit breaker: `closed`, `open` or `half_open`.
	Reason   string    `json:"reason,omitempty"` // The reason for the state.
	Inflight int       `json:"inflight"`         // The number of requests in progress from this node.

	Trouble string `json:"trouble,omitempty"` // `out_of_service` if the endpoint should get requests but is unhealthy, `unhealthy_while_drained` if it is unhealthy and has the weight 0, or `failing` if it is in service but its region fails its requests. It is absent otherwise, and for an endpoint that is asleep, starting or a standby.

	RuledOutBy string `json:"ruled_out_by,omitempty"` // What has taken the endpoint out of service for its whole region: `health_check` or `breaker`. It is absent in other cases.
	Failure    string `json:"failure,omitempty"`      // The `reason` without the mechanism and the node that have found the failure.

	KeepsSessions bool `json:"keeps_sessions,omitempty"` // Whether sticky clients use the endpoint even if its weight is 0.

	Backup int `json:"backup,omitempty"` // The endpoint's position among the upstream's backups, from 1. It is absent if the endpoint is not a backup.

	SRVPriority int  `json:"srv_priority,omitempty"` // The priority of the endpoint's SRV record. Endpoints with a higher number are used only if all with a lower number are unavailable.
	SRVSpare    bool `json:"srv_spare,omitempty"`    // Whether the endpoint's SRV record has the weight 0 while other records of its priority have a weight. It is used only if those are unavailable.

	Verdicts []Verdict `json:"verdicts,omitempty"` // What the live nodes report about the endpoint.

	Addresses []EndpointAddress `json:"addresses,omitempty"` // The addresses of the URL's host name. They are absent if the URL has an IP address, or if the node has not resolved the name.

	FailingAddresses []netip.Addr `json:"failing_addresses,omitempty"` // The addresses that fail their health check at most of the checking nodes. They are listed only if `addresses` is absent, as for an endpoint of another region.
}

// EndpointAddress is one address of an endpoint's host name.
type EndpointAddress struct {
	IP      netip.Addr `json:"ip"`      // The IP address.
	Healthy bool       `json:"healthy"` // Whether the address is in service.
}

// Verdict is the report of one node about an endpoint.
type Verdict struct {
	Node    string    `json:"node"`             // The name of the node.
	Check   string    `json:"check"`            // The result of the health check: `up`, `down`, or `unknown` if that node does not check the endpoint.
	Breaker string    `json:"breaker"`          // The state of that node's circuit breaker: `closed` or `open`.
	Since   time.Time `json:"since"`            // When the state began, by the clock of that node.
	Reason  string    `json:"reason,omitempty"` // Why the check fails or the circuit breaker is open.
}

// Limit is a limit that this node enforces.
type Limit struct {
	Name        string `json:"name"`                  // The name of the limit.
	Rate        string `json:"rate"`                  // The rate, as in the route file. It is empty for a limit that has only a concurrency.
	Burst       int64  `json:"burst,omitzero"`        // The number of requests that may arrive at once.
	Concurrency int    `json:"concurrency,omitzero"`  // The maximum number of requests in progress.
	Scope       string `json:"scope"`                 // One of `mesh`, `region` and `node`.
	Allowed     uint64 `json:"allowed"`               // The number of requests allowed since the node started.
	Refused     uint64 `json:"refused"`               // The number of requests rejected since the node started.
	Shadow      bool   `json:"shadow,omitzero"`       // Whether the limit is a dry run that rejects nothing.
	WouldRefuse uint64 `json:"would_refuse,omitzero"` // The number of requests that the dry run would have rejected.

	Cost string `json:"cost,omitempty"` // What the rate and the burst count, as in the route file. It is absent if they count requests.

	Weighted         bool `json:"weighted,omitzero"`           // Whether the limit multiplies tokens by `weights`.
	ReserveMaxTokens bool `json:"reserve_max_tokens,omitzero"` // Whether a request reserves the output that it allows.
	IncludeUsage     bool `json:"include_usage,omitzero"`      // Whether the gateway asks for the usage of streams.
}

// IsMonthly reports whether the limit is a quota for each calendar month.
func (l Limit) IsMonthly() bool { return strings.HasSuffix(l.Rate, "/month") }

// Mesh is the list of all members, as one node knows them through gossip.
type Mesh struct {
	Node     string     `json:"node"`     // The node that made this list.
	Isolated bool       `json:"isolated"` // Whether that node reaches less than half of the mesh.
	Members  []MeshNode `json:"members"`  // The members, ordered by name.
}

// MeshNode is the latest report of a member, with its status.
type MeshNode struct {
	Node      Node          `json:"node"`      // The name, region and state of the member.
	Address   string        `json:"address"`   // The gossip address, as HOST:PORT.
	Status    string        `json:"status"`    // One of `alive`, `leaving`, `left` and `failed`.
	RTTMillis *float64      `json:"rtt_ms"`    // The estimated round-trip time in milliseconds, or null if it is unknown.
	Listen    Listen        `json:"listen"`    // The addresses on which the member listens.
	Listeners []string      `json:"listeners"` // The names of the member's open listeners for clients.
	Routes    RoutesVersion `json:"routes"`    // The route table that the member serves.
	Load      Load          `json:"load"`      // The node's current load.

	KnowsEnvoys bool `json:"knows_envoys,omitempty"` // Whether the member's release has the setting `--envoys`.
}

// RoutesVersion identifies a route table.
type RoutesVersion struct {
	Version uint64 `json:"version"` // The version of the route table.
	Digest  string `json:"digest"`  // The digest (checksum) of the route table.
}
