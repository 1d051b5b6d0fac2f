package combinations

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// The rules that need requests of their own.
const (
	ruleLogin     = "a browser can log in"
	ruleStranger  = "a stranger gets nothing, with any method or spelling of the path"
	rulePreflight = "a preflight is answered unless the client's address is denied"
	ruleHead      = "HEAD agrees with GET"
	ruleBodies    = "bodies arrive whole and decode"
	ruleSameWays  = "HTTP/1.1, HTTP/2, HTTP/3 and the other region give the same result"
	ruleExplain   = "routes explain names the route that the log names"
	ruleEffect    = "validation objects, or the entry takes effect: "
	ruleRollback  = "a canary rollout whose upstream fails is rolled back"
)

// run checks the rules that need requests of their own.
func (p *probe) run() {
	p.checkEffects()
	p.node = p.mesh.nodes[0]
	for _, check := range []func(){p.checkStrangers, p.checkUsers, p.checkHead, p.checkBodies, p.checkWays, p.checkExplain} {
		check()
	}
}

func (p *probe) checkEffects() {
	for _, p.node = range p.mesh.nodes {
		for _, p.focus = range p.entries {
			p.rule = ruleEffect + p.focus.Name
			p.focus.Effect(p)
		}
	}
	p.focus = nil
}

// spellings returns other ways to write the path of a protected resource.
func (p *probe) spellings() []string {
	const file = "/public.txt"
	all := []string{guardedPath + "/" + file, "/open/.." + guardedPath + file, "/." + guardedPath + file}
	for i := 1; i < len(guardedPath); i++ {
		all = append(all, fmt.Sprintf("%s%%%02x%s", guardedPath[:i], guardedPath[i], guardedPath[i+1:])+file)
	}
	if !p.uses("regex") && !p.uses("rewrite-template") { // their patterns cover only what is below guardedPath
		all = append(all, guardedPath+";jsessionid=1", guardedPath+"%0a")
	}
	if p.isProxied() && !p.uses("h2") { // only then do the guards protect the application of the neighbour
		capitals := strings.ToUpper(guardedPath)
		all = append(all, capitals+file, capitals+";x"+file)
	}
	return append(all, guardedPath+";x"+file, "/;x"+guardedPath+file)
}

func (p *probe) checkStrangers() {
	for _, guard := range p.guards() {
		p.rule = ruleStranger
		p.get("public") // a cache now has the content
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodOptions} {
			r := p.stranger(guard, "public")
			r.method = method
			p.excluded(p.send(r))
		}
		for i, path := range p.spellings() {
			r := p.stranger(guard, "public").at(path)
			r.node = p.mesh.nodes[i%2]
			r.http2 = i%3 == 0
			if i%3 == 1 {
				r.overHTTP3()
			}
			p.excluded(p.send(r))
		}
		if p.has("cors") {
			p.rule = rulePreflight
			x := p.send(p.stranger(guard, "public").preflight())
			isDenied := x.from == strangerAddress || (x.from == visitorAddress && p.has("allow"))
			p.expect(x.Status == http.StatusNoContent || isDenied, "the preflight got %d", x.Status)
		}
	}
}

// checkUsers has the users ask for the same resources in turn. checkExchanges looks at what they get.
func (p *probe) checkUsers() {
	for _, resource := range []string{"private", "personal"} {
		p.send(p.requestOf(ann, resource))
		p.send(p.requestOf(bob, resource))
		if p.has("cache") {
			p.send(p.requestOf(bob, resource).with("cache-control", "no-cache"))
			p.send(p.requestOf(ann, resource))
		}
	}
}

func (p *probe) checkHead() {
	p.rule = ruleHead
	get := p.get("public")
	p.admitted(get)
	r := p.request("public")
	r.method = http.MethodHead
	head := p.send(r)
	p.expect(describeResponse(head) == describeResponse(get), "HEAD got\n  %s\nbut GET got\n  %s", describeResponse(head), describeResponse(get))
	length := head.Header.Get("content-length")
	p.expect(length == "" || length == get.Header.Get("content-length"), "HEAD has the length %s", length)
}

func (p *probe) checkBodies() {
	if !p.isProxied() {
		return
	}
	p.rule = ruleBodies
	for _, p.node = range p.mesh.nodes {
		rounds := 1
		if p.has("cache") {
			rounds = 2
		}
		for range rounds {
			for _, resource := range []string{"revalidated", "compressed", "streamed"} {
				p.expect(p.get(resource).Body == content(guardedPath+"/"+resource), "the body has changed")
			}
			x := p.get("truncated")
			p.expect(x.Err != nil || x.Status >= 500, "a truncated response looks complete")
		}
		p.expect(p.send(p.request("echo").post(text(), true)).Body == text(), "the upload has changed")
	}
	p.node = p.mesh.nodes[0]
}

func (p *probe) checkWays() {
	p.rule = ruleSameWays
	resources := []string{"private"}
	if p.isProxied() {
		resources = append(resources, "fail", "crash")
	}
	for _, resource := range resources {
		want := p.describe(p.get(resource))
		overHTTP2 := p.request(resource)
		overHTTP2.http2 = true
		throughUS := p.request(resource)
		throughUS.node = p.mesh.nodes[1]
		for _, r := range []*request{overHTTP2, throughUS} {
			got := p.describe(p.send(r))
			p.expect(got == want, "got\n  %s\nbut over HTTP/1.1 in the endpoint's region\n  %s", got, want)
		}
		p.checkHTTP3(func() *request { return p.request(resource) })
	}
	if p.isProxied() {
		p.checkHTTP3(func() *request { return p.request("echo").post("a body of known length", false) })
	}
}

// checkHTTP3 compares a request over HTTP/3 with the same request over HTTP/1.1. Both use TLS, since HTTP/3 always does.
func (p *probe) checkHTTP3(newRequest func() *request) {
	want := p.describe(p.send(newRequest().overTLS()))
	got := p.describe(p.send(newRequest().overHTTP3()))
	p.expect(got == want, "got\n  %s\nbut over HTTP/1.1 with TLS\n  %s", got, want)
}

// describe returns what the client and the application have seen of x, without what differs between equal requests.
func (p *probe) describe(x *exchange) string {
	all := fmt.Sprint(describeResponse(x), slices.Sorted(maps.Keys(x.setCookies())))
	if x.Header.Get("x-meshgw-error") == "" {
		all += x.Body
	}
	calls := p.mesh.services.callsTo(x.ID, application)
	if len(calls) == 0 || !p.isProxied() {
		return all
	}
	header := calls[0].Header.Clone()
	header.Del("via")
	header.Del("x-request-id")
	for _, e := range p.entries {
		for _, name := range e.Varies {
			header.Del(name)
		}
	}
	return fmt.Sprint(all, "; the application got ", calls[0].Method, calls[0].Target, header)
}

func describeResponse(x *exchange) string {
	all := fmt.Sprint(x.Status)
	for _, name := range []string{"x-meshgw-error", "content-type", "content-encoding", "cache-control", "vary", "etag", "location"} {
		all += fmt.Sprintf(" %s=%q", name, x.Header.Values(name))
	}
	return all
}

func (p *probe) checkExplain() {
	p.rule = ruleExplain
	r := p.request("public").at(p.spellings()[4])
	x := p.send(r)
	question := api.ExplainRequest{Method: r.method, URL: "http://" + p.host() + r.path, Client: r.from}
	if r.tls {
		question.URL = strings.Replace(question.URL, "http:", "https:", 1)
	}
	for name := range r.header {
		question.Headers = append(question.Headers, name+": "+r.header.Get(name))
	}
	answer, err := p.node.Admin.Explain(p.mesh.t.Context(), question)
	p.expect(err == nil, "%v", err)
	p.eventually("the log does not name the route "+answer.Route, func() bool {
		return slices.ContainsFunc(p.node.log.linesOf(x.ID), func(line logLine) bool { return line.Route == answer.Route })
	})
}
