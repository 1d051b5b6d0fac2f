package nameserver

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/nameserver/dnszone"
)

// ChallengeService is called by other nodes. It receives the TXT values of their ACME orders.
const ChallengeService = "dns-challenges"

const (
	// zoneInterval is how often a name server looks for changes of the members.
	zoneInterval = 100 * time.Millisecond

	// maxMeshWait is how long a name server that has just started lets queries wait for the mesh.
	maxMeshWait = time.Second

	// challengeDelay is how long a name server may lack a challenge after it has reached the mesh. The ordering node has
	// to learn of the name server, and repeats its challenges every second.
	challengeDelay = 5 * time.Second

	// maxShownAddresses bounds the addresses of one answer in the status.
	maxShownAddresses = 16
)

// MeshDNS connects the DNS zone with the members of the mesh.
type MeshDNS struct {
	self       *local.Node
	mesh       members.Transport
	members    *members.List
	reach      *reach.Monitor
	phase      func() roster.Phase
	hadPeers   bool // the node was part of a mesh before this start
	challenges Challenges
	Publisher  *Publisher
	server     *Server // nil unless this node is a name server
}

// NewMeshDNS returns a MeshDNS. phase returns the phase of this node.
func NewMeshDNS(
	self *local.Node,
	mesh members.Transport,
	list *members.List,
	monitor *reach.Monitor,
	phase func() roster.Phase,
) *MeshDNS {
	d := &MeshDNS{
		self:     self,
		mesh:     mesh,
		members:  list,
		reach:    monitor,
		phase:    phase,
		hadPeers: len(members.SavedPeers(self.Dir)) > 0,
	}
	d.Publisher = NewPublisher(self.Identity.ID, self.Identity.Incarnation, d.callNameServers)
	return d
}

// OpenSockets opens a port for both UDP and TCP.
type OpenSockets func(addr string) (net.PacketConn, net.Listener, error)

// Listen opens the port if this node is a name server, and returns its address.
func (d *MeshDNS) Listen(open OpenSockets, registry prometheus.Registerer) (bound string, err error) {
	cfg := &d.self.Config
	if cfg.Listen.DNS == "" {
		return "", nil
	}
	packets, streams, err := open(cfg.Listen.DNS)
	if err != nil {
		return "", fmt.Errorf("listen for dns: %w%s", err, dnsListenHint(cfg.Listen.DNS, err))
	}
	d.server = New(Config{
		Packets:    packets,
		Streams:    streams,
		RateLimit:  cfg.DNS.RateLimit,
		CPUs:       machine.CPUQuota(os.DirFS("/")),
		Challenges: &d.challenges,
		Metrics:    NewMetrics(registry),
	})
	return streams.Addr().String(), nil
}

// dnsListenHint explains the usual reason why a name server cannot listen on all addresses.
func dnsListenHint(addr string, err error) string {
	host, port, _ := net.SplitHostPort(addr) // the settings have checked the address
	if !errors.Is(err, syscall.EADDRINUSE) || (host != "" && !net.ParseIP(host).IsUnspecified()) {
		return ""
	}
	return "; a local resolver such as systemd-resolved may have this port on loopback, so give --dns a specific address of this machine, such as 203.0.113.10:" + port
}

// Close closes the port, if Listen has opened it.
func (d *MeshDNS) Close() {
	if d.server != nil {
		d.server.Close()
	}
}

// Part returns what the name server adds to a node. It has to be called after Listen.
func (d *MeshDNS) Part() part.Part {
	var loops []func(context.Context)
	if d.server != nil {
		loops = append(loops, d.serve)
	}
	if d.self.Config.ACME.DNS == "mesh" {
		loops = append(loops, d.Publisher.Run)
	}
	return part.Part{
		Name:     "name-server",
		Services: map[string]part.Service{ChallengeService: d.ServeChallenges},
		Run:      part.Together(loops...),
	}
}

// serve answers queries until ctx ends. It first waits briefly for the mesh, so that the queries that have arrived
// during a restart get addresses instead of SERVFAIL.
func (d *MeshDNS) serve(ctx context.Context) {
	deadline := time.Now().Add(maxMeshWait)
	for d.isIncomplete() && time.Now().Before(deadline) {
		if !loop.Pause(ctx, zoneInterval) {
			break
		}
	}
	// The doubts are read first, so that the members are at least as new.
	doubts := zoneDoubts{incomplete: d.isIncomplete(), challenges: d.hasPeers()}
	d.server.SetZone(d.zone(d.members.All(), doubts))
	var running sync.WaitGroup
	running.Go(func() { d.followMembers(ctx) })
	d.server.Run(ctx)
	running.Wait()
}

// followMembers gives the server new answers whenever the members have changed.
func (d *MeshDNS) followMembers(ctx context.Context) {
	var last *members.Snapshot
	var lastDoubts zoneDoubts
	var isOutnumbered bool
	var doubtUntil time.Time
	if d.hasPeers() {
		doubtUntil = time.Now().Add(challengeDelay)
	}
	loop.Every(ctx, zoneInterval, func(now time.Time) {
		d.challenges.Expire(now)
		incomplete := d.isIncomplete() // first, so that the members are at least as new
		current := d.members.Snapshot()
		if current != last {
			isOutnumbered = d.reachesAtMostHalf(current.All)
		}
		isCutOff := isOutnumbered || d.reachesNoPeer(now, current.All)
		if isCutOff || (incomplete && d.hasPeers()) {
			doubtUntil = now.Add(challengeDelay)
		}
		doubts := zoneDoubts{incomplete: incomplete, challenges: now.Before(doubtUntil)}
		if current != last || doubts != lastDoubts {
			d.server.SetZone(d.zone(current.All, doubts))
			last = current
			lastDoubts = doubts
		}
	})
}

// zoneDoubts says what a name server may not know. See dnszone.Mesh.
type zoneDoubts struct{ incomplete, challenges bool }

// hasPeers reports whether this node was started as a part of a mesh.
func (d *MeshDNS) hasPeers() bool { return d.hadPeers || len(d.self.Config.Gossip.Join) > 0 }

// reachesAtMostHalf reports whether this node may be cut off from a part of the mesh that is as large as its own.
func (d *MeshDNS) reachesAtMostHalf(all []members.Info) bool {
	alive := 0
	lost := len(d.members.UnheardPeers())
	for _, info := range all {
		switch {
		case !info.Member.Node:
		case info.Alive():
			alive++
		case info.Member.Status == api.MemberFailed:
			lost++
		}
	}
	return lost > 0 && lost >= alive
}

// reachesNoPeer reports whether this node has been cut off so recently that gossip still lists other nodes as alive.
func (d *MeshDNS) reachesNoPeer(now time.Time, all []members.Info) bool {
	states := d.reach.States(now)
	isPeer := func(info members.Info) bool { return info.Alive() && info.Member.Node && !info.Member.Self }
	isReached := func(info members.Info) bool { return isPeer(info) && states[info.Member.Name] < reach.Silent }
	return slices.ContainsFunc(all, isPeer) && !slices.ContainsFunc(all, isReached)
}

// isIncomplete reports whether the mesh may have nodes that this node has not heard of since it started.
func (d *MeshDNS) isIncomplete() bool {
	return !loop.IsClosed(d.mesh.Synced(members.StateName)) && (d.hadPeers || d.phase() == roster.Starting)
}

// zone computes the answers. It starts from the reports, because a node that has just joined receives the reports of
// failed nodes, although Serf does not list those nodes.
func (d *MeshDNS) zone(all []members.Info, doubts zoneDoubts) *dnszone.Zone {
	cfg := &d.self.Config
	statuses := make(map[string]string, len(all))
	for _, info := range all {
		statuses[info.Member.Name] = info.Member.Status
	}
	mesh := dnszone.Mesh{
		Self:              cfg.Node.Name,
		RTT:               d.mesh.RTT,
		Incomplete:        doubts.incomplete,
		MayMissChallenges: doubts.challenges,
	}
	for _, report := range d.members.Roster.Nodes() {
		if current := d.members.Roster.Find(report.Name); current == nil || current.ID != report.ID {
			continue // another machine has taken over the name
		}
		if report.IsUnsupported() {
			// Without addresses it is in no answer, not even as the last resort, and the name of its region remains.
			mesh.Nodes = append(
				mesh.Nodes,
				dnszone.Node{Name: report.Name, Region: report.Region, State: dnszone.Failed},
			)
			continue
		}
		mesh.Nodes = append(mesh.Nodes, dnszone.Node{
			Name:      report.Name,
			Region:    report.Region,
			Weight:    report.Weight,
			Addresses: parseAddresses(report.PublicAddresses),
			State:     dnsState(statuses[report.Name], report.Phase),
		})
	}
	for _, p := range d.members.UnlistedPeers() {
		// Reports are not saved, so the name of a failed region would vanish when the remaining nodes restart together.
		if !doubts.incomplete && p.Region != "" && d.members.Roster.Find(p.Name) == nil {
			mesh.Nodes = append(mesh.Nodes, dnszone.Node{Name: p.Name, Region: p.Region, State: dnszone.Failed})
		}
	}
	if d.members.Roster.Find(cfg.Node.Name) == nil { // this node has not reported yet
		mesh.Nodes = append(mesh.Nodes, dnszone.Node{
			Name:      cfg.Node.Name,
			Region:    cfg.Node.Region,
			Addresses: cfg.DNS.PublicAddresses,
			State:     dnszone.NotServing,
		})
	}
	return dnszone.New(dnszone.Settings{Name: cfg.DNS.Zone, NameServers: cfg.DNS.NameServers, TTL: cfg.DNS.TTL}, mesh)
}

// dnsState combines a member's status in Serf, which is empty if Serf does not list it, with the phase that it reports.
func dnsState(status string, phase roster.Phase) dnszone.State {
	switch {
	case status == api.MemberAlive && (phase == roster.Serving || phase == roster.Shedding):
		return dnszone.Serving
	case status == api.MemberAlive:
		return dnszone.NotServing
	case status == api.MemberLeft || status == api.MemberLeaving || phase == roster.Draining:
		return dnszone.Left
	}
	return dnszone.Failed
}

// FormatAddresses returns the value of roster.Report.PublicAddresses.
func FormatAddresses(addresses []netip.Addr) string {
	texts := make([]string, len(addresses))
	for i, a := range addresses {
		texts[i] = a.String()
	}
	return strings.Join(texts, ",")
}

// parseAddresses reverses FormatAddresses. It skips anything that is not an address.
func parseAddresses(list string) (addresses []netip.Addr) {
	for text := range strings.SplitSeq(list, ",") {
		if a, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, a.Unmap())
		}
	}
	return addresses
}

// callNameServers sends challenges to the live name servers of this node's zone.
func (d *MeshDNS) callNameServers(ctx context.Context, message []byte) []calls.Result {
	var names []string
	for _, info := range d.members.All() {
		if info.Alive() && info.Report.Listen.DNS != "" && info.Report.DNSZone == d.self.Config.DNS.Zone {
			names = append(names, info.Member.Name)
		}
	}
	return calls.All(ctx, names, d.self.Now, func(ctx context.Context, node string) ([]byte, error) {
		return d.mesh.Call(ctx, node, ChallengeService, message)
	})
}

// ServeChallenges answers a call of ChallengeService.
func (d *MeshDNS) ServeChallenges(message []byte) ([]byte, error) {
	if d.self.Config.Listen.DNS == "" {
		return nil, errors.New("this node is not a name server")
	}
	return nil, d.challenges.Receive(message, time.Now())
}

// Status returns the answers that this node gives, or would give as a name server. It is nil without a zone.
func (d *MeshDNS) Status() *api.DNS {
	cfg := &d.self.Config.DNS
	if cfg.Zone == "" {
		return nil
	}
	s := &api.DNS{
		Zone:        cfg.Zone,
		NameServers: cfg.NameServers,
		TTLSeconds:  int(cfg.TTL / time.Second),
		Answers:     []api.DNSAnswer{},
	}
	doubts := zoneDoubts{incomplete: d.isIncomplete()}
	for _, a := range d.zone(d.members.All(), doubts).Answers() {
		shown := api.DNSAnswer{Name: a.Name, Type: a.Type, Region: a.Region, Nodes: len(a.Nodes), Fallback: a.Fallback}
		for _, n := range a.Nodes {
			for _, address := range n.Addresses[:min(len(n.Addresses), maxShownAddresses-len(shown.Addresses))] {
				shown.Addresses = append(shown.Addresses, address.String())
			}
		}
		s.Answers = append(s.Answers, shown)
	}
	return s
}

// Facts returns this node's DNS settings for the doctor, or nil if it has none.
func (d *MeshDNS) Facts(listen api.Listen) *doctor.DNS {
	cfg := &d.self.Config
	if cfg.DNS.Zone == "" && len(cfg.DNS.PublicAddresses) == 0 {
		return nil
	}
	return &doctor.DNS{
		Zone:        cfg.DNS.Zone,
		NameServers: cfg.DNS.NameServers,
		TTL:         cfg.DNS.TTL,
		Listens:     d.server != nil,
		Public:      len(cfg.DNS.PublicAddresses) > 0,
		Drain:       d.self.Live.Load().Drain.AcceptFor,
		Addresses:   cfg.DNS.PublicAddresses,
		Listeners:   clientAddresses(listen),
	}
}

// clientAddresses returns the IP addresses of the listeners for clients.
func clientAddresses(listen api.Listen) (all []netip.Addr) {
	for _, text := range slices.AppendSeq([]string{listen.HTTP, listen.HTTPS}, maps.Values(listen.More)) {
		if at, err := netip.ParseAddrPort(text); err == nil && !slices.Contains(all, at.Addr().Unmap()) {
			all = append(all, at.Addr().Unmap())
		}
	}
	return all
}
