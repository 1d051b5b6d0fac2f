//go:build root

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/rig"
)

// These tests resolve the mesh's zone through Unbound and BIND. Each test has a network of its own, in which NSD serves
// a root zone with the records that a user would add at a DNS provider.

const (
	zoneTTL = 3 * time.Second

	rootServer = "10.53.0.1"
	unbound    = "10.53.0.2"
	bind       = "10.53.0.3"

	rootZone = `$TTL 3600
.                    SOA   root.test. hostmaster.test. 1 7200 1800 1209600 60
.                    NS    root.test.
root.test.           A     10.53.0.1
gw.example.com.      NS    ns1.example.com.
gw.example.com.      NS    ns2.example.com.
ns1.example.com.     A     10.53.1.1
ns2.example.com.     A     10.53.1.2
shop.example.com.    CNAME gw.example.com.
_acme-challenge.example.com. CNAME _acme-challenge.gw.example.com.
flood.example.com.   A     10.53.1.1
flood.example.com.   A     10.53.1.2
flood.example.com.   A     10.53.1.3
`
)

var (
	resolvers     = map[string]string{"Unbound": unbound, "BIND": bind}
	zoneAddresses = []string{"10.53.1.1", "10.53.1.2", "10.53.1.3"} // the first two nodes are name servers
)

// zoneWorld is a mesh of three nodes with its root zone and resolvers.
type zoneWorld struct {
	*world
	nodes []*process
	args  []string // for every node
}

// newZoneWorld starts the root server and the resolvers. The test must be in its own network.
func newZoneWorld(t *testing.T) *zoneWorld {
	t.Helper()
	for _, address := range append([]string{rootServer, unbound, bind}, zoneAddresses...) {
		if err := rig.IP("addr add " + address + "/32 dev lo"); err != nil {
			t.Fatal(err)
		}
	}
	w := &zoneWorld{world: newWorld(t)}
	fill := strings.NewReplacer("DIR", w.dir, "ROOT", rootServer, "UNBOUND", unbound, "BIND", bind)
	file := func(name, content string) string { return w.save(name, []byte(fill.Replace(content))) }
	file("root.zone", rootZone)
	file("root.hints", ". 3600 NS root.test.\nroot.test. 3600 A ROOT\n")
	nsd := nodetest.Run(t, "nsd", exec.Command("nsd", "-d", "-c", file("nsd.conf", `server:
  ip-address: ROOT
  username: ""
  zonesdir: DIR
  database: ""
  pidfile: ""
  zonelistfile: DIR/zone.list
  xfrdfile: ""
  xfrdir: DIR
  rrl-ratelimit: 0
remote-control:
  control-enable: no
zone:
  name: "."
  zonefile: root.zone
`)))
	t.Cleanup(func() { nsd.Stop(patience) }) // killing NSD would leave its child processes behind
	w.awaitServer(rootServer)
	nodetest.Run(t, "unbound", exec.Command("unbound", "-d", "-c", file("unbound.conf", `server:
  interface: UNBOUND
  access-control: 0.0.0.0/0 allow
  root-hints: DIR/root.hints
  local-zone: "test." nodefault
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-ip6: no
`)))
	nodetest.Run(t, "named", exec.Command("named", "-4", "-g", "-c", file("named.conf", `options {
  directory "DIR"; pid-file none; session-keyfile none;
  listen-on { BIND; }; allow-recursion { any; }; dnssec-validation no;
};
controls { };
zone "." { type hint; file "root.hints"; };
`)))
	w.awaitServer(unbound)
	w.awaitServer(bind)
	return w
}

func (w *zoneWorld) awaitServer(server string) {
	w.t.Helper()
	eventually(w.t, server+" answers", func() error {
		_, err := resolveAt(server, "ns1.example.com.")
		return err
	})
}

// startMesh starts the nodes, and waits until both resolvers return all of them.
func (w *zoneWorld) startMesh(args ...string) {
	w.t.Helper()
	routes := w.save("routes.yaml", []byte("routes: [{name: shop, respond: {status: 200, body: shop}}]"))
	w.args = args
	w.nodes = []*process{w.startNode(0, "--routes", routes), w.startNode(1), w.startNode(2)}
	allSee(w.t, w.nodes...)
	w.awaitAllAddresses()
}

// zoneNameServers is how many of the first nodes are name servers.
const zoneNameServers = 2

func (w *zoneWorld) startNode(i int, more ...string) *process {
	w.t.Helper()
	ip := zoneAddresses[i]
	args := []string{
		"--http", ip + ":80", "--bind", ip + ":7946", "--public-addresses", ip, "--access-log", "off",
		"--dns-zone", "gw.example.com", "--dns-name-servers", "ns1.example.com,ns2.example.com", "--dns-ttl", zoneTTL.String(),
	}
	if i < zoneNameServers {
		args = append(args, "--dns", ip+":53")
	}
	if i > 0 {
		args = append(args, "--join", zoneAddresses[0])
	}
	return w.start(fmt.Sprint("n", i+1), slices.Concat(args, w.args, more)...)
}

func (w *zoneWorld) awaitAllAddresses() {
	w.t.Helper()
	for name, resolver := range resolvers {
		eventually(w.t, name+" returns all nodes", func() error {
			got, err := resolveAt(resolver, "shop.example.com.")
			slices.Sort(got)
			if err == nil && !slices.Equal(got, zoneAddresses) {
				err = fmt.Errorf("got %v", got)
			}
			return err
		})
	}
}

// resolveAt returns the IPv4 addresses of a name. An empty answer is an error.
func resolveAt(server, name string) (addresses []string, err error) {
	client := dns.Client{Timeout: 10 * time.Second}
	response, _, err := client.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), server+":53")
	if err != nil {
		return nil, err
	}
	for _, record := range response.Answer {
		if a, ok := record.(*dns.A); ok {
			addresses = append(addresses, a.A.String())
		}
	}
	if len(addresses) == 0 {
		return nil, fmt.Errorf("%s has no address at %s: %s", name, server, dns.RcodeToString[response.Rcode])
	}
	return addresses, nil
}

// repeatedly calls do in the background, with short pauses, until the returned function is called.
func repeatedly(t *testing.T, do func()) (stop func()) {
	t.Helper()
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(50 * time.Millisecond):
				do()
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		running.Wait()
	})
	t.Cleanup(stop)
	return stop
}

// getShop sends a request over a new connection.
func getShop(address string) error {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	resp, err := client.Get("http://" + address + "/")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responds with %s", address, resp.Status)
	}
	return nil
}

func TestNamespaceDNSDropsAFrozenNodeOnALAN(t *testing.T) {
	t.Parallel()
	if ownNetwork(t) {
		freezeNodes(t, "lan", 2, 0)
	}
}

func TestNamespaceDNSDropsAFrozenNodeOnAWAN(t *testing.T) {
	t.Parallel()
	if ownNetwork(t) {
		freezeNodes(t, "wan", 0)
	}
}

// freezeNodes freezes one node after the other, and checks when the resolvers stop returning its address.
func freezeNodes(t *testing.T, profile string, victims ...int) {
	t.Helper()
	w := newZoneWorld(t)
	w.startMesh("--profile", profile)
	for i, victim := range victims {
		if i > 0 {
			w.nodes[victims[i-1]].Thaw()
			allSeeWithin(t, time.Minute, w.nodes...)
			w.awaitAllAddresses()
		}
		w.freeze(victim)
	}
}

func (w *zoneWorld) freeze(victim int) {
	t := w.t
	t.Helper()
	var mu sync.Mutex
	goneSince := map[string]time.Time{} // by resolver; zero while the resolver returns the address
	lastReturned := map[string]time.Time{}
	var stops []func()
	for name, resolver := range resolvers {
		stops = append(stops, repeatedly(t, func() {
			got, err := resolveAt(resolver, "shop.example.com.")
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				t.Errorf("%s: %v", name, err)
			case slices.Contains(got, zoneAddresses[victim]):
				delete(goneSince, name)
				lastReturned[name] = time.Now()
			case goneSince[name].IsZero():
				goneSince[name] = time.Now()
			}
		}))
	}
	frozen := time.Now()
	w.nodes[victim].Freeze()
	eventuallyWithin(t, 4*time.Minute, "the other nodes mark the node as failed", func() error {
		for _, p := range slices.Delete(slices.Clone(w.nodes), victim, victim+1) {
			if s, err := p.status(); err != nil || s.Members[victim].Status != api.MemberFailed {
				return errors.Join(err, errors.New(p.name+" has not"))
			}
		}
		return nil
	})
	failed := time.Now()
	eventually(t, "the resolvers drop the address", func() error {
		mu.Lock()
		defer mu.Unlock()
		if len(goneSince) < len(resolvers) {
			return fmt.Errorf("it is gone only from %v", goneSince)
		}
		return nil
	})
	time.Sleep(2 * zoneTTL) // the address must also stay away
	for _, stop := range stops {
		stop()
	}
	for name := range resolvers {
		gone := goneSince[name]
		t.Logf("n%d, %s: failed after %v, last returned after %v, gone after %v", victim+1, name,
			failed.Sub(frozen).Round(time.Millisecond), lastReturned[name].Sub(frozen).Round(time.Millisecond), gone.Sub(frozen).Round(time.Millisecond))
		until := gone
		if victim < zoneNameServers {
			until = lastReturned[name] // the resolver can then wait for the frozen name server for seconds, and returns nothing meanwhile
		}
		if gone.IsZero() || until.IsZero() || (full() && until.Sub(failed) > zoneTTL+2*time.Second) {
			t.Errorf("%s returns n%d for longer than the TTL and two seconds after its failure", name, victim+1)
		}
	}
}

func TestNamespaceDNSHidesARollingRestart(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	w := newZoneWorld(t)
	w.startMesh("--profile", "lan", "--drain", (zoneTTL + 5*time.Second).String())
	if out, _ := w.try("meshgw", "doctor", "--admin", w.nodes[0].listen.Admin); strings.Contains(out, "DNS") {
		t.Errorf("the doctor objects to the zone:\n%s", out)
	}
	for name, resolver := range resolvers {
		requests := 0
		stop := repeatedly(t, func() {
			addresses, err := resolveAt(resolver, "shop.example.com.")
			for _, address := range addresses { // a client may choose any of them
				err = errors.Join(err, getShop(address))
				requests++
			}
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
		defer func() {
			stop()
			t.Logf("%d requests through %s", requests, name)
		}()
	}
	for i, p := range w.nodes {
		p.terminate()
		p.endWithin(time.Minute)
		w.nodes[i] = w.startNode(i)
		w.awaitAllAddresses()
	}
}

func TestNamespaceDNSAnswersDuringAPartition(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	w := newZoneWorld(t)
	w.startMesh()
	for _, resolver := range resolvers {
		defer repeatedly(t, func() {
			if _, err := resolveAt(resolver, "shop.example.com."); err != nil {
				t.Error(err)
			}
		})()
	}
	isolate(t, w.nodes[:1]) // all nodes have this gossip port
	for _, server := range zoneAddresses[:2] {
		eventuallyWithin(t, time.Minute, server+" answers with itself", func() error {
			got, err := resolveAt(server, "gw.example.com.")
			if err == nil && !slices.Equal(got, []string{server}) {
				err = fmt.Errorf("got %v", got)
			}
			return err
		})
	}
	time.Sleep(zoneTTL + time.Second) // the resolvers have to ask again
	out, _ := w.try("meshgw", "doctor", "--admin", w.nodes[0].listen.Admin)
	for _, want := range []string{"only one live name server, n1", "--drain is too short on n1"} {
		if !strings.Contains(out, want) {
			t.Errorf("the doctor does not say %q:\n%s", want, out)
		}
	}
	if out := w.run("meshgw", "status", "--admin", w.nodes[0].listen.Admin); !strings.Contains(out, "gw.example.com A 10.53.1.1 (1 serving node in default)") {
		t.Errorf("the status lacks the answer:\n%s", out)
	}
}

func TestNamespaceDNSProvesAWildcardName(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	w := newZoneWorld(t)
	a := w.startAuthorityAsking(unbound+":53", nil, 3, time.Hour)
	// The first node orders before the second name server has joined. The default of --acme-dns-wait gives that name
	// server the time to receive the challenges.
	w.startMesh("--tls", "*.example.com,gw.example.com,unprepared.example.org", "--https", "127.0.0.1:0", "--rpc-auth", "for-tests",
		"--acme-directory", a.directory, "--acme-ca", a.ca, "--acme-dns", "mesh", "--profile", "lan")
	eventuallyWithin(t, time.Minute, "every node serves the certificates", func() error {
		return a.served([]string{"shop.example.com", "gw.example.com"}, w.nodes...)
	})
	eventuallyWithin(t, time.Minute, "the status names the missing record", func() error {
		out := w.run("meshgw", "status", "--admin", w.nodes[0].listen.Admin)
		if !strings.Contains(out, "_acme-challenge.unprepared.example.org must be a CNAME for _acme-challenge.gw.example.com") {
			return errors.New(out)
		}
		return nil
	})
}

func TestNamespaceDNSOnAllAddressesRepliesFromTheRightOne(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	w := newWorld(t)
	args := []string{"--dns", ":53", "--dns-zone", "gw.example.com", "--dns-name-servers", "ns1.example.com", "--public-addresses", "192.0.2.1"}
	stub, err := net.ListenPacket("udp", "127.0.0.53:53")
	if err != nil {
		t.Fatal(err)
	}
	p := w.launch("a", args...)
	if p.endWithin(time.Minute) == 0 || !strings.Contains(p.Log(), "give --dns a specific address") {
		t.Errorf("beside a local resolver, the node logs:\n%s", p.Log())
	}
	stub.Close()
	w.start("a", args...)
	for _, server := range []string{"127.0.0.1", "127.0.0.9", "[::1]"} {
		eventually(t, server+" answers", func() error {
			_, err := resolveAt(server, "gw.example.com.")
			return err
		})
	}
}

func TestNamespaceDNSFloodLeavesMemoryAndRequestsAlone(t *testing.T) {
	if !ownNetwork(t) {
		return
	}
	w := newZoneWorld(t)
	w.startMesh("--profile", "lan", "--dns-rate-limit", "0")
	defer repeatedly(t, func() {
		if err := getShop(zoneAddresses[0]); err != nil {
			t.Error(err)
		}
	})()
	w.flood("meshgw, warming up", zoneAddresses[0], "gw.example.com")
	before := w.anonymousMemory(w.nodes[0])
	for range 3 {
		w.flood("meshgw", zoneAddresses[0], "gw.example.com")
		w.flood("NSD", rootServer, "flood.example.com")
	}
	after := w.anonymousMemory(w.nodes[0])
	t.Logf("the node had %d KiB before these floods, and has %d KiB after them", before, after)
	if after > before+16<<10 {
		t.Errorf("the memory has grown from %d KiB to %d KiB", before, after)
	}
}

// flood sends queries for five seconds, and logs how many were answered.
func (w *zoneWorld) flood(what, server, name string) {
	w.t.Helper()
	out, err := exec.Command("dnsperf", "-s", server, "-d", w.save("queries", []byte(name+" A\n")), "-l", "5", "-q", "200", "-t", "1").CombinedOutput()
	rate := regexp.MustCompile(`Queries per second: +(\d+)`).FindSubmatch(out)
	if err != nil || rate == nil || !regexp.MustCompile(`NOERROR \d+ \(100`).Match(out) {
		w.t.Fatalf("dnsperf: %v\n%s", err, out)
	}
	w.t.Logf("%s: %s queries per second", what, rate[1])
}

// anonymousMemory returns the resident memory of a process in KiB, without its program file.
func (w *zoneWorld) anonymousMemory(p *process) int {
	w.t.Helper()
	status, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(p.PID()), "status"))
	found := regexp.MustCompile(`RssAnon:\s+(\d+)`).FindSubmatch(status)
	if found == nil {
		w.t.Fatalf("got %q and the error %v", status, err)
	}
	size, _ := strconv.Atoi(string(found[1]))
	return size
}
