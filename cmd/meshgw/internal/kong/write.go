package kong

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// write converts rules to routes. Rules that differ only in their match conditions become
// one route.
func (i *importer) write(rules []*rule) {
	slices.SortStableFunc(rules, func(a, b *rule) int {
		return cmp.Or(a.action.number-b.action.number, strings.Compare(a.nameSuffix, b.nameSuffix))
	})
	type made struct {
		route  *routetable.Route
		secure bool // redirects HTTP requests to HTTPS
		from   *rule
	}
	var routes []made
	place := map[string]int{}
	for _, r := range rules {
		to := i.convert(r)
		key := fmt.Sprintf("%p %s %v %v %s", r.action, r.nameSuffix, r.closed, r.hosts, rewriteKey(to))
		if n, there := place[key]; there {
			routes[n].route.Match = append(routes[n].route.Match, r.match())
			continue
		}
		to.Hosts = r.hosts
		to.Match = []routetable.Match{r.match()}
		to.Name = r.title
		if r.nameSuffix != "" || r.written {
			to.Name = i.names.routes.Take(r.title + r.nameSuffix)
		}
		r.written = r.written || r.nameSuffix == ""
		if r.closed {
			i.shut(to)
		}
		place[key] = len(routes)
		routes = append(routes, made{to, r.httpsOnly(), r})
	}
	for _, m := range routes {
		simplify(m.route)
		i.spec.Routes = append(i.spec.Routes, *m.route)
		if m.secure {
			i.spec.Routes[len(i.spec.Routes)-1].Listeners = []string{"https"}
			i.spec.Routes = append(i.spec.Routes, i.toHTTPS(m.from, m.route))
		}
	}
}

// shut lets a route answer 503. The route keeps its other settings, and a comment has the replaced
// ones, so that nothing is missing when its owner opens it.
func (i *importer) shut(r *routetable.Route) {
	text := ""
	switch {
	case r.Upstream != "" && r.Rewrite != nil:
		text = "upstream: " + r.Upstream + " and rewrite: " + asJSON(r.Rewrite)
	case r.Upstream != "":
		text = "upstream: " + r.Upstream
	case r.Redirect != nil: // Kong redirects before it returns a fixed response
		text = "redirect: " + asJSON(r.Redirect)
	case r.Respond != nil:
		text = "respond: " + asJSON(r.Respond)
	}
	if text != "" {
		i.add(Note{Object: "route/" + r.Name, Text: "to open it, replace respond by " + text, InFile: true})
	}
	r.Upstream = ""
	r.Rewrite = nil
	r.Redirect = nil
	r.Respond = closed()
}

func asJSON(setting any) string {
	text, _ := json.Marshal(setting) // settings have only texts and numbers
	return string(text)
}

func rewriteKey(r *routetable.Route) string {
	w := r.Rewrite
	switch {
	case w == nil:
		return r.Upstream
	case w.PathPrefix != nil:
		return r.Upstream + " ^" + *w.PathPrefix
	}
	return r.Upstream + " " + w.Path
}

// simplify removes a match without conditions if it is the only one. Otherwise it writes it
// as a prefix.
func simplify(r *routetable.Route) {
	for n, m := range r.Match {
		if m.Path+m.PathPrefix+m.PathRegex == "" && len(m.Methods)+len(m.Headers) == 0 {
			if len(r.Match) == 1 {
				r.Match = nil
				return
			}
			r.Match = slices.Clone(r.Match)
			r.Match[n].PathPrefix = "/"
		}
	}
}

// convert returns the route for a rule, without name, hosts and match.
func (i *importer) convert(r *rule) *routetable.Route {
	to := r.to
	if r.closed && !r.routeClosed { // the rule only keeps requests from a more open route
		return &routetable.Route{}
	}
	if to.Upstream == "" {
		return &to
	}
	path, prefix := i.pathRewrite(r, &to)
	if path == "" && prefix == nil {
		return &to
	}
	w := *cmp.Or(to.Rewrite, &routetable.Rewrite{})
	if w.Path == "" { // otherwise a plugin has set the path
		w.Path = path
		w.PathPrefix = prefix
	}
	to.Rewrite = &w
	return &to
}

// pathRewrite returns how a rule changes the path, and sets the upstream. Kong removes the
// matched part of the path (strip_path) and then prepends the path of the service.
func (i *importer) pathRewrite(r *rule, to *routetable.Route) (path string, prefix *string) {
	taken := r.takenFromPath()
	before := "" // the part of the service's path that is in the endpoint URLs
	switch {
	case to.Rewrite != nil && to.Rewrite.Path != "": // a plugin sets the whole path
	case r.path.kind == exactly:
		path = joinPath(r.servicePath, r.path.text, taken)
	case r.path.kind == byPattern && taken != "" && r.matchesWholePath:
		path = joinPath(r.servicePath, "", "")
	case r.path.kind == byPrefix && taken != "":
		joined := joinPath(r.servicePath, strings.TrimRight(r.path.text, "/"), strings.TrimRight(taken, "/"))
		prefix = new(cmp.Or(strings.TrimRight(joined, "/"), "/"))
	default:
		before = r.servicePath
		if taken != "" {
			i.note(r.object, "strip_path: the path is sent whole where it matched a pattern that does not end in $")
		}
	}
	if path == r.path.text {
		path = ""
	}
	if prefix != nil && strings.TrimRight(*prefix, "/") == strings.TrimRight(r.path.text, "/") {
		prefix = nil
	}
	to.Upstream = i.upstream(r.endpoint, before)
	return path, prefix
}

// joinPath returns the path that Kong requests from a service. base is the path of the
// service, and taken is the part that strip_path removes from path.
func joinPath(base, path, taken string) string {
	rest := path[len(taken):]
	before := strings.TrimRight(base, "/")
	if rest == "" || path == "/" {
		keepsSlash := strings.HasSuffix(path, "/") && (path != "/" || strings.HasSuffix(base, "/"))
		if before == "" || keepsSlash {
			before += "/"
		}
		return before
	}
	if rest[0] != '/' {
		rest = "/" + rest
	}
	return before + rest
}

// httpsOnly reports whether Kong redirects plain HTTP requests of this route.
func (r *rule) httpsOnly() bool {
	has := func(protocol string) bool { return slices.Contains(r.route.Protocols, protocol) }
	return (has("https") && !has("http")) ||
		(has("grpcs") && !has("grpc")) ||
		(has("wss") && !has("ws"))
}

// toHTTPS returns the route for the plain HTTP requests of a route that needs HTTPS.
func (i *importer) toHTTPS(r *rule, of *routetable.Route) routetable.Route {
	to := routetable.Route{
		Name:      i.names.routes.Take(of.Name + "-to-https"),
		Hosts:     of.Hosts,
		Match:     of.Match,
		Listeners: []string{"http"},
	}
	if status := r.route.RedirectHTTPS; slices.Contains([]int{301, 302, 307, 308}, status) {
		to.Redirect = &routetable.Redirect{Scheme: "https", Status: status}
	} else {
		to.Respond = fixedResponse(426, kongMessage(426, "Please use HTTPS protocol"), jsonType)
	}
	return to
}

const jsonType = "application/json; charset=utf-8"

func fixedResponse(status int, body, contentType string) *routetable.Respond {
	r := &routetable.Respond{Status: status, Body: body}
	if contentType != "" && body != "" {
		r.Headers = map[string]string{"content-type": contentType}
	}
	return r
}
