package status

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/limitwaits"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes/routetrends"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// Limits for each kind of fact, so that a response stays small even if much is wrong.
const (
	maxUpstreams = 200
	maxFailures  = 50
	maxTraffic   = 1000
	maxAutomatic = 100 // certificates by ACME
)

// facts returns the facts of this node for the doctor of another one. In a large mesh only the reporters of each
// region probe all others: a thousand nodes would send a million packets, and lists as long.
func (rep *Reporter) facts() (f doctor.Facts) {
	// The traffic is read before the facts, because their clock must be read last.
	traffic := trafficHistory(rep.Observability.Traffic)
	table := rep.Routes.Table()
	for i := range traffic {
		rule := table.CompiledRoute(traffic[i].Route)
		traffic[i].TCP = rule != nil && rule.TCP
	}
	if rep.Members.MeasuresPeers(rep.Gossip.Members()) {
		f = rep.factsWith(rep.Reach.Refresh(context.Background()))
	} else {
		f = rep.factsWith(nil)
		f.Members = slices.DeleteFunc(f.Members, func(m doctor.Member) bool { return m.Status == api.MemberAlive })
	}
	f.Traffic = slices.DeleteFunc(traffic, func(t doctor.Traffic) bool {
		return rep.IsDiverted(table.CompiledRoute(t.Route))
	})
	return f
}

func (rep *Reporter) routeTrends() routetrends.Reporter {
	return routetrends.Reporter{
		Traffic:     rep.Observability.Traffic,
		Requests:    rep.Observability.Requests,
		Table:       rep.Routes.Table(),
		Store:       rep.Routes.Store().Store,
		ServedSince: rep.Routes.ServedSince,
	}
}

// diagnoseSelf diagnoses this node by what it knows without asking others. Its traffic is left out: what is unusual once
// is not wrong later.
func (rep *Reporter) diagnoseSelf() api.Diagnosis {
	now := rep.Self.Now().UTC()
	facts := rep.factsWith(nil)
	facts.Past = nil
	answers := []doctor.NodeReport{{Facts: facts, Asked: now, Answered: now}}
	return doctor.Diagnose(doctor.Survey{Node: rep.Self.Config.Node.Name, Now: now, Answers: answers})
}

// factsWith returns the facts of this node, without its traffic. A node that states lacks counts as reachable.
func (rep *Reporter) factsWith(states map[string]reach.State) doctor.Facts {
	status := rep.statusWithoutUpstreams()
	unfinished := rep.unfinished()
	upstreams, upstreamUses := rep.upstreamFacts(unfinished.ClosedWays)
	f := doctor.Facts{
		Node:         rep.Self.Config.Node.Name,
		Region:       rep.Self.Config.Node.Region,
		Build:        rep.Self.Build,
		Routes:       status.Routes,
		Drift:        status.Drift,
		Upstreams:    upstreams,
		Members:      rep.memberFacts(states),
		Isolated:     status.Isolated,
		Uses:         rep.resourceUsage(upstreamUses),
		Shedding:     rep.Report.Phase() == roster.Shedding,
		Certificates: rep.Certificates(maxAutomatic),
		Unissued:     unissued(status.Certificates),
	}
	f.Routes.Pending = withoutBrokenTeamRoutes(f.Routes.Pending, rep.Routes.Table())
	f.ListenerCertificates = rep.listenerCertificates()
	f.Trends, f.Errors = rep.routeTrends().Facts(rep.Self.Now())
	reuseFailures := rep.Plane.ReuseFailures()
	for i := range f.Upstreams {
		f.Upstreams[i].ReuseFailsSince = reuseFailures[f.Upstreams[i].Name].UTC()
	}
	keepWorstUpstreams(&f)
	if status.Certificates != nil {
		f.OnDemandNames = status.Certificates.OnDemand
		f.CAUnreachable = status.Certificates.Unreachable
	}
	for _, c := range rep.Gossip.UnreachableCallers() {
		f.Strays = append(f.Strays, doctor.Stray{Name: c.Name, Address: c.Addr, From: c.From})
	}
	f.Maintenance = status.MaintenanceHosts()
	f.DrainedRegions = status.DrainedRegions()
	f.DNS = rep.DNS.Facts(status.Listen)
	f.LimitWaits = rep.frequentLimitWaits()
	f.Sources = status.Sources
	f.OpenGuards, f.GuardsUnchecked = rep.guards.openGuards(rep.Routes.Table())
	f.Keys, f.Sealed = rep.Keys.Usage(rep.Self.Now().UTC())
	f.Started = rep.Self.Started.UTC()
	f.Unfinished = unfinished
	f.Enrolled = rep.Enrollment != nil
	f.Findings = append(rep.PartFindings(), rep.ownFindings()...)
	f.RPC = rep.Addresses.All().RPC
	if past := rep.findings.past.Load(); past != nil {
		f.Past = *past
	}
	f.Clock = rep.Self.Now().UTC() // last, because the calls above take time
	return f
}

// withoutBrokenTeamRoutes leaves out the routes that package routes reports together, in one finding for each team.
func withoutBrokenTeamRoutes(pending []api.Pending, table *routetable.Table) []api.Pending {
	return slices.DeleteFunc(slices.Clone(pending), func(p api.Pending) bool {
		rule := table.CompiledRoute(p.Name)
		return p.Kind == routetable.KindRoute && rule != nil && rule.Spec.Team != "" && rule.Broken != ""
	})
}

// upstreamFacts returns the facts of all upstreams, and the limits that they are close to.
func (rep *Reporter) upstreamFacts(closed []doctor.ClosedRegion) (all []doctor.Upstream, uses []doctor.Use) {
	table := rep.Routes.Table()
	all = make([]doctor.Upstream, 0, len(table.CompiledUpstreams()))
	for u := range rep.eachUpstream(closed) {
		service := table.CompiledUpstream(u.Name)
		all = append(all, factsOfUpstream(u, service, closed))
		if service != nil { // otherwise the table has changed meanwhile
			uses = append(uses, upstreamUsage(u, service)...)
		}
	}
	return all, uses
}

// factsOfUpstream returns the facts of u, which list only its unhealthy endpoints. service may be nil.
func factsOfUpstream(
	u api.Upstream,
	service *routetable.CompiledUpstream,
	closed []doctor.ClosedRegion,
) doctor.Upstream {
	sick := doctor.Upstream{Name: u.Name, Total: map[string]int{}, Refused: u.Refused, Alone: u.Alone}
	if slices.ContainsFunc(closed, func(c doctor.ClosedRegion) bool { return c.Reason == u.Alone }) {
		sick.Alone = "" // reported as a closed region
	}
	if service != nil {
		sick.TCP = service.Protocol == routetable.TCP
		// The usual check of a TCP upstream only connects, so it would not find a hung endpoint.
		sick.Unchecked = service.Check == nil && len(u.Endpoints) > 1 && !sick.TCP
		if slices.Contains(service.Spec.IgnoreWarnings, "no-failover") &&
			u.Alone == service.Spec.NoFailoverReason() {
			sick.Alone = "" // the route file says that it is intended
		}
	}
	for _, r := range u.Regions {
		if r.Failing {
			sick.Failing = append(sick.Failing, r)
		}
		if r.Full {
			sick.Full = append(sick.Full, r.Region)
		}
	}
	for _, e := range u.Endpoints {
		sick.Total[e.Region]++
		if e.Trouble != "" && e.Trouble != api.TroubleFailing {
			e.Verdicts = nil // each node reports its own
			sick.Bad = append(sick.Bad, e)
		}
	}
	return sick
}

// keepWorstUpstreams counts the upstreams of f and their endpoints, and then keeps the upstreams with the most problems.
func keepWorstUpstreams(f *doctor.Facts) {
	f.UpstreamCount = len(f.Upstreams)
	for _, u := range f.Upstreams {
		for _, count := range u.Total {
			f.EndpointCount += count
		}
	}
	slices.SortStableFunc(f.Upstreams, func(a, b doctor.Upstream) int { return problemCount(b) - problemCount(a) })
	f.Upstreams = f.Upstreams[:min(len(f.Upstreams), maxUpstreams)]
}

func problemCount(u doctor.Upstream) int {
	count := len(u.Bad) + len(u.Failing)
	for _, isProblem := range []bool{u.Refused > 0, u.Alone != "", !u.ReuseFailsSince.IsZero()} {
		if isProblem {
			count++
		}
	}
	return count
}

func (rep *Reporter) memberFacts(states map[string]reach.State) []doctor.Member {
	all := []doctor.Member{}
	members := rep.Gossip.Members()
	ports := rep.Reach.States(time.Now())
	alive := map[string]string{} // names by address
	for _, m := range members {
		if m.Status == api.MemberAlive {
			alive[m.Addr] = m.Name
		}
	}
	for _, m := range members {
		if m.Self || !m.Node || m.Status == api.MemberLeft {
			continue
		}
		host, _, _ := net.SplitHostPort(m.Addr) // empty if the member has no address
		seen := doctor.Member{
			Name:    m.Name,
			Region:  m.Region,
			Host:    host,
			Status:  m.Status,
			Since:   m.Failed,
			Reached: m.Status != api.MemberAlive || states[m.Name] < reach.Silent,
			Heard:   -1,
		}
		if heard := rep.Gossip.SinceLastPacket(m.Name); heard >= 0 {
			seen.Heard = heard.Seconds()
		}
		if m.Status == api.MemberFailed {
			seen.Successor = alive[m.Addr]
			seen.Refuses = ports[m.Name] == reach.Refusing
		}
		all = append(all, seen)
	}
	return all
}

// resourceUsage returns how much of each resource is used. It ends with the given usage of upstreams.
func (rep *Reporter) resourceUsage(upstreams []doctor.Use) []doctor.Use {
	load := rep.Plane.Load()
	open, files := machine.Descriptors()
	memory, most := machine.CgroupMemory(os.DirFS("/"))
	heap, bound := machine.HeapMemory()
	held, budget := rep.Plane.Memory()
	users, remembered := rep.Limits.Limiter.Remembered()
	all := []doctor.Use{
		{What: doctor.CPU, Used: rep.Report.Load().CPU, Limit: 1},
		{What: doctor.Memory, Used: memory, Limit: most},
		{What: doctor.Heap, Used: heap, Limit: bound},
		{What: doctor.MemoryBudget, Used: float64(held), Limit: float64(budget)},
		{What: doctor.Descriptors, Used: float64(open), Limit: float64(files)},
		{What: doctor.Connections, Used: float64(load.Clients), Limit: float64(rep.Plane.MaxConns())},
		{What: doctor.Requests, Used: float64(load.Inflight), Limit: float64(rep.Self.Live.Load().MaxInflight)},
		{What: doctor.LimitUsers, Used: float64(users), Limit: float64(remembered)},
	}
	all = append(all, rep.limiterShortages()...)
	all = append(all, upstreams...)
	return all[:min(len(all), maxUpstreams)]
}

// upstreamUsage returns the limits that an upstream or its endpoints are close to.
func upstreamUsage(u api.Upstream, service *routetable.CompiledUpstream) (all []doctor.Use) {
	if 2*u.Pending >= service.MaxPending && u.Pending > 0 {
		all = append(all, doctor.Use{
			What:  doctor.UpstreamPending,
			Of:    u.Name,
			Used:  float64(u.Pending),
			Limit: float64(service.MaxPending),
		})
	}
	for _, e := range u.Endpoints {
		hasLimit := service.Protocol != routetable.TCP || service.Spec.MaxConnections > 0
		if hasLimit && e.Inflight >= service.MaxConnections {
			all = append(all, doctor.Use{
				What:  doctor.UpstreamBusy,
				Of:    e.URL,
				Used:  float64(e.Inflight),
				Limit: float64(service.MaxConnections),
			})
		}
	}
	return all
}

// limiterShortages returns the resources that the limiter has recently run out of.
func (rep *Reporter) limiterShortages() (all []doctor.Use) {
	traffic, keys := rep.Limits.Limiter.ShortOf(doctor.Recent)
	if traffic {
		const budget = quota.DefaultEgressBudget
		all = append(all, doctor.Use{What: doctor.LimitTraffic, Used: budget, Limit: budget})
	}
	if keys {
		all = append(all, doctor.Use{What: doctor.LimitKeys, Used: quota.DefaultMaxKeys, Limit: quota.DefaultMaxKeys})
	}
	return all
}

// frequentLimitWaits returns the first limits that often make requests wait.
func (rep *Reporter) frequentLimitWaits() (all []limitwaits.Frequent) {
	for _, l := range rep.Plane.Limits() {
		if w := l.Waits; w.Recent.IsFrequent() && len(all) < maxFailures {
			all = append(all, limitwaits.Frequent{Limit: l.Name, IsLongQuota: w.IsLongQuota, Recent: w.Recent})
		}
	}
	return all
}

// Certificates returns the certificates that this node uses, with at most mostAutomatic of the certificates by ACME.
func (rep *Reporter) Certificates(mostAutomatic int) []doctor.Certificate {
	return append(rep.certificateFacts(), rep.automaticCertificates(mostAutomatic)...)
}

func (rep *Reporter) certificateFacts() []doctor.Certificate {
	all := []doctor.Certificate{}
	for _, leaf := range rep.Listeners.Certificates() {
		all = append(all, certificateOf("https", leaf))
	}
	if own, roots := rep.MeshTLS.Certificates(); own != nil {
		mesh := certificateOf("mesh", own)
		if rep.Enrollment != nil {
			mesh.Renew = rep.Enrollment.RenewalTime(own)
		}
		all = append(all, mesh)
		for _, ca := range roots {
			all = append(all, certificateOf("mesh_ca", ca))
		}
	}
	for _, u := range rep.Plane.UpstreamCertificates() {
		for _, c := range u.Theirs {
			all = append(all, certificateOf(doctor.OfUpstream+u.Upstream, c))
		}
		if u.Ours != nil {
			all = append(all, certificateOf(doctor.ForUpstream+u.Upstream, u.Ours))
		}
	}
	return all
}

// automaticCertificates returns the certificates by ACME that have to be replaced first.
func (rep *Reporter) automaticCertificates(most int) (all []doctor.Certificate) {
	if rep.ACME.Automatic == nil {
		return nil
	}
	for name, c := range rep.ACME.Automatic.Lives() {
		all = append(all, doctor.Certificate{
			Use:   doctor.ByACME,
			Names: name,
			From:  c.From,
			Until: c.Until,
			Renew: c.Renew,
		})
	}
	slices.SortFunc(all, func(a, b doctor.Certificate) int {
		return cmp.Or(a.ReplaceBy().Compare(b.ReplaceBy()), cmp.Compare(a.Names, b.Names))
	})
	return all[:min(len(all), most)]
}

// unissued returns the certificates that could not be ordered.
func unissued(all *api.Certificates) (failed []api.Certificate) {
	if all == nil {
		return nil
	}
	for _, c := range all.Lacking {
		if c.Problem != "" && len(failed) < maxFailures {
			failed = append(failed, c)
		}
	}
	return failed
}

// listenerCertificates returns doctor.Facts.ListenerCertificates.
func (rep *Reporter) listenerCertificates() map[string][]string {
	all := map[string][]string{}
	for listener, leaves := range rep.Listeners.CertificatesByListener() {
		for _, leaf := range leaves {
			all[listener] = append(all[listener], certificateFingerprint(leaf))
		}
	}
	return all
}

func certificateFingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:8])
}

func certificateOf(use string, c *x509.Certificate) doctor.Certificate {
	return doctor.Certificate{
		Use:         use,
		Names:       cmp.Or(strings.Join(certificates.NamesIn(c), ", "), c.Subject.CommonName, "no name"),
		Fingerprint: certificateFingerprint(c),
		From:        c.NotBefore,
		Until:       c.NotAfter,
	}
}

// trafficHistory returns the routes with the most requests, now or usually.
func trafficHistory(traffic *telemetry.Traffic) []doctor.Traffic {
	all := []doctor.Traffic{}
	for route, h := range traffic.History() {
		all = append(all, doctor.Traffic{
			Route:       route,
			Age:         h.Age,
			Busy:        h.Busy,
			Rate:        h.Rate,
			UsualRate:   h.UsualRate,
			Errors:      h.Errors,
			UsualErrors: h.UsualErrors,
		})
	}
	slices.SortFunc(all, func(a, b doctor.Traffic) int {
		return cmp.Or(
			cmp.Compare(max(b.Rate, b.UsualRate), max(a.Rate, a.UsualRate)),
			cmp.Compare(a.Route, b.Route),
		)
	})
	return all[:min(len(all), maxTraffic)]
}
