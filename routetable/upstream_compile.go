package routetable

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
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

	Check *HealthCheck // has its defaults, except FastInterval; nil without active checks
	TLS   UpstreamTLS

	Breaker             bool // the circuit breaker is on
	ConsecutiveFailures int
	BreakerCounts500    bool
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
	// AllMethods says that every request counts as idempotent.
	AllMethods bool
}

// RetryPolicy returns the policy for the requests of a route, whose retries may be nil.
func (s *CompiledUpstream) RetryPolicy(route *Retries) RetryPolicy {
	p := RetryPolicy{
		Attempts:     s.Attempts,
		On:           s.RetryOn,
		NamesOn:      s.Spec.Retries != nil && s.Spec.Retries.On != nil,
		SameEndpoint: route != nil,
	}
	ofUpstream := valueOr(valueOr(s.Spec.Retries, Retries{}).AllMethods, false)
	p.AllMethods = valueOr(valueOr(route, Retries{}).AllMethods, ofUpstream)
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
type RetryOn uint16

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
	Retry409
	RetryOther5xx // the statuses from 500 to 599 that have no condition of their own
)

// RetryOnStatus returns the condition that a response with this status meets, or zero if it meets none.
func RetryOnStatus(status int) RetryOn {
	switch status {
	case 409:
		return Retry409
	case 429:
		return Retry429
	case 500:
		return Retry500
	case 502:
		return Retry502
	case 503:
		return Retry503
	case 504:
		return Retry504
	}
	if status/100 == 5 {
		return RetryOther5xx
	}
	return 0
}

// Has reports whether r contains all of want.
func (r RetryOn) Has(want RetryOn) bool { return r&want == want }

// The defaults of a route file.
const (
	defaultWeight         = 100
	defaultConnect        = 5 * time.Second // enough for a lost SYN, and for TLS across an ocean
	defaultResponse       = time.Minute     // long polls take half a minute: those of Socket.IO 25 s
	defaultRequest        = time.Minute
	defaultIdle           = 5 * time.Minute
	defaultKeepAlive      = 20 * time.Second // the data plane keeps no connection idle for longer
	defaultFailures       = 5
	defaultOpenFor        = 30 * time.Second
	defaultMaxEjected     = 50
	defaultErrorPercent   = 80
	defaultAttempts       = 2
	defaultRetryBudget    = 20
	defaultMaxConnections = 512
	defaultMaxPending     = 1024
	defaultMaxBody        = 10 << 20
	defaultMinCompress    = 1024
	defaultIsolated       = 0.5
)

func compileUpstream(u *Upstream) *CompiledUpstream {
	protocol, _ := upstreamProtocol(u.Protocol)
	s := &CompiledUpstream{
		Name:                u.Name,
		Spec:                u,
		Endpoints:           make([]Address, 0, len(u.Endpoints)),
		Protocol:            protocol,
		Failover:            true,
		Breaker:             true,
		ConsecutiveFailures: defaultFailures,
		OpenFor:             defaultOpenFor,
		MaxEjectedPercent:   defaultMaxEjected,
		Timeouts: mergeTimeouts(u.Timeouts, ServiceTimeouts{
			Connect:  defaultConnect,
			Response: defaultResponse,
			Request:  defaultRequest,
			Idle:     defaultIdle,
		}),
		MaxConnections: cmp.Or(u.MaxConnections, defaultMaxConnections),
		MaxPending:     valueOr(u.MaxPending, defaultMaxPending),
		Check:          compileHealthCheck(u.HealthCheck),
		OnDemand:       compileOnDemand(u.OnDemand),
		RestartWait:    u.restartWait(),
		KeepAlive:      compileKeepAlive(valueOr(u.KeepAlive, KeepAlive{})),
	}
	s.ProxyProtocol, _ = strconv.Atoi(strings.TrimPrefix(u.ProxyProtocol, "v")) // zero without one
	backups := 0
	for i := range u.Endpoints {
		a, err := parseAddress(u.Endpoints[i].URL)
		if err != nil {
			continue
		}
		a.Region = u.Endpoints[i].Region
		a.Weight = valueOr(u.Endpoints[i].Weight, defaultWeight)
		a.KeepSessions = u.Endpoints[i].KeepSessions
		a.CheckPort = u.checkPort(&u.Endpoints[i])
		a.SkipCheck = u.Endpoints[i].SkipCheck
		if u.Endpoints[i].Backup {
			backups++
			a.Backup = backups
		}
		s.Endpoints = append(s.Endpoints, a)
		s.urls = append(s.urls, a.URL)
	}
	slices.Sort(s.urls)
	if b := u.Balance; b != nil {
		s.Balance, _ = balancePolicy(b.Policy)
		s.Sticky = compileSticky(b.Sticky)
		s.HashBalanceFactor = b.HashBalanceFactor
		s.Hash.ClientIP = b.Hash == nil && s.Balance == ConsistentHash
		if b.Hash != nil {
			s.Hash = *b.Hash
			s.Hash.Header = strings.ToLower(s.Hash.Header)
		}
	}
	if f := u.Failover; f != nil {
		s.Failover = valueOr(f.Enabled, true)
		s.Regions = f.Regions
		s.Direct = f.Via == "direct"
	}
	// The gateways of other regions would not find a running on-demand service either.
	s.Failover = s.Failover && (s.OnDemand == nil || s.Direct)
	if s.Failover && s.Balance != ConsistentHash && protocol != TCP {
		s.ErrorPercent = defaultErrorPercent
		if u.Failover != nil {
			s.ErrorPercent = valueOr(u.Failover.ErrorPercent, defaultErrorPercent)
		}
	}
	if u.TLS != nil {
		s.TLS = *u.TLS
	}
	if b := u.CircuitBreaker; b != nil {
		s.Breaker = valueOr(b.Enabled, true)
		s.ConsecutiveFailures = cmp.Or(b.ConsecutiveFailures, defaultFailures)
		s.BreakerCounts500 = b.Count500
		s.OpenFor = cmp.Or(time.Duration(b.OpenFor), defaultOpenFor)
	}
	if u.Outlier != nil {
		s.MaxEjectedPercent = valueOr(u.Outlier.MaxEjectedPercent, defaultMaxEjected)
	}
	s.Attempts, s.RetryOn, s.RetryBudget = compileRetries(u.Retries)
	return s
}

// restartWait returns the value of retries.wait.
func (u *Upstream) restartWait() time.Duration {
	return time.Duration(valueOr(valueOr(u.Retries, Retries{}).Wait, 0))
}

func compileKeepAlive(k KeepAlive) time.Duration {
	if !valueOr(k.Enabled, true) {
		return 0
	}
	return time.Duration(valueOr(k.IdleTimeout, Duration(defaultKeepAlive)))
}

func compileSticky(s *Sticky) *Sticky {
	if s == nil {
		return nil
	}
	if s.Header != "" {
		return &Sticky{Header: strings.ToLower(s.Header)}
	}
	return &Sticky{
		Cookie:   cmp.Or(s.Cookie, "meshgw-sticky"),
		MaxAge:   s.MaxAge,
		SameSite: cmp.Or(s.SameSite, "lax"),
		Domain:   s.Domain,
		Path:     cmp.Or(s.Path, "/"),
	}
}

func compileRetries(r *Retries) (attempts int, on RetryOn, budget int) {
	const usual = RetryConnectFailure | RetryReset | RetryStalled | Retry503
	if r == nil {
		return defaultAttempts, usual, defaultRetryBudget
	}
	for _, name := range r.On {
		bit, _ := retryOn(name)
		on |= bit
	}
	if r.On == nil {
		on = usual
	}
	return cmp.Or(r.Attempts, defaultAttempts), on, valueOr(r.BudgetPercent, defaultRetryBudget)
}

func compileHealthCheck(h *HealthCheck) *HealthCheck {
	if h == nil {
		return nil
	}
	all := *h
	all.Interval = cmp.Or(h.Interval, Duration(2*time.Second))
	all.Timeout = cmp.Or(h.Timeout, Duration(time.Second))
	all.UnhealthyAfter = cmp.Or(h.UnhealthyAfter, 3)
	all.HealthyAfter = cmp.Or(h.HealthyAfter, 2)
	return &all
}

// valueOr returns *p, or otherwise if p is nil.
func valueOr[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

// routeTimeouts returns the timeouts for the requests of a route, whose timeouts and retries may be nil. The defaults
// of response and request grow so that they do not cut short a timeout that the route file sets.
func (s *CompiledUpstream) routeTimeouts(route *Timeouts, retries *Retries) ServiceTimeouts {
	t := mergeTimeouts(route, s.Timeouts)
	if retriesTimeouts(s.Spec.Retries, retries) {
		return t // here a short response timeout within a long request timeout is what causes the retry
	}
	hasResponse := valueOr(route, Timeouts{}).Response != nil || valueOr(s.Spec.Timeouts, Timeouts{}).Response != nil
	switch {
	case hasResponse && t.HasRequest:
	case hasResponse:
		t.Request = longer(t.Request, t.Response*time.Duration(s.RetryPolicy(retries).Attempts))
	case t.HasRequest:
		t.Response = longer(t.Response, t.Request)
	default:
		t.Response = max(t.Response, t.Connect)
		t.Request = max(t.Request, t.Connect)
	}
	return t
}

// retriesTimeouts reports whether the retries of a route, or else those of its upstream, name stalled. Both may be nil.
func retriesTimeouts(upstream, route *Retries) bool {
	on := valueOr(route, Retries{}).On
	if on == nil {
		on = valueOr(upstream, Retries{}).On
	}
	return slices.Contains(on, "stalled")
}

// longer returns the longer of two timeouts. Zero means no timeout, which is the longest.
func longer(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// mergeTimeouts returns base with the timeouts that are set in t.
func mergeTimeouts(t *Timeouts, base ServiceTimeouts) ServiceTimeouts {
	if t == nil {
		return base
	}
	return ServiceTimeouts{
		Connect:  time.Duration(valueOr(t.Connect, Duration(base.Connect))),
		Response: time.Duration(valueOr(t.Response, Duration(base.Response))),
		Request:  time.Duration(valueOr(t.Request, Duration(base.Request))),
		Idle:     time.Duration(valueOr(t.Idle, Duration(base.Idle))),

		HasRequest: base.HasRequest || t.Request != nil,
		HasIdle:    base.HasIdle || t.Idle != nil,
	}
}

// CompiledOnDemand is a compiled OnDemand.
type CompiledOnDemand struct {
	Start, Stop string
	Idle, Wait  time.Duration
}

func compileOnDemand(d *OnDemand) *CompiledOnDemand {
	if d == nil {
		return nil
	}
	return &CompiledOnDemand{
		Start: d.Start,
		Stop:  d.Stop,
		Idle:  time.Duration(cmp.Or(d.Idle, Duration(10*time.Minute))),
		Wait:  time.Duration(valueOr(d.Wait, Duration(30*time.Second))),
	}
}

// DefaultResponseTimeout is how long a request waits for the head of its response if its route sets no timeout.
const DefaultResponseTimeout = defaultResponse
