package certificates

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/routetable"
)

// StateName is the name of the replicated state. Other nodes know it, so it cannot change.
const StateName = "certificates"

const (
	orderTimeout  = 9 * time.Minute // less than issuance.MaxOrderTime
	maxRest       = 30 * time.Second
	windowRefresh = 6 * time.Hour // between two questions about when to renew a certificate
	cleanInterval = time.Hour
	readyInterval = 200 * time.Millisecond
)

// Keyring encrypts what is written to the disk. gossip.Mesh implements it.
type Keyring interface {
	PrimaryKey() string // names the key that Seal uses; empty if nothing is encrypted
	Seal(data []byte) []byte
	Unseal(file []byte) ([]byte, error)
}

// Mesh is what Automatic needs to know about the other nodes.
type Mesh struct {
	// Nodes returns the names of the nodes that order from the same authority and are alive or have
	// been absent for less than issuance.Takeover, this one included. They are sorted. absent is how
	// many of them are absent.
	Nodes func() (names []string, absent int)
	// Absent returns the names of the nodes that have failed. It may be nil.
	Absent func() []string
	// Ready reports whether this node serves and has the records of the mesh. Before that it must
	// not order: the authority could not reach it, or another node has ordered already.
	Ready func() bool
	// Push sends changes of the replicated records to the mesh. nil = they stay on this node,
	// which orders for itself.
	Push func()
	// Ask calls ServeChallenge of the other nodes and returns the first answer; empty = none.
	Ask func(ctx context.Context, question string) string
	// AddTXT returns when all live name servers of the mesh serve the value of a DNS-01 challenge, and RemoveTXT
	// withdraws the value. They are needed only for --acme-dns mesh.
	AddTXT    func(ctx context.Context, value string) error
	RemoveTXT func(ctx context.Context, value string)
}

// Automatic gets certificates by ACME, renews them and serves them. The nodes of a mesh share
// them. Its methods are safe for concurrent use.
type Automatic struct {
	settings  settings.ACME
	selected  []string // the setting --tls
	self      string
	zone      string // the setting --dns-zone
	mesh      Mesh
	log       zerolog.Logger
	now       func() time.Time // wall clock
	store     *issuance.Store
	authority *authority
	wake      chan struct{} // names, nodes or records have changed

	serving    serving
	challenges *challenges
	names      atomic.Pointer[names]
	files      func() []*x509.Certificate
	file       *saved.File
	// full is whether the store was full at the last check, so that this is logged only once.
	full       bool
	publishing sync.Mutex // held by publish

	places      places
	unreachable atomic.Pointer[string] // why this node cannot reach the CA; nil if it can

	// These fields are for names on demand.
	asker   *asker
	waiting chan struct{}                                   // has an element for each handshake that waits
	demand  atomic.Pointer[func() api.OnDemandCertificates] // computes the summary once; nil if no route has tls_ask
	stopped atomic.Bool                                     // Run has ended, so no certificate will arrive

	mu   sync.Mutex // guards the fields below
	view issuance.View
	// scopes are the scopes from which view was made.
	scopes map[string]issuance.Scope
	// absent is the number of absent nodes in view.
	absent  int
	away    []string // the names of the absent nodes
	cleaned time.Time
	asked   map[string]time.Time // when the authority was asked for the renewal of each name
}

// New returns an Automatic without certificates. files returns the certificates from files, which
// are preferred for their names.
func New(
	cfg *settings.Config,
	build string,
	now func() time.Time,
	files func() []*x509.Certificate,
	log zerolog.Logger,
) (*Automatic, error) {
	a := &Automatic{
		settings: cfg.ACME,
		selected: cfg.Listen.Automatic,
		self:     cfg.Node.Name,
		zone:     cfg.DNS.Zone,
		log:      log,
		now:      now,
		files:    files,
		wake:     make(chan struct{}, 1),
		asked:    map[string]time.Time{},
		cleaned:  now(),
		asker:    newAsker(now, log),
		waiting:  make(chan struct{}, maxWaiting),
	}
	a.setNames(newNames(a.selected, nil))
	a.challenges = newChallenges(func(ctx context.Context, question string) string { return a.mesh.Ask(ctx, question) })
	a.store = issuance.NewStore(cfg.ACME.Directory, func() {
		loop.Wake(a.wake)
		a.file.Touch()
	})
	a.file = newFile(a.store)
	a.publish()
	solvers, err := a.solvers()
	if err == nil {
		a.authority, err = newAuthority(cfg.ACME, "meshgw/"+build, solvers)
	}
	if err == nil {
		a.authority.profile = cfg.ACME.Profile
		a.authority.opens = a.ownsAccount
	}
	return a, err
}

// solvers returns how this node proves to have a name: by DNS records if the settings say how
// they are made, else by its answers.
func (a *Automatic) solvers() (map[string]acmez.Solver, error) {
	if a.settings.DNS == "" {
		return a.ownSolvers(), nil
	}
	if a.settings.DNS == meshDNS {
		return map[string]acmez.Solver{acme.ChallengeTypeDNS01: newMeshSolver(&a.mesh, a.settings.DNSWait)}, nil
	}
	byDNS, err := newDNSSolver(a.settings.DNS, a.settings.DNSKeyFile, a.settings.DNSWait)
	if err != nil {
		return nil, err
	}
	byDNS.log = a.log
	return map[string]acmez.Solver{acme.ChallengeTypeDNS01: byDNS}, nil
}

func (a *Automatic) ownSolvers() map[string]acmez.Solver {
	own := solver{a.challenges}
	return map[string]acmez.Solver{acme.ChallengeTypeHTTP01: own, acme.ChallengeTypeTLSALPN01: own}
}

// Open loads the certificates of earlier runs from dir, where they are kept from then on. It
// has to be called before Run.
func (a *Automatic) Open(dir *datadir.Dir, keys Keyring) {
	if err := a.file.Open(saved.Node{Dir: dir, Keys: keys, Log: a.log, List: dir.List}); err != nil {
		dir.SetAsideUnrecovered(stateFile, err)
	}
	damaged := a.publish()
	if len(damaged) == 0 {
		return
	}
	restored := a.store.Certificates()
	for _, name := range damaged {
		// A renewal time in the past makes the certificate due now.
		a.store.SetRenewal(name, restored[name], restored[name].From)
	}
}

// Store returns the replicated records.
func (a *Automatic) Store() *issuance.Store { return a.store }

// File returns the copy of the records on disk. Run saves it.
func (a *Automatic) File() *saved.File { return a.file }

// Connect sets how to reach the other nodes. It has to be called before Run.
func (a *Automatic) Connect(mesh Mesh) { a.mesh = mesh }

// SetTable replaces the routes whose hosts get certificates. They include the routes of the table's listeners with
// tls.auto.
func (a *Automatic) SetTable(table *routetable.Table) {
	a.setNames(newNames(a.selected, table.DeclaredRoutes(), table.Listeners()...))
}

func (a *Automatic) setNames(n *names) {
	a.names.Store(n)
	loop.Wake(a.wake)
}

// Wake has the plan made anew soon: nodes have come or gone.
func (a *Automatic) Wake() { loop.Wake(a.wake) }

// Retry ends the waits after failed orders and asks the authority anew when to renew.
func (a *Automatic) Retry() {
	a.store.RetryNow()
	a.mu.Lock()
	clear(a.asked)
	a.mu.Unlock()
	a.push()
	loop.Wake(a.wake)
}

// wanted returns the names that get certificates, sorted.
func (a *Automatic) wanted() []string { return a.names.Load().wanted }

// covers reports whether a host gets a certificate of its own, or a wildcard, which needs the DNS challenge.
func (a *Automatic) covers(host string) bool {
	n := a.names.Load()
	name := normalName(host)
	return n.wants(name) || n.askURL(name) != "" || (a.settings.DNS != "" && n.wants(wildcardOver(name)))
}

// Certificate returns the certificate for a handshake; nil if there is none.
func (a *Automatic) Certificate(serverName string) *tls.Certificate {
	now := a.now()
	c := a.serving.find(serverName, now)
	if c != nil && now.After(c.Leaf.NotAfter) && a.replacesWildcard(serverName) {
		return nil
	}
	return c
}

// Run orders certificates when they are due, until ctx ends.
func (a *Automatic) Run(ctx context.Context) {
	// The last save runs after the orders have ended, so it includes their results.
	defer a.file.SaveOrRetry()
	var running sync.WaitGroup
	defer running.Wait()
	defer a.stopped.Store(true)
	running.Go(func() { a.file.Run(ctx) })
	running.Go(func() { a.followWindows(ctx) })
	running.Go(func() { a.probeAuthority(ctx) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.wake:
		case <-timer.C:
		}
		began := time.Now()
		a.publish()
		a.file.Touch() // the gossip key may have changed
		next := a.beginOrders(ctx, &running)
		rest := restAfter(began)
		if a.names.Load().asks != nil {
			rest = min(rest, maxDemandRest)
		}
		loop.Pause(ctx, rest)
		timer.Reset(max(next.Sub(a.now()), 100*time.Millisecond))
	}
}

// restAfter returns how long to rest after work that has begun then, which takes longer the more
// names are due: nine times as long, so that it uses at most a tenth of the time.
func restAfter(began time.Time) time.Duration { return min(9*time.Since(began), maxRest) }

// publish serves certificates that have changed. It returns the names of those that are damaged.
func (a *Automatic) publish() (damaged []string) {
	a.publishing.Lock()
	defer a.publishing.Unlock()
	for _, name := range a.store.Renewed() {
		if a.store.Demand(a.now(), name).Life.OnDemand {
			a.serving.publishLazily(name, func() *tls.Certificate { return a.parseOnDemand(name) })
			continue
		}
		c, ok := a.store.Certificate(name)
		if err := a.serving.publish(name, c, ok); err != nil {
			damaged = append(damaged, name)
			a.log.Error().Err(err).Str("name", name).Msg("a certificate of the mesh is damaged and not served")
		}
	}
	return damaged
}

// look returns what this node knows about the others, and reports to them what it orders itself.
func (a *Automatic) look(now time.Time) issuance.View {
	nodes := []string{a.self}
	absent := 0
	if a.mesh.Push != nil {
		nodes, absent = a.mesh.Nodes()
	}
	var away []string
	if absent > 0 && a.mesh.Absent != nil {
		away = a.mesh.Absent()
	}
	names := a.names.Load()
	own := scopeOf(a.selected, a.files(), a.settings.DNS != "")
	own.OnDemand = names.asks != nil
	own.Unreachable = a.unreachable.Load() != nil
	if a.store.SetScope(a.self, own) {
		a.push()
	}
	scopes := a.store.Scopes()
	a.mu.Lock()
	defer a.mu.Unlock()
	same := slices.Equal(nodes, a.view.Nodes)
	switch {
	case a.view.Nodes == nil && len(nodes) == 1: // alone since the start
	case !same, !reflect.DeepEqual(scopes, a.scopes):
		a.view.Since = now
	case absent == 0 && a.absent > 0:
		a.view.Returned = now
	}
	a.view.Self = a.self
	a.view.Nodes = nodes
	a.scopes = scopes
	a.absent = absent
	a.away = away
	a.view.Scopes = scopes
	a.view.NewNames = a.settings.NewNames
	a.view.Orders = func(node, name string) bool {
		scope, reported := scopes[node]
		if a.orderURL(names, name) != "" { // only nodes whose table has tls_ask order names on demand
			return (scope.OnDemand && !scope.HasFile(name)) || scope.Includes(name, nil)
		}
		return !reported || scope.Includes(name, names.words[name])
	}
	return a.view
}

// lastView returns the last result of look.
func (a *Automatic) lastView() issuance.View {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.view
}

// beginOrders begins the orders that are due. It returns when to look again.
func (a *Automatic) beginOrders(ctx context.Context, running *sync.WaitGroup) (next time.Time) {
	now := a.now()
	names := a.names.Load()
	view := a.look(now)
	candidates := a.candidates(now, names)
	a.resetDemandStatus(names)
	switch {
	case len(names.wanted) == 0 && names.asks == nil:
		return now.Add(time.Minute)
	case !a.mesh.Ready():
		return now.Add(readyInterval)
	}
	if a.store.Abandon(a.self, a.places.has) {
		a.push()
	}
	a.clean(now)
	if full := a.store.IsFull(); full != a.full {
		a.full = full
		if full {
			a.log.Error().
				Int("names", issuance.MaxNames).
				Msg("there is no room for the certificates of more names; those of names that are not used any more go when they expire")
		}
	}
	key := a.accountKey()
	if key == "" {
		return now.Add(time.Second)
	}
	due, next := a.store.Plan(now, view, candidates)
	isWaiting := false // a name that has not failed waits for a place
	for _, name := range due {
		if a.places.has(name) {
			continue
		}
		o := a.newOrder(now, names, key, name)
		if o.lane.hasFailed && isWaiting {
			break // the plan has the failed names last
		}
		if !a.places.reserve(name, o.lane) {
			isWaiting = isWaiting || !o.lane.hasFailed
			continue
		}
		running.Go(func() {
			defer loop.Wake(a.wake)
			defer a.places.release(name)
			a.place(ctx, o)
		})
	}
	return next
}

// candidates returns the names that may need an order. It also deletes the refused names whose certificates have expired.
func (a *Automatic) candidates(now time.Time, n *names) (candidates []string) {
	for _, name := range a.store.Agenda(now, n.wanted) {
		switch d := a.store.Demand(now, name); {
		case n.wants(name):
			candidates = append(candidates, name)
		case d.Life.Refused && !now.Before(d.Life.Until):
			a.store.Expire(now, name)
			a.recordsChanged()
		case (d.HasCertificate() || d.Pending) && a.orderURL(n, name) != "":
			candidates = append(candidates, name)
		}
	}
	return candidates
}

// accountKey returns the key of the mesh's account. One node makes it; until it has arrived
// here it is empty.
func (a *Automatic) accountKey() string {
	if a.store.DateAccount() {
		a.push()
		a.file.Touch()
	}
	if key := a.store.Account(); key != "" || (!a.ownsAccount() && !a.opensAccountInstead()) {
		return key
	}
	key, err := newAccountKey()
	if err != nil {
		a.log.Error().Err(err).Msg("could not make a key for the account at the ACME authority")
		return ""
	}
	key = a.store.SetAccount(a.now(), key)
	a.push()
	a.file.Touch()
	return key
}

// ownsAccount reports whether this node is the one that opens the account.
func (a *Automatic) ownsAccount() bool {
	view := a.lastView()
	return (issuance.View{Nodes: view.Nodes, Scopes: view.Scopes}).Owner("") == a.self
}

func (a *Automatic) push() {
	if a.mesh.Push != nil {
		a.mesh.Push()
	}
}

// clean removes old records from time to time.
func (a *Automatic) clean(now time.Time) {
	a.mu.Lock()
	due := now.Sub(a.cleaned) >= cleanInterval
	if due {
		a.cleaned = now
		maps.DeleteFunc(a.asked, func(name string, _ time.Time) bool { return !a.serving.has(name) })
	}
	a.mu.Unlock()
	if due {
		a.store.Clean(now, a.wanted())
	}
}

// Reseal encrypts the certificates on disk anew if the gossip key has changed. Unless it fails,
// the old key may be deleted after that.
func (a *Automatic) Reseal() error { return a.file.Reseal() }

// followWindows asks the authority from time to time when it wants the certificates that this
// node orders to be renewed: it may withdraw some early.
func (a *Automatic) followWindows(ctx context.Context) {
	loop.Every(ctx, time.Minute, func(time.Time) {
		for name, c := range a.store.Certificates() {
			if ctx.Err() != nil || c.Refused || !a.askNow(name, c) {
				continue
			}
			// The parsed certificate is not kept, because most names on demand are idle.
			if pair, err := a.parse(name); err == nil {
				from, until, ok := a.authority.renewalWindow(ctx, pair.Leaf)
				if ok && (c.Renew.Before(from) || c.Renew.After(until)) {
					a.store.SetRenewal(name, c, from.Add(rand.N(max(until.Sub(from), 1))))
					a.push()
					loop.Wake(a.wake)
				}
			}
		}
	})
}

// askNow reports whether this node orders the certificate of name, and it is time to ask for its renewal.
func (a *Automatic) askNow(name string, c issuance.Life) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now()
	if now.Sub(a.asked[name]) < windowRefresh || now.Sub(c.From) < windowRefresh || a.view.Owner(name) != a.self {
		return false
	}
	a.asked[name] = now
	return true
}

// parse reads the stored certificate of name.
func (a *Automatic) parse(name string) (tls.Certificate, error) {
	c, _ := a.store.Certificate(name) // without a record, the empty chain is the error
	return tls.X509KeyPair([]byte(c.Chain), []byte(c.Key))
}
