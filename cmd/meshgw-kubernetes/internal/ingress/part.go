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
	"github.com/meshgw/meshgw/routetable/match"
)

// runPart does what a snippet says of some of the paths of a location, by a route for these. Where it cannot, these
// alone respond with 503.
func (t *translation) runPart(subject string, d directive) {
	isOwn := strings.HasPrefix(subject, "configuration") // else it is said of the whole host
	if !isOwn && t.path != "/" && slices.ContainsFunc(t.server.locations, func(l *location) bool { return l.path == "/" }) {
		return // it is done for /
	}
	text := strings.TrimSpace(d.name + " " + strings.Join(d.args, " "))
	if isOwn && d.name == "rewrite" && len(d.args) > 0 {
		if !t.confine(subject, text, &d) {
			return
		}
	} else if !t.isFirst("part of " + t.server.host + " " + text) {
		return
	}
	m, isKnown := partOf(d, t.server.hasPatterns())
	part := *t
	part.route.Match, part.isClosed, part.rank = []routetable.Match{m}, false, t.rankOf(d, m, isOwn)
	if isKnown && d.name == "rewrite" {
		isKnown = part.runRewrite(d.args, isOwn)
	} else if isKnown {
		isKnown = part.runLocation(d.block)
	}
	if !isKnown {
		t.of.note(Note{Subject: subject, Message: text + " is not translated", Closed: true})
		if m.Path+m.PathPrefix+m.PathRegex == "" {
			t.isClosed = true // nobody knows which paths these are
			return
		}
		part.isClosed = true
	}
	if !part.isUnchanged {
		t.parts = append(t.parts, &part)
		t.server.needsRanks = t.server.needsRanks || m.Path == ""
	}
}

// addParts adds the routes of the parts. Those that lead to the Service are guarded as the location is.
func (t *translation) addParts() {
	for _, part := range t.parts {
		t.of.parts++
		kind, r := "part-"+strconv.Itoa(t.of.parts), part.bare()
		r.Respond, r.Redirect = part.route.Respond, part.route.Redirect
		switch isAnswered := r.Respond != nil || r.Redirect != nil; {
		case part.isClosed || t.isClosed && !isAnswered:
			part.addOne(kind, part.closed())
		case isAnswered:
			part.addOne(kind, r)
		default:
			part.addServed(kind, part.route)
		}
	}
}

// confine reports whether a rewrite of the location can match one of its paths, and lets it match no others: a route
// has only one pattern. If that cannot be done it closes the location.
func (t *translation) confine(subject, text string, d *directive) bool {
	pattern, own := d.args[0], literalStart(t.path)
	start, isExact := literalStart(pattern), t.kind == networkingv1.PathTypeExact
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
	place := math.MaxInt - len(t.parts)
	switch {
	case m.PathRegex == "":
		return rank{byPath, len(m.PathPrefix), place}
	case d.name != "rewrite":
		return rank{patternOfSnippet, 0, place}
	case isOwn:
		return rank{byPath, len(t.path), place}
	}
	return rank{rewriteOfServer, 0, place}
}

// partOf returns which requests a directive is for. hasPatterns says that the paths of the host are patterns.
func partOf(d directive, hasPatterns bool) (m routetable.Match, isKnown bool) {
	if len(d.args) == 0 {
		return m, false
	}
	path, modifier := d.args[len(d.args)-1], strings.Join(d.args[:len(d.args)-1], "")
	switch {
	case d.name == "rewrite":
		path, modifier = d.args[0], "~"
	case modifier == "^~" && hasPatterns: // it comes before them
		path, modifier = "^"+regexp.QuoteMeta(path), "~"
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
	if m.PathRegex != "" && match.CheckRegex(m.PathRegex) != "" {
		m.PathRegex = ""
	}
	return m, m.Path+m.PathPrefix+m.PathRegex != ""
}

// runLocation has the part respond as a block says, as people close paths such as /metrics.
func (t *translation) runLocation(block []directive) bool {
	t.isUnchanged = true
	headers := map[string]string{}
	for _, d := range block {
		switch {
		case d.name == "deny" && slices.Equal(d.args, []string{"all"}):
			t.route.Respond, t.isUnchanged = &routetable.Respond{Status: http.StatusForbidden}, false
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

// runRewrite changes the path of the requests of the part, or redirects them. isOwn says that it stands in the location.
func (t *translation) runRewrite(args []string, isOwn bool) bool {
	if len(args) < 2 || len(args) > 3 || len(t.route.Split) == 0 {
		return false
	}
	pattern, target := args[0], args[1]
	if len(args) == 3 && (args[2] == "redirect" || args[2] == "permanent") {
		code := map[string]int{"redirect": http.StatusFound, "permanent": http.StatusMovedPermanently}[args[2]]
		if p, err := regexp.Compile(pattern); err == nil { // ^(/app)$ $1/ is for one path
			if only := strings.NewReplacer("^", "", "$", "", "(", "", ")", "").Replace(pattern); regexp.QuoteMeta(only) == only && p.MatchString(only) {
				target = p.ReplaceAllString(only, strings.ReplaceAll(target, "$1", "${1}"))
			}
		}
		return t.redirectTo(target, code)
	}
	if stays := isOwn && args[len(args)-1] == "break"; !strings.HasPrefix(target, "/") || !stays && t.mayLeave(target) {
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

// mayLeave reports whether a rewritten path may be that of another Ingress or Service: nginx would go on there, with
// the guards that it has.
func (t *translation) mayLeave(target string) bool {
	start, _, _ := strings.Cut(target, "$")
	isWithin := strings.HasPrefix(start, t.path)
	return slices.ContainsFunc(t.server.locations, func(l *location) bool {
		isSame := l.of == t.of && reflect.DeepEqual(l.service, t.service)
		return !isSame && overlap(start, literalStart(l.path)) && (!isWithin || len(l.path) >= len(t.path)) && !t.config.isExempt("no-auth-locations", l.path)
	})
}
