package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

type pathKind int

const (
	anyPath pathKind = iota
	exactPath
	pathPrefix
	pathPattern
)

// path is a condition on the path.
type path struct {
	kind pathKind
	text string
}

// includes reports whether p is known to match every path that other matches.
func (p path) includes(other path) bool {
	isLiteral := other.kind == exactPath || other.kind == pathPrefix
	if p.kind == anyPath || p == other {
		return true
	}
	return p.kind == pathPrefix && isLiteral && strings.HasPrefix(other.text, p.text)
}

// match converts the condition. A prefix becomes a regular expression, because Traefik's /api also matches /apiary.
func (p path) match() routetable.Match {
	switch {
	case p.kind == exactPath:
		return routetable.Match{Path: p.text}
	case p.kind == pathPattern:
		return routetable.Match{PathRegex: ".*(?:" + withEscapes(p.text) + ").*"}
	case p.kind == pathPrefix && p.text != "/":
		return routetable.Match{PathRegex: regexp.QuoteMeta(p.text) + ".*"}
	}
	return routetable.Match{PathPrefix: "/"}
}

// within returns a condition for the paths that match both p and a regular expression. A route has only one condition on
// the path, so the paths outside p are excluded.
func (p path) within(regex string) (routetable.Match, error) {
	m := routetable.Match{PathRegex: regex}
	fixed := ""
	if compiled, err := regexp.Compile(regex); err == nil {
		fixed, _ = compiled.LiteralPrefix()
	}
	if p.includes(path{pathPrefix, cmp.Or(fixed, "/")}) {
		return m, nil
	}
	if p.kind == pathPattern || !canonical.IsPlainPath([]byte(p.text)) {
		return m, errors.New("a middleware with a regular expression is not supported for this rule's path")
	}
	outside := `[^\s\S]` // nothing that follows a prefix is outside it
	if p.kind == exactPath {
		outside = ".+"
	}
	for i := len(p.text) - 1; i > 0; i-- { // the path ends here, differs here, or differs later
		outside = fmt.Sprintf(`(?:|[^\x%02x].*|%s%s)`, p.text[i], regexp.QuoteMeta(p.text[i:i+1]), outside)
	}
	m.Exclude = []routetable.Paths{{PathRegex: "/" + outside}}
	return m, nil
}

// pathChange is what a router's middlewares do to the path: they strip the first prefix that matches, and then add one.
type pathChange struct {
	strip       []string
	add         string
	replacement string        // replaces the whole path instead
	pattern     *substitution // replaces the paths that it matches instead
}

func (c *pathChange) isSet() bool {
	return len(c.strip) > 0 || c.add != "" || c.replacement != "" || c.pattern != nil
}

// branch is a part of the paths that a condition matches, with their rewrite.
type branch struct {
	match    routetable.Match
	rewrite  *routetable.Rewrite
	stripped string
}

// branches divides the paths of p by the prefix that is stripped from them. Branches for longer prefixes win, because
// their expressions begin with more fixed text.
func (c *pathChange) branches(p path) ([]branch, error) {
	switch {
	case c.replacement != "":
		return []branch{{match: p.match(), rewrite: &routetable.Rewrite{Path: c.replacement}}}, nil
	case c.pattern != nil:
		matched, err := p.within(c.pattern.regex)
		others := p.match()
		others.Exclude = []routetable.Paths{{PathRegex: c.pattern.regex}}
		rewrite := &routetable.Rewrite{PathTemplate: c.pattern.result}
		return []branch{{match: matched, rewrite: rewrite}, {match: others}}, err
	case len(c.strip) == 0 && c.add == "":
		return []branch{{match: p.match()}}, nil
	case p.kind == pathPattern:
		return nil, errors.New("a prefix cannot be stripped or added for a rule with PathRegexp")
	case p.kind == anyPath:
		p = path{pathPrefix, "/"}
	}
	var all []branch
	for i, prefix := range c.strip {
		isHidden := slices.ContainsFunc(c.strip[:i], func(earlier string) bool {
			return strings.HasPrefix(prefix, earlier)
		})
		if strings.HasPrefix(p.text, prefix) {
			return append(all, c.branch(p, prefix)), nil
		}
		if part := (path{pathPrefix, prefix}); !isHidden && p.includes(part) {
			all = append(all, c.branch(part, prefix))
		}
	}
	return append(all, c.branch(p, "")), nil
}

// branch returns the branch for paths that all begin with prefix.
func (c *pathChange) branch(p path, prefix string) branch {
	rest := strings.TrimPrefix(p.text[len(prefix):], "/")
	start := strings.TrimSuffix(c.add, "/") + "/"
	if p.kind == exactPath {
		return branch{p.match(), &routetable.Rewrite{Path: start + rest}, prefix}
	}
	dropped := regexp.QuoteMeta(strings.TrimSuffix(p.text, rest))
	if p.text == prefix && !strings.HasSuffix(prefix, "/") {
		dropped += "/?"
	}
	return branch{
		match:    routetable.Match{PathRegex: dropped + "(" + regexp.QuoteMeta(rest) + ".*)"},
		rewrite:  &routetable.Rewrite{PathTemplate: start + "$1"},
		stripped: prefix,
	}
}
