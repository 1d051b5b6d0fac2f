package routes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/textproto"
	"net/url"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// Explain returns which route answers a request. It parses and matches the request like the
// data plane.
func (r *Routes) Explain(q api.ExplainRequest) (api.Explanation, error) {
	e, err := r.ExplainBy(r.Table(), q)
	if err != nil {
		return e, err
	}
	return r.trials.ExplainTrial(q, e)
}

// ExplainBy is Explain by another table than the one in service.
func (r *Routes) ExplainBy(table *routetable.Table, q api.ExplainRequest) (api.Explanation, error) {
	e, err := r.explainMatch(table, q)
	if err != nil {
		return e, err
	}
	rule := table.CompiledRoute(e.Route)
	var tenant *routetable.CompiledTenant
	if q.Tenant != "" {
		tenant = r.findTenant(table, rule, q.Tenant)
		explainTenant(&e, rule, q.Tenant, tenant)
	}
	switch {
	case rule == nil, q.Tenant != "" && tenant == nil:
	case rule.RoutesByModel():
		explainModel(&e, rule, q.Model, tenant)
	case q.Model != "":
		e.Why += "; the model does not matter, because the route has no by_model"
	}
	return e, nil
}

func (r *Routes) explainMatch(table *routetable.Table, q api.ExplainRequest) (api.Explanation, error) {
	request, err := requestOf(q)
	if err != nil {
		return api.Explanation{}, err
	}
	if rule := table.MatchTCP(request.Listener, request.Host); rule != nil && request.Listener == "https" {
		return api.Explanation{
			Node:     r.cfg.Node,
			Version:  table.Version(),
			Digest:   table.Digest(),
			Route:    rule.Name,
			Upstream: upstreamsOf(rule.Targets),
			Why:      "TLS connections for the host are passed through",
			Near:     []api.NearbyRoute{},
		}, nil
	}
	lenient := applyLenientReading(table, request, q.URL)
	found := routetable.Explain(table, request)
	e := api.Explanation{
		Node:    r.cfg.Node,
		Version: table.Version(),
		Digest:  table.Digest(),
		Route:   found.Route,
		Why:     strings.Join(found.Why, ", ") + lenient,
		Near:    []api.NearbyRoute{},
	}
	if found.Route == "" {
		e.Why = "no route matches"
	}
	client, _ := netip.ParseAddr(q.Client) // ExplainTrial reports an invalid address
	for _, text := range r.node.ExplainIntercept(table, request, client.Unmap()) {
		e.Why += "; " + text
	}
	if found.Broken != "" {
		e.Why += "; it answers 503: " + found.Broken
	}
	if hit, ok := table.Match(request); ok {
		if !hit.Rule.AcceptsPath(request.Path) || !table.AcceptsEncodedSlashes(request, hit.Rule) {
			why := "of the escaped slash"
			if !canonical.HasEscapedSlash(request.Path) {
				why = "path_template would make dot segments of the path"
			}
			e.Why += "; it answers 400, because " + why
		}
		e.Upstream = upstreamsOf(hit.Rule.Targets)
	}
	for _, n := range found.Near {
		reason := cmp.Or(n.Lost, strings.Join(n.Failed, ", "))
		e.Near = append(e.Near, api.NearbyRoute{Route: n.Route, Why: reason})
	}
	return e, nil
}

// applyLenientReading does for request what the data plane does about the parts of a path that some servers ignore. It
// returns a remark for the explanation, or "".
func applyLenientReading(table *routetable.Table, request *routetable.Request, sentURL string) string {
	sent, _, _ := strings.Cut(sentURL, "?")
	hit, ok := table.Match(request)
	if !ok {
		return ""
	}
	lookUp, remark := table.ProtectedSpelling, "; the case of the path is ignored, because the route is protected"
	if strings.Contains(sent, ";") || strings.HasSuffix(string(request.Path), "%0A") {
		lookUp, remark = table.ProtectedPath, "; the parameters in the path are not matched"
	}
	switch path, canHandOver := lookUp(request, hit.Rule); {
	case path == nil:
		return ""
	case canHandOver:
		if bytes.Equal(bytes.TrimRight(path, "/"), bytes.TrimRight(request.Path, "/")) {
			remark = "; a final slash is ignored, because the route is protected"
		} else if len(path) < len(request.Path) && !strings.Contains(sent, ";") {
			remark = "; the ending of the path is ignored, because the route is protected"
		}
		request.Path = path
		return remark
	case bytes.Equal(path, request.Path):
		return "; it answers 400, because some servers ignore case, and another spelling of the path is protected"
	default:
		return "; it answers 400, because some servers read the path as " + string(path) + ", which is protected"
	}
}

func upstreamsOf(targets []routetable.Target) string {
	var names []string
	for _, target := range targets {
		if !slices.Contains(names, target.Upstream.Name) {
			names = append(names, target.Upstream.Name)
		}
	}
	return strings.Join(names, ", ")
}

// ServeExplain answers a call of another node. It takes an api.ExplainRequest and returns an
// api.Explanation, both as JSON.
func (r *Routes) ServeExplain(request []byte) ([]byte, error) {
	var q api.ExplainRequest
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("read request: %w", err)
	}
	e, err := r.Explain(q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(e)
}

// requestOf converts a method, a URL and headers in the form "name: value". A URL that is only
// a path stands for any host. The scheme selects the listener http or https.
func requestOf(q api.ExplainRequest) (*routetable.Request, error) {
	bad := func(err error) error { return api.NewProblem(http.StatusBadRequest, "%v", err) }
	if q.URL == "" {
		return nil, bad(errors.New("want ?url=URL, or a path"))
	}
	u, err := url.Parse(q.URL)
	if err != nil {
		return nil, bad(err)
	}
	if u.Scheme != "" && u.Scheme != "http" && u.Scheme != "https" {
		return nil, bad(fmt.Errorf("%s: want a path, or a URL of http or https", q.URL))
	}
	fields := requestFields{header: map[string]string{}, query: u.Query()}
	fields.client, _ = netip.ParseAddr(q.Client) // ExplainTrial reports an invalid address
	for _, line := range q.Headers {
		name, value, ok := strings.Cut(line, ":")
		if !ok {
			return nil, api.NewProblem(http.StatusBadRequest, "header %q: want NAME: VALUE", line)
		}
		fields.add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	if u.Host != "" {
		fields.add("Host", u.Host) // an explicit Host header comes first, so it wins
	}
	request := &routetable.Request{
		Listener: "http",
		Method:   []byte(strings.ToUpper(cmp.Or(q.Method, http.MethodGet))),
		Fields:   fields,
	}
	if u.Scheme == "https" {
		request.Listener = "https"
	}
	if !message.IsToken(request.Method) {
		return nil, bad(fmt.Errorf("method %q is malformed", q.Method))
	}
	if host := cmp.Or(fields.header["Host"], u.Host); host != "" {
		if request.Host, _, err = canonical.ParseHost(nil, []byte(host)); err != nil {
			return nil, bad(err)
		}
	}
	target, err := canonical.ParseTarget(nil, []byte(u.RequestURI()))
	if err != nil {
		return nil, bad(err)
	}
	request.Path = target.Path
	request.SentPath = target.Sent
	return request, nil
}

// requestFields are the header, the query and the client of a request to explain.
type requestFields struct {
	header map[string]string
	query  url.Values
	client netip.Addr
}

// add adds a header line. As in the data plane, Cookie lines are joined, and of other headers the first line counts.
func (e requestFields) add(name, value string) {
	name = textproto.CanonicalMIMEHeaderKey(name)
	switch earlier, isRepeated := e.header[name]; {
	case !isRepeated:
		e.header[name] = value
	case name == "Cookie":
		e.header[name] = earlier + "; " + value
	}
}

// Header implements routetable.Fields.
func (e requestFields) Header(name string) ([]byte, bool) {
	value, ok := e.header[textproto.CanonicalMIMEHeaderKey(name)]
	return []byte(value), ok
}

// Query implements routetable.Fields.
func (e requestFields) Query(name string) ([]byte, bool) {
	return []byte(e.query.Get(name)), e.query.Has(name)
}

// ClientIP returns the client's address, which is invalid if the question names none.
func (e requestFields) ClientIP() netip.Addr { return e.client.Unmap() }
