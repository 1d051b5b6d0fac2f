package combinations

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// This file has the parts of entries that are too long for the catalogue.

func callsGRPC(p *probe) {
	call := func(r *request) *exchange {
		r.http2 = true
		return p.send(r.post(grpcMessage, true).with("content-type", "application/grpc").with("te", "trailers"))
	}
	x := call(p.request("grpc"))
	p.expect(x.Trailer.Get("grpc-status") == "0" && x.Body == grpcMessage, "the call got the message %q and the trailers %v", x.Body, x.Trailer)
	p.expect(p.call(x).Protocol == "HTTP/2.0", "the call did not reach the service over HTTP/2")
	x = call(p.request("grpc").overHTTP3())
	p.expect(x.Trailer.Get("grpc-status") == "0" && x.Body == grpcMessage, "over HTTP/3, the call got the message %q and the trailers %v", x.Body, x.Trailer)
	for _, guard := range p.guards() {
		x := call(p.stranger(guard, "grpc"))
		p.expect(x.Header.Get("grpc-status") != "" && x.Header.Get("grpc-status") != "0", "a stranger's call got no gRPC error")
	}
}

func opensWebSockets(p *probe) {
	upgrade := func(r *request, protocol string) *exchange {
		r.with("sec-websocket-version", "13").with("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA==")
		return p.send(r.with("connection", "upgrade").with("upgrade", protocol))
	}
	p.rejected(upgrade(p.request("private"), "chat"), http.StatusForbidden)
	if !p.isProxied() || p.upstreams[0]["protocol"] != nil { // the application accepts WebSockets only over HTTP/1.1
		return
	}
	x := upgrade(p.request("socket"), "websocket")
	p.expect(x.Status == http.StatusSwitchingProtocols, "the handshake got %d", x.Status)
	p.contains(x, marker)
	for _, guard := range p.guards() {
		p.excluded(upgrade(p.stranger(guard, "socket"), "websocket"))
	}
}

func keepsCookieSessions(p *probe) {
	first := p.get("private")
	value := first.setCookies()["affinity"]
	if p.uses("remove-set-cookie") {
		p.expect(value == "", "the sticky cookie was not removed")
		return
	}
	p.expect(value != "", "the client got no sticky cookie")
	p.expect(p.get("fail").setCookies()["affinity"] != "", "the client got no sticky cookie with an error of the service")
	p.staysAt(first, func(r *request) { r.cookies["affinity"] = value })
}

func keepsHeaderSessions(p *probe) {
	first := p.get("session")
	id := first.Header.Get("x-session")
	p.expect(id != "" && id != sessionID, "the session ID %q does not name an endpoint", id)
	p.staysAt(first, func(r *request) { r.with("x-session", id) })
}

// staysAt checks that both nodes send the requests of a session to the endpoint that has answered first.
func (p *probe) staysAt(first *exchange, inSession func(*request)) {
	want := p.call(first).Endpoint
	for _, n := range p.mesh.nodes {
		for range 2 {
			r := p.request("private")
			r.node = n
			inSession(r)
			x := p.send(r)
			p.expect(p.call(x).Endpoint == want, "the session moved to another endpoint")
			p.expect(x.setCookies()["affinity"] == "", "the client got its sticky cookie again")
		}
	}
}

// hashes returns the Effect of a consistent hash: both nodes choose the same endpoint for a key.
func hashes(setKey func(r *request, key string)) func(*probe) {
	return func(p *probe) {
		keys := 4
		if p.leftOut {
			keys = 30 // so that random choices practically never agree for all keys
		}
		for i := range keys {
			var endpoints []string
			for _, n := range p.mesh.nodes {
				r := p.request("private")
				r.node = n
				setKey(r, fmt.Sprint(p.node.Name, i))
				endpoints = append(endpoints, p.call(p.send(r)).Endpoint)
			}
			p.expect(endpoints[0] == endpoints[1], "the nodes chose different endpoints for one key")
		}
	}
}

// sparesBackup checks that $APP3, which is a backup or fails its check, gets no request while the other endpoints work.
func sparesBackup(p *probe) {
	requests := 4
	if p.leftOut {
		requests = 40 // so that an ordinary endpoint practically always gets a request
	}
	for range requests {
		p.expect("http://"+p.call(p.get("private")).Endpoint != p.mesh.services.expand("$APP3"), "the spare endpoint got a request")
	}
}

// isGathered checks that a part gets the same status and the same cookies of the gateway as a direct request.
func isGathered(p *probe) {
	if p.has("gather") {
		p.contains(p.send(p.request("").at("/gathered")), `"status":508`) // a part cannot be gathered itself
		return
	}
	direct := p.get("private")
	gathered := p.send(p.request("").at("/gathered"))
	p.contains(gathered, fmt.Sprintf(`{"part":{"status":%d,`, direct.Status))
	for name := range direct.setCookies() {
		if isLoginCookie(name) || name == "affinity" {
			p.expect(gathered.setCookies()[name] != "", "the part lost the cookie %s", name)
		}
	}
	for _, guard := range p.guards() {
		p.excluded(p.send(p.stranger(guard, "").at("/gathered")))
	}
}

// asNewAccount gives a request its own quota of the limit small-month, so that other probes never use up that quota.
func asNewAccount(_ *probe, r *request) { r.with("x-account", rand.Text()) }

// usesUpMonth checks that an account gets the page for a used-up month after its five requests.
func usesUpMonth(p *probe) {
	account := rand.Text()
	send := func() *exchange { return p.send(p.request("private").with("x-account", account)) }
	for range 5 {
		p.admitted(send())
	}
	x := send()
	p.rejected(x, http.StatusTooManyRequests)
	p.contains(x, "upgrade your plan")
	p.header(x, "x-should-retry", "false")
}

// loginCookie begins the names of the cookies of the method login.
const loginCookie = "meshgw-login-"

// isLoginCookie reports whether a cookie belongs to the method login or to the auth service.
func isLoginCookie(name string) bool {
	return strings.Contains(name, loginCookie) || strings.HasPrefix(name, "auth-")
}

func withLogin(p *probe, r *request) { maps.Copy(r.cookies, p.logins[r.user]) }

func withoutLogin(r *request) {
	maps.DeleteFunc(r.cookies, func(name, _ string) bool { return strings.Contains(name, loginCookie) })
}

// logIn takes the users through the login of the route, if it has the method login.
func (p *probe) logIn() {
	i := slices.IndexFunc(p.entries, func(e *entry) bool { return strings.Contains(e.Route, "{login: ") })
	if i < 0 || p.leftOut {
		return
	}
	p.focus = p.entries[i]
	all := users()
	if slices.ContainsFunc(p.entries, (*entry).hasTenantClaim) {
		all = append([]string{eve}, all...) // first, because eve passes the other methods as ann, who has no login yet
	}
	for _, user := range all {
		sender := user
		if user == eve {
			sender = ann
		}
		begun := p.send(p.requestOf(sender, "private").with("accept", "text/html"))
		p.expect(begun.Status == http.StatusFound, "a browser got %d instead of the login page", begun.Status)
		callback := p.requestOf(sender, "").at(p.mesh.provider.Callback(begun.Header.Get("location"), user))
		maps.Copy(callback.cookies, begun.setCookies())
		done := p.send(callback)
		p.expect(done.Status == http.StatusFound, "the callback got %d", done.Status)
		p.logins[user] = done.setCookies()
	}
}

// checksEndpoints checks that a node reports the result of a health check for the route's upstream.
func checksEndpoints(p *probe) {
	if p.node != p.mesh.nodes[0] || p.uses("trial") {
		return // only the endpoints' region checks them, and the status lists no upstream on trial
	}
	if p.uses("skip-check") {
		return // that entry gives the check a path, so it is no longer a check of the connection
	}
	isChecked := func(e api.Endpoint) bool {
		return slices.ContainsFunc(e.Verdicts, func(v api.Verdict) bool { return v.Check != "unknown" })
	}
	p.eventually("no endpoint was checked", func() bool {
		all, _ := p.node.Admin.Upstreams(p.mesh.t.Context()) // it is empty after an error
		return slices.ContainsFunc(all, func(u api.Upstream) bool {
			return strings.HasPrefix(u.Name, p.id+".") && slices.ContainsFunc(u.Endpoints, isChecked)
		})
	})
}

// waitsForRestart checks that the route's own requests pass, and that a request for a stopped service waits.
func waitsForRestart(p *probe) {
	p.admitted(p.get("private"))
	began := time.Now()
	x := p.send(p.request("").at("/stopped"))
	p.rejected(x, http.StatusBadGateway, http.StatusServiceUnavailable)
	p.expect(time.Since(began) >= 50*time.Millisecond, "the request did not wait for the stopped service")
}
