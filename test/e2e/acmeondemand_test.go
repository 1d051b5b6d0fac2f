package e2e

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/test/pki"
)

// hostingApp allows all names except those that begin with "scan", and those that the test has removed.
type hostingApp struct {
	*httptest.Server

	removed sync.Map
	calls   atomic.Int64
}

func startHostingApp(t *testing.T) *hostingApp {
	t.Helper()
	app := new(hostingApp)
	app.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		app.calls.Add(1)
		name := r.URL.Query().Get("domain")
		if _, removed := app.removed.Load(name); removed || strings.HasPrefix(name, "scan") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(app.Close)
	return app
}

// startHosting starts three nodes whose only route asks app. They also have DNS-01, which customers' names must not use.
func (w *world) startHosting(a *acmeAuthority, app *hostingApp) []*process {
	w.t.Helper()
	routes := w.save("routes.yaml", fmt.Appendf(nil, `routes: [{name: customers, tls: auto, tls_ask: "%s/allowed", respond: {status: 200}}]`, app.URL))
	flags := func(node int, more ...string) []string {
		return append(append(a.flags(node), "--acme-dns", "exec:false"), more...)
	}
	first := w.start("a", flags(0, "--routes", routes)...)
	nodes := []*process{first, w.start("b", flags(1, "--join", first.listen.Gossip)...), w.start("c", flags(2, "--join", first.listen.Gossip)...)}
	allSee(w.t, nodes...)
	return nodes
}

func TestCustomersGetCertificatesAtTheirFirstHandshake(t *testing.T) {
	t.Parallel()
	const name = "customer.example"
	w := newWorld(t)
	a := w.startAuthority(3, time.Hour, "PEBBLE_WFE_NONCEREJECT=0")
	app := startHostingApp(t)
	nodes := w.startHosting(a, app)
	eventually(t, "the mesh has settled", func() error { return a.served([]string{"first.example"}, nodes...) })
	var clients sync.WaitGroup
	for i := range 50 {
		clients.Go(func() {
			if _, err := a.handshake(t.Context(), nodes[i%3], name); err != nil {
				t.Errorf("handshake %d: %v", i, err)
			}
		})
	}
	clients.Wait()
	a.scan(nodes, name)
	if placed := a.orders(); placed != 2 {
		t.Errorf("got %d orders for two allowed names", placed)
	}
	asked := app.calls.Load()
	eventually(t, "the application is asked again after the scan", func() error {
		if _, err := a.handshake(t.Context(), nodes[0], unresolved); err == nil {
			t.Error("a name without an address has a certificate")
		}
		if app.calls.Load() == asked {
			return errors.New("the node has reached its limit of calls")
		}
		return nil
	})
	nodes[1].awaitStatus("on demand: 2 valid, 0 waiting, 1 failed, 0 refused")
	if checks, _, err := nodes[1].diagnose(); err != nil || len(checks["certificates"].Findings) > 0 || len(checks["certificates"].Notes) == 0 {
		t.Errorf("one customer's DNS must be a note, and not a finding: %+v, %v", checks["certificates"], err)
	}

	app.removed.Store(name, true)
	nodes[2].terminate()
	nodes[2].endWithin(time.Minute)
	w.run("meshgw", "cert", "forget", name, "--admin", "http://"+nodes[0].listen.Admin)
	nodes[2] = w.start("c", append(a.flags(2), "--join", nodes[0].listen.Gossip)...)
	a.awaitGone(name, patience, nodes)
}

// scan sends handshakes for many refused names, and checks that a known name is served meanwhile.
func (a *acmeAuthority) scan(nodes []*process, known string) {
	t := a.w.t
	t.Helper()
	names := 1000
	if full() {
		names = 10_000
	}
	var scanners sync.WaitGroup
	for n, p := range nodes {
		scanners.Go(func() {
			for i := n; i < names; i += len(nodes) {
				if _, err := a.handshake(t.Context(), p, fmt.Sprintf("scan%d.example", i)); err == nil {
					t.Errorf("the refused name %d has a certificate", i)
				}
				if i%100 != 0 {
					continue
				}
				if err := a.served([]string{known}, p); err != nil {
					t.Error(err)
				}
			}
		})
	}
	scanners.Wait()
}

func (p *process) awaitStatus(text string) {
	p.w.t.Helper()
	eventually(p.w.t, "the status says "+text, func() error {
		if status := p.w.run("meshgw", "status", "--admin", "http://"+p.listen.Admin); !strings.Contains(status, text) {
			return errors.New(status)
		}
		return nil
	})
}

// awaitGone waits until no node presents a certificate for name, not even an expired certificate.
func (a *acmeAuthority) awaitGone(name string, within time.Duration, nodes []*process) {
	a.w.t.Helper()
	eventuallyWithin(a.w.t, within, "no node has "+name, func() error {
		for _, p := range nodes {
			if _, err := a.handshake(a.w.t.Context(), p, name); err == nil || !strings.Contains(err.Error(), "unrecognized name") {
				return fmt.Errorf("%s ends the handshake with %w", p.name, err)
			}
		}
		return nil
	})
}

func TestNamesOnDemandEndWithARefusalButNotWithAnOutage(t *testing.T) {
	t.Parallel()
	const lifetime = 30 * time.Second
	w := newWorld(t)
	a := w.startAuthority(3, lifetime, "PEBBLE_WFE_NONCEREJECT=0")
	app := startHostingApp(t)
	nodes := w.startHosting(a, app)
	kept := []string{"a.example", "b.example", "c.example"}
	eventually(t, "every node serves every name", func() error { return a.served(append(kept, "gone.example"), nodes...) })
	app.removed.Store("gone.example", true)
	a.awaitGone("gone.example", 3*lifetime, nodes)

	app.Close()
	for _, p := range nodes {
		p.terminate()
	}
	for _, p := range nodes {
		p.endWithin(time.Minute)
	}
	restarted := time.Now()
	nodes[0] = w.start("a", a.flags(0)...)
	for i, name := range []string{"b", "c"} {
		nodes[i+1] = w.start(name, append(a.flags(i+1), "--join", nodes[0].listen.Gossip)...)
	}
	eventuallyWithin(t, 2*lifetime, "every name is renewed without the application", func() error {
		for _, name := range kept {
			if c, err := a.handshake(t.Context(), nodes[0], name); err != nil || c.NotBefore.Before(restarted) {
				return errors.Join(err, errors.New(name+" is not renewed"))
			}
		}
		return a.served(kept, nodes...)
	})
}

func TestOneMoreNameCostsTheSameInALargeMesh(t *testing.T) {
	if !full() {
		t.Skip("stores 20,000 certificates on three nodes; MESHGW_FULL=1 runs it")
	}
	few := gossipForOneMoreName(t, 10)
	many := gossipForOneMoreName(t, 20_000)
	if few == 0 || many > 1.5*few { // retransmissions vary
		t.Errorf("one more name costs %.0f bytes with 20,000 certificates, and %.0f with ten", many, few)
	}
}

// gossipForOneMoreName returns the median of the bytes about certificates that the nodes of a mesh with stored
// certificates receive in the eight seconds after a first handshake.
func gossipForOneMoreName(t *testing.T, stored int) float64 {
	t.Helper()
	w := newWorld(t)
	a := w.startAuthority(3, time.Hour, "PEBBLE_WFE_NONCEREJECT=0")
	w.storeCertificates(a.directory, stored, "a", "b", "c")
	nodes := w.startHosting(a, startHostingApp(t))
	nodes[2].awaitStatus(fmt.Sprintf("on demand: %d valid", stored))
	eventuallyWithin(t, time.Minute, "the mesh has settled", func() error { return a.served([]string{"first.example"}, nodes...) })
	for _, p := range nodes {
		t.Logf("with %d certificates, %s was ready after %v, and has %d KiB resident", stored, p.name, p.took, p.resident())
		if p.took > 10*time.Second {
			t.Errorf("%s took %v to start", p.name, p.took)
		}
	}
	var costs []float64
	for i := range 5 {
		before := certificateGossip(t, nodes)
		end := time.Now().Add(8 * time.Second)
		if err := a.served([]string{fmt.Sprintf("new%d.example", i)}, nodes...); err != nil {
			t.Fatal(err)
		}
		time.Sleep(max(time.Until(end), 2*time.Second)) // for the retransmissions
		costs = append(costs, certificateGossip(t, nodes)-before)
	}
	t.Logf("with %d certificates, one more name costs %.0f bytes", stored, costs)
	for _, p := range nodes {
		p.kill()
	}
	slices.Sort(costs)
	return costs[len(costs)/2]
}

// certificateGossip returns the bytes about certificates that the nodes have received.
func certificateGossip(t *testing.T, nodes []*process) (bytes float64) {
	t.Helper()
	for _, p := range nodes {
		for line := range strings.Lines(p.metrics(t)) {
			if series, value, _ := strings.Cut(line, " "); series == "meshgw_acme_gossip_received_bytes_total" {
				n, _ := strconv.ParseFloat(strings.TrimSpace(value), 64)
				bytes += n
			}
		}
	}
	return bytes
}

// storeCertificates gives nodes that have not started yet certificates on demand of about 3.5 KB each.
func (w *world) storeCertificates(directory string, count int, nodes ...string) {
	w.t.Helper()
	now := time.Now()
	life := issuance.Life{From: now, Until: now.AddDate(0, 3, 0), Renew: now.AddDate(0, 2, 0), Ordered: now}
	id := pki.SelfSigned(w.t, &x509.Certificate{DNSNames: []string{"stored.example"}, NotBefore: life.From, NotAfter: life.Until})
	c := issuance.Certificate{Chain: strings.Repeat(string(id.CertPEM()), 3200/len(id.CertPEM())+1), Key: string(id.KeyPEM()), Life: life}
	store := issuance.NewStore(directory, func() {})
	for i := range count {
		name := fmt.Sprintf("stored%d.example", i)
		c.Ordered = now.AddDate(0, 0, -1)
		if err := store.Request(c.Ordered, name); err != nil {
			w.t.Fatal(err)
		}
		store.SucceedOnDemand(nodes[0], name, c)
	}
	snapshot := store.Snapshot()
	for _, node := range nodes {
		dir := filepath.Join(w.dir, node)
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "certificates.snapshot"), snapshot, 0o600)); err != nil {
			w.t.Fatal(err)
		}
	}
}
