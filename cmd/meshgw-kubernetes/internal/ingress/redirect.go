package ingress

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// redirect makes the location redirect if an annotation asks for that.
func (t *translation) redirect() {
	for _, kind := range []struct {
		name         string
		code, newest int
	}{
		{"temporal-redirect", http.StatusFound, http.StatusTemporaryRedirect},
		{"permanent-redirect", http.StatusMovedPermanently, http.StatusPermanentRedirect},
	} {
		to := t.of.own(kind.name)
		if to == "" {
			continue
		}
		code := t.of.number(kind.name+"-code", kind.code)
		if code < 300 || code > kind.newest {
			code = kind.code
		}
		if !t.redirectTo(to, code) {
			t.close(kind.name, "the URL has variables that cannot be replaced: %s", to)
		}
		return
	}
}

// redirectTo makes the location redirect to a URL. It returns false if the URL has a variable that is not supported.
func (t *translation) redirectTo(to string, code int) bool {
	t.route.Respond = nil
	t.route.Redirect = nil
	location, ok := t.expand(strings.Replace(to, "$uri$is_args$args", "$request_uri", 1))
	if ok {
		t.route.Respond = &routetable.Respond{Status: code, Headers: map[string]string{"location": location}}
	}
	return ok
}

// fillLocation moves a Location with placeholders from the fixed response of r to its response_headers, which replace them.
func fillLocation(r *routetable.Route) {
	if r.Respond == nil || !strings.Contains(r.Respond.Headers["location"], "${") {
		return
	}
	r.ResponseHeaders = setHeader(cloneHeaders(r.ResponseHeaders), "location", r.Respond.Headers["location"])
	r.Respond = &routetable.Respond{Status: r.Respond.Status, Headers: maps.Clone(r.Respond.Headers)}
	delete(r.Respond.Headers, "location")
}

// redirectRewritten redirects to the target of a rewrite, in which $1 to $9 stand for the groups of pattern. As in nginx, the
// query of the request is kept unless the target ends with a question mark.
func (t *translation) redirectRewritten(subject, target, pattern string, code int) bool {
	target, dropsQuery := strings.CutSuffix(target, "?")
	if strings.HasSuffix(target, "$request_uri") {
		return t.redirectTo(target, code)
	}
	if base, keepsPath := strings.CutSuffix(target, "$uri"); keepsPath {
		return t.redirectTo(base+"$request_uri", code)
	}
	to := &routetable.Redirect{Status: code}
	rest := strings.NewReplacer("$scheme://", "//", "$http_host", "$host").Replace(target)
	scheme, afterScheme, isURL := strings.Cut(rest, "//")
	if isURL && slices.Contains([]string{"", "http:", "https:"}, scheme) {
		afterScheme = strings.TrimPrefix(afterScheme, "$host")
		end := strings.IndexAny(afterScheme+"/", "/$?#")
		u := url.URL{Host: afterScheme[:end]}
		to.Scheme = strings.TrimSuffix(scheme, ":")
		to.Host = u.Hostname()
		to.Port = parseNumber(u.Port())
		rest = afterScheme[end:]
	}
	if strings.ContainsAny(rest, "?#") || (dropsQuery && !strings.Contains(rest, "$")) {
		if !dropsQuery {
			t.of.tell(subject, "the query of the request is not appended to %s", target)
		}
		return t.redirectTo(target, code)
	}
	path, usesGroups, err := fillTarget("/"+strings.TrimPrefix(rest, "/"), pattern)
	if err != nil {
		return false
	}
	if usesGroups {
		to.PathTemplate = path
	} else {
		to.Path = path
	}
	t.route.Respond = nil
	t.route.Redirect = to
	return true
}

// redirectRoot redirects requests for / of the host.
func (t *translation) redirectRoot() {
	to := t.of.own("app-root")
	isOwnRoot := func(l *location) bool { return l.share == t.share && l.path == "/" }
	switch {
	case to == "":
		return
	case !strings.HasPrefix(to, "/"):
		t.of.ignore("app-root", "expected a path, got %q", to)
		return
	case t.isGuest() && !slices.ContainsFunc(t.server.locations, isOwnRoot):
		t.of.tell(
			"app-root",
			"namespace %s owns the host %s, so / is not redirected",
			t.server.owner().namespace,
			t.server.host,
		)
		return
	case !t.server.isFirst("root"):
		return
	}
	r := t.bare()
	r.Match = []routetable.Match{{Path: "/"}}
	r.Listeners = t.listeners()
	location := "${request.scheme}://${request.authority}" + to
	r.Respond = &routetable.Respond{Status: http.StatusFound, Headers: map[string]string{"location": location}}
	t.addOne("root", r)
}

// addSlashRedirects redirects /docs to /docs/ if only the latter is a path of the host. nginx does so for each location that
// ends with a slash, unless the paths are regular expressions.
func (b *builder) addSlashRedirects(s *server) {
	isTaken := map[string]bool{}
	for _, l := range s.locations {
		isTaken[l.path] = true
	}
	for _, r := range s.routes { // the locations of snippets
		for _, m := range r.Match {
			isTaken[m.Path] = true
		}
	}
	for _, l := range s.locations {
		path, hasSlash := strings.CutSuffix(l.path, "/")
		isDirectory := hasSlash && path != ""
		if !isDirectory || isTaken[path] || l.share.hasPatterns {
			continue
		}
		isTaken[path] = true
		r := routetable.Route{
			Name:      "slash",
			Hosts:     s.hosts(),
			Listeners: b.listeners(),
			TLS:       "off",
			Created:   l.of.CreationTimestamp.UTC().Format(time.RFC3339),
			Match:     []routetable.Match{{Path: path}},
			Redirect:  &routetable.Redirect{Path: l.path, Status: http.StatusMovedPermanently},
		}
		if firstError(&r) == "" { // checkPath has reported an invalid path
			t := &translation{builder: b, location: l}
			r.ResponseHeaders = t.addedHeaders()
			t.addValid("slash", r)
		}
	}
}
