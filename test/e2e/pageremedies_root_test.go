//go:build root

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestThePageChoosesItsButtonsAndCausesByCodes(t *testing.T) {
	browser := startBrowser(t)
	service := httptest.NewServer(http.NotFoundHandler())
	defer service.Close()
	w := newWorld(t)
	const routes = `
upstreams: [{name: shop, endpoints: [%q], health_check: {path: /healthz}}]
routes: [{name: shop, split: [{upstream: shop, weight: 3}, {respond: {status: 503}, weight: 1}]}]`
	a := w.start("a", "--routes", w.save("routes.yaml", fmt.Appendf(nil, routes, service.URL)))
	p := openTab(browser, t, "http://"+a.listen.Admin+"/", 1440, 900)
	p.shows("#upstreams-body", "status 404 for ")
	p.shows("#routes-body", "all requests → shop 75 %, response 503 25 %")

	// The buttons are read at once, because the node's next diagnosis replaces these findings.
	const script = `import("/ui/problems.js").then(({ showDoctor }) => {
		const incidents = [
			{ code: "drain_forgotten", nodes: ["eu 1"] },
			{ code: "harmful_change", change: "12@eu-1" },
			{ code: "upstream_down", upstream: "shop" },
			{ code: "node_silent" },
			{ code: "clock_wrong" },
		].map((f) => ({ what: f.code, next: "meshgw undrain other", nodes: [], parts: [], state: "contained", ...f }));
		showDoctor({ incidents, nodes: [], unanswered: [], checks: [], time: new Date().toISOString() });
		const buttons = [...document.querySelectorAll("#findings button")];
		document.body.append(Object.assign(document.createElement("p"), { id: "buttons" }));
		document.querySelector("#buttons").append(JSON.stringify(buttons.map((b) => b.ariaLabel)));
	}), true`
	is[bool](p, script)
	p.shows("#buttons", `["Undrain eu 1","Undo version 12@eu-1","Show shop","Show nodes"]`)
}
