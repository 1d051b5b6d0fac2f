//go:build root

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const longService = "a-service-with-a-name-of-more-than-28-characters"

// troubledNode starts a node whose service shop fails every request, and whose service slow never responds.
func troubledNode(t *testing.T) *process {
	t.Helper()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/missing"):
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/slow":
			<-r.Context().Done()
		default:
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(service.Close)
	t.Cleanup(service.CloseClientConnections)
	w := newWorld(t)
	node := w.start("a", "--shed-cpu", "0")
	w.says(node, 0, w.applying(fmt.Sprintf(`
upstreams:
  - {name: shop, endpoints: [%[1]q], circuit_breaker: {enabled: false}}
  - {name: slow, endpoints: [%[1]q], timeouts: {response: 10m, request: 10m}}
  - {name: %[2]s, endpoints: [%[1]q], circuit_breaker: {enabled: false}}
routes:
  - {name: shop, match: [{path_prefix: /shop}], upstream: shop}
  - {name: slow, match: [{path_prefix: /slow}], upstream: slow}
  - {name: api, match: [{path_prefix: /api}], auth: [{api_key: {}}], plans: [pro], upstream: %[2]s}
`, service.URL, longService)))
	return node
}

// holds waits until a JavaScript expression is true.
func (p *tab) holds(expression string) {
	p.t.Helper()
	eventuallyWithin(p.t, 40*time.Second, expression, func() error {
		if !is[bool](p, "Boolean("+expression+")") {
			where := is[string](p, "`${location.hash}, with the focus on ${document.activeElement.outerHTML.slice(0, 100)}`")
			return fmt.Errorf("it is false at %s; the page complains: %q", where, p.complained())
		}
		return nil
	})
}

// isAt waits until the address matches a pattern, and exactly the named views are open.
func (p *tab) isAt(pattern, views string) {
	p.t.Helper()
	const open = `["service", "tenant", "requests", "request"].filter((id) => !document.getElementById(id).hidden).join(" ")`
	p.holds(fmt.Sprintf("/^%s$/.test(location.hash) && %s === %q", pattern, open, views))
}

func (p *tab) do(statement string) {
	p.t.Helper()
	is[bool](p, "(() => { "+statement+"; return true; })()")
}

func TestThePageBehavesLikeAWebPage(t *testing.T) {
	browser := startBrowser(t)
	node := troubledNode(t)
	startLoad(t, "GET", "/shop", 5, node)
	const tenantsToken = "a-token-for-tenants-only"
	guarded := "gw.example.com:" + servePage(t, &pageNode{name: "a", nodes: 3, routes: 3},
		"reader read "+pageToken+"\nportal tenants "+tenantsToken+"\n")
	for _, width := range []int64{1440, 390} {
		run := func(name, host, hash string, test func(*tab)) {
			t.Run(fmt.Sprint(name, " at ", width, " pixels"), func(t *testing.T) {
				p := openTab(browser, t, "http://"+host+"/"+hash, width, 844)
				test(p)
				p.isClean(host)
			})
		}
		run("history", node.listen.Admin, "", walkTheHistory)
		run("keyboard", node.listen.Admin, "#service=shop", useTheKeyboard)
		run("token", guarded, "", func(p *tab) { tryTokens(p, tenantsToken) })
		run("frozen node", node.listen.Admin, "#service=shop", func(p *tab) { freeze(p, node) })
		run("odd input", node.listen.Admin, "#request=100%", func(p *tab) {
			p.shows("#request-title", "Request 100%")
			p.shows("#grid", longService)
			p.holds(`[...document.querySelectorAll("#grid th")].every((th) => th.scrollWidth <= th.clientWidth)`)
			p.press(`#grid a[href="#service=shop"]`)
			p.shows("#service-endpoints .pill.bad", "failing")
			p.press("#service-failures-rest a")
			p.press("#requests-body button")
			p.shows("#request-body", "response 500")
			if width == 390 {
				p.do(`document.documentElement.style.fontSize = "200%"; document.body.style.fontSize = "28px"`)
				p.picture("large-text")
			}
			p.fits(width)
		})
	}
}

func walkTheHistory(p *tab) {
	p.t.Helper()
	back := func(pattern, views string) {
		p.t.Helper()
		p.do("history.back()")
		p.isAt(pattern, views)
	}
	p.press(`#grid a[href="#service=shop"]`)
	p.press("#service-failures button")
	p.isAt("#service=shop&request=.+", "service request")
	p.run(chromedp.Reload())
	p.shows("#request-body", "response 500")
	back("#service=shop", "service")
	p.do("history.forward()")
	p.press("#request-close")
	p.isAt("#service=shop", "service")

	p.press("#service-failures-rest a")
	p.isAt("#service=shop&requests=.+", "service requests")
	back("#service=shop", "service")

	p.press(`#service-routes a`)
	p.isAt("#route=shop", "")
	p.shows("#routes-body .details", "Match")
	back("#service=shop", "service")
	p.press("#service-close")
	p.isAt("", "")
	p.holds(`document.querySelector("#search-text").value === "" && document.querySelector("#problems").checkVisibility()`)

	p.types("#search-text", "slow")
	p.isAt("#search=slow", "")
	back("", "")
}

func useTheKeyboard(p *tab) {
	p.t.Helper()
	p.shows("#service-failures", "500")
	p.do(`document.querySelector(".skip").focus()`)
	p.run(chromedp.KeyEvent(kb.Enter))
	p.holds(`document.activeElement.id === "main"`)
	p.isAt("#service=shop", "service")

	p.do(`(window.chosen = document.querySelector("#service-failures button")).focus()`)
	p.do(`window.listed = [...document.querySelectorAll("#service-failures tr")]`)
	p.holds(`listed.filter((row) => row.isConnected).length === 1`) // newer requests have replaced the others
	p.holds(`document.querySelector("#service-failures button") === chosen && document.activeElement === chosen`)
	p.run(chromedp.KeyEvent(kb.Enter))
	p.holds(`document.activeElement.id === "request-title"`)
	p.run(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Enter))
	p.isAt("#service=shop", "service")
	p.holds("document.activeElement === chosen")
}

func tryTokens(p *tab, tenantsToken string) {
	p.t.Helper()
	const isAsking = `document.querySelector("#token").open`
	p.holds(isAsking)
	for range 3 {
		p.run(chromedp.KeyEvent(kb.Escape))
		p.holds(isAsking)
	}
	p.do(`document.querySelector("#token-value").value = "“` + pageToken + `”"`)
	p.press("#token button")
	p.shows("#token-wrong", "cannot contain the character “")
	p.types("#token-value", tenantsToken+kb.Enter)
	p.shows("#token[open] #token-wrong", "role tenants")
	p.run(chromedp.Reload())
	p.holds(isAsking)
	p.types("#token-value", pageToken+kb.Enter)
	p.shows("#connection", "live")
}

// freeze measures with a timer in the page, which starts after the page has handled the last data and set its own timer.
// The two timers thus fire in order, however slow the machine is.
func freeze(p *tab, node *process) {
	p.t.Helper()
	p.shows("#service-failures", "500")
	p.do(`const read = Response.prototype.text;
		Response.prototype.text = async function () {
			const chunk = await read.call(this);
			clearTimeout(window.silence);
			window.lastData = Date.now();
			window.noticeThen = undefined;
			window.silence = setTimeout(() => {
				window.handled = Date.now();
				window.silence = setTimeout(() => (window.noticeThen = document.querySelector("#stale:not([hidden])")?.innerText ?? ""), 5000);
			});
			return chunk;
		};
		scrollTo(0, 600)`)
	p.holds("window.lastData")
	if err := node.Freeze(); err != nil {
		p.t.Fatal(err)
	}
	defer node.Thaw() //nolint:errcheck // for a test that fails early
	p.holds(`Array.from({ length: (window.handled - lastData) / 1000 + 2 }, (_, i) => new Date(Math.min(lastData + 1000 * i, handled)))
		.some((time) => window.noticeThen?.includes(time.toLocaleTimeString([], { hour12: false })))`)
	p.holds(`(({ top, bottom }) => top >= 0 && top < bottom && bottom <= innerHeight + 1)(document.querySelector("#stale").getBoundingClientRect())`)
	p.lacks("header", "serving", "live")
	p.picture("frozen")
	if err := node.Thaw(); err != nil {
		p.t.Fatal(err)
	}
	p.shows("header", "serving", "live")
	p.holds(`document.querySelector("#stale").hidden`)
}

func TestTheGridShowsHangingRequestsBeforeAnyClientGivesUp(t *testing.T) {
	browser := startBrowser(t)
	node := troubledNode(t)
	p := openTab(browser, t, "http://"+node.listen.Admin+"/", 1440, 844)
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	for range 6 {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+node.listen.HTTP+"/slow", nil)
		go func() {
			if response, err := http.DefaultClient.Do(request); err == nil {
				_ = response.Body.Close()
			}
		}()
	}
	p.shows(`#grid tr:has([href="#service=slow"]) .bad`, "6 hang")
	p.press(`#grid a[href="#service=slow"]`)
	p.shows("#service-regions", "6 requests are waiting much longer than usual")
	giveUp()
	p.holds(`!document.querySelector("#grid").innerText.includes("hang")`)
}

func TestThePageFindsATenantAndSaysWhyItsRequestsFail(t *testing.T) {
	browser := startBrowser(t)
	node := troubledNode(t)
	w := node.w
	const key = "a-long-enough-key-of-the-tenant"
	tenants := "name,plan\n7,pro\n"
	for i := range 40 {
		tenants += fmt.Sprintf("1%d7,pro\n", i)
	}
	w.says(node, 0, []string{"tenant", "import", w.save("tenants.csv", []byte(tenants))})
	addKey := func(name, key string, more ...string) {
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
		w.says(node, 0, append([]string{"tenant", "key", "create", "7", "--name", name, "--sha256", hash}, more...))
	}
	call := func(key, path string) int {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.listen.HTTP+path, nil)
		request.Header.Set("X-Api-Key", key)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		return response.StatusCode
	}
	addKey("current", key)
	addKey("former", key+"-2", "--expires", "3s")
	eventually(t, "the key expires", func() error {
		if status := call(key+"-2", "/api/missing"); status != http.StatusUnauthorized {
			return fmt.Errorf("got the status %d", status)
		}
		return nil
	})
	call(key, "/api/broken")
	for range 120 {
		call(key, "/api/missing")
	}
	nextSecond := time.Now().Add(time.Second) // the creation of a tenant is recorded in whole seconds

	p := openTab(browser, t, "http://"+node.listen.Admin+"/", 1440, 844)
	p.press(`nav a[href="#stored"]`)
	p.lacks("main", "0 tenants")
	p.types("#search-text", "7")
	p.holds(`document.querySelector("#stored-body th").innerText === "7"`)
	p.types("#search-text", kb.Enter)
	p.isAt("#tenant=7", "tenant")
	p.shows("#tenant-state", "the key former has expired", "A request last failed", "500 on route api")
	p.shows("#tenant-rejections", "401 unauthenticated (key expired)")
	p.shows("#tenant-errors", "/api/broken", "404")
	p.picture("tenant-errors")

	time.Sleep(time.Until(nextSecond))
	w.says(node, 0, []string{"tenant", "remove", "7"})
	w.says(node, 0, []string{"tenant", "put", "7", "--plan", "pro"})
	p.shows("#tenant", "The tenant has no keys", "No rejected request", "No such request")
	p.lacks("#tenant", "former")
	p.isClean(node.listen.Admin)
}

func TestThePageSaysWhatItDoesNotKnow(t *testing.T) {
	host := "127.0.0.1:" + servePage(t, &pageNode{name: "n", nodes: 3, routes: 3}, "")
	p := openTab(startBrowser(t), t, "http://"+host+"/", 1440, 844)
	p.shows("#hour-more", "from before the last start of node-002n")
	p.shows("#limits-body", "unknown client")
}
