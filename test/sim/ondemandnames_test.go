package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// TestANameOnDemandThatEndsStaysGoneOnAllNodes checks a name that is forgotten, and a name that is refused until it expires.
// One node is cut off meanwhile, and even renews the forgotten name. The node that has acknowledged the deletion is killed.
func TestANameOnDemandThatEndsStaysGoneOnAllNodes(t *testing.T) {
	const kept, forgotten, refused = "kept.example", "forgotten.example", "refused.example"
	for seed := range seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true, certificates: true}, func(w *world) {
			defer w.startRefusingApplication()()
			w.applyTLSAsk()
			order := r.Perm(len(w.machines))
			away := w.machines[order[0]]
			busy := w.machines[order[1]]
			busy.issueOnDemand(kept, time.Hour)
			busy.issueOnDemand(forgotten, time.Hour)
			busy.issueOnDemand(refused, time.Minute)
			w.within(10*time.Second, "all have the names", w.allHaveCertificates(forgotten, kept, refused))

			w.isolate(away)
			w.applyCuts()
			ctx, cancel := w.ask()
			defer cancel()
			if _, err := busy.process.client.ForgetCertificate(ctx, forgotten); err != nil {
				w.log.fail("%s does not forget the name: %v", busy.name, err)
			}
			busy.kill(r)
			busy.start()
			w.applyCuts()
			time.Sleep(30 * time.Second)
			away.issueOnDemand(forgotten, time.Hour)
			time.Sleep(time.Minute)

			w.settle()
			w.within(20*time.Second, "only one name is left", w.allHaveCertificates(kept))
			time.Sleep(time.Minute)
			w.within(0, "the names stay gone", w.allHaveCertificates(kept))
		})
	}
}

const applicationIP = "10.9.9.8"

// startRefusingApplication starts a server that answers every request with 404.
func (w *world) startRefusingApplication() (stop func()) {
	l, err := w.net.Host(applicationIP).ListenStream(applicationIP + ":80")
	if err != nil {
		w.t.Fatal(err)
	}
	server := &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: time.Second}
	w.goroutines.Go(func() { _ = server.Serve(l) })
	return func() { _ = server.Close() }
}

func (w *world) applyTLSAsk() {
	const doc = `{"routes":[{"name":"customers","tls":"auto","tls_ask":"http://` + applicationIP + `/allowed","respond":{"status":200}}]}`
	ctx, cancel := w.ask()
	defer cancel()
	if _, err := w.machines[0].process.client.Apply(ctx, []byte(doc), api.ApplyOptions{}); err != nil {
		w.log.fail("the route is not applied: %v", err)
	}
	w.within(5*time.Second, "all tables are equal", w.equalTables)
}

// issueOnDemand writes what the node would write after an order for a name on demand.
func (m *machine) issueOnDemand(name string, lifetime time.Duration) {
	m.changeRow("certificates", func(s saved.RowState) {
		store := s.(*issuance.Store)
		now := time.Now()
		life := issuance.Life{From: now, Until: now.Add(lifetime), Renew: now.Add(lifetime / 2), Ordered: now}
		err := store.Request(now, name)
		if err != nil || !store.SucceedOnDemand(m.name, name, issuance.Certificate{Chain: strings.Repeat("x", 3000), Life: life}) {
			m.world.log.fail("%s does not store %s: %v", m.name, name, err)
		}
	})
}

// allHaveCertificates returns a check that each node has certificates for exactly these sorted names.
func (w *world) allHaveCertificates(want ...string) func() error {
	return func() error {
		for _, m := range w.machines {
			var got []string
			m.changeRow("certificates", func(s saved.RowState) {
				s.(*issuance.Store).EachDemand(time.Now(), func(d issuance.Demand) { got = append(got, d.Name) })
			})
			slices.Sort(got)
			if !slices.Equal(got, want) {
				return fmt.Errorf("%s has %v, want %v", m.name, got, want)
			}
		}
		return nil
	}
}
