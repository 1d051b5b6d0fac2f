//go:build root

package e2e

import (
	"bufio"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	markup = `"'><img/src=x/onerror=x>`
	// Nodes refuse names with markup, so withMarkup puts it in place of this word.
	markupWord = "zzmarkup"
)

// withMarkup starts a proxy for an admin port, and returns its address. In its responses, names contain markup.
func withMarkup(t *testing.T, admin string) string {
	t.Helper()
	inJSON := strings.ReplaceAll(markup, `"`, `\"`)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		for _, values := range query {
			for i, value := range values {
				values[i] = strings.ReplaceAll(value, markup, markupWord)
			}
		}
		target := url.URL{Scheme: "http", Host: admin, Path: strings.ReplaceAll(r.URL.Path, markup, markupWord), RawQuery: query.Encode()}
		request, _ := http.NewRequestWithContext(r.Context(), http.MethodGet, target.String(), nil)
		request.Header.Set("Accept", r.Header.Get("Accept"))
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		w.Header().Set("Content-Type", response.Header.Get("Content-Type"))
		w.WriteHeader(response.StatusCode)
		for lines := bufio.NewReader(response.Body); err == nil; {
			var line string
			line, err = lines.ReadString('\n')
			_, _ = io.WriteString(w, strings.ReplaceAll(line, markupWord, inJSON))
			if lines.Buffered() == 0 {
				_ = http.NewResponseController(w).Flush()
			}
		}
	}))
	t.Cleanup(proxy.Close)
	t.Cleanup(proxy.CloseClientConnections)
	return proxy.Listener.Addr().String()
}

// platformRoutes returns a route file with 200 services in three regions. The service checkout has two routes, and
// uses the endpoint broken in eu.
func platformRoutes(working, broken string) string {
	const endpoints = "endpoints: [{url: %q, region: eu}, {url: %[2]q, region: us}, {url: %[2]q, region: ap}]"
	var upstreams, routes strings.Builder
	for i := range 198 {
		fmt.Fprintf(&upstreams, "  - {name: svc-%03d, %s}\n", i, fmt.Sprintf(endpoints, working, working))
		fmt.Fprintf(&routes, "  - {name: svc-%03[1]d, match: [{path_prefix: /svc-%03[1]d}], upstream: svc-%03[1]d}\n", i)
	}
	return fmt.Sprintf(`
limits:
  - {name: calls, key: tenant, rate: 20/month, plan_rates: {pro: 20/month}, plan_overage: {pro: 7}}
  - {name: daily-%[4]s, key: tenant, rate: 1000/d}
tenants: [{name: partner, identify: {api_key_sha256: [%[6]s]}, limits: {rate: 100/h}}]
upstreams:
%[1]s  - {name: checkout, %[3]s, failover: {error_percent: 0}, circuit_breaker: {enabled: false}}
  - {name: %[4]s, endpoints: [%[5]q]}
routes:
%[2]s  - {name: cart, match: [{path_prefix: /cart}], upstream: checkout}
  - {name: pay, match: [{path_prefix: /pay}], upstream: checkout}
  - {name: %[4]s, match: [{path_prefix: /%[4]s}], upstream: %[4]s}
  - {name: api, match: [{path_prefix: /api}], auth: [{api_key: {}}], plans: [pro, %[4]s], limits: [calls, daily-%[4]s], upstream: svc-000}
`, &upstreams, &routes, fmt.Sprintf(endpoints, broken, working), markupWord, broken, strings.Repeat("a", 64))
}

// spendQuota creates a tenant with extra calls, and sends requests until one is rejected.
func spendQuota(t *testing.T, node *process, tenant, plan string) {
	t.Helper()
	w := node.w
	w.says(node, 0, []string{"tenant", "put", tenant, "--plan", plan, "--billing-day", "15", "--wait", "all"})
	key := "a-long-enough-key-of-the-tenant-" + tenant
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
	w.says(node, 0, []string{"tenant", "key", "create", tenant, "--name", tenant + "-ci", "--expires", "2099-03-04", "--sha256", hash, "--wait", "all"})
	eventuallyWithin(t, time.Minute, "the tenant gets extra calls", func() error {
		_, err := w.try("meshgw", "tenant", "extra", tenant, "calls", "5", "--admin", node.listen.Admin)
		return err
	})
	eventuallyWithin(t, time.Minute, "the quota is spent", func() error {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.listen.HTTP+"/api/"+tenant, nil)
		request.Header.Set("X-Api-Key", key)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusTooManyRequests {
			return fmt.Errorf("got the status %d", response.StatusCode)
		}
		return nil
	})
}

func TestThePageShowsAServiceATenantAndPlannedWork(t *testing.T) {
	browser := startBrowser(t)
	w := newWorld(t)
	eu := w.start("eu-1", append(w.secured("eu-1"), "--region", "eu", "--shed-cpu", "0")...)
	first := openTab(browser, t, "http://"+eu.listen.Admin+"/", 390, 844)
	first.shows("#problems", "No routes yet", "status 503", "meshgw routes apply routes.yaml")
	first.picture("first-step")
	w.says(eu, 0, []string{"doctor"})

	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/cart" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(broken.Close)
	working := upstream(t, "working").URL
	w.says(eu, 0, w.applying(platformRoutes(working, broken.URL), "-m", "deploy "+markupWord))
	first.shows("#services-count", "200 services")
	if is[bool](first, `document.querySelector("#first-step").checkVisibility()`) {
		t.Error("the page still shows the first step")
	}
	first.run(chromedp.Navigate("about:blank"))

	join := func(name, region string) *process {
		return w.start(name, append(w.secured(name), "--region", region, "--join", eu.listen.Gossip, "--shed-cpu", "0")...)
	}
	us := join("us-1", "us")
	ap := join("ap-1", "ap")
	allSee(t, eu, us, ap)
	for _, node := range []*process{us, ap} {
		eventually(t, node.name+" has the routes", func() error { return node.answers("/svc-001", "working GET /svc-001 ") })
	}
	w.says(eu, 0, []string{"region", "drain", "ap"})
	w.says(eu, 0, []string{"region", "drain", "us", "--upstream", "svc-120"})
	for _, series := range []string{`{region="ap",upstream=""}`, `{region="us",upstream="svc-120"}`} {
		if got := eu.metric("meshgw_region_drained" + series); got != 1 {
			t.Errorf("meshgw_region_drained%s is %v, want 1", series, got)
		}
	}
	for _, path := range []string{"/cart", "/pay/confirm", "/svc-120"} {
		startLoad(t, "GET", path, 6, eu, us, ap)
	}
	startLoad(t, "GET", "/"+markupWord, 2, eu)
	spendQuota(t, eu, "acme", "pro")
	spendQuota(t, eu, markupWord, markupWord)

	for _, width := range []int64{1440, 390} {
		t.Run(fmt.Sprint(width, " pixels"), func(t *testing.T) {
			p := openTab(browser, t, "http://"+us.listen.Admin+"/", width, 900)
			exploreService(p, width, broken.URL)
			exploreTenant(p, width)
			p.isClean(us.listen.Admin)
		})
	}
	t.Run("names with markup", func(t *testing.T) { exploreMarkup(browser, t, withMarkup(t, eu.listen.Admin)) })
}

// fits fails the test if the page is wider than the screen.
func (p *tab) fits(width int64) {
	p.t.Helper()
	if wide := is[int64](p, "document.documentElement.scrollWidth"); wide > width {
		p.t.Errorf("the page is %d pixels wide on a screen of %d", wide, width)
	}
}

// lacks fails the test if the text of an element contains one of the parts.
func (p *tab) lacks(selector string, parts ...string) {
	p.t.Helper()
	text := is[string](p, fmt.Sprintf("document.querySelector(%q).innerText", selector))
	for _, part := range parts {
		if strings.Contains(text, part) {
			p.t.Errorf("%s shows %q:\n%s", selector, part, text)
		}
	}
}

func exploreService(p *tab, width int64, brokenURL string) {
	p.t.Helper()
	p.shows("#grid thead", "ap\ndrained")
	p.shows(`#grid tr:has([href="#service=svc-120"]) td:last-child`, "drained")
	p.shows("#map", "drained for svc-120")
	p.shows(`#findings a[href="#service=checkout"]`, "checkout")
	p.picture(fmt.Sprint("drains-", width))

	p.press(`#grid a[href="#service=checkout"]`)
	p.shows("#service-incidents", "harming clients", "failed with 500", "checkout")
	p.shows("#service-regions", "eu", "us", "ap", "drained", " %")
	p.shows("#service-routes", "cart", "pay", " ms")
	p.shows("#service-endpoints", brokenURL, "healthy", " ms")
	p.shows("#service-failures", "500", "/pay/confirm")
	p.shows("#service-changes", "1@eu-1", "upstream checkout", "route pay")
	p.lacks("#service-body", "svc-120", "/"+markupWord)
	p.fits(width)
	p.picture(fmt.Sprint("service-", width))
	p.press("#service-failures button")
	p.shows("#request-body .bad", "response 500")
	p.press("#request-close")
}

func exploreTenant(p *tab, width int64) {
	p.t.Helper()
	p.press(`#stored a[href="#tenant=acme"]`)
	p.shows("#tenant-state", "The limit calls last rejected a request")
	p.shows("#tenant-facts", "pro", "active", "15")
	p.shows("#tenant-quotas", "calls", " of 25", "plus 5 extra", "overage ")
	p.shows("#tenant-rejections", "429", "calls", "acme-ci", "/api/acme")
	p.shows("#tenant-keys", "acme-ci", "2099")
	p.lacks("#tenant-rejections", markupWord)
	p.fits(width)
	p.picture(fmt.Sprint("tenant-", width))
	if is[bool](p, `document.querySelector("#service").checkVisibility()`) {
		p.t.Error("the service stays open beside the tenant")
	}

	p.press(`#tenants a[href="#tenant=partner"]`)
	p.shows("#tenant", "defined in the route table", "1 API key", "tenant/partner", "No rejected request")
	p.lacks("#tenant", "acme")
	is[string](p, `location.hash = "tenant=nobody"`)
	p.shows("#tenant", "There is no such tenant")
	is[string](p, `location.hash = "service=nothing"`)
	p.shows("#service", "no such service")
}

func exploreMarkup(browser context.Context, t *testing.T, host string) {
	t.Helper()
	p := openTab(browser, t, "http://"+host+"/#service="+url.QueryEscape(markup), 390, 844)
	isText := func(selectors ...string) {
		t.Helper()
		for _, selector := range selectors {
			p.shows(selector, markup)
		}
		if n := is[int](p, "document.querySelectorAll('img, [onerror]').length"); n != 0 {
			t.Errorf("%d elements have been made of names", n)
		}
		p.fits(390)
	}
	isText("#service-title", "#service-incidents a", "#service-routes", "#service-failures", "#service-changes")
	p.press(`#stored a[href*="img"]`)
	isText("#tenant-title", "#tenant-facts", "#tenant-quotas", "#tenant-rejections", "#tenant-keys")
	p.isClean(host)
}

func TestThePageAttributesRequestsToTheUpstreamsOfCellsAndPlans(t *testing.T) {
	browser := startBrowser(t)
	w := newWorld(t)
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	t.Cleanup(broken.Close)
	busy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(busy.Close)
	const key = "a-long-enough-key-of-the-tenant-acme"
	const boundKey = "a-long-enough-key-of-the-tenant-bound"
	node := w.start("a", "--shed-cpu", "0")
	w.says(node, 0, w.applying(fmt.Sprintf(`
tenants:
  - {name: acme, plan: pro, cell: c1, identify: {api_key_sha256: ["%x"]}}
  - {name: bound, plan: pro, cell: c2, regions: [moon], identify: {api_key_sha256: ["%[4]x"]}}
upstreams:
  - {name: busy, endpoints: [%[5]q]}
  - {name: common, endpoints: [%[2]q]}
  - {name: fast, endpoints: [%[2]q]}
  - {name: cell-1, endpoints: [%[3]q]}
routes:
  - name: orders
    match: [{path_prefix: /orders}]
    auth: [{api_key: {}}]
    plans: [pro]
    upstream: common
    plan_upstreams: {pro: fast}
    cell_upstreams: {c1: cell-1}
  - {name: reports, match: [{path_prefix: /reports}], auth: [{api_key: {}}], plans: [pro], cell_upstreams: {c1: cell-1}}
  - {name: search, match: [{path_prefix: /search}], auth: [{api_key: {}}], plans: [pro], upstream: busy}
  - {name: gold, match: [{path_prefix: /gold}], auth: [{api_key: {}}], tenants: [acme], upstream: busy}
`, sha256.Sum256([]byte(key)), upstream(t, "working").URL, broken.URL, sha256.Sum256([]byte(boundKey)), busy.URL)))
	call := func(apiKey, path string, want int) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.listen.HTTP+path, nil)
		request.Header.Set("X-Api-Key", apiKey)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s got the status %d, want %d", path, response.StatusCode, want)
		}
	}
	call(key, "/orders/7", http.StatusInternalServerError)

	p := openTab(browser, t, "http://"+node.listen.Admin+"/#service=cell-1", 1440, 900)
	p.shows("#service-routes", "orders", "reports", "shared")
	p.shows("#service-failures", "500", "/orders/7")
	p.shows("#grid", "route orders", "route reports")
	p.lacks("#grid", "common")
	p.shows("#routes", "the tenant's upstream")

	is[string](p, `location.hash = "service=common"`)
	p.shows("#service-title", "common")
	p.shows("#service-failures-rest", "No failed request")
	p.press(`#grid a[href="#service=route%20orders"]`)
	p.shows("#service-endpoints", broken.URL, "upstream cell-1", "upstream fast")
	p.shows("#service-failures", "/orders/7")

	// The tenant's card lists the gateway's own 503 responses among the client errors, but not the 503 of a service.
	call(boundKey, "/gold", http.StatusForbidden)
	call(boundKey, "/reports/8", http.StatusServiceUnavailable)
	call(boundKey, "/search/9", http.StatusServiceUnavailable)
	call(key, "/search/10", http.StatusServiceUnavailable)
	is[string](p, `location.hash = "tenant=bound"`)
	p.shows("#tenant-rejections", "503 no_upstream_for_tenant", "/reports/8", "503 no_healthy_upstream", "/search/9", "/gold")
	p.shows("#tenant-state", "The gateway last rejected a request", "503 no_healthy_upstream")
	p.lacks("#tenant", "No rejected request")
	is[string](p, `location.hash = "tenant=acme"`)
	p.shows("#tenant", "Tenant acme", "c1", "No rejected request")
}
