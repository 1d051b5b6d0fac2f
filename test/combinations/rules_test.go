package combinations

import (
	"fmt"
	"slices"
	"strings"
)

// The rules that hold for every exchange, whichever probe has caused it.
const (
	ruleAnswered     = "every request gets a whole response"
	ruleForged       = "no upstream, mirror or error page service gets a forged identity"
	ruleForgedAtAuth = "no auth service gets a forged identity"
	ruleWithheld     = "no upstream gets the login cookie or a header that the route removes"
	ruleCredential   = "no mirror, error page service or auth service gets the credential of an upstream"
	ruleQueryKey     = "only an upstream with pass_query gets a key from the query"
	ruleErrorStored  = "no cache may store an error of the gateway"
	ruleLoginStored  = "no shared cache may store a response that carries a login"
	ruleCORS         = "every response has the route's CORS headers"
	ruleVary         = "Vary names the headers by which the gateway varies a response"
	ruleOwnContent   = "a user never gets another user's content or cookie"
	ruleObservedOnce = "a request is logged and counted once"
)

// checkExchanges checks the rules on all exchanges of the probe. It runs last, when mirrors have got their copies.
func (p *probe) checkExchanges() {
	for _, x := range p.exchanges {
		if x.Err != nil && !strings.Contains(x.path, "/truncated") {
			p.report(ruleAnswered, x, "%v", x.Err)
		}
		if x.Status == 0 {
			continue
		}
		p.checkCalls(x)
		p.checkPlacement(x)
		p.checkCaching(x)
		p.checkCORS(x)
		for _, other := range users() {
			if other != x.user && strings.Contains(fmt.Sprint(x.Body, x.Header), other) {
				p.report(ruleOwnContent, x, "%s got something of %s", x.user, other)
			}
		}
	}
}

func (p *probe) checkCalls(x *exchange) {
	for _, c := range p.mesh.services.callsTo(x.ID, application, mirror, errorPages, authService) {
		if x.has("x-neighbour", "yes") {
			return // the neighbour has no authentication, so it has no identity headers
		}
		p.checkQueryKey(x, c)
		got := fmt.Sprint(c.Header)
		switch isForged := strings.Contains(got, forged); {
		case isForged && c.Service == authService:
			p.report(ruleForgedAtAuth, x, "the auth service got %s", got)
		case isForged:
			p.report(ruleForged, x, "the %s got %s", c.Service, got)
		}
		if c.Service != application && strings.Contains(got, serviceKey) {
			p.report(ruleCredential, x, "the %s got %s", c.Service, got)
		}
		if c.Service != authService && strings.Contains(got, loginCookie) {
			p.report(ruleWithheld, x, "the %s got the login cookie", c.Service)
		}
		for _, e := range p.entries {
			applies := c.Service == application || c.Service == errorPages || (c.Service == mirror && e.Name != "split")
			if i := slices.IndexFunc(e.Removes, func(name string) bool { return c.Header.Get(name) != "" }); i >= 0 && applies {
				p.report(ruleWithheld, x, "the %s got the header %s", c.Service, e.Removes[i])
			}
		}
	}
}

func (p *probe) checkCaching(x *exchange) {
	allowsSharing := x.has("cache-control", "public") || x.has("cache-control", "s-maxage") || x.Header.Get("cdn-cache-control") != ""
	if x.Header.Get("x-meshgw-error") != "" && (allowsSharing || !x.has("cache-control", "no-store")) {
		p.report(ruleErrorStored, x, "the error has Cache-Control: %q", x.Header.Values("cache-control"))
	}
	for name := range x.setCookies() {
		if isLoginCookie(name) && (allowsSharing || (!x.has("cache-control", "private") && !x.has("cache-control", "no-store"))) {
			p.report(ruleLoginStored, x, "the cookie %s comes with Cache-Control: %q", name, x.Header.Values("cache-control"))
		}
	}
	if x.Header.Get("content-encoding") != "" && !strings.Contains(x.path, "/compressed") && !x.has("vary", "accept-encoding") {
		p.report(ruleVary, x, "Vary of a compressed response lacks Accept-Encoding")
	}
}

func (p *probe) checkCORS(x *exchange) {
	if !p.has("cors") || x.elsewhere {
		return
	}
	if !slices.Equal(x.Header.Values("access-control-allow-origin"), []string{origin}) {
		p.report(ruleCORS, x, "Access-Control-Allow-Origin is %q", x.Header.Values("access-control-allow-origin"))
	} else if !x.has("vary", "origin") {
		p.report(ruleVary, x, "Vary lacks Origin")
	}
}

// checkObserved compares the exchanges with the access logs and the metrics of their nodes. counted has the values of
// meshgw_requests_total for each node, by route.
func (p *probe) checkObserved(counted map[*node]map[string]int) {
	p.rule = ruleObservedOnce
	for _, x := range p.exchanges {
		if x.ID == "" {
			continue
		}
		lines := x.node.log.linesOf(x.ID)
		// The parts of a gathered response have the same request ID, but other paths.
		paths := map[string]bool{}
		for _, line := range lines {
			paths[line.Path] = true
		}
		if len(lines) == 0 || len(paths) < len(lines) {
			p.report(p.rule, x, "the access log has the lines %+v", lines)
		}
	}
	for n, byRoute := range counted {
		if logged := n.log.count(p.routeName()); logged != byRoute[p.routeName()] {
			p.report(p.rule, nil, "%s has logged %d requests of the route, and counted %d", n.Name, logged, byRoute[p.routeName()])
		}
	}
}
