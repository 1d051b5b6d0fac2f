package ingress

import (
	"maps"
	"math"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/meshgw/meshgw/routetable"
)

// runPart adds a route for the paths that a location block or rewrite of a snippet selects. If the directive cannot be
// translated, only these paths respond with 503.
func (t *translation) runPart(from snippet, d directive) {
	text := d.String()
	isOwn := from.level == inLocation
	isForHost := !isOwn || d.name == "location"
	isFromNamespace := from.of != nil && from.of.Namespace == t.of.Namespace
	switch {
	case d.name == "location" && len(d.args) == 1 && strings.HasPrefix(d.args[0], "@"):
		// A named location is reached only from directives that get a note of their own.
		return
	case isForHost && isFromNamespace && t.isGuest():
		t.close(
			from.subject,
			"namespace %s owns the host %s, and only the owner can use %s",
			t.server.owner().namespace,
			t.server.host,
			text,
		)
		return
	case isOwn && d.name == "rewrite" && len(d.args) > 0:
		if !t.confine(from.subject, text, &d) {
			return
		}
	}
	m, isKnown := partOf(d, t.share.hasPatterns)
	if !isKnown { // the paths are unknown, so it could protect any of them
		t.close(from.subject, "%s is not translated", text)
		return
	}
	if isForHost && (!t.standsForHost(isOwn) || !t.server.isFirst(text)) {
		return
	}
	part := *t
	part.route.Match = []routetable.Match{m}
	part.isClosed = false
	part.rank = t.rankOf(d, m, isOwn)
	// In nginx, location /a also matches /a.php, and /a/ does not match /a.
	if m.PathPrefix != "" && m.PathPrefix != "/" {
		part.route.Match = []routetable.Match{{PathRegex: regexp.QuoteMeta(m.PathPrefix) + ".*"}}
	}
	if d.name == "rewrite" {
		isKnown = part.runRewrite(from.subject, d.args, isOwn)
	} else {
		isKnown = part.runLocation(d.block)
	}
	if !isKnown {
		part.close(from.subject, "%s is not translated", text)
	}
	if !part.isUnchanged {
		t.parts = append(t.parts, &part)
		t.server.needsRanks = t.server.needsRanks || m.Path == ""
	}
}

// standsForHost reports whether the location may add the parts that exist once per host. The parts of a server snippet
// belong to the owner's path /, if that path exists.
func (t *translation) standsForHost(isOwn bool) bool {
	isRoot := func(l *location) bool { return l.path == "/" && l.share == t.share }
	if t.isGuest() {
		return false
	}
	return isOwn || t.path == "/" || !slices.ContainsFunc(t.server.locations, isRoot)
}

// addParts adds the routes of the parts. A part that leads to the Service has the location's access rules.
func (t *translation) addParts() {
	for _, part := range t.parts {
		t.of.parts++
		kind := "part-" + strconv.Itoa(t.of.parts)
		r := part.answered()
		switch isAnswered := r.Respond != nil || r.Redirect != nil; {
		case part.isClosed || (t.isClosed && !isAnswered):
			part.cors = nil
			part.addOne(kind, part.closed())
		case isAnswered:
			part.cors = nil
			part.addOne(kind, r)
		default:
			part.addServed(kind, part.route)
		}
	}
}

// confine reports whether a rewrite in the location can match one of the location's paths. It restricts the rewrite to these
// paths, because a route has only one pattern. If that is not possible, it closes the location.
func (t *translation) confine(subject, text string, d *directive) bool {
	pattern := d.args[0]
	own := t.literalStart()
	start := literalStart(pattern)
	isExact := t.kind == networkingv1.PathTypeExact
	switch isFromStart := strings.HasPrefix(pattern, "^"); {
	case t.path == "/" && !isExact:
		return true
	case isFromStart && !overlap(start, own):
		return false
	case isExact || !strings.HasPrefix(start, strings.TrimSuffix(own, "/")):
		t.close(subject, "%s is not translated: its pattern has to begin with the path, which must not be exact", text)
		return false
	case !isFromStart:
		d.args = slices.Concat([]string{"^" + pattern}, d.args[1:])
	}
	return true
}

// rankOf returns the rank of the next part.
func (t *translation) rankOf(d directive, m routetable.Match, isOwn bool) rank {
	r := rank{place: math.MaxInt - len(t.parts)}
	switch {
	case m.PathRegex == "":
		r.length = len(m.PathPrefix)
		if t.server.isShared() {
			r.depth = len(strings.TrimSuffix(m.PathPrefix, "/"))
		}
	case d.name != "rewrite":
		r.kind = patternOfSnippet
	case isOwn:
		r.depth = t.rank.depth
		r.seniority = t.rank.seniority
		r.length = t.rank.length
	default:
		r.kind = rewriteOfServer
	}
	return r
}

// partOf returns the requests that a directive applies to. hasPatterns says whether the host's paths are regular
// expressions.
func partOf(d directive, hasPatterns bool) (m routetable.Match, isKnown bool) {
	if len(d.args) == 0 {
		return m, false
	}
	path := d.args[len(d.args)-1]
	modifier := strings.Join(d.args[:len(d.args)-1], "")
	switch {
	case d.name == "rewrite":
		path = d.args[0]
		modifier = "~"
	case modifier == "^~" && hasPatterns: // this modifier takes precedence over patterns
		path = "^" + regexp.QuoteMeta(path)
		modifier = "~"
	}
	switch modifier {
	case "=":
		m.Path = path
	case "", "^~":
		m.PathPrefix = path
	case "~":
		m.PathRegex = ".*?(?:" + path + ").*"
	case "~*":
		m.PathRegex = ".*?(?i:" + path + ").*"
	}
	if m.Path+m.PathPrefix+m.PathRegex == "" {
		return m, false
	}
	probe := &routetable.Route{Name: "part", Match: []routetable.Match{m}, Respond: closedResponse()}
	return m, firstError(probe) == ""
}

// runLocation makes the part respond as a location block says. Such blocks are commonly used to close paths such as
// /metrics.
func (t *translation) runLocation(block []directive) bool {
	t.isUnchanged = true
	headers := map[string]string{}
	for _, d := range block {
		switch {
		case d.name == "deny" && slices.Equal(d.args, []string{"all"}):
			t.route.Respond = &routetable.Respond{Status: http.StatusForbidden}
			t.isUnchanged = false
		case d.name == "return" && t.returns(d.args):
			t.isUnchanged = false
		case d.name == "default_type" && len(d.args) == 1:
			headers["content-type"] = d.args[0]
		case d.name == "add_header" && len(d.args) >= 2 && !strings.Contains(d.args[1], "$"):
			headers[strings.ToLower(d.args[0])] = d.args[1]
		case d.name == "allow" && slices.Equal(d.args, []string{"all"}), isNeedless(d.name):
		default:
			t.isUnchanged = false
			return false
		}
	}
	if r := t.route.Respond; r != nil && len(headers) > 0 {
		maps.Copy(headers, r.Headers)
		r.Headers = headers
	}
	return true
}

// runRewrite rewrites or redirects the requests of the part. isOwn says whether the directive is in the location's own
// snippet.
func (t *translation) runRewrite(subject string, args []string, isOwn bool) bool {
	if len(args) < 2 || len(args) > 3 || len(t.route.Split) == 0 {
		return false
	}
	pattern := args[0]
	target := args[1]
	switch flag := strings.Join(args[2:], ""); {
	case flag == "permanent":
		return t.redirectRewritten(subject, target, pattern, http.StatusMovedPermanently)
	case flag == "redirect" || isURL(target):
		return t.redirectRewritten(subject, target, pattern, http.StatusFound)
	}
	stays := isOwn && args[len(args)-1] == "break"
	if !strings.HasPrefix(target, "/") || (!stays && t.mayLeave(target)) {
		return false
	}
	path, usesGroups, err := fillTarget(target, pattern)
	if err != nil {
		return false
	}
	t.route.Rewrite = &routetable.Rewrite{Path: path}
	if usesGroups {
		t.route.Rewrite = &routetable.Rewrite{PathTemplate: path}
	}
	return true
}

// mayLeave reports whether a rewritten path may belong to another Ingress or Service. nginx would continue in that location,
// with that location's access rules.
func (t *translation) mayLeave(target string) bool {
	start, _, _ := strings.Cut(target, "$")
	isWithin := strings.HasPrefix(start, t.path)
	return slices.ContainsFunc(t.server.locations, func(l *location) bool {
		isSame := l.of == t.of && reflect.DeepEqual(l.service, t.service)
		if isSame || l.share != t.share {
			return false
		}
		mayMatch := overlap(start, literalStart(l.path)) && (!isWithin || len(l.path) >= len(t.path))
		return mayMatch && !t.config.isExempt("no-auth-locations", l.path)
	})
}
