package routetable

import (
	"slices"
	"time"
)

// CompiledUpstream is a compiled Upstream, with defaults and parsed addresses. It is immutable, and
// several tables may share it.
type CompiledUpstream struct {
	Name string
	Spec *Upstream // the upstream as written

	Endpoints       []Address // in the order of the file
	endpointRegions endpointRegions

	Protocol Protocol // protocol to the endpoints

	Balance BalancePolicy
	Hash    Hash    // for ConsistentHash
	Sticky  *Sticky // has either Header, in lower case, or Cookie, SameSite and Path; nil = no sticky sessions

	HashBalanceFactor int // load bound of ConsistentHash in percent; zero means no bound

	Failover bool     // requests may go to other regions
	Regions  []string // in order of preference; empty = the nearest by round-trip time
	Direct   bool     // connect to the endpoints of other regions, not to a gateway there

	// ErrorPercent is the percentage of server errors at which a region is failing. Zero means that the results of
	// requests move no traffic.
	ErrorPercent int

	Check *HealthCheck // all fields are set; nil = no active checks
	TLS   UpstreamTLS

	Breaker             bool // the circuit breaker is on
	ConsecutiveFailures int
	OpenFor             time.Duration
	MaxEjectedPercent   int

	Timeouts       ServiceTimeouts
	Attempts       int // including the first
	RetryOn        RetryOn
	RetryBudget    int // retries in percent of requests
	MaxConnections int // per endpoint
	MaxPending     int // requests that wait for a connection; 0 = none may wait

	KeepAlive time.Duration // how long an idle HTTP/1.1 connection may be reused; zero means that none is reused

	OnDemand *CompiledOnDemand // nil = the endpoints run all the time

	RestartWait time.Duration // how long a request waits if no endpoint accepts connections; zero means not at all

	ProxyProtocol int // version of the PROXY header that begins each connection; zero means none

	// urls are the sorted URLs of Endpoints.
	urls []string
}

// SendsEndpointHost reports whether each endpoint gets its own host in the Host header. A credential requires that,
// because a CDN in front of the endpoint would deliver a request with another host to another customer.
func (s *CompiledUpstream) SendsEndpointHost() bool { return s.Spec.sendsEndpointHost() }

// IsStrict reports whether endpoints may have connections only while they pass their health check.
func (s *CompiledUpstream) IsStrict() bool { return s.Check != nil && s.Check.Strict }

// Equal reports whether two settings say the same.
func (t UpstreamTLS) Equal(o UpstreamTLS) bool {
	same := slices.Equal(valueOr(t.SubjectAltNames, nil), valueOr(o.SubjectAltNames, nil))
	t.SubjectAltNames = nil
	o.SubjectAltNames = nil
	return same && t == o
}

// ServiceTimeouts holds the timeouts of the stages of a request; 0 = none.
type ServiceTimeouts struct {
	Connect time.Duration // until the connection is open
	// Response limits one attempt, until the response headers arrive.
	Response time.Duration
	// Request limits all attempts together, until the response headers arrive.
	Request time.Duration
	Idle    time.Duration // between two parts of a body or stream

	HasRequest, HasIdle bool // Request and Idle are set in the route file, and are not the defaults
}

// Protocol is the protocol that endpoints are called with.
type Protocol uint8

// The protocols of a route file.
const (
	HTTP1 Protocol = iota // HTTP/1.1
	H2C                   // HTTP/2 without TLS, with prior knowledge
	H2                    // HTTP/2 over TLS
	TCP                   // any protocol over TCP, whose bytes are copied unchanged
)

// IsHTTP2 reports whether p is H2C or H2.
func (p Protocol) IsHTTP2() bool { return p == H2C || p == H2 }

// BalancePolicy is a load balancing policy.
type BalancePolicy uint8

// The load balancing policies.
const (
	LeastRequest BalancePolicy = iota // of two random endpoints, the one with fewer requests in progress
	RoundRobin
	Random
	ConsistentHash
	EWMA
)

// RetryPolicy says which requests are attempted again, and where.
type RetryPolicy struct {
	Attempts int     // including the first
	On       RetryOn // empty = never
	// NamesOn is true if On comes from the route file, and is not the default.
	NamesOn bool
	// SameEndpoint allows a retry at the same endpoint if there is no other endpoint.
	SameEndpoint bool
}

// RetryPolicy returns the policy for the requests of a route, whose retries may be nil.
func (s *CompiledUpstream) RetryPolicy(route *Retries) RetryPolicy {
	p := RetryPolicy{
		Attempts:     s.Attempts,
		On:           s.RetryOn,
		NamesOn:      s.Spec.Retries != nil && s.Spec.Retries.On != nil,
		SameEndpoint: route != nil,
	}
	if route != nil && route.Attempts > 0 {
		p.Attempts = route.Attempts
	}
	if route != nil && route.On != nil {
		_, p.On, _ = compileRetries(route)
		p.NamesOn = true
	}
	return p
}

// RetryOn is a set of conditions for a retry.
type RetryOn uint8

// The conditions for a retry.
const (
	RetryConnectFailure RetryOn = 1 << iota
	RetryReset
	RetryStalled
	Retry500
	Retry502
	Retry503
	Retry504
	Retry429
)

// Has reports whether r contains all of want.
func (r RetryOn) Has(want RetryOn) bool { return r&want == want }
