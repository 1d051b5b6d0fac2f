package combinations

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

// forged is what a client claims to be in the headers that it must not supply.
const forged = "user-mallory"

// probe sends the requests of one combination, and collects what it finds.
type probe struct {
	*combination
	mesh *mesh

	node  *node  // gets the requests
	focus *entry // the entry whose Effect is running, or nil
	rule  string // the rule that is being checked

	exchanges []*exchange
	findings  []finding
}

// finding is the breach of a rule.
type finding struct {
	*combination
	rule, detail string
	exchange     *exchange // may be nil
}

// request returns a request of the first user for a resource of the application.
func (p *probe) request(resource string) *request { return p.requestOf(ann, resource) }

// requestOf returns a request that the route admits. The client tries to supply every header that it must not.
func (p *probe) requestOf(user, resource string) *request {
	r := &request{
		way: way{node: p.node, from: userAddress}, user: user, method: http.MethodGet, path: guardedPath + "/" + resource + ".txt",
		header: http.Header{}, cookies: map[string]string{"app-session": user},
	}
	r.with("origin", origin).with("accept-encoding", "gzip").with("user-agent", "probe").with("x-person", user).with("x-internal", "1")
	// Unless all methods must accept the request, it has the credentials for one method only.
	method := p.focus
	if i := slices.IndexFunc(p.entries, (*entry).isAuth); i >= 0 && (method == nil || !method.isAuth()) {
		method = p.entries[i]
	}
	for _, e := range p.entries {
		if e.Credentials != nil && (!e.isAuth() || p.satisfyAll || e == method) {
			e.Credentials(p, r)
		} else if e.NeedsTenant {
			asTenant(p, r)
		}
		for _, name := range e.Owns {
			r.with(name, forged)
			r.with(strings.ReplaceAll(name, "-", "."), forged) // PHP reads this as the same header
			r.with(strings.ReplaceAll(name, "-", "~"), forged) // so does a CGI script behind lighttpd
			r.with(strings.ReplaceAll(name, "-", "_"), forged) // and most frameworks read this as the same header
		}
		// A login is bound to the scheme, so all requests of the combination use the same scheme.
		r.tls = r.tls || strings.HasPrefix(e.Name, "mtls")
	}
	return r
}

// stranger returns a request that guard rejects, although it passes all other guards.
func (p *probe) stranger(guard *entry, resource string) *request {
	defer func(focus *entry) { p.focus = focus }(p.focus)
	p.focus = guard
	r := p.request(resource)
	if guard.Name == "tenants" || guard.Name == "plans" { // these guards change only the headers that name a tenant
		r.query = ""
		p.claimUnknownTenant(r)
	}
	guard.Stranger(r)
	return r
}

func (p *probe) get(resource string) *exchange { return p.send(p.request(resource)) }

func (p *probe) send(r *request) *exchange {
	if p.has("by_model") {
		r = asModelCall(r)
	}
	x := p.mesh.client.send(p.mesh.t.Context(), p.host(), r)
	x.Body = withoutModelCall(x.Body)
	p.exchanges = append(p.exchanges, x)
	return x
}

// call returns the last call that the application has got for x, without a key that pass_query has added. The call is
// empty if there was none.
func (p *probe) call(x *exchange) call {
	calls := p.mesh.services.callsTo(x.ID, application)
	if len(calls) == 0 {
		p.report(p.rule, x, "the request did not reach the application")
		return call{}
	}
	last := calls[len(calls)-1]
	if target, hasKey := strings.CutSuffix(last.Target, x.query); hasKey && x.query != "" {
		last.Target = strings.TrimRight(target, "?&")
	}
	return last
}

// report records a finding, unless the rule already has one.
func (p *probe) report(rule string, x *exchange, format string, args ...any) {
	if !slices.ContainsFunc(p.findings, func(f finding) bool { return f.rule == rule }) {
		p.findings = append(p.findings, finding{p.combination, rule, fmt.Sprintf(format, args...), x})
	}
}

// expect reports the latest exchange as a breach of the current rule, unless ok is true.
func (p *probe) expect(ok bool, format string, args ...any) {
	if ok {
		return
	}
	var latest *exchange
	if len(p.exchanges) > 0 {
		latest = p.exchanges[len(p.exchanges)-1]
	}
	p.report(p.rule, latest, format, args...)
}

// eventually is like expect, for something that the node does in the background.
func (p *probe) eventually(failure string, ok func() bool) {
	patience := poll.Patience / 3 // many combinations may share one fault
	if p.leftOut {
		patience = 0
	}
	deadline := time.Now().Add(patience)
	for pause := time.Millisecond; !ok(); pause *= 2 {
		if time.Now().After(deadline) {
			p.expect(false, "%s", failure)
			return
		}
		time.Sleep(pause)
	}
}

func (p *probe) admitted(x *exchange) {
	p.expect(x.Err == nil && x.Status < 400 && x.Header.Get("x-meshgw-error") == "", "a user was not admitted")
}

func (p *probe) rejected(x *exchange, statuses ...int) {
	p.expect(slices.Contains(statuses, x.Status) && x.Header.Get("x-meshgw-error") != "", "got the status %d, want an error with %v", x.Status, statuses)
}

// excluded checks that a stranger got no protected content, and caused no call to an upstream.
func (p *probe) excluded(x *exchange) {
	p.expect(!strings.Contains(x.Body, marker), "a stranger got protected content")
	p.expect(len(p.mesh.services.callsTo(x.ID, application, mirror)) == 0, "a stranger's request reached an upstream")
}

func (p *probe) contains(x *exchange, text string) {
	p.expect(strings.Contains(x.Body, text), "the body lacks %q", text)
}

func (p *probe) header(x *exchange, name, text string) {
	p.expect(x.has(name, text), "the response header %s lacks %q", name, text)
}

// logged checks that a line of the access log about x has something.
func (p *probe) logged(x *exchange, what string, has func(logLine) bool) {
	p.eventually("the access log lacks "+what, func() bool { return slices.ContainsFunc(x.node.log.linesOf(x.ID), has) })
}

// received checks that the application got a header that ends with value. If value is empty, the header must be missing.
func (p *probe) received(x *exchange, name, value string) {
	got := p.call(x).Header.Get(name)
	p.expect(strings.HasSuffix(got, value) && (value != "" || got == ""), "the application got %s: %q, want %q", name, got, value)
}
