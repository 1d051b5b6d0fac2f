package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

const (
	shop      = "http://shop.test/"
	shopHosts = "meshgw.hosts=shop.test"
)

func wantOnly(t *testing.T, counts map[string]int, prefixes ...string) {
	t.Helper()
	for got := range counts {
		isExpected := false
		for _, prefix := range prefixes {
			isExpected = isExpected || strings.HasPrefix(got, prefix)
		}
		if !isExpected {
			t.Errorf("got the responses %v, want only %v", counts, prefixes)
		}
	}
}

func TestScalingAndReplacingFailsNoRequest(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil).follow()
	previous := h.up("web-0", shopHosts)
	h.await(shop, "web-0")
	stop := h.load(shop)
	responses := map[string]int{}
	endLoad := func() {
		for response, count := range stop() {
			responses[response] += count
		}
	}
	for i := 1; i <= 5; i++ {
		next := h.up(fmt.Sprint("web-", i), shopHosts)
		h.await(shop, next.Name)
		endLoad() // a request that began before the node knew the new container could not be retried there
		stop = h.load(shop)
		previous.Stop()
		previous.Remove()
		previous = next
		poll.Until(t, "the node has dropped the old address, which the next container gets", func() bool {
			upstreams, err := h.node.Admin.Upstreams(t.Context())
			return err == nil && len(upstreams[0].Endpoints) == 1
		})
	}
	endLoad()
	wantOnly(t, responses, "web-")
	previous.Stop()
	previous.Remove()
	h.await(shop, "503")
}

func TestThreeHostsServeEachOthersContainers(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	hosts := []*host{a, startHost(t, "b", a).follow(), startHost(t, "c", a).follow()}
	for _, h := range hosts {
		h.up("only"+h.config.Name, "meshgw.hosts="+h.config.Name+".test")
	}
	for _, h := range hosts {
		for _, other := range hosts {
			h.await("http://"+other.config.Name+".test/", "only"+other.config.Name)
		}
	}

	lost := a.up("web-a", shopHosts)
	hosts[1].up("web-b", shopHosts)
	a.await(shop, "web-a")
	hosts[1].await(shop, "web-b")
	poll.Until(t, "all nodes know both containers", func() bool {
		return !slices.ContainsFunc(hosts, func(h *host) bool {
			upstreams, _ := h.node.Admin.Upstreams(t.Context())
			return len(upstreams) != 5 || slices.ContainsFunc(upstreams, func(u api.Upstream) bool {
				return strings.HasSuffix(u.Name, ".web") && len(u.Endpoints) != 2
			})
		})
	})
	var stops []func() map[string]int
	for _, h := range hosts {
		stops = append(stops, h.load(shop))
	}
	lost.Crash()
	for _, h := range hosts {
		h.await(shop, "web-b")
	}
	poll.Until(t, "the set is empty", func() bool { return len(a.webSet().Addresses) == 0 })
	for _, stop := range stops {
		wantOnly(t, stop(), "web-")
	}
}

// webSet returns the endpoint set of the service web in the host's region.
func (h *host) webSet() api.EndpointSet {
	sets, _ := h.node.Admin.EndpointSets(h.t.Context())
	for _, set := range sets {
		if strings.HasSuffix(set.Name, ".web.shop.docker") && set.Region == h.config.Name {
			return set
		}
	}
	return api.EndpointSet{}
}

func TestTheNewestLabelsWinOnAllHostsAndAnOutdatedRouteIsWithdrawn(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHost(t, "b", a).follow()
	old := a.up("web-a", shopHosts)
	b.await(shop, "web-a")
	upLater := func(name string, created int64, labels ...string) *dockertest.Container {
		cfg := replica(name, b.port, append(labels, shopHosts)...)
		cfg.Created = created
		return b.Run(cfg)
	}

	upLater("web-b1", 1_900_000_000, "meshgw.route={allow: {cidrs: [192.0.2.0/24]}}")
	a.await(shop, "403")
	b.await(shop, "403")
	a.awaitLog("web-a", "the host b has other labels")

	upLater("web-b2", 1_900_000_001, "meshgw.route={match: [{path_prefix: /public}]}")
	a.await(shop+"public", "web-b2")
	b.await(shop+"admin", "web-a")
	old.Stop()
	a.await(shop+"admin", "404")
	b.await(shop+"admin", "404")
}

func TestOneStackWithAHostNameForEachHostIsNotMerged(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHost(t, "b", a).follow()
	a.up("web-a", "meshgw.hosts=a.test", "meshgw.route={allow: {cidrs: [192.0.2.0/24]}}")
	b.up("web-b", "meshgw.hosts=b.test")
	for _, h := range []*host{a, b} {
		h.await("http://a.test/", "403")
		h.await("http://b.test/", "web-b")
	}
}

func TestTheRouteOfAHostThatIsDownDoesNotServeAContainerWithOtherLabels(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHost(t, "b", a).follow("--lifetime", "2s")
	b.up("web-b", "meshgw.hosts=shop.test,old.test")
	a.await("http://old.test/", "web-b")
	b.program.Kill()
	cfg := replica("web-a", a.port, shopHosts, "meshgw.route={allow: {cidrs: [192.0.2.0/24]}}")
	cfg.Created = 1_900_000_000
	a.Run(cfg)
	a.await(shop, "403")
	a.await("http://old.test/", "503")
	a.awaitLog("web-a", "the host b is down")
}

func TestARollingUpdateThatChangesTheLabelsFailsNoRequest(t *testing.T) {
	t.Parallel()
	for name, labels := range map[string][]string{
		"meshgw":  {shopHosts, "meshgw.route=max_body: %dMiB"},
		"Traefik": {enable, router + "web.rule=Host(`shop.test`)", router + "web.middlewares=m", middleware + "m.headers.customRequestHeaders.X-Version=%d"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := startHost(t, "a", nil).follow("--traefik")
			b := startHost(t, "b", a)
			start := func(version int) *dockertest.Container {
				own := strings.ReplaceAll(strings.Join(labels, "\n"), "%d", strconv.Itoa(version))
				cfg := replica(fmt.Sprint("web-", version), a.port, strings.Split(own, "\n")...)
				cfg.HasCheck = true
				return a.Run(cfg)
			}
			previous := start(1)
			previous.SetHealth("healthy")
			b.await(shop, "web-1")
			stops := []func() map[string]int{a.load(shop), b.load(shop)}
			for version := 2; version <= 4; version++ {
				next := start(version)
				a.up(fmt.Sprint("mark", version), fmt.Sprintf("meshgw.hosts=%d.test", version))
				b.await(fmt.Sprintf("http://%d.test/", version), fmt.Sprint("mark", version)) // the program has seen the unready container
				next.SetHealth("healthy")
				a.await(shop, next.Name)
				b.await(shop, next.Name)
				previous.Stop()
				previous = next
			}
			for _, stop := range stops {
				wantOnly(t, stop(), "web-")
			}
		})
	}
}

func TestAnotherHostInTheSameRegionDoesNotUseThisHostsAddresses(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHostAs(t, "b", "a", "b", a)
	a.up("web-1", shopHosts)
	a.await(shop, "web-1")
	poll.Until(t, "b has the route and the set", func() bool {
		sets, _ := b.node.Admin.EndpointSets(t.Context())
		got, _ := b.get(shop)
		return len(sets) == 1 && got != "404"
	})
	if got, _ := b.get(shop); got != "503" {
		t.Errorf("got %s, want 503", got)
	}
	a.awaitLog("give each host its own region")
}

func TestAHostThatMovesToItsOwnRegionLeavesNoSetsBehind(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil)
	b := startHostAs(t, "b", "a", "b", a).follow()
	b.up("web-b", shopHosts)
	b.await(shop, "web-b")
	b.node.Kill()
	b.config.Args = append(b.config.Args, "--region", "b")
	b.node = nodetest.Start(t, b.config)
	a.follow().await(shop, "web-b")
	a.up("web-a", shopHosts)
	a.await(shop, "web-a")
}

// The program does not always notice that its node has restarted in another region.
func TestASetInAFormerRegionIsRemovedWithoutARestart(t *testing.T) {
	t.Parallel()
	a := startHostAs(t, "a", "a", "b", nil)
	b := startHost(t, "b", a).follow()
	b.up("web-b", shopHosts)
	b.await(shop, "web-b")
	asB, err := api.New(a.node.Listen.Admin, sourceToken, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := asB.PutEndpointSet(t.Context(), api.EndpointSetRequest{Name: "expired"}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "only the set in region b is left", func() bool {
		sets, _ := a.node.Admin.EndpointSets(t.Context())
		return len(sets) == 1 && sets[0].Region == "b"
	})
}

func TestDirectFailoverDoesNotUseTheAddressesOfAnotherHost(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHost(t, "b", a)
	a.up("web-1", shopHosts)
	b.await(shop, "web-1")
	b.node.Apply(`
upstreams: [{name: direct, endpoints: ["set+http://` + a.webSet().Name + `"], failover: {via: direct}}]
routes: [{name: direct, hosts: [direct.test], upstream: direct}]`)
	a.await("http://direct.test/", "web-1")
	b.await("http://direct.test/", "503")
}

func TestASecondHostWithTheSameTokenNameDeletesNoRoute(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHostAs(t, "b", "b", "a", a)
	a.up("web-1", shopHosts)
	b.await(shop, "web-1")
	stop := a.load(shop)
	b.up("wiki-1", "meshgw.hosts=wiki.test")
	b.follow().awaitLog("node a also uses a token named a")
	wantOnly(t, stop(), "web-1")
}

func TestAServiceWithoutAReadyContainerDoesNotHideAnOlderService(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil).follow()
	h.up("blue-1", shopHosts)
	cfg := replica("green-1", h.port, "meshgw.hosts=shop.test,green.test")
	cfg.HasCheck = true
	green := h.Run(cfg)
	h.await("http://green.test/", "503")
	h.await(shop, "blue-1")
	green.SetHealth("healthy")
	h.await(shop, "green-1")
	green.Stop()
	h.await(shop, "blue-1")
	h.await("http://green.test/", "503")
}

func TestAStoppedServiceDoesNotHideAServiceOnAnotherHost(t *testing.T) {
	t.Parallel()
	a := startHost(t, "a", nil).follow()
	b := startHost(t, "b", a).follow()
	a.up("blue-1", shopHosts)
	b.await(shop, "blue-1")
	cfg := replica("green-1", b.port, shopHosts)
	cfg.Created = 1_900_000_000
	green := b.Run(cfg)
	a.await(shop, "green-1")
	green.Stop()
	a.await(shop, "blue-1")
	green.Start()
	a.await(shop, "green-1")
}

func TestAReusedAddressGetsNoRequestsAfterTheLifetime(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil).follow("--lifetime", "2s")
	web := h.up("web-1", shopHosts)
	h.await(shop, "web-1")
	address := web.Address()
	h.program.Kill()
	web.Stop()
	if other := h.up("other-1"); other.Address() != address {
		t.Fatalf("got the address %s, want %s again", other.Address(), address)
	}
	poll.Until(t, "the set has expired", func() bool { return len(h.webSet().Addresses) == 0 })
	h.await(shop, "503")

	web.Start()
	h.follow()
	h.await(shop, "web-1")
}

func TestARestartedNodeUsesNoOldAddresses(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil).follow("--lifetime", "1h")
	h.up("web-1", shopHosts)
	h.await(shop, "web-1")
	h.node.Kill()
	h.node = nodetest.Start(t, h.config)
	h.await(shop, "web-1") // the program notices the restart

	h.program.Kill()
	h.node.Kill()
	h.node = nodetest.Start(t, h.config)
	if got, _ := h.get(shop); got != "503" {
		t.Errorf("got %s, want 503", got)
	}
}

func TestAWrongLabelAffectsOnlyItsService(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil).follow("--hosts", "*.test")
	h.up("web-1", shopHosts)
	h.up("typo-1", shopHosts, "meshgw.route={match: [{path_prefix: /typo}], alow: {cidrs: [10.0.0.0/8]}}")
	h.up("syntax-1", shopHosts, "meshgw.route={match: [")
	h.up("limit-1", shopHosts, "meshgw.route={match: [{path_prefix: /limit}], limits: [later]}")
	h.up("file-1", "meshgw.hosts=file.test", "meshgw.route={auth: [{basic: {file: /no/such/file}}]}")
	h.up("thief-1", "meshgw.hosts=bank.example")
	h.up("last-1", "meshgw.hosts=last.test")
	h.await("http://last.test/", "last-1")
	for url, want := range map[string]string{shop: "web-1", shop + "typo": "503", shop + "limit": "503", "http://file.test/": "503", "http://bank.example/": "404"} {
		h.await(url, want)
	}
	h.awaitLog("typo-1", "meshgw.route", "alow")
	h.awaitLog("limit-1", "meshgw.route", "later")
	h.awaitLog("file-1", "meshgw.route", "/no/such/file")
	h.awaitLog("thief-1", "meshgw.hosts", "--hosts")

	h.node.Apply("limits: [{name: later, rate: 1000/s}]")
	h.await(shop+"limit", "limit-1")
}

func TestATokenThatIsNotASourceIsRejected(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil)
	cmd := command(t, h.Engine, "--node", h.node.Listen.Admin)
	cmd.Env = append(cmd.Env, "MESHGW_TOKEN="+writeToken)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), "it needs the role source") {
		t.Errorf("got the exit code %d and %q", cmd.ProcessState.ExitCode(), out)
	}
}

func TestAChangeAmong500ContainersIsServedWithinASecond(t *testing.T) {
	h := startHost(t, "a", nil)
	var all []*dockertest.Container
	for i := range 500 {
		all = append(all, h.up(fmt.Sprintf("s%d-1", i), fmt.Sprintf("meshgw.hosts=s%d.test", i)))
	}
	h.follow()
	for i := range all {
		h.await(fmt.Sprintf("http://s%d.test/", i), all[i].Name)
	}
	for name, change := range map[string]func(){
		"a new service": func() { h.up("web-1", shopHosts); h.await(shop, "web-1") },
		"a new replica": func() { h.up("s1-2", "meshgw.hosts=s1.test"); h.await("http://s1.test/", "s1-2") },
		"a stop signal": func() { all[0].Signal(15); h.await("http://s0.test/", "503") },
	} {
		start := time.Now()
		change()
		took := time.Since(start)
		t.Logf("%s took %v", name, took)
		if took > time.Second && os.Getenv("MESHGW_FULL") != "" {
			t.Errorf("%s took %v, want at most a second", name, took)
		}
	}
}
