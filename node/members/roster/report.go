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
	Listeners   string // names of the listeners for clients, separated by commas; empty = not reported, by an older version
	Authority   string // URL of the ACME directory from which it orders certificates for the mesh; empty = it orders none
	// Reports says in which ways the node can receive the reports of other nodes. See HeartbeatDatagrams.
	Reports    int
	Capability int // which messages about limits it knows: see LimitCalls
	Load       Load
	Routes     Routes

	PublicAddresses string // the IP addresses for DNS answers, separated by commas
	DNSZone         string // the zone in the node's settings, or empty
}

// Values of Node.Reports. Every supported node knows all of them. Nodes must still report NewestReports, because
// version 0.5.0 falls back to slower ways of reporting while a live node reports less.
const (
	ReplicatedReports  = 0 // each node replicates all that it reports
	HeartbeatDatagrams = 1 // heartbeats are datagrams between the nodes that check the same endpoints
	// With Tallies, a Tally announces that a node serves another table.
	Tallies       = 2
	LoadSums      = 3 // in a large mesh, reporters of each region add up loads: see failover.LoadSum
	NewestReports = LoadSums
)

// LimitCalls is the value of Report.Capability from which a node decides on single calls of Envoy's
// rate limit service for other nodes. Nodes before version 0.4.0 report 0.
const LimitCalls = 1

// LimitInquiries is the value of Report.Capability from which a node answers the inquiries of a key's home, and
// reserves standing shares of concurrency limits. Version 0.5.0 added it.
const LimitInquiries = 2

// LimitResets is the value of Report.Capability from which a node applies resets of a limit's keys. Version 0.6.0
// added it.
const LimitResets = 3

// LimitPlans is the value of Report.Capability from which a node knows plans and monthly quotas, and replicates the
// stored tenants. Version 0.7.0 added it.
const LimitPlans = 4

// LimitRegions is the value of Report.Capability from which a node counts limits by region, and relays the datagrams
// of limits. Version 0.8.0 added it.
const LimitRegions = 5

// LimitLedger is the value of Report.Capability from which a node counts monthly quotas in the ledger, and knows extra
// amounts, overage, and the cells and regions of tenants. Version 0.9.0 added it.
const LimitLedger = 6

// OldestRelease is the oldest release whose nodes are supported in a mesh with this release.
const OldestRelease = "0.5.0"

// IsUnsupported reports whether the node runs a release before OldestRelease. It does not compare Build, because early
// releases report a commit there. It returns false for an empty report.
func (n *Report) IsUnsupported() bool { return n.ID != "" && n.Capability < LimitInquiries }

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
