package tenants

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unique"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/node/tenants/placement"
	"github.com/meshgw/meshgw/node/tenants/terms"
	"github.com/meshgw/meshgw/routetable"
)

// index has what requests need to know about the entries, and finds the entries of a tenant. Everything else is read
// from the entries when it is needed, which saves memory.
//
// All methods except ByAPIKey, ByName, LabelOf and IsRevoked need Store.mu. Requests take only lookupMu, which is held
// for one entry at a time, so that they never wait for a large merge or a search.
type index struct {
	values *owned.Map
	now    func() time.Time

	lookupMu sync.RWMutex // held to change keys, revoked, accounts, and the ids, tenant and later of an account
	keys     map[hash]keyRef
	revoked  map[hash]revocation

	restricted map[string]int // the number of tenants with regions, by plan; also guarded by lookupMu

	accounts    map[string]*account
	rescoped    map[hash]routetable.KeyScopes // the former scopes of keys; see followScopes
	lastRevoked map[keyName]hash              // lets a revocation be repeated
	revokedOf   map[string][]hash             // the keys of revoked, by tenant
	tenants     int                           // the number of accounts with a tenant
	plans       map[string]int                // the number of tenants by plan
	groups      placement.Counts
	sorted      []string // the names of the tenants; nil until sortedNames is called

	withQuotas map[string]*account // the tenants that have credits or quotas of their own, or will have them
	quotaEdits uint64              // grows with each change of withQuotas

	totals uniqueEntries // the m/ entries

	history   uniqueEntries
	pending   map[string]*account // the accounts with pending changes
	nextDue   int64               // no pending change begins earlier; in milliseconds since 1970
	scheduled int                 // the number of accounts with isScheduled
}

// account has the entries that belong to a name.
type account struct {
	name   string
	ids    []uint64     // sorted
	tenant *live.Tenant // nil if there are no IDs
	later  *laterTerms  // nil if no change is pending; see tenantNow
	// hashes are the hashes of the API keys, including keys whose ID does not exist.
	hashes []hash

	isScheduled bool // the plan or the own quotas are, or will be, only in the history
}

type keyRef struct {
	owner   *account
	id      uint64
	expires int64 // seconds since 1970; zero means never
	name    string
	scopes  unique.Handle[routetable.KeyScopes] // many keys have the same scopes
}

type keyName struct{ tenant, key string }

type revocation struct {
	keyName
	time int64 // seconds since 1970
}

// revocationLifetime is how long a revoked key cannot be added again.
const revocationLifetime = 90 * 24 * time.Hour

func (r revocation) hasEnded(now time.Time) bool {
	return now.Sub(timeOf(r.time)) >= revocationLifetime
}

func newIndex(values *owned.Map, now func() time.Time) *index {
	return &index{
		values:      values,
		now:         now,
		keys:        map[hash]keyRef{},
		revoked:     map[hash]revocation{},
		accounts:    map[string]*account{},
		rescoped:    map[hash]routetable.KeyScopes{},
		lastRevoked: map[keyName]hash{},
		revokedOf:   map[string][]hash{},
		plans:       map[string]int{},
		groups:      placement.Counts{},
		restricted:  map[string]int{},
		withQuotas:  map[string]*account{},
		totals:      uniqueEntries{entries: map[string][]string{}},
		history:     uniqueEntries{entries: map[string][]string{}},
		pending:     map[string]*account{},
	}
}

// ByAPIKey implements live.StoredTenants.
func (x *index) ByAPIKey(sum hash) *live.Tenant {
	x.lookupMu.RLock()
	defer x.lookupMu.RUnlock()
	ref, ok := x.key(sum)
	if !ok || x.hasExpired(ref) {
		return nil
	}
	return x.tenantNow(ref.owner)
}

// LabelOf implements live.StoredTenants.
func (x *index) LabelOf(sum hash) credentials.KeyLabel {
	x.lookupMu.RLock()
	defer x.lookupMu.RUnlock()
	ref, ok := x.key(sum)
	if !ok {
		return credentials.KeyLabel{}
	}
	return credentials.KeyLabel{
		Tenant:  ref.owner.name,
		Name:    ref.name,
		Scopes:  ref.scopes.Value(),
		Expired: x.hasExpired(ref),
	}
}

func (x *index) hasExpired(ref keyRef) bool { return ref.expires != 0 && x.now().Unix() >= ref.expires }

// IsRevoked implements live.StoredTenants. It ignores the age of the revocation, because a key can only work again if
// it is added again, which deletes the revocation.
func (x *index) IsRevoked(sum hash) bool {
	x.lookupMu.RLock()
	defer x.lookupMu.RUnlock()
	_, ok := x.revoked[sum]
	return ok
}

// isBarred reports whether a key has a revocation that must be kept. A revocation lasts beyond its time while a tenant
// of the route table has the key, which would otherwise work again.
func (x *index) isBarred(sum hash, tables []*routetable.Table) bool {
	r, ok := x.revoked[sum]
	return ok && (!r.hasEnded(x.now()) || keyOwnerInTables(tables, sum) != nil)
}

// key returns a key that is not revoked and whose tenant exists. It may have expired.
func (x *index) key(sum hash) (ref keyRef, ok bool) {
	ref, ok = x.keys[sum]
	if !ok || !slices.Contains(ref.owner.ids, ref.id) {
		return keyRef{}, false
	}
	_, isRevoked := x.revoked[sum]
	return ref, !isRevoked
}

// find returns the account of an existing tenant, or nil.
func (x *index) find(name string) *account {
	if a := x.accounts[name]; a != nil && a.tenant != nil {
		return a
	}
	return nil
}

// storedKey is a key with the content of its entry.
type storedKey struct {
	record
	sum hash
}

// keysOf returns the keys of a tenant that are not revoked, ordered by name. a may be nil.
func (x *index) keysOf(a *account) (keys []storedKey) {
	if a == nil {
		return nil
	}
	for _, sum := range a.hashes {
		if _, ok := x.key(sum); ok {
			r, _ := x.read(x.keyEntry(sum))
			keys = append(keys, storedKey{r, sum})
		}
	}
	slices.SortFunc(keys, func(a, b storedKey) int {
		return cmp.Or(strings.Compare(a.keyName, b.keyName), bytes.Compare(a.sum[:], b.sum[:]))
	})
	return keys
}

// sortedNames returns the names of all tenants. The result is valid while Store.mu is held.
func (x *index) sortedNames() []string {
	if x.sorted == nil {
		names := slices.Sorted(maps.Keys(x.accounts))
		x.sorted = slices.DeleteFunc(names, func(name string) bool { return x.find(name) == nil })
	}
	return x.sorted
}

// read returns the content and the version of an entry. The version is zero if the entry is missing or malformed.
func (x *index) read(entry string) (r record, version uint64) {
	v, version, ok := x.values.Find(entry)
	if !ok || r.decode(v.Content) != nil {
		return record{}, 0
	}
	return r, version
}

// maxResorted is the most changed entries for which the sorted names are updated. Each insertion moves all later names.
const maxResorted = 64

// update follows a merge that has changed some entries, which are sorted. It ignores kinds that it does not know.
func (x *index) update(changed []string) {
	if len(changed) > maxResorted {
		x.sorted = nil
	}
	x.loadUnique(kindHistory, &x.history, changed)
	x.loadUnique(kindTotal, &x.totals, changed)
	for _, entry := range slices.Backward(changed) { // keys last, so that none works before its revocation is known
		kind, rest, _ := strings.Cut(entry, "/")
		if slices.Contains(tenantKinds, kind) {
			x.loadTenant(rest)
			continue
		}
		sum, ok := hashInEntry(rest)
		switch {
		case ok && (kind == kindKey || kind == kindScopedKey):
			x.loadKey(sum)
		case ok && kind == kindRevocation:
			x.loadRevocation(entry, sum)
		}
	}
}

func (x *index) loadKey(sum hash) {
	r, version := x.read(x.keyEntry(sum))
	x.lookupMu.Lock()
	defer x.lookupMu.Unlock()
	old, existed := x.keys[sum]
	if existed {
		delete(x.keys, sum)
		old.owner.hashes = slices.DeleteFunc(old.owner.hashes, func(other hash) bool { return other == sum })
		x.dropIfEmpty(old.owner)
	}
	if version != 0 {
		owner := x.account(r.tenant)
		owner.hashes = append(owner.hashes, sum)
		x.keys[sum] = keyRef{owner, r.id, r.expires, r.keyName, unique.Make(r.keyScopes())}
	}
	x.followScopes(sum, old)
}

func (x *index) loadRevocation(entry string, sum hash) {
	r, version := x.read(entry)
	x.lookupMu.Lock()
	defer x.lookupMu.Unlock()
	if old, ok := x.revoked[sum]; ok {
		x.forgetRevocation(old, sum)
	}
	if version == 0 {
		delete(x.revoked, sum)
		return
	}
	name := keyName{r.tenant, r.keyName}
	x.revoked[sum] = revocation{name, r.time}
	x.lastRevoked[name] = sum
	if r.tenant != "" {
		x.revokedOf[r.tenant] = append(x.revokedOf[r.tenant], sum)
	}
}

func (x *index) forgetRevocation(old revocation, sum hash) {
	if x.lastRevoked[old.keyName] == sum {
		delete(x.lastRevoked, old.keyName)
	}
	x.revokedOf[old.tenant] = slices.DeleteFunc(x.revokedOf[old.tenant], func(other hash) bool { return other == sum })
	if len(x.revokedOf[old.tenant]) == 0 {
		delete(x.revokedOf, old.tenant)
	}
}

// loadTenant follows a change of an entry that ends with NAME/ID.
func (x *index) loadTenant(nameAndID string) {
	name, idText, _ := strings.Cut(nameAndID, "/")
	id, err := strconv.ParseUint(idText, 16, 64)
	if err != nil || !routetable.IsName(name) {
		return
	}
	x.lookupMu.Lock()
	a := x.account(name)
	x.lookupMu.Unlock()
	ids := slices.DeleteFunc(slices.Clone(a.ids), func(other uint64) bool { return other == id })
	if _, version := x.read(tenantEntry(kindCreation, name, id)); version != 0 {
		ids = append(ids, id)
		slices.Sort(ids)
	}
	x.loadAccount(a, ids)
}

// loadAccount reads the entries of an account, which has these IDs from now on.
func (x *index) loadAccount(a *account, ids []uint64) {
	s := x.settingsOf(a.name, ids)
	before := *a
	after := s.tenant(a.name, ids)
	later := s.laterTerms(a.name, ids)
	x.lookupMu.Lock()
	a.ids = ids
	a.tenant = after
	a.later = later
	x.lookupMu.Unlock()
	a.isScheduled = s.planState.IsScheduled || s.quotasState.IsScheduled

	x.count(&before, -1)
	x.count(a, +1)
	if x.sorted != nil && (before.tenant == nil) != (after == nil) {
		if i, found := slices.BinarySearch(x.sorted, a.name); found {
			x.sorted = slices.Delete(x.sorted, i, i+1)
		} else {
			x.sorted = slices.Insert(x.sorted, i, a.name)
		}
	}
	x.lookupMu.Lock()
	x.dropIfEmpty(a)
	x.lookupMu.Unlock()
}

func (x *index) count(a *account, change int) {
	if a.tenant == nil {
		return
	}
	x.tenants += change
	x.countOwnQuotas(a, change)
	x.countPlan(a.tenant.CompiledTenant, change)
	x.countPending(a, change)
}

func (x *index) countPlan(t *routetable.CompiledTenant, change int) {
	x.groups.Add(placement.GroupOf(t), change)
	x.countRestricted(t, change)
	x.plans[t.Plan] += change
	if x.plans[t.Plan] == 0 {
		delete(x.plans, t.Plan)
	}
}

func (x *index) account(name string) *account {
	a := x.accounts[name]
	if a == nil {
		a = &account{name: name}
		x.accounts[name] = a
	}
	return a
}

func (x *index) dropIfEmpty(a *account) {
	if len(a.ids)+len(a.hashes) == 0 {
		delete(x.accounts, a.name)
	}
}

// settings are what the entries of all IDs say about a tenant.
type settings struct {
	plan, priority string
	billing        billingSettings
	isSuspended    bool
	created        int64 // seconds since 1970
	cell, regions  attribute
	credits        []routetable.Credits

	planState, quotasState terms.State // what plan and billing.quotas are derived from
}

// settingsOf combines the entries of a tenant. Of several values for one setting, the latest wins, unless it
// is still pending.
func (x *index) settingsOf(name string, ids []uint64) (s settings) {
	var priorityVersion uint64
	changes := x.recordedChangesOf(name, ids)
	for _, id := range ids {
		for _, kind := range tenantKinds {
			r, version := x.read(tenantEntry(kind, name, id))
			changes = x.appendChange(changes, kind, name, id, r, version)
			hasPriority := r.priority != "" || kind == kindPriority
			if hasPriority && version > priorityVersion {
				s.priority = r.priority
				priorityVersion = version
			}
			s.billing.follow(kind, id, id == ids[0], &r, version)
			s.cell.follow(r.cell, kind == kindCell, version, r.cellTime)
			s.regions.follow(r.regions, kind == kindRegions, version, r.regionsTime)
			if kind == kindSuspension && version != 0 {
				s.isSuspended = true
			}
			if kind == kindCreation && s.created == 0 {
				s.created = r.time
			}
		}
	}
	s.credits = x.creditsOf(name, ids)
	now := x.now().UnixMilli()
	s.planState = terms.NewTimeline(changes, terms.Plan).At(now)
	s.quotasState = terms.NewTimeline(changes, terms.Quotas).At(now)
	return s.at(now)
}

// tenant returns the tenant for requests, or nil if there are no IDs.
func (s settings) tenant(name string, ids []uint64) *live.Tenant {
	if len(ids) == 0 {
		return nil
	}
	// An unknown priority is ignored, because a later release may know more.
	rule, _ := routetable.NewStoredTenant(name, formatID(ids[0]), s.plan, s.priority)
	rule.Suspended = s.isSuspended
	s.billing.applyTo(&rule)
	rule.Credits = s.credits
	if len(ids) > 1 {
		for _, id := range ids {
			rule.StoredIDs = append(rule.StoredIDs, formatID(id))
		}
	}
	rule.Cell = s.cell.value
	rule.Regions = routetable.NewRegionSet(splitRegions(s.regions.value))
	return &live.Tenant{CompiledTenant: &rule}
}
