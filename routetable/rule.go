package routetable

import (
	"net/netip"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/match"
)

// CompiledRoute is a compiled Route: with defaults, resolved references and parsed values. It is
// immutable, and several tables may share it.
//
// The first of Broken, Respond, Redirect and Targets that is set decides what happens to a
// request. If none is set, a feature answers it.
type CompiledRoute struct {
	Name  string
	Index int        // unique in the table and below Table.RuleIndexLimit
	Spec  *Route     // the route as written
	Stamp crdt.Stamp // the changeset that wrote the route

	program string // the program that owns the route, if any

	TCP         bool // the route carries TCP connections, and matches no HTTP request; see Table.MatchTCP
	Passthrough bool // it is a TCP route that forwards TLS without decrypting it

	// Broken is the reason why the route answers all requests with 503, such as a missing
	// upstream. It is empty if the route works.
	Broken string

	Respond  *Response
	Redirect *Redirect // Status is always set; see AppendLocation
	// Targets are the upstreams that have a weight above 0 or keep their sessions, in the order of the file. The
	// upstreams of cell_upstreams and plan_upstreams follow them, so a request may use only those of TargetsFor.
	Targets []Target
	Answers []Target // shares of the split without an upstream: their Rule has the response
	Weight  int      // sum of the weights of Targets and Answers

	byTenant tenantTargets

	RateLimits bool // the route answers the rate limit service, instead of all these
	Gather     []GatheredPart

	RewriteHost     string // empty = Host is not changed; if it has placeholders, AppendHost fills them in
	rewritePath     rewriteMode
	rewriteTo       string // new path, or new prefix without a trailing slash
	template        *pathTemplate
	urlTemplate     *urlTemplate // nil unless the rewrite or redirect has placeholders or a query
	RequestHeaders  *HeaderEdit  // nil = no changes
	ResponseHeaders *HeaderEdit  // a response gets the changes of ResponseHeaders.ForStatus

	locationEdits []locationEdit

	ResponseCookies      []CookieRule
	UnderscoresInHeaders bool

	KeepsDestination bool               // WebDAV's Destination header keeps its scheme and host
	AccessLog        *CompiledAccessLog // nil if the node's settings alone decide

	Allow    []netip.Prefix // empty = all clients
	Deny     []netip.Prefix // checked before Allow
	Auth     []Auth         // one of them must accept the request; empty = no authentication. LoginURL ends with LoginParameter and "="
	Tenants  []string       // sorted; see AdmitsTenant
	Plans    []string       // sorted; see AdmitsTenant
	Limits   []*CompiledLimit
	Priority Priority
	MaxBody  int64 // bytes; 0 = no limit

	BufferBody int64 // the largest body of unknown length that is buffered, in bytes; zero means none

	errorPages []CompiledPage
	access     CompiledAccess // Allow and Deny, prepared for lookups

	CORS     *CompiledCORS
	Compress *Compress // all fields are set
	Mirror   *MirrorTarget

	hasPathKeys bool      // encoded slashes are kept, or there is a template; the check of a path is short without them
	upgrade     string    // as in Route
	created     time.Time // zero = the stamp says which route is older
	conditions  match.Route[CompiledRoute]
}

// AcceptsPath reports whether the route accepts a path that it matched. By default it rejects
// paths with an encoded slash or backslash, because servers disagree on whether these
// separate segments. For such a path, Table.AcceptsEncodedSlashes must hold too.
func (r *CompiledRoute) AcceptsPath(path []byte) bool {
	if !r.hasPathKeys {
		return !canonical.HasEscapedSlash(path)
	}
	return (r.Spec.keepsEncodedSlashes() || !canonical.HasEscapedSlash(path)) &&
		(r.template == nil || r.fitsTemplate(path))
}

// AcceptsUpgrade reports whether clients may switch to protocols, the value of Upgrade.
func (r *CompiledRoute) AcceptsUpgrade(protocols []byte) bool {
	switch r.upgrade {
	case "off":
		return false
	case "websocket":
		return strings.EqualFold(string(protocols), "websocket")
	}
	return true
}

// Target is an upstream of a route, with the timeouts and retries of the route or else of the upstream.
type Target struct {
	Upstream *CompiledUpstream
	Weight   int
	Timeouts ServiceTimeouts
	Retries  RetryPolicy
	// Rule applies the header changes of this upstream. It is nil if there are none.
	Rule *CompiledRoute
}

// MirrorTarget gets copies of some requests of a route.
type MirrorTarget struct {
	Upstream *CompiledUpstream
	Percent  float64       // above 0, at most 100
	Next     *MirrorTarget // another mirror of the route; nil = none
}

// Field is a header with its name in lower case.
type Field struct {
	Name, Value string
	Parts       []Part // replaces Value if it has placeholders; else nil
}

// HeaderEdit changes headers: first Remove, then Set, then Add. Names are in lower case;
// Set and Add are sorted by name.
type HeaderEdit struct {
	Set, Add []Field
	Remove   []string

	// Aliases are the spellings with dashes of names such as x_user that the edit sets or removes. Many servers read both
	// spellings as one header, so a client must not supply them. The gateway and auth services may. Responses are not affected.
	Aliases []string

	// SetIfAbsent has the headers that a response gets if it lacks them after the other changes. It is sorted by name.
	SetIfAbsent []Field

	byStatus []statusEdit
}

// Response is a fixed response.
type Response struct {
	Status  int
	Body    []byte
	Headers []Field // sorted by name
}

// CompiledCORS is a compiled CORS. Lists are joined to header values.
type CompiledCORS struct {
	AnyOrigin     bool     // origins contains "*"
	Origins       []string // exact origins, in lower case
	Suffixes      []OriginSuffix
	Methods       string
	Headers       string
	ExposeHeaders string
	Credentials   bool
	MaxAge        time.Duration // negative = header is not sent
}

// OriginSuffix matches origins such as https://*.example.com.
type OriginSuffix struct {
	Scheme string // "https://"
	Suffix string // ".example.com", with the port if there is one
}

// CompiledLimit is a compiled Limit.
type CompiledLimit struct {
	Name  string
	Index int // index in Table.Limits
	Spec  *Limit

	N           int64         // events per Per; 0 = no rate
	Per         time.Duration // 1s, 1m, 1h, 24h
	Burst       int64
	Key         []KeyPart // empty = one count for all requests
	Concurrency int       // requests in progress; 0 = no limit
	PerNode     bool      // scope: node
	PerRegion   bool      // scope: region
	AutoWait    bool      // the rate limiter chooses how long requests may wait
	Wait        time.Duration
	Isolated    float64 // how much of its share a node may use while most of the mesh is unreachable, 0 to 1
	OpenAlone   bool    // when_isolated: open
	XHeaders    bool    // x_ratelimit_headers
	Shadow      bool    // nothing is refused
	Blocked     bool    // every request is refused: the rate is 0

	Cost        Cost
	TenantRates map[string]*CompiledLimit // by tenant: the limits that replace this limit, which have no Index
	// PlanRates is like TenantRates, but by plan.
	PlanRates map[string]*CompiledLimit
	// Overage is the part of Burst that plan_overage adds to the monthly rate of a plan.
	Overage int64
}

// KeyPart is one element of a limit's key.
type KeyPart struct {
	Kind   KeyKind
	Header string // lower-case header name, for KeyHeader
	Claim  string // name of the claim, for KeyClaim
}

// KeyKind is the source of a KeyPart.
type KeyKind uint8

// The sources of a limit's key.
const (
	KeyTenant KeyKind = iota
	KeyClientIP
	KeyHeader
	KeyRoute
	KeyClaim
)

// CompiledTenant is a compiled Tenant, or a stored tenant. A stored tenant has no Index, no Spec and no limits of its own.
type CompiledTenant struct {
	Name        string
	Index       int // index in Table.Tenants
	Spec        *Tenant
	Priority    Priority
	HasPriority bool  // if false, the priority of the route applies
	N           int64 // as in CompiledLimit
	Per         time.Duration
	Burst       int64
	Concurrency int
	Shadow      bool // as in CompiledLimit
	Plan        string
	StoredID    string // distinguishes a stored tenant from others that have had its name; empty in a table
	Suspended   bool
	BillingDay  int // the day on which a stored tenant's months begin; zero means the first
	Cell        string
	Regions     RegionSet

	program string // the program that owns the tenant, if any
}

// Priority decides which requests are rejected first under overload.
type Priority uint8

// The priorities. Low is rejected first.
const (
	Critical Priority = iota
	High
	Normal
	Low
)
