package tenants_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// replica is the Store of one node, with its data directory. It exchanges entries only when a test says so.
type replica struct {
	*tenants.Store
	t     *testing.T
	path  string
	dir   *datadir.Dir
	now   time.Time
	table *routetable.Table

	tooOld error // what CheckUpgraded returns

	drawn    map[string]int64 // what the statements have drawn, by the tenant's ID
	drawsGap string

	peers map[string]*replica // by the name of the node; nil if it is unreachable
}

// start is the time at which the clocks of the replicas begin.
var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

var (
	asOperator    = api.TenantOptions{By: api.Caller{Role: api.RoleWrite}}
	asApplication = api.TenantOptions{By: api.Caller{Role: api.RoleTenants}}
)

func newReplica(t *testing.T) *replica {
	t.Helper()
	return openReplica(t, t.TempDir())
}

func openReplica(t *testing.T, path string) *replica {
	t.Helper()
	r := &replica{t: t, path: path, now: start, drawn: map[string]int64{}}
	r.setRoutes("routes: [{name: api, plans: [free, pro], auth: {api_key: {}}, respond: {status: 200}}]")
	r.open()
	t.Cleanup(func() { r.dir.Close() })
	return r
}

func (r *replica) open() {
	r.t.Helper()
	r.Store = tenants.New(tenants.Config{
		Now: func() time.Time { return r.now }, Log: zerolog.Nop(),
		Tables:        func() []*routetable.Table { return []*routetable.Table{r.table} },
		HasCaughtUp:   func() bool { return true },
		CheckUpgraded: func(string) error { return r.tooOld },
		DrawsGap:      func() string { return r.drawsGap },
		Drawn: func(_, _ string, ids []string) (sum int64) {
			for _, id := range ids {
				sum += r.drawn[id]
			}
			return sum
		},
	})
	r.ConfirmWith(confirm.Mesh{Node: "self", Region: "eu", Members: func() (all []confirm.Member) {
		for name := range r.peers {
			all = append(all, confirm.Member{Name: name, Region: name[:2]})
		}
		return append(all, confirm.Member{Name: "self", Region: "eu"})
	}, Call: func(_ context.Context, node, service string, request []byte) ([]byte, error) {
		if r.peers[node] == nil {
			return nil, errors.New("unreachable")
		}
		return r.peers[node].Part().Services[service](request)
	}})
	var err error
	r.dir, err = datadir.Open(r.path, zerolog.Nop())
	r.must(err)
	r.must(r.File.Open(saved.Node{Dir: r.dir, List: r.dir.List, Log: zerolog.Nop()}))
}

// crash restarts the replica without saving anything first.
func (r *replica) crash() {
	r.t.Helper()
	r.dir.Close()
	r.open()
}

func (r *replica) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *replica) changed(c api.TenantChange, err error) api.TenantChange {
	r.t.Helper()
	r.must(err)
	return c
}

func (r *replica) setRoutes(text string) {
	r.t.Helper()
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(text)})
	r.must(err)
	table, problems := routetable.Compile(file.Spec)
	r.must(problems.Err())
	r.table = table
}

func (r *replica) put(name, plan string) {
	r.t.Helper()
	r.changed(r.PutTenant(r.t.Context(), name, api.TenantRequest{Plan: plan}, asApplication))
}

// createKey returns a new key.
func (r *replica) createKey(tenant, name string) string {
	r.t.Helper()
	return r.changed(r.CreateTenantKey(r.t.Context(), tenant, api.TenantKeyRequest{Name: name}, asApplication)).Key
}

// addKey adds the hash of an existing key.
func (r *replica) addKey(tenant, key string) error {
	_, err := r.CreateTenantKey(r.t.Context(), tenant, api.TenantKeyRequest{SHA256: hashOf(key)}, asApplication)
	return err
}

func (r *replica) revoke(tenant, name string) {
	r.t.Helper()
	r.changed(r.RevokeTenantKey(r.t.Context(), tenant, api.TenantKeyRevocation{Name: name}, asApplication))
}

func (r *replica) remove(name string) {
	r.t.Helper()
	r.changed(r.RemoveTenant(r.t.Context(), name, asApplication))
}

func (r *replica) load(batches ...api.TenantBatch) (last api.TenantImport) {
	r.t.Helper()
	for _, batch := range batches {
		var err error
		last, err = r.ImportTenants(r.t.Context(), batch, asApplication)
		r.must(err)
	}
	return last
}

func (r *replica) export() (pages []api.TenantBatch) {
	r.t.Helper()
	for after := ""; ; {
		page, err := r.ExportTenants(after)
		r.must(err)
		pages = append(pages, page)
		if page.Next == "" {
			return pages
		}
		after = page.Next
	}
}

// wantKey checks whose key a request would present. want is "TENANT PLAN", with " suspended" if it is, or "unknown".
func (r *replica) wantKey(key, want string) {
	r.t.Helper()
	got := "unknown"
	if t := r.ForRequests().ByAPIKey(sha256.Sum256([]byte(key))); t != nil {
		got = t.Name + " " + t.Plan
		if t.Suspended {
			got += " suspended"
		}
	}
	if got != want {
		r.t.Errorf("got %q for the key, want %q", got, want)
	}
}

// exchange lets two replicas compare their entries, as gossip does.
func exchange(a, b *replica) {
	a.t.Helper()
	for _, pair := range [][2]*replica{{a, b}, {b, a}, {a, b}} {
		delta, err := pair[0].Delta(pair[1].Digest())
		a.must(err)
		a.must(pair[1].Merge(delta))
	}
}

func hashOf(key string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(key))) }

func tenantName(i int) string { return fmt.Sprintf("org-%06d", i) }

// keyOf returns a key of a tenant in batchOf.
func keyOf(tenant, key int) string { return fmt.Sprint("key-", key, "-of-", tenant) }

// batchOf returns the tenants with the numbers from first on. Each has the plan free and the same number of keys.
func batchOf(first, count, keys int) (batch api.TenantBatch) {
	for i := first; i < first+count; i++ {
		t := api.TenantRecord{Name: tenantName(i), Plan: "free"}
		for k := range keys {
			t.Keys = append(t.Keys, api.TenantKeyRecord{Name: fmt.Sprint("key-", k), SHA256: hashOf(keyOf(i, k))})
		}
		batch.Tenants = append(batch.Tenants, t)
	}
	return batch
}

func wantProblem(t *testing.T, err error, status int, text string) {
	t.Helper()
	p, ok := errors.AsType[*api.Problem](err)
	if !ok || p.Status != status || !strings.Contains(p.Detail, text) {
		t.Errorf("got the error %v, want status %d and %q", err, status, text)
	}
}
