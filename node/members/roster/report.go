package roster

// Phase is the phase of a node's life.
type Phase string

// The phases of a node's life.
const (
	Starting Phase = "starting" // not ready: no routes loaded yet, or ports not open
	Serving  Phase = "serving"
	Shedding Phase = "shedding" // overloaded: rejects a share of the requests
	Draining Phase = "draining" // finishes its requests and accepts no new ones
)

// Report is the report of one node about itself. Zero fields are not sent.
type Report struct {
	ID          string // random, kept in the data directory; identifies the node
	Name        string // unique among live nodes
	Incarnation uint32 // grows with each start of ID
	Region      string
	Zone        string
	Weight      int // relative capacity, 1..65535
	Build       string
	StartedAt   int64 // ms since 1970 on the node's own clock; for display only
	Phase       Phase
	Listen      Listen
	Listeners   string // names of the listeners for clients, separated by commas
	Authority   string // URL of the ACME directory from which it orders certificates for the mesh; empty = it orders none
	Capability  int    // the only test of the node's age; see CurrentCapability. Build is for display only.
	Load        Load
	Routes      Routes

	PublicAddresses string // the IP addresses for DNS answers, separated by commas
	DNSZone         string // the zone in the node's settings, or empty
	HasEnvoys       bool   // a meshgw-xds reports to the node, so waits must ask it about Envoys
}

// Values of Report.Capability. A release that can do something on which other nodes rely takes the next number.
const (
	Capability0100 = 7
	Capability0110 = 8

	CurrentCapability = Capability0110
	OldestCapability  = Capability0100 // that of OldestRelease
)

// OldestRelease is the oldest release whose nodes are supported in a mesh with this release.
const OldestRelease = "0.10.0"

// CurrentRelease is the first release with CurrentCapability.
const CurrentRelease = "0.11.0"

// IsUnsupported reports whether the node runs a release before OldestRelease. It returns false for an empty report.
func (n *Report) IsUnsupported() bool { return n.ID != "" && n.Capability < OldestCapability }

// Listen is where a node can be reached, each as host:port.
type Listen struct {
	HTTP, HTTPS, Mesh, Admin, Gossip, RPC string

	DNS string // empty unless the node is a name server
}

// Load is the load of a node.
type Load struct {
	CPU               float64 // used share of the CPU that it may use, 0..1
	Inflight          int     // requests
	RequestsPerSecond float64
	Descriptors       float64 // used share of the file descriptors that it may open, 0..1. A node that has none left can report that only by gossip.
}

// Routes is the table that a node serves.
type Routes struct {
	Version   uint64
	Digest    string // lower-case hex SHA-256
	AppliedAt int64  // ms since 1970 on the node's own clock; for display only

	Held       int    // objects and changesets that are stored and cannot be served
	HeldReason string // why the first of them cannot be served; short
	Refused    string // why the last table from a peer was rejected; empty after the next one is accepted
	Brings     int    // 1 = it has a route file and applies it if the mesh has no table
	File       string // route file that it watches; empty = none
	SetAside   string // newest changeset of the table that ended its process and that it does not serve; empty = none
}
