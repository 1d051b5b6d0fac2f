package availability

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/local"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/node/routes"
)

// Report is the report of this node, which all others receive.
type Report struct {
	constant roster.Report // what does not change while the node runs
	roster   *roster.Roster
	listen   func() roster.Listen
	// listeners returns the names of the listeners for clients, in the format of roster.Report.
	listeners func() string
	routes    func() roster.Routes
	push      func() // sends the report to the mesh soon

	isDataOutdated func() bool // see HoldBackWhile

	peerJoined chan struct{} // wakes Introduce

	phase  atomic.Pointer[roster.Phase]
	weight atomic.Int64
	load   atomic.Pointer[roster.Load]

	hasEnvoys atomic.Bool

	mu   sync.Mutex    // held while the report is built, so that no older one replaces a newer
	sent roster.Report // the last report
}

// NewReport returns the report of a starting node. authority is the ACME directory whose certificates the node
// shares with other nodes, or empty. publicAddresses is the value of roster.Report.PublicAddresses.
func NewReport(
	self *local.Node,
	reports *roster.Roster,
	routes *routes.Routes,
	addresses *listeners.Addresses,
	authority, publicAddresses string,
	push func(),
) *Report {
	node := self.Config.Node
	r := &Report{
		constant: roster.Report{
			ID:              self.Identity.ID,
			Incarnation:     self.Identity.Incarnation,
			Name:            node.Name,
			Region:          node.Region,
			Zone:            node.Zone,
			Build:           self.Build,
			Capability:      self.Capability,
			StartedAt:       self.Started.UnixMilli(),
			Authority:       authority,
			PublicAddresses: publicAddresses,
			DNSZone:         self.Config.DNS.Zone,
		},
		roster:    reports,
		listen:    func() roster.Listen { return rosterListen(addresses.All()) },
		listeners: addresses.ClientListeners,
		routes:    routes.Report,
		push:      push,

		peerJoined: make(chan struct{}, 1),
	}
	r.phase.Store(new(roster.Starting))
	r.load.Store(&roster.Load{})
	r.weight.Store(int64(node.Weight))
	return r
}

// State returns the report without addresses and routes.
func (r *Report) State() roster.Report {
	node := r.constant
	node.Weight = int(r.weight.Load())
	node.Phase = r.Phase()
	node.Load = *r.load.Load()
	node.HasEnvoys = r.hasEnvoys.Load()
	return node
}

// HoldBackWhile makes the node report that it is starting, instead of serving or shedding, while its data is outdated.
// It must be called before the node runs. The caller calls Publish when the result of isDataOutdated changes.
func (r *Report) HoldBackWhile(isDataOutdated func() bool) { r.isDataOutdated = isDataOutdated }

// Phase returns the current phase of this node.
func (r *Report) Phase() roster.Phase {
	phase := *r.phase.Load()
	if phase != roster.Draining && r.isDataOutdated != nil && r.isDataOutdated() {
		return roster.Starting
	}
	return phase
}

// Load returns the load that was measured last.
func (r *Report) Load() roster.Load { return *r.load.Load() }

// SetHasEnvoys tells the mesh whether a meshgw-xds reports to this node.
func (r *Report) SetHasEnvoys(has bool) {
	r.hasEnvoys.Store(has)
	r.Publish()
}

// PeerJoined notes that another node has joined. See Introduce.
func (r *Report) PeerJoined() { loop.Wake(r.peerJoined) }

// update rebuilds the report, which the next gossip rounds then send.
func (r *Report) update() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.set(r.build())
}

// build returns the whole report. The caller holds r.mu.
func (r *Report) build() roster.Report {
	node := r.State()
	node.Listen = r.listen()
	node.Listeners = r.listeners()
	node.Routes = r.routes()
	return node
}

// set replaces the report and returns whether it changed. The caller holds r.mu.
func (r *Report) set(node roster.Report) bool {
	r.sent = node
	return r.roster.SetSelf(node)
}

// Publish updates the report and sends it at once if it has changed. If it only says that this node serves another
// table, the tally does that for a small part of the traffic.
func (r *Report) Publish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	node := r.build()
	if r.roster.HasSelf() && onlyTableChanged(r.sent, node) {
		r.roster.SetServed(members.ServedBy(&node))
	} else if r.set(node) {
		r.push()
	}
}

// memberListDelay is how long it may take to add the rest of a member list after its first member.
const memberListDelay = 5 * time.Millisecond

// Introduce pushes the report when this node has found its first peers. Gossip rounds could take seconds to spread it,
// during which the nodes would disagree about the homes of keys.
func (r *Report) Introduce(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-r.peerJoined:
	}
	if !loop.Pause(ctx, memberListDelay) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.set(r.build()) {
		r.roster.RepeatSelf()
	}
	r.push()
}

// onlyTableChanged reports whether a new report differs from the last one by the served table, besides the load, which
// is reported when it has changed enough.
func onlyTableChanged(sent, now roster.Report) bool {
	if sent.Routes.Version >= now.Routes.Version {
		return false
	}
	sent.Load = now.Load
	sent.Routes.Version = now.Routes.Version
	sent.Routes.Digest = now.Routes.Digest
	sent.Routes.AppliedAt = now.Routes.AppliedAt
	return sent == now
}

// isOutdated reports whether the load has changed enough, or another node has deleted the report.
func (r *Report) isOutdated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return worthSending(r.sent.Load, *r.load.Load()) || !r.roster.HasSelf()
}

// differsLittle reports whether the last report is right but for a few requests.
func (r *Report) differsLittle() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return differsLittle(r.sent.Load, *r.load.Load()) && r.roster.HasSelf()
}

func (r *Report) setPhase(p roster.Phase) {
	r.phase.Store(&p)
	r.Publish()
}

// switchPhase changes the phase if it is from, and returns whether it was.
func (r *Report) switchPhase(from, to roster.Phase) bool {
	was := r.phase.Load()
	if *was != from || !r.phase.CompareAndSwap(was, &to) {
		return false
	}
	r.Publish()
	return true
}

func rosterListen(l api.Listen) roster.Listen {
	return roster.Listen{
		HTTP:   l.HTTP,
		HTTPS:  l.HTTPS,
		Mesh:   l.Mesh,
		Admin:  l.Admin,
		Gossip: l.Gossip,
		RPC:    l.RPC,
		DNS:    l.DNS,
	}
}
