package tenants

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/routetable"
)

// A change is one call of the admin API that writes entries.
type change struct {
	tenant string // empty for an import
	api.TenantOptions

	isExclusive bool // see Store.commitMu
	isSignUp    bool // see meshForSignUp
	endsAccess  bool // it rejects requests that were allowed before

	// fill checks the change against the index, and adds its entries to the draft. Its errors are *api.Problem.
	fill func(*draft) error
}

// A draft collects the entries of a change. Nothing is prepared until the whole change is known to be valid, because
// each prepared write that is never merged leaves a gap in the writes that replicas remember.
type draft struct {
	*index
	now    time.Time
	tables []*routetable.Table

	checkUpgraded func(feature string) error // see Config.CheckUpgraded

	begins        int64 // when the plan and the own quotas of a request begin, in milliseconds since 1970; zero means now
	growth        historyGrowth
	reliedHistory []string // like relied, for h/ entries

	placed placement.Counts       // the tenants whose plan, cell or regions the draft sets
	moves  map[placement.Move]int // the same tenants, with what they had before

	writes     map[string]*record // by entry; nil deletes the entry
	relied     []string           // unchanged entries that a node must have before it confirms the change
	newTenants int
	newKeys    int                    // keys and revocations, less those that the draft deletes
	newTotals  int                    // m/ entries, less those that the draft deletes
	newScopes  []routetable.KeyScopes // of the keys that the draft adds
	warnings   []string
}

// commit puts a change on disk and into use, and then waits for other nodes if its options ask for that.
func (s *Store) commit(ctx context.Context, c change) (warnings []string, wait *api.TenantWait, err error) {
	if c.Wait == "all" {
		s.handOvers.Add(1)
		defer s.handOvers.Add(-1)
	}
	d := &draft{index: s.index, tables: s.cfg.Tables(), writes: map[string]*record{}, placed: placement.Counts{}}
	d.moves = map[placement.Move]int{}
	d.checkUpgraded = s.cfg.CheckUpgraded
	if err := s.save(c, d); err != nil {
		return nil, nil, err
	}
	for _, gap := range placement.Gaps(d.tables[0], d.placed, nil, maxWarnings) {
		d.warn("%s", gap)
	}
	if c.Wait != "all" && !c.DryRun && c.endsAccess {
		s.warnOfUnreached(d)
	}
	if c.Wait != "" && !c.DryRun {
		wait = s.await(ctx, slices.AppendSeq(slices.Concat(d.relied, d.reliedHistory), maps.Keys(d.writes)), c)
	}
	return d.warnings, wait, nil
}

func (s *Store) save(c change, d *draft) error {
	if c.isExclusive {
		s.commitMu.Lock()
		defer s.commitMu.Unlock()
	} else {
		s.commitMu.RLock()
		defer s.commitMu.RUnlock()
	}
	err := s.Commit(c.tenant, func() ([]byte, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		d.now = s.cfg.Now()
		s.beginDueChanges()
		if err := c.fill(d); err != nil {
			return nil, err
		}
		if err := d.checkLeaks(); err != nil {
			return nil, err
		}
		if err := d.checkNewScopes(s.cfg.CheckUpgraded); err != nil {
			return nil, err
		}
		if err := d.checkBounds(); err != nil || c.DryRun {
			return nil, err
		}
		return d.prepare(), nil
	})
	if _, isProblem := errors.AsType[*api.Problem](err); err != nil && !isProblem {
		return saved.Problem("tenants", err)
	}
	return err
}

// room returns what the mesh can still store without the draft, and how many keys the draft adds.
func (d *draft) room() *api.TenantRoom {
	return &api.TenantRoom{
		FreeTenants: max(0, maxTenants-d.tenants),
		FreeKeys:    max(0, maxKeys-len(d.keys)-len(d.revoked)),
		NeededKeys:  d.newKeys,
	}
}

func (d *draft) checkBounds() error {
	switch {
	case d.newTenants > 0 && d.tenants+d.newTenants > maxTenants:
		return api.NewProblem(http.StatusConflict,
			"nothing was changed, because a mesh stores at most %d tenants: remove some first", maxTenants)
	case d.newKeys > 0 && len(d.keys)+len(d.revoked)+d.newKeys > maxKeys:
		return api.NewProblem(http.StatusConflict,
			"nothing was changed, because a mesh stores at most %d keys, "+
				"including those that were revoked in the last 90 days", maxKeys)
	case d.newTotals > 0 && d.totals.count+d.newTotals > maxTotals:
		return api.NewProblem(http.StatusConflict,
			"nothing was changed, because a mesh stores at most %d totals of credits: remove some tenants first",
			maxTotals)
	}
	return nil
}

// prepare returns the entries as a message for Merge.
func (d *draft) prepare() (message []byte) {
	for _, entry := range slices.Sorted(maps.Keys(d.writes)) {
		if r := d.writes[entry]; r != nil {
			message = append(message, d.values.PrepareSet(d.now, entry, r.encode())...)
		} else {
			message = append(message, d.values.PrepareClear(d.now, entry)...)
		}
	}
	return message
}

// existing returns the account of a tenant that the change needs.
func (d *draft) existing(name string) (*account, error) {
	a := d.find(name)
	if a == nil {
		return nil, unknownTenant(name, d.tables)
	}
	for _, id := range a.ids {
		for _, kind := range tenantKinds {
			d.relied = append(d.relied, tenantEntry(kind, name, id))
		}
	}
	if a.isScheduled {
		d.reliedHistory = append(d.reliedHistory, d.history.entries[name]...)
	}
	return a, nil
}

// create adds a tenant, and returns its IDs.
func (d *draft) create(name string, r record) []uint64 {
	id := newID(d.now)
	d.writes[tenantEntry(kindCreation, name, id)] = &r
	d.newTenants++
	d.notePlacement(nil, r.plan, r.cell, r.regions)
	return []uint64{id}
}

// set writes an entry of one kind for each ID of a tenant. If r is nil, it deletes these entries.
func (d *draft) set(kind, name string, ids []uint64, r *record) {
	for _, id := range ids {
		d.writes[tenantEntry(kind, name, id)] = r
	}
}

// setHash writes or deletes the entry of a key or a revocation, and keeps count of them.
func (d *draft) setHash(kind string, sum hash, r *record) {
	entry := hashEntry(kind, sum)
	earlier, isDrafted := d.writes[entry]
	exists := earlier != nil
	if !isDrafted {
		_, exists = d.values.Get(entry)
	}
	switch {
	case r == nil && !exists:
		return
	case r == nil:
		d.newKeys--
	case !exists:
		d.newKeys++
	}
	d.writes[entry] = r
}

// maxWarnings bounds the warnings of an import.
const maxWarnings = 20

func (d *draft) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); len(d.warnings) < maxWarnings && !slices.Contains(d.warnings, text) {
		d.warnings = append(d.warnings, text)
	}
}

func unknownTenant(name string, tables []*routetable.Table) error {
	if tenantInTables(tables, name) != nil {
		return api.NewProblem(http.StatusNotFound,
			"there is no stored tenant %q: the tenant with this name is in the route table", name)
	}
	return api.NewProblem(http.StatusNotFound, "there is no stored tenant %q", name)
}

// invalid returns the error for a field of a request.
func invalid(field string, err error) error {
	return api.NewProblem(http.StatusUnprocessableEntity, "%s: %v", field, err)
}

var errName = fmt.Errorf("expected up to %d letters, digits, dots, dashes and underscores, "+
	"beginning with a letter or digit", routetable.MaxName)

// checkSettings checks the name, the plan and the priority of a tenant. The last two may be empty.
func checkSettings(name, plan, priority string) error {
	if !routetable.IsName(name) {
		return invalid("name", errName)
	}
	if plan != "" && !routetable.IsName(plan) {
		return invalid("plan", errName)
	}
	if _, err := routetable.NewStoredTenant(name, "unknown", plan, priority); err != nil {
		return invalid("priority", err)
	}
	return nil
}

var errNoPlan = errors.New("a new tenant needs a plan")
