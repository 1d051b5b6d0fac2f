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

// Status is the state of a node: GET /v1/status.
type Status struct {
	Node      Node         `json:"node"`
	Commit    string       `json:"commit,omitempty"` // that the node was built from; nodes before 0.4.0 don't send it
	Listen    Listen       `json:"listen"`
	Members   []Member     `json:"members"`  // including the node itself, ordered by name
	Isolated  bool         `json:"isolated"` // the node reaches less than half of the mesh
	Routes    RoutesStatus `json:"routes"`
	Drift     Drift        `json:"drift"`
	Upstreams []Upstream   `json:"upstreams"`
	Limits    []Limit      `json:"limits"`

	Certificates *Certificates `json:"certificates,omitempty"` // nil = the node gets none by ACME

	Sources []Source `json:"sources,omitempty"` // the controllers that own anything, ordered by name

	Load     Load     `json:"load"`
	Problems []string `json:"problems,omitempty"` // why the node is not ready or cannot save its routes, and which seeds it has never reached

	RestartFor []string `json:"restart_for,omitempty"` // settings whose new values in the file wait for a restart, as of the last reload

	Features map[string]json.RawMessage `json:"features,omitempty"` // what optional features report, by name
}

// Node describes a node.
type Node struct {
	Name      string    `json:"name"`
	Region    string    `json:"region"`
	Zone      string    `json:"zone"`
	Weight    int       `json:"weight"`  // relative capacity, 1..65535
	Version   string    `json:"version"` // of meshgw
	StartedAt time.Time `json:"started_at,omitzero"`
	State     string    `json:"state"` // a State constant
}

// Weight is the body of POST /v1/weight.
type Weight struct {
	Weight int `json:"weight"` // 1..65535
}

// Clock is the body of POST /v1/chaos/clock.
type Clock struct {
	Offset string `json:"offset"` // how far the clock is ahead, such as 90m or -24h
}

// Listen has the addresses on which a node listens, as host:port; empty = the listener is
// off. The ready file has the same content.
type Listen struct {
	HTTP   string `json:"http"`
	HTTPS  string `json:"https"`
	Mesh   string `json:"mesh"`
	Admin  string `json:"admin"`
	Gossip string `json:"gossip"`
	RPC    string `json:"rpc"`

	// More has the additional listeners by name. Only the node itself reports them.
	More map[string]string `json:"more,omitempty"`
}

// Member is a member of the mesh, as another node sees it.
type Member struct {
	Name          string   `json:"name"`
	Address       string   `json:"address"` // gossip address, host:port
	Region        string   `json:"region"`
	Weight        int      `json:"weight"` // 0 = unknown yet
	Status        string   `json:"status"` // a Member constant
	RTTMillis     *float64 `json:"rtt_ms"` // estimated from network coordinates; null = unknown
	RoutesVersion uint64   `json:"routes_version"`
	RoutesDigest  string   `json:"routes_digest"`
	Load          Load     `json:"load"`

	// Plain marks stock Serf agents, which have no routes.
	Plain bool `json:"plain,omitempty"`
}

// Load is the current load of a node.
type Load struct {
	CPU      float64 `json:"cpu"`      // share of the available CPU, 0..1
	Inflight int     `json:"inflight"` // requests in flight
	RPS      float64 `json:"rps"`      // requests/s over the last seconds
	Shedding bool    `json:"shedding"`
}

// RoutesStatus describes the route table that a node serves.
type RoutesStatus struct {
	Version   uint64    `json:"version"` // 0 = the empty table
	Digest    string    `json:"digest"`  // SHA-256 in hex
	AppliedAt time.Time `json:"applied_at,omitzero"`
	Conflicts int       `json:"conflicts"` // edits that were overwritten by concurrent edits
	Pending   []Pending `json:"pending"`   // objects that the node cannot serve

	// Blamed is the change after which requests began to fail on this node.
	Blamed *Blame `json:"blamed,omitempty"`

	// Trial is the running trial. Its Changes are left out.
	Trial *Trial `json:"trial,omitempty"`

	// Files lists the route files that nodes watch, as NODE:PATH.
	Files []string `json:"files,omitempty"`
}

// Blame is a change of the route table after which requests began to fail.
type Blame struct {
	Version string    `json:"version"` // VERSION@NODE
	Since   time.Time `json:"since"`   // when the node began to serve it
	Route   string    `json:"route"`   // empty = no route matches these requests any more
	Path    string    `json:"path"`    // host and path of an example
	Failed  int       `json:"failed"`  // number of failed requests on record
	Cause   string    `json:"cause"`
	Undo    string    `json:"undo"` // command that undoes the change
}

// Text describes b in a sentence. now is the current time by the clock of the node.
func (b *Blame) Text(now time.Time) string {
	on := "on route " + b.Route
	if b.Route == "" {
		on = "to " + b.Path
	}
	return fmt.Sprintf("since version %s, %s ago, %d requests %s have failed: %s", b.Version, max(0, now.Sub(b.Since)).Round(time.Second), b.Failed, on, b.Cause)
}

// Pending is an object of the route table that a node cannot serve, or a route file that
// it cannot apply.
type Pending struct {
	Kind   string `json:"kind"` // route, upstream, limit, tenant, file, or version for a change that ended the process of the node
	Name   string `json:"name"`
	Reason string `json:"reason"`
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
	MaxVersionsBehind uint64      `json:"max_versions_behind"`
	Nodes             []DriftNode `json:"nodes"` // without the nodes that serve the newest table
}

// DriftNode is a node that does not serve the newest route table.
type DriftNode struct {
	Name           string    `json:"name"`
	RoutesVersion  uint64    `json:"routes_version"`
	RoutesDigest   string    `json:"routes_digest"`
	VersionsBehind uint64    `json:"versions_behind"` // 0 = same version, but another digest
	Reason         string    `json:"reason"`
	Since          time.Time `json:"since,omitzero"`
}

// Upstream has the endpoints of an upstream, as this node sees them.
type Upstream struct {
	Name      string     `json:"name"`
	Pending   int        `json:"pending"` // requests that wait for a connection
	Endpoints []Endpoint `json:"endpoints"`

	Regions []RegionShare `json:"regions"` // in failover order, starting with the region of the node
	Refused float64       `json:"refused"` // share of requests rejected because no region has capacity, 0..1

	// Alone is the reason why the upstream cannot fail over. It is empty if it can, or if
	// no route uses it.
	Alone string `json:"alone,omitempty"`
}

// RegionShare is the share of requests for an upstream that a node sends to one region.
type RegionShare struct {
	Region string  `json:"region"`
	Share  float64 `json:"share"`          // 0..1
	Room   float64 `json:"room,omitempty"` // requests/s that its gateways accept from other regions, by their last reports; 0 for the region of the node
}

// Endpoint is an endpoint of an upstream, as this node sees it.
type Endpoint struct {
	URL      string    `json:"url"`
	Region   string    `json:"region"`
	Weight   int       `json:"weight"`
	Healthy  bool      `json:"healthy"`          // it is in service
	State    string    `json:"state"`            // closed, stalled, ejected, unhealthy, half_open or open; while its upstream is not started: asleep, starting or failing; standby if it declines a strict health check that another endpoint passes
	Since    time.Time `json:"since,omitzero"`   // when the state began; zero = closed
	Breaker  string    `json:"breaker"`          // closed, open or half_open
	Reason   string    `json:"reason,omitempty"` // reason of the state
	Inflight int       `json:"inflight"`         // requests from this node

	KeepsSessions bool `json:"keeps_sessions,omitempty"` // sticky clients use the endpoint even if its weight is 0

	Verdicts []Verdict `json:"verdicts,omitempty"` // reports of all live nodes that have one

	// Addresses has the addresses of the URL's host name. It is empty if the URL has an IP address, or
	// if the node has not resolved the name.
	Addresses []EndpointAddress `json:"addresses,omitempty"`

	// FailingAddresses is set only if Addresses is empty, as for an endpoint of another region. It has the
	// addresses of the host name that fail their health check at most of the nodes that check them.
	FailingAddresses []netip.Addr `json:"failing_addresses,omitempty"`
}

// EndpointAddress is one address of an endpoint's host name.
type EndpointAddress struct {
	IP      netip.Addr `json:"ip"`
	Healthy bool       `json:"healthy"`
}

// Verdict is the report of one node about an endpoint.
type Verdict struct {
	Node    string    `json:"node"`
	Check   string    `json:"check"`   // up, down, or unknown if this node does not check the endpoint
	Breaker string    `json:"breaker"` // closed or open
	Since   time.Time `json:"since"`   // by the clock of that node
	Reason  string    `json:"reason,omitempty"`
}

// Limit is a limit that this node enforces.
type Limit struct {
	Name        string `json:"name"`
	Rate        string `json:"rate"` // as in the route file; empty = the limit is only for concurrent requests
	Burst       int64  `json:"burst,omitzero"`
	Concurrency int    `json:"concurrency,omitzero"`
	Scope       string `json:"scope"`   // mesh or node
	Allowed     uint64 `json:"allowed"` // since the start of this node
	Refused     uint64 `json:"refused"`
	Shadow      bool   `json:"shadow,omitzero"`       // it refuses nothing, and only counts what it would
	WouldRefuse uint64 `json:"would_refuse,omitzero"` // while it was a shadow
}

// Mesh has what one node knows about all members through gossip: GET /v1/mesh.
type Mesh struct {
	Node     string     `json:"node"` // that made this list
	Isolated bool       `json:"isolated"`
	Members  []MeshNode `json:"members"` // ordered by name
}

// MeshNode is the latest report of a member, with its status.
type MeshNode struct {
	Node      Node          `json:"node"`
	Address   string        `json:"address"` // gossip address, host:port
	Status    string        `json:"status"`  // a Member constant
	RTTMillis *float64      `json:"rtt_ms"`  // null = unknown
	Listen    Listen        `json:"listen"`
	Listeners []string      `json:"listeners"` // names of its open listeners for clients
	Routes    RoutesVersion `json:"routes"`
	Load      Load          `json:"load"`
}

// RoutesVersion identifies a route table.
type RoutesVersion struct {
	Version uint64 `json:"version"`
	Digest  string `json:"digest"`
}
