package sim

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// Each server has a status of its own. The node's region eu is not among the tenant's regions.
const (
	statusOfShared  = http.StatusCreated
	statusOfWrongEU = http.StatusAccepted

	cellRoutes = `
upstreams:
  - {name: shared, endpoints: [{url: "http://10.9.0.1", region: uk}], failover: {via: direct}}
  - {name: cell, endpoints: [{url: "http://10.9.0.2", region: eu}, {url: "http://10.9.0.3", region: uk}], failover: {via: direct}}
routes:
  - {name: api, auth: {api_key: {}}, plans: [pro], upstream: shared, cell_upstreams: {c1: cell}}`
)

// A node that is cut off gets the entries of a new tenant one at a time, in a random order.
//
//test:seeds
func TestANewTenantReachesOnlyItsCellInWhateverOrderItsEntriesArrive(t *testing.T) {
	for seed := range seeds(t, 2) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true, hasOwnRoutes: true}, func(w *world) {
			defer w.serveStatus("10.9.0.1", statusOfShared)()
			defer w.serveStatus("10.9.0.2", statusOfWrongEU)()
			defer w.serveStatus("10.9.0.3", http.StatusOK)()
			w.applyEverywhere(cellRoutes)
			writer, late := w.machines[0], w.machines[1]
			w.isolate(late)
			w.applyCuts()
			for i := range 12 {
				name := fmt.Sprint("tenant-", i)
				key := credential{"the key of " + name, "X-Api-Key", name}
				entries := writer.createInCell(name, i%3)
				r.Shuffle(len(entries), func(a, b int) { entries[a], entries[b] = entries[b], entries[a] })
				for n, entry := range entries {
					late.changeRow("tenants", func(s saved.RowState) {
						if err := s.Merge(entry); err != nil {
							w.log.fail("merge an entry of %s: %v", name, err)
						}
					})
					status := late.statusOf("/", key)
					if status != http.StatusOK && (status != http.StatusUnauthorized || n == len(entries)-1) {
						w.log.fail("%s got %d after %d of %d entries", name, status, n+1, len(entries))
					}
				}
			}
		})
	}
}

// serveStatus starts a server that answers every request with a status.
func (w *world) serveStatus(ip string, status int) (stop func()) {
	l, err := w.net.Host(ip).ListenStream(ip + ":80")
	if err != nil {
		w.t.Fatal(err)
	}
	server := &http.Server{
		Handler:           http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) { out.WriteHeader(status) }),
		ReadHeaderTimeout: time.Minute,
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) })
	return func() {
		_ = server.Close()
		serving.Wait()
	}
}

// createInCell creates a tenant whose key is its name, in one of three ways. It returns the tenant's entries, each as a
// message of its own.
func (m *machine) createInCell(name string, way int) (entries [][]byte) {
	ctx := context.Background()
	client := m.process.client
	sum := sha256.Sum256([]byte(name))
	key := api.TenantKeyRequest{SHA256: fmt.Sprintf("%x", sum)}
	regions := []string{"uk"}
	var err error
	switch way {
	case 0:
		signUp := api.TenantSignUp{Plan: "pro", Cell: "c1", Regions: &regions, BillingDay: new(15), Key: key}
		_, err = client.CreateTenant(ctx, name, signUp, api.TenantOptions{})
	case 1:
		request := api.TenantRequest{Plan: "pro", Cell: new("c1"), Regions: &regions}
		if _, err = client.PutTenant(ctx, name, request, api.TenantOptions{}); err == nil {
			_, err = client.CreateTenantKey(ctx, name, key, api.TenantOptions{})
		}
	default:
		record := api.TenantRecord{Name: name, Plan: "pro", Cell: "c1", Regions: regions, Keys: []api.TenantKeyRecord{{SHA256: key.SHA256}}}
		_, err = client.ImportTenants(ctx, api.TenantBatch{Tenants: []api.TenantRecord{record}}, api.TenantOptions{})
	}
	if err != nil {
		m.world.log.fail("create %s: %v", name, err)
	}
	m.changeRow("tenants", func(s saved.RowState) {
		values := s.(savedMap).Values()
		var names []string
		for entry := range values.All() {
			if strings.Contains(entry, "/"+name+"/") || entry == "k/"+base64.RawURLEncoding.EncodeToString(sum[:]) {
				names = append(names, entry)
			}
		}
		slices.Sort(names)
		for _, entry := range names {
			entries = append(entries, values.AppendEntry(nil, entry))
		}
	})
	if len(entries) < 2 {
		m.world.log.fail("%s has %d entries, want at least its creation and its key", name, len(entries))
	}
	return entries
}
