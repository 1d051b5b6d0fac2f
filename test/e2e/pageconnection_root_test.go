//go:build root

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/meshgw/meshgw/api"
)

func TestThePageKeepsItsConnection(t *testing.T) {
	browser := startBrowser(t, chromedp.IgnoreCertErrors)
	for name, test := range map[string]func(*testing.T, context.Context){
		"seven tabs":         pageInSevenTabs,
		"dropped connection": pageAfterADroppedConnection,
		"dead node":          pageOfADeadNode,
		"teams and credits":  pageOfAPlatform,
		"TLS and Firefox":    pageOverTLS,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, browser)
		})
	}
}

// A browser has six connections to a node for all its tabs.
func pageInSevenTabs(t *testing.T, browser context.Context) {
	t.Helper()
	n := &pageNode{name: "n", nodes: 3, routes: 3}
	address := "http://gw.example.com:" + servePage(t, n, "reader read "+pageToken+"\n") + "/#limits"
	var tabs []*tab
	for range 7 {
		p := openTab(browser, t, address, 1440, 500)
		p.holds(`document.querySelector("#token").open`)
		p.do(`document.querySelector("#token-value").value = "` + pageToken + `"`)
		p.press("#token button")
		tabs = append(tabs, p)
	}
	n.round.Store(776)
	for _, p := range tabs {
		p.shows("#routes-body", "777")
		p.do(`location.hash = "#requests=route%3Dshop"`)
		p.shows("#requests-body", "asked for shop")
		p.shows("#connection", "live")
	}
}

// droppingLink forwards connections to an address. After setDown(true) no connection passes data, and neither side
// learns of that. After setDown(false) new connections work, but the old ones stay dead.
func droppingLink(t *testing.T, to string) (address string, setDown func(bool)) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	var changes atomic.Int64
	var isDown atomic.Bool
	pass := func(dst, src net.Conn, changesBefore int64) {
		buffer := make([]byte, 32<<10)
		for {
			n, err := src.Read(buffer)
			if isDown.Load() || changes.Load() != changesBefore {
				_, _ = io.Copy(io.Discard, src)
				_ = src.Close()
				return
			}
			if _, writeErr := dst.Write(buffer[:n]); err != nil || writeErr != nil {
				_ = dst.Close()
				return
			}
		}
	}
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			node, err := net.Dial("tcp", to)
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(node, client, changes.Load())
			go pass(client, node, changes.Load())
		}
	}()
	return ln.Addr().String(), func(down bool) {
		changes.Add(1)
		isDown.Store(down)
	}
}

func pageAfterADroppedConnection(t *testing.T, browser context.Context) {
	t.Helper()
	n := &pageNode{name: "n", nodes: 3, routes: 30}
	address, setDown := droppingLink(t, "127.0.0.1:"+servePage(t, n, ""))
	p := openTab(browser, t, "http://"+address+"/#limits", 1440, 500)
	const isInView = `(({ top }) => top >= 0 && top < 200)(document.querySelector("#limits").getBoundingClientRect())`
	p.shows("#hour-more", "without")
	p.holds(isInView)
	p.do("scrollTo(0, 100)")
	p.run(chromedp.Reload())
	p.shows("#hour-more", "without")
	p.holds(isInView)

	// The link stays down until the notice shows, because the page may replace a dead connection before it is due.
	p.shows("#connection", "live")
	setDown(true)
	p.shows("#stale", "The figures on this page are from that time")
	n.round.Store(776)
	setDown(false)
	p.shows("#routes-body", "777")
	p.shows("#connection", "live")
}

func pageOfADeadNode(t *testing.T, browser context.Context) {
	t.Helper()
	node := troubledNode(t)
	w := node.w
	w.says(node, 0, []string{"tenant", "put", "acme", "--plan", "pro"})
	w.says(node, 0, []string{"tenant", "put", "acme", "--plan", "gold", "--from", "period-end"})
	w.says(node, 0, []string{"tenant", "key", "create", "acme", "--name", "reports", "--scopes", "read"})
	w.says(node, 0, []string{"tenant", "key", "create", "acme", "--name", "leaked"})
	w.says(node, 0, []string{"tenant", "key", "revoke", "acme", "leaked"})
	startLoad(t, "GET", "/shop", 5, node)
	p := openTab(browser, t, "http://"+node.listen.Admin+"/#service=shop&tenant=acme", 1440, 844)
	showsFigures := func() {
		p.shows("#service-endpoints", "failing")
		p.shows("#upstreams-body", "1 of 1 failing")
		p.shows("#tenant-facts", "plan gold")
		p.shows("#tenant-keys", "reports", "read", "leaked", "revoked on")
	}
	showsFigures()
	node.kill()
	p.shows("#stale", "no data since")
	p.shows("#service-old", "These figures are from", "does not respond")
	p.shows("#tenant-old", "These figures are from", "does not respond")
	p.shows("#upstreams-more", "the requests are those of")
	showsFigures()
}

func pageOfAPlatform(t *testing.T, browser context.Context) {
	t.Helper()
	w := newWorld(t)
	node := w.start("a", "--shed-cpu", "0")
	w.says(node, 0, w.applying(`
teams: [{name: orders, areas: [{path_prefixes: [/orders]}]}]
limits: [{name: calls, key: tenant, rate: 0/month, credits: true}, {name: burst, key: tenant, rate: 1/min, burst: 1}]
routes:
  - {name: orders.list, team: orders, match: [{path_prefix: /orders}], respond: {status: 200}}
  - {name: api, match: [{path_prefix: /api}], auth: [{api_key: {}}], plans: [pro], limits: [calls], respond: {status: 200}}
  - {name: search, match: [{path_prefix: /search}], auth: [{api_key: {}}], plans: [pro], limits: [burst], respond: {status: 200}}
  - {name: export, match: [{path_prefix: /export}], auth: [{api_key: {}}], plans: [gold], respond: {status: 200}}
`))
	const key = "a-long-enough-key-of-the-tenant"
	w.says(node, 0, []string{"tenant", "put", "acme", "--plan", "pro"})
	w.says(node, 0, []string{"tenant", "key", "create", "acme", "--sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(key)))})
	w.says(node, 0, []string{"tenant", "credits", "acme", "calls", "--granted", "15000"})
	p := openTab(browser, t, "http://"+node.listen.Admin+"/#tenant=acme", 1440, 844)
	p.shows("#routes-body", "team orders")
	p.shows("#tenant-facts", "Prepaid balance of calls", "15,000")
	call := func(path string) {
		if _, err := node.statusWithKey(path, key); err != nil {
			t.Fatal(err)
		}
	}
	call("/export")
	p.shows("#tenant-state", "The route export allows only the plan gold")
	call("/search")
	call("/search")
	p.shows("#tenant-state", "The limit burst", "It allows 1/m")

	stale := api.EnvoyStream{Stream: "s", ID: "edge-1", Address: "192.0.2.5", OpenMillis: 60_000, Rejected: true}
	if _, err := node.client().ReportEnvoys(t.Context(), api.EnvoyReport{Streams: []api.EnvoyStream{stale}}); err != nil {
		t.Fatal(err)
	}
	p.shows("#envoys-body", "edge-1", "stale")
	p.picture("platform")
	p.isClean(node.listen.Admin)
}

func pageOverTLS(t *testing.T, browser context.Context) {
	t.Helper()
	w := newWorld(t)
	cert, key := w.savePair("admin", newCA(t).leaf(t, "gw.test", time.Hour))
	const routes = "upstreams: [{name: shop, endpoints: [%q]}]\nroutes: [{name: shop, upstream: shop}]\n"
	node := w.launch("a", "--admin-tls-cert", cert, "--admin-tls-key", key,
		"--admin-tokens", w.save("tokens", []byte("reader read "+pageToken+"\n")),
		"--routes", w.save("routes.yaml", fmt.Appendf(nil, routes, "http://"+startEndpoint(t, 0).addr)))
	node.waitReady()
	address := "https://" + node.listen.Admin + "/#service=shop"
	const logIn = `document.querySelector("#token-value").value = "` + pageToken + `"; document.querySelector("#token button").click()`

	p := openTab(browser, t, address, 1440, 844)
	p.holds(`document.querySelector("#token").open`)
	p.do(logIn)
	p.shows("#service-endpoints", "healthy")
	p.isClean(node.listen.Admin)

	f := startFirefox(t)
	f.call("WebDriver:Navigate", map[string]any{"url": address})
	f.shows("#token[open]", "requires a token")
	f.do(logIn)
	f.shows("#connection", "live")
	f.shows("#problems-title", "Nothing is wrong")
	f.shows("#grid", "shop")
	f.shows("#service-endpoints", "healthy")
	node.kill()
	f.shows("#stale", "no data since")
}

// The page is that of a node in the region that works, so it must learn everything from the other node.
func TestAllViewsAgreeAboutARegionInTrouble(t *testing.T) {
	browser := startBrowser(t)
	w := newWorld(t)
	ctx, giveUp := context.WithCancel(t.Context())
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/slow":
			<-ctx.Done()
		case "/shop":
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(broken.Close)
	t.Cleanup(giveUp)
	file := w.save("routes.yaml", fmt.Appendf(nil, `
upstreams:
  - {name: shop, endpoints: [{url: %[1]q, region: eu}, {url: %[2]q, region: us}], health_check: {path: /, interval: 1s}, circuit_breaker: {enabled: false}}
  - {name: slow, endpoints: [{url: %[1]q, region: eu}, {url: %[2]q, region: us}], timeouts: {response: 10m, request: 10m}}
routes:
  - {name: shop, match: [{path_prefix: /shop}], upstream: shop}
  - {name: slow, match: [{path_prefix: /slow}], upstream: slow}
`, broken.URL, "http://"+startEndpoint(t, 0).addr))
	us := w.start("us-1", append(w.secured("us-1"), "--region", "us", "--routes", file, "--shed-cpu", "0")...)
	eu := w.start("eu-1", append(w.secured("eu-1"), "--region", "eu", "--join", us.listen.Gossip, "--shed-cpu", "0")...)
	allSee(t, us, eu)
	load := startLoad(t, "GET", "/shop", 50, eu)
	for range 8 {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+eu.listen.HTTP+"/slow", nil)
		go func() {
			if response, err := http.DefaultClient.Do(request); err == nil {
				_ = response.Body.Close()
			}
		}()
	}
	p := openTab(browser, t, "http://"+us.listen.Admin+"/", 1440, 844)
	p.do(`new MutationObserver(() => {
		if (document.querySelector("#grid .bad") && !document.querySelector("#problems-title.bad")) window.contradicted = true;
	}).observe(document.body, { subtree: true, childList: true, attributes: true })`)

	const hangingCell = `#grid td a.bad[href="#service=slow"]`
	p.shows(hangingCell, "8 hang")
	w.says(us, 1, []string{"doctor"}, "slow hangs in eu: 8 requests are waiting")
	p.shows("#findings", "slow hangs in eu")
	p.press(hangingCell)
	p.shows("#service-endpoints", "hanging", "8 requests waiting")
	w.says(us, 0, []string{"status", "--upstream", "slow"}, "hanging")
	p.picture("hanging-region")

	p.shows("#findings", "shop is failing in eu")
	p.shows("#upstreams-body", "its region fails its requests")
	w.says(us, 0, []string{"status"}, "with a failing region: shop")
	if is[bool](p, "window.contradicted === true") {
		t.Error("the headline was not red while the grid was")
	}
	giveUp()
	load.stop()

	const drain = `#nodes-body [aria-label="Drain us-1"]`
	p.do("document.querySelector(`" + drain + "`).focus()")
	p.press(drain)
	p.press("#confirm-do")
	p.shows("#drains-body", "us-1")
	p.holds(`document.activeElement.ariaLabel === "Undrain us-1"`)
	w.says(us, 0, []string{"undrain"})
	w.says(us, 0, []string{"endpoint", "drain", broken.URL, "-m", "a new kernel"})
	p.shows("#drains-body", broken.URL, "a new kernel")

	eu.terminate()
	p.shows("#nodes-count", "stopped: eu-1")
	p.shows("#hour-more", "without the past requests of eu-1")
	p.shows("#regions-more", "no node serves in eu")
	p.shows("#findings", "all nodes of region eu have stopped (eu-1)")
	p.lacks("#findings", "correct the region")
	p.picture("stopped-node")
	p.isClean(us.listen.Admin)
}
