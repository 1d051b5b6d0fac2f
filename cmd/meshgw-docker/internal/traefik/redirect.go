package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// scheme returns the scheme of the route's requests, or "" for a listener that may have either.
func (c *chain) scheme() string {
	if listener := c.route.Listeners[0]; listener == "http" || listener == "https" {
		return listener
	}
	return ""
}

// redirectStatus returns a status that keeps the method. Traefik uses 301 and 302 for GET, which clients treat alike.
func redirectStatus(o options) int {
	if o.takeBool("permanent") {
		return 308
	}
	return 307
}

func (c *chain) redirectScheme(o options) error {
	redirect := &routetable.Redirect{Scheme: o.take("scheme"), Status: redirectStatus(o)}
	if text := o.take("port"); text != "" {
		port, err := plan.ParsePort(text)
		if err != nil {
			return err
		}
		redirect.Port = int(port)
	}
	if redirect.Scheme == "" || c.scheme() == "" {
		return errors.New("it needs a scheme, and the listener http or https")
	}
	if redirect.Scheme != c.scheme() {
		c.route.Redirect = redirect
	}
	return nil
}

var errRedirect = errors.New(
	"the rule needs a host, and the expression needs a slash where the path begins, outside the groups that match the host",
)

// ignoresPath matches the expressions that look only at the scheme and the host.
var ignoresPath = regexp.MustCompile(`^[^/]*:\\?/\\?/[^/]*/?\(\.[*+]\)\$?$`)

// redirectRegex translates an expression for the route's scheme and host.
func (c *chain) redirectRegex(d definition, o options) error {
	pattern := o.take("regex")
	replacement := o.take("replacement")
	status := redirectStatus(o)
	expression, err := regexp.Compile(pattern)
	if err != nil {
		return fmt.Errorf("regex: %w", err)
	}
	host := c.alternative.host
	if host == "" || isWildcard(host) || c.scheme() == "" {
		return errRedirect
	}
	origin := c.scheme() + "://" + host
	if ignoresPath.MatchString(strings.ReplaceAll(pattern, "[^/]", ".")) { // one sample shows its effect on every path
		const sample = "/a/b?c=d"
		target := expression.ReplaceAllString(origin+sample, replacement)
		if !expression.MatchString(origin + sample) {
			return c.closePathMatches(d, pattern, origin)
		}
		if target == origin+sample {
			return nil
		}
		if to, err := url.Parse(target); err == nil && to.RequestURI() == sample {
			c.route.Redirect = redirectTo(to, status)
			return nil
		}
	}
	c.remark(d, "the redirect looks only at the beginning of a request's path, and not at its query")
	s, err := substituteURL(expression, replacement, origin)
	switch {
	case err != nil:
		return err
	case s == nil:
		return c.closePathMatches(d, pattern, origin)
	}
	return c.addDetour(s, status)
}

// closePathMatches handles an expression that does not match the host, but whose wildcard can extend into the path, as in
// https://(.*)admin(.*). Such a redirect may hide these paths, so they respond with 503.
func (c *chain) closePathMatches(d definition, pattern, origin string) error {
	before, after, ok := cutAtWildcard(pattern)
	if !ok || !regexp.MustCompile(before).MatchString(origin) {
		return nil
	}
	regex := ".*" + after + ".*"
	match, err := c.alternative.path.within(regex)
	if err != nil {
		return err
	}
	c.remark(
		d,
		"if the text after the expression's wildcard is in the path instead of the host, the request gets 503 instead of the redirect",
	)
	closed := c.finish(branch{match: match})
	c.detours = append(c.detours, plan.StandIn(&closed))
	c.redirected = append(c.redirected, routetable.Paths{PathRegex: regex})
	return nil
}

func redirectTo(to *url.URL, status int) *routetable.Redirect {
	port, _ := strconv.Atoi(to.Port()) // zero if there is none
	return &routetable.Redirect{Scheme: to.Scheme, Host: to.Hostname(), Port: port, Status: status}
}

// slashInPattern matches a slash in an expression, with the groups that open directly before it.
var slashInPattern = regexp.MustCompile(`(?:\((?:\?:)?)*\\?/`)

// endOfScheme matches the colon after a scheme, with at most one of its two slashes.
var endOfScheme = regexp.MustCompile(`:(?:\\?/)?$`)

// groupAfterOrigin matches a replacement whose path begins with a group.
var groupAfterOrigin = regexp.MustCompile(`^(\w+://[^/$]*)?\$`)

// substituteURL divides an expression at the slash where the path begins. The part before that slash has the same result
// for all requests to one origin. substituteURL returns nil without an error if that part does not match the origin.
func substituteURL(expression *regexp.Regexp, replacement, origin string) (*substitution, error) {
	pattern := expression.String()
	for _, slash := range slashInPattern.FindAllStringIndex(pattern, -1) {
		before := pattern[:slash[0]]
		part := pattern[slash[0]:]
		head, headErr := regexp.Compile("(?:" + before + ")$")
		if headErr != nil || !isSimple(expression) || endOfScheme.MatchString(before) {
			continue // the slash is inside a group or a class, or follows the scheme
		}
		found := head.FindStringSubmatchIndex(origin)
		if found == nil {
			return nil, nil //nolint:nilnil // the middleware has no effect on this origin
		}
		s := &substitution{result: origin[:found[0]]}
		if strings.Contains(before, "(?i)") {
			s.regex = "(?i)"
		}
		s.add(expression, part, replacement, head.FindStringSubmatch(origin), 1)
		if strings.HasPrefix(part, "(") { // the group begins with a slash, and a route merges the two slashes
			s.result = groupAfterOrigin.ReplaceAllString(s.result, "$1/$$")
		}
		return s, nil
	}
	return nil, errRedirect
}

// addDetour adds a route that redirects some of the router's paths. It has the middlewares that came before it.
func (c *chain) addDetour(s *substitution, status int) error {
	if c.path.isSet() {
		return errors.New("a redirect after a change of the path is not supported")
	}
	to, err := url.Parse(s.result)
	if err != nil || !isDetourTarget(to) {
		return errors.New(
			"the replacement must be a URL or a path, with a slash between the host and a group of the path",
		)
	}
	match, err := c.alternative.path.within(s.regex)
	if err != nil {
		return err
	}
	detour := *c
	detour.route.Redirect = redirectTo(to, status)
	detour.route.Redirect.PathTemplate = cmp.Or(to.EscapedPath(), "/")
	if to.RawQuery != "" {
		detour.route.Redirect.Query = &to.RawQuery
	}
	c.detours = append(c.detours, detour.finish(branch{match: match}))
	c.redirected = append(c.redirected, routetable.Paths{PathRegex: s.regex})
	return nil
}

// isDetourTarget reports whether to is a URL with a constant host, or an absolute path. Neither may have a fragment.
func isDetourTarget(to *url.URL) bool {
	if to.Fragment != "" || strings.Contains(to.Host, "$") {
		return false
	}
	return to.Host != "" || strings.HasPrefix(to.Path, "/")
}
