package tenants_test

import (
	"encoding/base64"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

var (
	tenantsFlag  = flag.Int("tenants", 0, "the number of tenants in the benchmark's large mesh")
	baselineFlag = flag.Int("baseline", 1000, "the number of tenants in the benchmark's small mesh")
	keysFlag     = flag.Int("keys", 2, "the number of keys of each tenant in the benchmark")
	servicesFlag = flag.Int("services", 200, "the number of services in the benchmark")
	programFlag  = flag.String("program", "", "the absolute path of the meshgw that the benchmark measures (default: build it)")
)

// BenchmarkPlatform compares a mesh of three real nodes at two sizes. `make bench-tenants` runs it.
func BenchmarkPlatform(b *testing.B) {
	if *tenantsFlag == 0 {
		b.Skip("takes minutes; make bench-tenants runs it")
	}
	var columns [][]figure
	for _, size := range []int{*baselineFlag, *tenantsFlag} {
		b.Run(fmt.Sprint(size), func(b *testing.B) { columns = append(columns, measurePlatform(b, size)) })
	}
	if len(columns) != 2 {
		return
	}
	fmt.Printf("\n| | %d tenants | %d tenants | Ratio |\n| --- | --- | --- | --- |\n", *baselineFlag, *tenantsFlag)
	for i, small := range columns[0] {
		large := columns[1][i]
		fmt.Printf("| %s | %.3g %s | %.3g %[3]s | %.2[5]f |\n", small.name, small.value, small.unit, large.value, large.value/small.value)
	}
}

type figure struct {
	name  string
	value float64
	unit  string
}

// benchMesh is the mesh of one size.
type benchMesh struct {
	b       *testing.B
	size    int
	dir     string
	args    []string
	nodes   []*nodetest.Node
	service string // the URL of all endpoints
	client  *http.Client
	idle    float64 // the CPU seconds per second of all nodes together, when they have nothing to do
}

const (
	idleTime = 2 * time.Minute // Go collects the garbage at least once in this time
	tailTime = 3 * time.Second // gossip repeats a change, and the other nodes save it, within this time
	mebibyte = 1 << 20
)

func measurePlatform(b *testing.B, size int) (all []figure) {
	b.Helper()
	m := startBenchMesh(b, size)
	add := func(name string, value float64, unit string) {
		all = append(all, figure{name, value, unit})
		fmt.Printf("%d tenants: %s: %.3g %s\n", size, name, value, unit)
	}
	add("Import of all tenants", m.fill().Seconds(), "s")
	m.awaitQuiet()
	before := m.cpu()
	time.Sleep(idleTime)
	m.idle = (m.cpu() - before).Seconds() / idleTime.Seconds()
	add("CPU time of an idle node", 1000*m.idle/3, "ms/s")
	add("Memory of an idle node", m.largestMemory(), "MiB")
	add("CPU time of a sign-up", 1e3*m.cost(1000, m.signUp), "ms")
	add("CPU time of a route change", 1e3*m.cost(300, m.changeRoute), "ms")
	m.sendRequests(0) // opens connections, and creates the series of the metrics
	add("CPU time of a request", 1e6*m.cost(25, m.sendRequests)/requestsPerRound, "µs")
	add("CPU time of `/metrics`", 1e3*m.cost(500, m.scrape), "ms")
	add("Slowest of 20 revocations, until all nodes reject the key", 1e3*m.slowestRevocation(20).Seconds(), "ms")
	before = m.cpu()
	add("A new node, until it is ready", m.timeToReady("d").Seconds(), "s")
	add("CPU time of all nodes meanwhile", (m.cpu() - before).Seconds(), "s")
	m.awaitQuiet()
	m.nodes[3].Kill()
	m.nodes = m.nodes[:3]
	add("A restarted node, until it is ready", m.timeToReady("d").Seconds(), "s")
	return all
}

func startBenchMesh(b *testing.B, size int) *benchMesh {
	b.Helper()
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	b.Cleanup(service.Close)
	m := &benchMesh{b: b, size: size, dir: b.TempDir(), service: service.URL}
	m.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: workers}}
	b.Cleanup(m.client.CloseIdleConnections)
	m.args = []string{"--profile", "lan", "--shed-cpu", "0", "--access-log", "off"}
	for _, name := range []string{"a", "b", "c"} {
		m.startNode(name)
	}
	poll.Until(b, "all nodes have joined", func() bool {
		mesh, err := m.nodes[0].Admin.Mesh(b.Context())
		return err == nil && len(mesh.Members) == 3
	})
	routes := "limits: [{name: speed, key: tenant, rate: 1000/s, plan_rates: {pro: 10000/s}}]\nroutes:\n"
	for i := range *servicesFlag {
		routes += m.route(i, "normal")
	}
	m.nodes[0].Apply(routes)
	return m
}

func (m *benchMesh) route(service int, priority string) string {
	return fmt.Sprintf("  - {name: s%d, match: {path_prefix: /s%[1]d}, upstream: %q, priority: %s, "+
		"auth: {api_key: {}}, plans: [free, pro], limits: speed}\n", service, m.service, priority)
}

// startNode starts a node with encrypted gossip, and waits until its readiness probe succeeds.
func (m *benchMesh) startNode(name string) {
	keyring := filepath.Join(m.dir, name+"-keyring.json")
	m.must(os.WriteFile(keyring, fmt.Appendf(nil, "[%q]", base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600))
	args := append(slices.Clone(m.args), "--keyring", keyring)
	if len(m.nodes) > 0 {
		args = append(args, "--join", m.nodes[0].Listen.Gossip)
	}
	readyFile := filepath.Join(m.dir, name+".ready")
	n := nodetest.Launch(m.b, nodetest.Config{Name: name, Dir: m.dir, Args: args, Program: *programFlag})
	m.await(n, func() error {
		_, err := os.Stat(readyFile)
		return err
	})
	n.WaitReady()
	m.await(n, func() error { return n.Admin.Ready(m.b.Context()) })
	m.nodes = append(m.nodes, n)
}

// await has more patience than package poll, so that a slow start gives a figure instead of a failure.
func (m *benchMesh) await(n *nodetest.Node, check func() error) {
	began := time.Now()
	for err := check(); err != nil; err = check() {
		if !n.Running() || time.Since(began) > 5*time.Minute {
			m.b.Fatalf("%s is not ready: %v", n.Name, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (m *benchMesh) must(err error) {
	if err != nil {
		m.b.Fatal(err)
	}
}

func (m *benchMesh) fill() time.Duration {
	began := time.Now()
	batch := min(api.MaxTenantBatch, api.MaxTenantKeyBatch / *keysFlag)
	for first := 0; first < m.size; first += batch {
		_, err := m.nodes[0].Admin.ImportTenants(m.b.Context(), batchOf(first, min(batch, m.size-first), *keysFlag), api.TenantOptions{Wait: "all"})
		m.must(err)
	}
	return time.Since(began)
}

// cpu returns the CPU time that all nodes have used.
func (m *benchMesh) cpu() (sum time.Duration) {
	for _, n := range m.nodes {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", n.PID()))
		for _, thread := range threads {
			var used time.Duration
			if text, err := os.ReadFile(thread); err == nil {
				_, _ = fmt.Sscan(string(text), &used)
			}
			sum += used
		}
	}
	return sum
}

// largestMemory returns the largest resident set of a node, in MiB.
func (m *benchMesh) largestMemory() (largest float64) {
	for _, n := range m.nodes {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.PID()))
		m.must(err)
		var size, resident int
		_, err = fmt.Sscan(string(text), &size, &resident)
		m.must(err)
		largest = max(largest, float64(resident*os.Getpagesize())/mebibyte)
	}
	return largest
}

// awaitQuiet waits until the nodes have saved everything and have collected their garbage, or for two minutes.
func (m *benchMesh) awaitQuiet() {
	const step = 5 * time.Second
	for range 24 {
		before := m.cpu()
		time.Sleep(step)
		if m.cpu()-before < step/20 {
			return
		}
	}
}

// cost returns the CPU seconds that all nodes together spend on one call of do, beyond what they use when idle.
// There must be enough calls to even out the garbage collections, which are rare and long in a large node.
func (m *benchMesh) cost(calls int, do func(i int)) float64 {
	m.awaitQuiet()
	began := time.Now()
	before := m.cpu()
	for i := range calls {
		do(i)
	}
	time.Sleep(tailTime)
	return ((m.cpu() - before).Seconds() - m.idle*time.Since(began).Seconds()) / float64(calls)
}

// signUp creates a tenant and a key. Sign-ups are spread over the nodes and over time, so that they share no work.
func (m *benchMesh) signUp(i int) {
	admin := m.nodes[i%3].Admin
	name := fmt.Sprint("new-", i)
	_, err := admin.PutTenant(m.b.Context(), name, api.TenantRequest{Plan: "pro"}, api.TenantOptions{})
	m.must(err)
	_, err = admin.CreateTenantKey(m.b.Context(), name, api.TenantKeyRequest{Name: "first"}, api.TenantOptions{})
	m.must(err)
	time.Sleep(50 * time.Millisecond)
}

func (m *benchMesh) changeRoute(i int) {
	route := m.route(0, []string{"high", "normal"}[i%2])
	_, err := m.nodes[0].Admin.Apply(m.b.Context(), []byte("routes:\n"+route), api.ApplyOptions{Wait: "all"})
	m.must(err)
}

const (
	workers          = 8
	requestsPerRound = 8000
)

// sendRequests uses the keys of equally many tenants at both sizes, because the cost of limits depends on that number.
func (m *benchMesh) sendRequests(int) {
	active := min(*baselineFlag, m.size)
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			for i := worker; i < requestsPerRound; i += workers {
				if got := m.ask(m.nodes[0], i%*servicesFlag, keyOf(i%active*(m.size/active), 0)); got != "200 " {
					m.b.Errorf("got the response %q", got)
					return
				}
			}
		})
	}
	all.Wait()
}

func (m *benchMesh) ask(n *nodetest.Node, service int, key string) string {
	response, err := requestWithKey(m.b.Context(), m.client, fmt.Sprintf("http://%s/s%d", n.Listen.HTTP, service), key)
	if err != nil {
		return err.Error()
	}
	return response
}

func (m *benchMesh) scrape(int) {
	_, err := requestWithKey(m.b.Context(), m.client, "http://"+m.nodes[0].Listen.Admin+"/metrics", "")
	m.must(err)
}

// slowestRevocation does not ask the node to wait, so that it measures gossip.
func (m *benchMesh) slowestRevocation(count int) (slowest time.Duration) {
	for i := range count {
		began := time.Now()
		_, err := m.nodes[i%3].Admin.RevokeTenantKey(m.b.Context(), tenantName(i), api.TenantKeyRevocation{Name: "key-0"}, api.TenantOptions{})
		m.must(err)
		for _, n := range m.nodes {
			for !strings.HasPrefix(m.ask(n, 0, keyOf(i, 0)), "401 ") {
				if time.Since(began) > time.Minute {
					m.b.Fatalf("%s does not reject a revoked key", n.Name)
				}
				time.Sleep(time.Millisecond)
			}
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest
}

// timeToReady starts a node, and checks that it has all tenants once it is ready.
func (m *benchMesh) timeToReady(name string) time.Duration {
	want, err := m.nodes[0].Admin.Tenants(m.b.Context(), api.TenantQuery{Limit: 1})
	m.must(err)
	began := time.Now()
	m.startNode(name)
	took := time.Since(began)
	got, err := m.nodes[3].Admin.Tenants(m.b.Context(), api.TenantQuery{Limit: 1})
	m.must(err)
	if got.Total != want.Total {
		m.b.Errorf("%s is ready with %d of %d tenants", name, got.Total, want.Total)
	}
	return took
}
