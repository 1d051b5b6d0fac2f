package routetable

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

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
