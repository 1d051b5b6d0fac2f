package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/rig"
)

var previousFlag = flag.String("previous", "", "the absolute path of the previous release's meshgw")

// previousRelease returns a folder with the previous release's meshgw, or skips the test.
func previousRelease(t *testing.T) string {
	t.Helper()
	if *previousFlag == "" {
		t.Skip("needs the previous release; make test-release runs it")
	}
	folder := t.TempDir()
	if err := os.Symlink(*previousFlag, filepath.Join(folder, "meshgw")); err != nil {
		t.Fatal(err)
	}
	return folder
}

// This test follows docs/upgrade.md.
func TestAnUpgradeAndTheWayBackLoseNoRequestAndNoData(t *testing.T) {
	previous := previousRelease(t)
	m := startUpgradeMesh(t, previous)
	m.storeSamples()
	m.checkSamples()

	stopLoad := m.startLoad("")
	t.Log("upgrading one node, and going back with an empty data directory")
	m.install(bin, 1)
	m.storeSamples()
	m.goBack(previous, 1)
	t.Log("upgrading one node at a time")
	m.rollOut(bin)
	checkNoneFailed(t, stopLoad())
	m.checkAfterRestart("d")
}

// In an upgrade node by node, the other nodes would replace any data that a node could not read from its disk.
func TestAnUpgradeOfAllNodesAtOnceLosesNoData(t *testing.T) {
	m := startUpgradeMesh(t, previousRelease(t))
	m.storeSamples()
	m.install(bin, 0, 1, 2)
	m.checkAfterRestart("d")
}

// upgradeMesh has the enrolled nodes a and b in the region eu, and c in the region us. Changes are made at a.
type upgradeMesh struct {
	*world
	authority *acmeAuthority
	nodes     []*process
	flags     [][]string // each node's flags, which keep its addresses across restarts

	generation int // how often storeSamples has run
	emptied    int // how many data directories were removed
	samples    []storedSample
	join       []string // the command of the newest invitation
}

func startUpgradeMesh(t *testing.T, release string) *upgradeMesh {
	t.Helper()
	m := &upgradeMesh{world: newEnrolledWorld(t)}
	current := m.run("meshgw", "version")
	m.bin = release
	if m.run("meshgw", "version") == current {
		t.Fatalf("the previous release is the same as this build: %s", current)
	}
	m.authority = m.startAuthority(3, 90*24*time.Hour, "PEBBLE_WFE_NONCEREJECT=0")
	for i := range 3 {
		flags := append(m.authority.flags(i), "--drain", "2s", "--trusted-proxies", "127.0.0.1/32", "--acme-new-names", "1000")
		for _, listener := range []string{"--admin", "--bind", "--mesh"} {
			flags = append(flags, listener, fmt.Sprint("127.0.0.1:", rig.FreePort(t)))
		}
		m.flags = append(m.flags, flags)
	}
	a := m.enroll("a", []string{"init", "--region", "eu"}, m.flags[0]...)
	b := m.enroll("b", a.invite("--region", "eu"), m.flags[1]...)
	c := m.enroll("c", a.invite("--region", "us"), m.flags[2]...)
	m.nodes = []*process{a, b, c}
	allSee(t, m.nodes...)
	m.apply(`
upstreams: [{name: orders, endpoints: [{url: %q, region: eu}], health_check: {path: /healthz}}]
routes: [{name: orders, upstream: orders}]`, upstream(t, "orders").URL)
	serve(t, m.nodes...)
	return m
}

// command runs a command of meshgw at the first node.
func (m *upgradeMesh) command(args ...string) string {
	m.t.Helper()
	return m.run("meshgw", append(args, "--admin", m.nodes[0].listen.Admin)...)
}

// apply adds the objects of a route file to the table.
func (m *upgradeMesh) apply(format string, args ...any) {
	m.t.Helper()
	if _, err := m.nodes[0].Admin.Apply(m.t.Context(), fmt.Appendf(nil, format, args...), api.ApplyOptions{Wait: "all"}); err != nil {
		m.t.Fatal(err)
	}
}

// startLoad sends requests like a load balancer that checks /readyz. They are POST requests, so that no retry hides a failure.
// They carry the API key, unless it is empty.
func (m *upgradeMesh) startLoad(key string) (stop func() []result) {
	var sent traffic
	transport := keyTransport{clientTransport(256), key}
	clients := &rig.Clients{HTTP: &http.Client{Timeout: 20 * time.Second, Transport: transport}, Method: http.MethodPost, Path: "/", Rate: 200, Each: sent.add}
	var targets []rig.Target
	for _, p := range m.nodes {
		targets = append(targets, rig.Target{Name: p.name, URL: "http://" + p.listen.HTTP, Ready: "http://" + p.listen.Admin + "/readyz"})
	}
	clients.Start(targets...)
	stop = sync.OnceValue(func() []result {
		clients.Stop()
		return sent.soFar()
	})
	m.t.Cleanup(func() { stop() })
	return stop
}

// keyTransport adds an API key to each request.
type keyTransport struct {
	*http.Transport
	key string
}

func (k keyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if k.key != "" {
		r = r.Clone(r.Context())
		r.Header.Set("X-Api-Key", k.key)
	}
	return k.Transport.RoundTrip(r)
}

// rollOut installs a release on one node at a time. While the releases differ, it stores more data and runs a canary rollout.
func (m *upgradeMesh) rollOut(release string) {
	m.t.Helper()
	m.install(release, 0)
	m.storeSamples()
	name := m.named("canary")
	m.command("routes", "apply", m.save("canary.yaml", routeTo(name, name)), "--trial", "0%")
	m.install(release, 1)
	m.install(release, 2)
	if _, err := m.nodes[2].Admin.PromoteTrial(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
	m.await("the canary is promoted", func(p *process) error { return p.answers("/"+name, name) })
}

// stop stops the nodes with these indexes in good order.
func (m *upgradeMesh) stop(indexes ...int) {
	m.t.Helper()
	for _, i := range indexes {
		m.nodes[i].terminate()
	}
	for _, i := range indexes {
		p := m.nodes[i]
		if code := p.endWithin(time.Minute); code != 0 {
			m.t.Fatalf("%s exited with %d", p.name, code)
		}
	}
}

// removeData removes the data directory of a stopped node.
func (m *upgradeMesh) removeData(i int) {
	m.t.Helper()
	m.emptied++
	if err := os.RemoveAll(filepath.Join(m.dir, m.nodes[i].name)); err != nil {
		m.t.Fatal(err)
	}
}

// goBack lets a node of the region eu join again, with the previous release and an empty data directory. The first node
// must still run that release.
func (m *upgradeMesh) goBack(previous string, i int) {
	m.t.Helper()
	m.validateTableWith(previous)
	m.stop(i)
	m.removeData(i)
	m.nodes[i] = m.enroll(m.nodes[i].name, m.nodes[0].invite("--region", "eu"), m.flags[i]...)
	m.checkMesh()
}

// install stops the nodes with these indexes, starts them with another release, and checks the whole mesh.
func (m *upgradeMesh) install(release string, indexes ...int) {
	m.t.Helper()
	m.stop(indexes...)
	m.bin = release
	for _, i := range indexes {
		name := m.nodes[i].name
		m.nodes[i] = m.launch(name, m.enrolledArgs(name, m.flags[i]...)...)
	}
	for _, i := range indexes {
		p := m.nodes[i]
		p.waitReady()
		if strings.Contains(p.Log(), "set aside") {
			m.t.Errorf("%s could not read a file of its data directory:\n%s", p.name, linesWith(p.Log(), "set aside"))
		}
	}
	m.checkMesh()
}

// checkMesh checks the members, the doctor's verdict and all samples.
func (m *upgradeMesh) checkMesh() {
	m.t.Helper()
	allSee(m.t, m.nodes...)
	m.await("the doctor exits with 0", func(p *process) error {
		if out, err := m.try("meshgw", "doctor", "--admin", p.listen.Admin); err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	m.checkSamples()
}

// checkAfterRestart looks for losses that do not show at once. It also lets a machine join with an invitation that the
// other release has issued.
func (m *upgradeMesh) checkAfterRestart(newcomer string) {
	m.t.Helper()
	time.Sleep(5 * time.Second) // by then, a mesh would have stopped an idle upstream again
	m.checkSamples()
	if out, err := m.setUp(newcomer, m.join...); err != nil {
		m.t.Errorf("%s could not join: %v\n%s", newcomer, err, out)
	}
}

// validateTableWith takes the guide's first step for going back: the previous release must accept the exported route
// table. The test uses no new keys or flags, so it has nothing to remove.
func (m *upgradeMesh) validateTableWith(previous string) {
	m.t.Helper()
	table := m.save("exported.yaml", []byte(m.command("routes", "get")))
	m.bin = previous
	m.run("meshgw", "routes", "validate", table)
}

// await waits until a check passes at every node.
func (m *upgradeMesh) await(what string, check nodeCheck) {
	m.t.Helper()
	eventually(m.t, what, func() error {
		for _, p := range m.nodes {
			if err := check(p); err != nil {
				return fmt.Errorf("at %s: %w", p.name, err)
			}
		}
		return nil
	})
}
