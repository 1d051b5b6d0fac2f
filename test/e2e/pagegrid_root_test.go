//go:build root

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// gridRoutes returns a route file with 200 services. The service svc-150 uses the endpoint broken. The service svc-170
// has two routes, and its endpoint in eu is down.
func gridRoutes(working, broken string) []byte {
	var upstreams, routes strings.Builder
	for i := range 200 {
		name := fmt.Sprintf("svc-%03d", i)
		settings := fmt.Sprintf("endpoints: [%q]", working)
		switch i {
		case 150:
			settings = fmt.Sprintf("endpoints: [%q]", broken)
		case 170:
			const format = `endpoints: [{url: "http://%s", region: eu}, {url: %q, region: us}], health_check: {path: /, interval: 1s}`
			settings = fmt.Sprintf(format, ownAddress(endpointPort), working)
		}
		fmt.Fprintf(&upstreams, "  - {name: %s, %s}\n", name, settings)
		fmt.Fprintf(&routes, "  - {name: %s, match: [{path_prefix: /%[1]s}], upstream: %[1]s}\n", name)
	}
	routes.WriteString("  - {name: rest, upstream: svc-170}\n")
	return fmt.Appendf(nil, "upstreams:\n%sroutes:\n%s", &upstreams, &routes)
}

func TestTheGridShowsWhichServiceFailsInWhichRegion(t *testing.T) {
	browser := startBrowser(t)
	w := newWorld(t)
	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/checkout") {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(broken.Close)
	file := w.save("routes.yaml", gridRoutes("http://"+startEndpoint(t, 0).addr, broken.URL))
	us := w.start("us-1", append(w.secured("us-1"), "--region", "us", "--routes", file, "--shed-cpu", "0")...)
	eu := w.start("eu-1", append(w.secured("eu-1"), "--region", "eu", "--join", us.listen.Gossip, "--shed-cpu", "0")...)
	allSee(t, us, eu)
	serve(t, us, eu)
	loads := []*traffic{
		startLoad(t, "GET", "/svc-150/checkout", 10, eu),
		startLoad(t, "GET", "/svc-150/list", 10, us, eu),
		startLoad(t, "GET", "/svc-170", 10, us, eu),
		startLoad(t, "GET", "/svc-199", 5, us),
	}

	for _, width := range []int64{1440, 390} {
		t.Run(fmt.Sprint(width, " pixels"), func(t *testing.T) {
			exploreGrid(t, browser, us.listen.Admin, broken.URL, width)
		})
	}

	p := openTab(browser, t, "http://"+us.listen.Admin+"/", 1440, 844)
	for _, load := range loads {
		load.stop()
	}
	eu.kill()
	p.shows("#grid thead", "no response")
	p.shows("#grid tbody", "?")
	p.shows("#map", "none of 1 serving")
	const red = `document.querySelectorAll("#map :is(.title, .dots) .bad, #nodes-body .pill.bad").length`
	if n := is[int](p, red); n != 0 {
		t.Errorf("%d marks of the lost region are red, although no request fails", n)
	}
}

// exploreGrid reads the grid on a screen of the given width, and opens the requests of its cells.
func exploreGrid(t *testing.T, browser context.Context, admin, brokenURL string, width int64) {
	t.Helper()
	const row = "#grid > :first-child tbody tr:nth-child"
	p := openTab(browser, t, "http://"+admin+"/", width, 844)
	p.shows("#services-count", "200 services, 1 failing")
	p.shows(row+"(1)", "svc-150", "✕ ", "100 %")
	p.shows(row+"(2)", "svc-170", "→ 100 %")
	p.shows(row+"(3)", "svc-199", "–", "100 %")
	p.picture(fmt.Sprint("grid-", width))
	p.press("#services-rest button")
	p.shows("#grid", "svc-198")
	const count = `[...document.querySelectorAll("#grid td")].filter((c) => (({ width, right }) => width > 40 && right <= innerWidth)(c.getBoundingClientRect())).length`
	if cells := is[int](p, count); cells != 400 {
		t.Errorf("%d cells fit a screen of %d pixels, want all 400", cells, width)
	}

	p.press("#grid a.bad")
	p.shows("#commonest", "Paths", "100 %", "/svc-150/checkout", "Endpoints", brokenURL, "Clients", "127.0.0.1")
	p.press("#commonest button")
	p.shows("#requests-body", "eu-1", "500")
	const conditions = `new URLSearchParams([...new FormData(document.querySelector("#requests-form"))].filter(([, v]) => v)).toString()`
	if got, want := is[string](p, conditions), "route=svc-150&region=eu&client=127.0.0.1&status=failed"; got != want {
		t.Errorf("the list has the conditions %s, want %s", got, want)
	}
	if wide := is[int64](p, "document.documentElement.scrollWidth"); wide > width {
		t.Errorf("the page is %d pixels wide on a screen of %d", wide, width)
	}
	p.picture(fmt.Sprint("grid-requests-", width))

	p.press(row + "(1) td:last-child a")
	p.shows("#requests-body", "us-1", "/svc-150/list")
	if list := is[string](p, `document.querySelector("#requests-body").innerText`); strings.Contains(list, "eu-1") {
		t.Errorf("the cell of us lists requests of eu:\n%s", list)
	}
	p.isClean(admin)
}
