//go:build sso

package sso

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/programs"
)

const routes = `
upstreams: [{name: wiki, endpoints: [%q]}]
routes:
  - name: wiki
    upstream: wiki
    auth:
      - login: &login
          issuer: %q
          client_id: wiki
          client_secret: %q
          scopes: %s
          email_domains: [example.com, badwolf.org]
          headers: {x-user: email}
          access_token_header: x-token
  - {name: admin, match: [{path_prefix: /admin}], upstream: wiki, auth: [{login: {<<: *login, require: {groups: [admins]}}}]}
`

// serveWiki is an application with a service worker, which passes every request on with an option. Browsers then no
// longer mark a page load as a navigation.
func serveWiki(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/worker.js":
		w.Header().Set("Content-Type", "text/javascript")
		fmt.Fprint(w, `addEventListener("fetch", (event) => event.respondWith(fetch(event.request, {cache: "no-store"})));`)
	case "/token":
		fmt.Fprint(w, r.Header.Get("x-token"))
	default:
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, "<p>%s reads %s.</p>", r.Header.Get("x-user"), html.EscapeString(r.RequestURI))
	}
}

func TestAUserLogsInStaysLoggedInLogsOutAndIsRemoved(t *testing.T) {
	driver := installScripts(t, "testdata")
	meshgw := programs.Build(t, programs.Meshgw)
	providers := map[string]func(*testing.T, string) provider{"Glewlwyd": startGlewlwyd, "LemonLDAP": startLemonLDAP}
	for name, startProvider := range providers {
		for kind, program := range map[string]string{"chrome": "chromium", "firefox": "firefox-esr"} {
			t.Run(name+"/"+program, func(t *testing.T) {
				// The gateway has another address than the provider, so that browsers treat them as different sites.
				node := nodetest.Start(t, nodetest.Config{Program: meshgw, Args: []string{"--http", "127.0.0.2:0"}})
				gateway := "http://" + node.Listen.HTTP
				p := startProvider(t, gateway)
				wiki := httptest.NewServer(http.HandlerFunc(serveWiki))
				t.Cleanup(wiki.Close)
				node.Apply(fmt.Sprintf(routes, wiki.URL, p.issuer, clientSecret, p.scopes))
				visit(startBrowser(t, driver, kind, program), gateway, p)
			})
		}
	}
}

func visit(b *browser, gateway string, p provider) {
	const asksForPassword = `document.querySelector("input[name=password]")`

	b.t.Log("a long link survives the login")
	link := "/explore?q=" + strings.Repeat("0123456789", 400)
	b.open(gateway + link)
	b.reaches(shows(p.email+" reads "+link+"."), p.logIn)

	b.t.Log("a refresh gives the application a new access token")
	first := b.evaluate(`fetch("/token").then((response) => response.text())`)
	b.reaches(fmt.Sprintf("window.token && window.token !== %q", first), `fetch("/token").then(async (r) => { if (r.ok) window.token = await r.text(); });`)

	b.t.Log("a denial is a page with a link")
	b.open(gateway + "/admin")
	b.reaches(shows("Access denied")+` && document.querySelector("a[href*='/.meshgw/login']")`, "")

	b.t.Log("a script's logout also ends the session at the provider")
	b.open(gateway + "/")
	b.evaluate(`navigator.serviceWorker.register("/worker.js").then(() => navigator.serviceWorker.ready).then(() => "ready")`)
	b.open(b.evaluate(`fetch("/.meshgw/logout", {method: "POST"}).then((response) => response.json()).then((body) => body.logout_url)`))
	b.reaches(p.isLoggedOut, p.logOut)
	b.open(gateway + "/again") // behind the service worker
	b.reaches(asksForPassword, "")
	b.reaches(shows(p.email+" reads /again."), p.logIn)

	b.t.Log("a removed user is locked out at the next refresh")
	p.removeUser()
	b.reaches("window.lastStatus === 401", `fetch("/token").then((response) => { window.lastStatus = response.status; });`)
}
