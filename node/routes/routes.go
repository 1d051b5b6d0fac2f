package routes

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Routes is the replicated route table of this node and its copy on disk. An edit made here is
// saved before it is acknowledged. Changes from other nodes are saved a moment later. It has many
// methods, because edits, trials, the file and the copy on disk must not overtake each other: one
// lock orders them.
type Routes struct {
	cfg   Config
	store Store
	dir   *datadir.Dir
	log   zerolog.Logger
	file  *routeFile

	node      Node
	mesh      Mesh
	trials    Trials
	started   bool // by Start, before the table can change
	probation *probation

	saveError atomic.Pointer[string] // why the table in service is not on disk; nil if it is

	// decodeMu is held from decoding a caller's route file until its edit is prepared, and is taken before saveMu. With
	// aliases, even a small file can take hundreds of megabytes in that time, so files take turns whatever their size.
	decodeMu sync.Mutex

	saveMu sync.Mutex        // held while a snapshot is made and saved, so that no older one replaces a newer
	saved  savedEdit         // the last edit, until the next call of save; guarded by saveMu
	onDisk api.RoutesVersion // the table that was last saved; guarded by saveMu

	serveMu sync.Mutex      // held while a table is put into service
	checked map[string]bool // files for warnIfExposed; guarded by serveMu
	active  atomic.Pointer[served]

	versionTimes   sync.Map          // when this node began to serve each version: uint64 to time.Time
	knownConflicts map[conflict]bool // used by Run only
	toldAside      *asideTable       // used by Open and Run only
	conflictCount  atomic.Uint64
}

// Config holds the settings of Routes.
type Config struct {
	Node        string   // name of this node
	File        string   // route file; empty for none
	Upstream    []string // URLs of a service that gets all requests, instead of a route file
	Alone       bool     // there is no mesh to ask for its table
	Now         func() time.Time
	Unsupported func(*routetable.CompiledRoute) []string // settings of a rule that the data plane does not support
	// Lacks takes the place of Node.Lacks until Start. If it is nil, the node lacks nothing.
	Lacks func([]*routetable.CompiledRoute, []*routetable.CompiledUpstream) []api.Mistake
	// Secret returns the mesh's secret, from which the names of hidden values are derived. If it is nil, a random
	// secret is used.
	Secret func() *quota.Secret

	StoredTenants StoredTenants // if nil, there are none
	// IsDrained reports whether a drain outside the table applies to an endpoint. If it is nil, there are none.
	IsDrained func(upstream, url string) bool
}

// served is the table in service.
type served struct {
	table    *routetable.Table
	since    time.Time
	unserved []replica.Unserved // objects that this node cannot serve
}

// Open loads the table from disk. If there is no valid snapshot, the mesh or the route file
// can restore it. ApplyFile applies the route file afterwards.
func Open(cfg Config, dir *datadir.Dir, log zerolog.Logger) (*Routes, error) {
	if cfg.Secret == nil {
		own := new(quota.Secret)
		_, _ = rand.Read(own[:]) // never fails
		cfg.Secret = func() *quota.Secret { return own }
	}
	if cfg.IsDrained == nil {
		cfg.IsDrained = func(string, string) bool { return false }
	}
	r := &Routes{
		cfg:     cfg,
		store:   Store{Store: replica.NewStore(cfg.Node)},
		dir:     dir,
		log:     log,
		checked: map[string]bool{},
	}
	r.node, r.mesh, r.trials = unstarted{r}, unstarted{r}, unstarted{r}
	r.probation = openProbation(dir, cfg.Now())
	r.store.SetGate(r.probation)
	if err := r.restore(); err != nil {
		return nil, fmt.Errorf("read table: %w", err)
	}
	r.serve()
	var err error
	r.file, err = newRouteFile(cfg, r)
	return r, err
}

// Start connects the other parts of the node, none of which may be nil. It has to be called before gossip can change
// the table.
func (r *Routes) Start(node Node, mesh Mesh, trials Trials) {
	r.node, r.mesh, r.trials = node, mesh, trials
	r.started = true
	r.store.onErrorChange = mesh.ReportChanged
	r.probation.isSetAside = mesh.IsSetAside
	r.probation.serving(r.Table().Digest())
}

// Stop tells Routes that the process is about to end. Its end then says nothing about the table.
func (r *Routes) Stop() { r.probation.stop() }

// Run puts changes of the table into service and saves them, until ctx ends.
func (r *Routes) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { r.file.watch(ctx) })
	wg.Go(func() { r.saveLoop(ctx) })
	wg.Go(func() { r.proveTables(ctx) })
	wg.Go(func() { r.repairLater(ctx) })
	for {
		changed := r.store.Changed()
		r.repairOwnEdits()
		r.serve()
		r.tellSetAside()
		r.saveDropped()
		r.countConflicts()
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// Store returns the replicated table, which gossip keeps in sync.
func (r *Routes) Store() *Store { return &r.store }

// HasTable reports whether a route table was ever applied or received.
func (r *Routes) HasTable() bool { return r.store.Table().Version() > 0 }

// Table returns the table in service.
func (r *Routes) Table() *routetable.Table { return r.active.Load().table }

// AppliedAt returns when the table in service was applied.
func (r *Routes) AppliedAt() time.Time { return r.active.Load().since }

// Settled is closed once this node serves the table of the mesh, or there is none.
func (r *Routes) Settled() <-chan struct{} { return r.file.settled }

// serve puts the table of the store into service if it has changed.
func (r *Routes) serve() {
	r.serveMu.Lock()
	defer r.serveMu.Unlock()
	table := r.store.Table()
	old := r.active.Load()
	if old != nil && old.table == table {
		return
	}
	now := r.cfg.Now().UTC()
	r.active.Store(&served{table: table, since: now, unserved: r.unservedOf(table)})
	r.warnExposed(table)
	// A node's first table is new only to this node, unless it is version 1.
	if old != nil && (old.table.Version() > 0 || table.Version() == 1) {
		r.recordVersion(table.Version(), now)
	}
	if old == nil || !r.started {
		return
	}
	r.node.Served()
	r.probation.serving(table.Digest())
	r.log.Info().
		Uint64("routes_version", table.Version()).
		Str("by", table.Stamp().Node).
		Str("digest", table.Digest()).
		Int("routes", len(table.CompiledRoutes())).
		Msg("version applied")
}

// SinceWindow is how long ServedSince knows a version.
const SinceWindow = 10 * time.Minute

func (r *Routes) recordVersion(version uint64, now time.Time) {
	r.versionTimes.LoadOrStore(version, now)
	r.versionTimes.Range(func(old, since any) bool {
		if now.Sub(since.(time.Time)) > SinceWindow {
			r.versionTimes.Delete(old)
		}
		return true
	})
}

// ServedSince returns when this node began to serve a version; zero if that is longer ago
// than SinceWindow.
func (r *Routes) ServedSince(version uint64) time.Time {
	since, _ := r.versionTimes.Load(version)
	at, _ := since.(time.Time)
	return at
}

// prepareFunc prepares an edit against the current table.
type prepareFunc = func() (*replica.PreparedEdit, error)

// commitEdit is like commitUnchecked, but refuses an edit that would misplace a tenant, or whose removals would not
// last.
func (r *Routes) commitEdit(prepare prepareFunc, dryRun bool) (*replica.PreparedEdit, error) {
	return r.commitUnchecked(func() (*replica.PreparedEdit, error) {
		p, err := prepare()
		if err != nil {
			return nil, r.withUpgradeAdvice(err)
		}
		if err := r.checkNewTeams(p); err != nil {
			return nil, err
		}
		if err := r.checkStoredCopies(p); err != nil {
			return nil, err
		}
		if err := r.checkCredits(p); err != nil {
			return nil, err
		}
		return p, r.checkPlacement(p)
	}, dryRun)
}

// commitUnchecked prepares an edit, saves it and commits it. If a merge changes the table
// meanwhile, it starts again.
func (r *Routes) commitUnchecked(prepare prepareFunc, dryRun bool) (*replica.PreparedEdit, error) {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	for {
		p, err := prepare()
		if err != nil || dryRun || p.NoChange() {
			return p, err
		}
		snapshot := p.Snapshot()
		if err := r.writeSnapshot(snapshot); err != nil {
			return nil, err
		}
		switch err := r.store.Commit(p); {
		case err == nil:
			r.saved = savedEdit{edit: p, snapshot: snapshot}
			r.onDisk = api.RoutesVersion{Version: p.Stamp().Version, Digest: p.Digest()}
			r.mesh.Edited()
			r.serve() // before the edit is acknowledged
			return p, nil
		case !errors.Is(err, replica.ErrStale):
			return nil, errors.Join(err, r.dir.WriteKeeping(tableFile, r.store.Snapshot()))
		}
		// The snapshot on disk was never in service, so it is replaced at once.
		if err := r.writeSnapshot(r.store.Snapshot()); err != nil {
			return nil, err
		}
	}
}

// writeSnapshot saves a snapshot before an edit is committed. Its error is for the user.
func (r *Routes) writeSnapshot(data []byte) error {
	if err := r.dir.WriteKeeping(tableFile, data); err != nil {
		return api.NewProblem(
			http.StatusInsufficientStorage,
			"nothing was changed: the table could not be written to disk: %v",
			err,
		)
	}
	return nil
}
