package dataplane

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/step/admit"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
)

// Load is the current load of a Server.
type Load struct {
	Inflight int                         // requests in progress
	Clients  int                         // open connections
	Requests uint64                      // received since the start
	Arrived  [failover.Priorities]uint64 // Requests by priority; requests without a route are normal
}

// Load returns the current load.
func (s *Server) Load() Load {
	l := Load{Inflight: int(s.load.Inflight.Load()), Clients: s.clients.count()}
	for p := range s.load.Received {
		l.Arrived[p] = s.load.Received[p].Load()
		l.Requests += l.Arrived[p]
	}
	return l
}

// MaxConns returns the largest number of client connections.
func (s *Server) MaxConns() int { return s.settings.Load().MaxConns }

// UpstreamStatus is the state of one endpoint of an upstream.
type UpstreamStatus struct {
	Upstream  string
	Endpoint  string // URL
	Region    string // empty if the endpoint is in every region
	Weight    int
	State     string // closed, stalled, ejected, unhealthy, half_open or open
	Since     time.Time
	Reason    string // why it gets no requests or, in state closed, why the last connection failed
	Unreached bool   // no connection has succeeded yet, and some have failed
	Inflight  int
	Pending   int // waiting requests of the whole upstream
	Latency   time.Duration

	KeepsSessions bool // sticky clients use the endpoint even if its weight is 0
	Backup        int  // see routetable.Address
	Priority      int  // see routetable.Address
	IsSpare       bool // see routetable.Address
}

// Upstreams returns the state of every endpoint in the route table. A host name with
// several addresses has the state of the best one; the reason lists the others.
func (s *Server) Upstreams() []UpstreamStatus {
	now := time.Now()
	upstreams := s.table.Load().Upstreams
	endpoints := 0
	for _, u := range upstreams {
		endpoints += len(u.Endpoints)
	}
	// Growing a list of thousands takes longer than filling it.
	all := slices.Grow([]UpstreamStatus(nil), endpoints)
	for _, u := range upstreams {
		all = appendStatuses(all, u, now, s.regions.Mesh.Load().LostRegions)
	}
	return all
}

func appendStatuses(
	all []UpstreamStatus, u *live.Upstream, now time.Time, lostRegions map[string]bool,
) []UpstreamStatus {
	for i, e := range u.Endpoints {
		if i > 0 && e.IsSibling(u.Endpoints[i-1]) {
			last := &all[len(all)-1]
			last.Inflight += e.State.Inflight()
			last.Latency = max(last.Latency, e.State.Latency(now))
			continue
		}
		state := e.Status(now)
		if siblings := u.SiblingsOf(e); siblings != nil {
			state = siblings.Summary(now)
		}
		status := UpstreamStatus{
			Upstream: u.Name,
			Endpoint: e.Configured.URL,
			Region:   e.Configured.Region,
			Weight:   e.Configured.Weight,
			Backup:   e.Configured.Backup,
			Priority: e.Configured.Priority,
			IsSpare:  e.Configured.IsSpare,
			State:    state.Status.String(),
			Since:    state.Since,
			Reason:   state.Reason,
			Inflight: e.State.Inflight(),
			Pending:  int(u.Shared.Pending.Load()),
			Latency:  e.State.Latency(now),
		}
		status.Unreached = neverReached(u, e)
		status.KeepsSessions = e.Configured.KeepSessions && u.Sticky != nil
		if !u.Direct && lostRegions[e.Configured.Region] {
			status.State = "unhealthy"
			status.Reason = "no node of its region can be reached"
		}
		if e.Unusable != "" {
			status.State = "unhealthy"
			status.Reason = e.Unusable
		}
		all = append(all, status)
	}
	return all
}

// neverReached reports whether connections to e have failed, and none has succeeded yet to any address
// of its name.
func neverReached(u *live.Upstream, e *endpoint.Endpoint) bool {
	reached := func(e *endpoint.Endpoint) bool { return !e.NeverReached() }
	return !reached(e) && !slices.ContainsFunc(u.SiblingsOf(e), reached)
}

// EachEndpoint calls visit for every address of every endpoint, including the endpoints of a table on trial. region is
// empty if the endpoint is in every region.
func (s *Server) EachEndpoint(visit func(upstream, region string, e *failover.Endpoint)) {
	table := s.table.Load()
	upstreams := table.Upstreams
	if table.Trial != nil {
		upstreams = slices.Concat(upstreams, table.Trial.Live.Upstreams)
	}
	for _, u := range upstreams {
		for _, e := range u.Endpoints {
			visit(u.Name, e.Configured.Region, e.State)
		}
	}
}

// RegionSplit says how this node splits its requests for an upstream between regions.
type RegionSplit struct {
	Upstream string
	Regions  []RegionShare // in failover order, the node's own first
	Refused  float64       // share that is rejected, because no region has capacity for it, in [0,1]
	HasMoves bool          // a node of any region has lately moved requests
}

// RegionShare is the share of one region, in [0,1]. Room is the capacity of its gateways in
// requests/s; 0 if the region is reached directly.
type RegionShare struct {
	Region string
	Share  float64
	Room   float64

	Failing bool   // by the results of real requests
	Reason  string // why the region gets fewer requests than the state of its endpoints suggests; usually empty

	Since time.Time // when the region began to count as failing; zero unless it is failing

	Full bool // requests go elsewhere or are rejected because the region has no capacity for them
}

// RegionSplits returns the current split of each upstream.
func (s *Server) RegionSplits() []RegionSplit {
	var all []RegionSplit
	now := time.Now()
	for _, u := range s.table.Load().Upstreams {
		all = append(all, s.regionSplit(u, now))
	}
	return all
}

func (s *Server) regionSplit(u *live.Upstream, now time.Time) RegionSplit {
	plan := s.regions.CurrentPlan(now, u)
	split := RegionSplit{Upstream: u.Name, Refused: plan.RejectedShare()}
	split.HasMoves = s.regions.Mesh.Load().View.HasMoves(u.Name)
	for i, r := range plan.Regions {
		split.Regions = append(split.Regions, RegionShare{
			Region:  r.Region,
			Share:   plan.ActualShare(i),
			Room:    r.FreeCapacity,
			Failing: r.Judgement.Fault != failover.NoFault,
			Reason:  r.Reason(),
			Since:   r.FailingSince().UTC(),
			Full:    r.IsFull,
		})
	}
	return split
}

// EachUpstream yields the results of RegionSplits and Upstreams for one upstream at a time. The list of endpoints is
// valid only until the next upstream is yielded.
func (s *Server) EachUpstream(yield func(RegionSplit, []UpstreamStatus) bool) {
	var endpoints []UpstreamStatus
	now := time.Now()
	for _, u := range s.table.Load().Upstreams {
		split := s.regionSplit(u, now)
		endpoints = appendStatuses(endpoints[:0], u, now, s.regions.Mesh.Load().LostRegions)
		if !yield(split, endpoints) {
			return
		}
	}
}

// Loads returns what this node reports on each upstream: its traffic and free capacity.
// rate is what the node serves in all, in requests/s, and cpu the share of its CPU that
// this takes, in [0,1].
func (s *Server) Loads(rate, cpu float64) []failover.Load {
	var all []failover.Load
	for _, u := range s.table.Load().Upstreams {
		all = append(all, u.Load(rate, cpu))
	}
	return all
}

// AwakeUpstreams returns the names of the upstreams that get periodic work.
func (s *Server) AwakeUpstreams() (names []string) {
	for _, u := range s.regions.Awake(s.table.Load()) {
		names = append(names, u.Name)
	}
	return names
}

// Checks reports whether the route table has health checks.
func (s *Server) Checks() bool {
	return slices.ContainsFunc(s.regions.Awake(s.table.Load()), func(u *live.Upstream) bool { return u.Check != nil })
}

// Verdicts returns what this node reports on endpoints: the results of its health checks,
// and open breakers.
func (s *Server) Verdicts() []failover.Verdict { return s.AppendVerdicts(nil) }

// AppendVerdicts appends the result of Verdicts to all.
func (s *Server) AppendVerdicts(all []failover.Verdict) []failover.Verdict {
	for u := range live.InSteps(s.regions.Awake(s.table.Load())) {
		all = u.AppendVerdicts(all)
	}
	return all
}

// Unanswered returns the endpoints whose clients give up without a response.
func (s *Server) Unanswered() []UnansweredStatus {
	now := time.Now()
	var all []UnansweredStatus
	for _, u := range s.table.Load().Upstreams {
		for _, e := range u.Endpoints {
			if abandoned, conclusive := e.State.Abandonments(now); conclusive {
				all = append(all, UnansweredStatus{
					Upstream: u.Name,
					Endpoint: e.Configured.URL,
					Region:   e.State.Region(),
					Clients:  abandoned.Count,
					Since:    abandoned.Since,
					InUse:    e.State.Usable(),
				})
			}
		}
	}
	return all
}

// ReuseFailures returns the upstreams whose endpoints close reused connections without notice, and since when requests
// have failed for that reason.
func (s *Server) ReuseFailures() map[string]time.Time {
	now := time.Now()
	all := map[string]time.Time{}
	for _, u := range s.table.Load().Upstreams {
		if since := u.Shared.ReuseFailures.Since(now); !since.IsZero() && u.KeepAlive > 0 {
			all[u.Name] = since
		}
	}
	return all
}

// UpstreamCertificates has the certificates of TLS connections to the endpoints of one
// upstream, without duplicates.
type UpstreamCertificates struct {
	Upstream string
	Theirs   []*x509.Certificate // last presented by the endpoints
	Ours     *x509.Certificate   // presented to the endpoints; nil if there is none
}

// UpstreamCertificates returns the certificates of all upstreams that have any.
func (s *Server) UpstreamCertificates() (all []UpstreamCertificates) {
	for _, u := range s.table.Load().Upstreams {
		certs := UpstreamCertificates{Upstream: u.Name}
		seen := map[string]bool{}
		for _, e := range u.Endpoints {
			server, client := e.Certificates()
			if client != nil {
				certs.Ours = client
			}
			if server != nil && !seen[string(server.Raw)] {
				seen[string(server.Raw)] = true
				certs.Theirs = append(certs.Theirs, server)
			}
		}
		if certs.Ours != nil || len(certs.Theirs) > 0 {
			all = append(all, certs)
		}
	}
	return all
}

// LimitStatus has the decisions of this node by one limit.
type LimitStatus struct {
	Name             string  // tenant/NAME for the limits of a tenant
	Allowed, Refused uint64  // requests since the limit was added to the table
	Rate             float64 // requests/s allowed to each key; 0 = no rate
	WouldRefuse      uint64  // requests, while the limit is a shadow

	Waits limitwaits.Status
}

// Limits returns the status of all limits of the table, those of tenants last.
func (s *Server) Limits() []LimitStatus {
	p := s.table.Load()
	now := time.Now()
	all := make([]LimitStatus, len(p.Limits))
	for i, l := range p.Limits {
		all[i] = LimitStatus{
			Name:        l.Name,
			Allowed:     l.Counts.Allowed.Load(),
			Refused:     l.Counts.Refused.Load(),
			WouldRefuse: l.Counts.WouldRefuse.Load(),
		}
		all[i].Waits = l.Counts.Waits.Status(now, all[i].Allowed)
		for _, q := range l.Quotas {
			all[i].Rate += q.Rate // at most one of them has a rate
			all[i].Waits.IsLongQuota = all[i].Waits.IsLongQuota || q.IsLongQuota()
			if q.Regional { // its waits are never for another region, so the doctor has no advice
				all[i].Waits.Recent = limitwaits.Recent{}
			}
		}
	}
	return all
}

// UnansweredStatus is an endpoint whose clients give up without a response, although
// nothing else may be wrong with it.
type UnansweredStatus struct {
	Upstream string
	Endpoint string // URL
	Region   string
	Clients  int // requests that were abandoned
	Since    time.Time
	InUse    bool // the endpoint still gets requests
}

// LastForwarder returns the latest untrusted peer that has forwarded a request for an address which a list refuses. It
// returns nil if there has been none.
func (s *Server) LastForwarder() *admit.Forwarder { return s.access.LastForwarder() }
