package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// maxTerms bounds the alternatives of a rule, whose number can grow exponentially with its length.
const maxTerms = 256

// proxyHeader matches the headers that Traefik replaces or removes before it evaluates a rule.
var proxyHeader = regexp.MustCompile(
	`(?i)^(?:host|x-real-ip|x-forwarded-(?:for|host|method|port|prefix|proto|server|uri|tls-client-cert.*))$`,
)

// term is one alternative of a rule. A request must meet all of its conditions.
type term struct {
	host string
	path path
	rest routetable.Match // the conditions on anything but the path

	// A term with an unsupported condition lacks that condition, so it matches more requests than Traefik's rule.
	unsupported string
	hostPattern *regexp.Regexp // narrows such a term to some hosts
}

func (t *term) hostOrAny() string { return cmp.Or(t.host, "*") }

func (t *term) match() []routetable.Match { return []routetable.Match{t.narrowed(t.path.match())} }

// narrowed returns the term's conditions with those on the path replaced by paths.
func (t *term) narrowed(paths routetable.Match) routetable.Match {
	m := t.rest
	m.Path = paths.Path
	m.PathPrefix = paths.PathPrefix
	m.PathRegex = paths.PathRegex
	m.Exclude = slices.Concat(m.Exclude, paths.Exclude)
	return m
}

func isWildcard(host string) bool { return strings.HasPrefix(host, "*.") }

// coversHost reports whether the term may match a host name or a wildcard. Traefik's wildcard matches one label.
func (t *term) coversHost(host string) bool {
	if t.host == "" {
		return t.hostPattern == nil || isWildcard(host) || t.hostPattern.MatchString(host)
	}
	_, parent, _ := strings.Cut(host, ".")
	return t.host == host || t.host == "*."+parent
}

// parseRule returns the alternatives of a rule. Rules have the syntax of Go expressions.
func parseRule(rule string) ([]term, error) {
	expression, err := parser.ParseExpr(strings.ReplaceAll(rule, "\n", " "))
	if err != nil {
		return nil, fmt.Errorf("the rule is malformed: %w", err)
	}
	return expand(expression)
}

func expand(expression ast.Expr) ([]term, error) {
	switch e := expression.(type) {
	case *ast.ParenExpr:
		return expand(e.X)
	case *ast.CallExpr:
		return matcher(e)
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			return negate(e.X)
		}
	case *ast.BinaryExpr:
		left, leftErr := expand(e.X)
		right, rightErr := expand(e.Y)
		switch {
		case leftErr != nil || rightErr != nil:
			return nil, errors.Join(leftErr, rightErr)
		case e.Op == token.LOR && len(left)+len(right) <= maxTerms:
			return append(left, right...), nil
		case e.Op == token.LAND && len(left)*len(right) <= maxTerms:
			return product(left, right), nil
		case e.Op == token.LOR || e.Op == token.LAND:
			return nil, fmt.Errorf("the rule has more than %d alternatives", maxTerms)
		}
	}
	return nil, errors.New("the rule is malformed: write matchers such as Host(`example.com`), joined by && or ||")
}

// negate supports only paths, which become exclusions.
func negate(expression ast.Expr) ([]term, error) {
	terms, err := expand(expression)
	var negated term
	for _, t := range terms {
		others := len(t.rest.Methods) + len(t.rest.Headers) + len(t.rest.Query) + len(t.rest.Exclude)
		isPathOnly := t.path.kind != anyPath && t.host == "" && others == 0
		if !isPathOnly || t.unsupported != "" {
			return []term{{unsupported: "a negation of anything but paths"}}, err
		}
		m := t.path.match()
		excluded := routetable.Paths{Path: m.Path, PathPrefix: m.PathPrefix, PathRegex: m.PathRegex}
		negated.rest.Exclude = append(negated.rest.Exclude, excluded)
	}
	return []term{negated}, err
}

func matcher(call *ast.CallExpr) ([]term, error) {
	name, _ := call.Fun.(*ast.Ident)
	var args []string
	for _, arg := range call.Args {
		if literal, ok := arg.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			text, _ := strconv.Unquote(literal.Value) // the parser has checked it
			args = append(args, text)
		}
	}
	hasArguments := len(args) > 0 && len(args) == len(call.Args) && !slices.Contains(args, "")
	if name == nil || !hasArguments {
		return nil, errors.New("the rule is malformed: a matcher needs arguments in backticks")
	}
	kind := strings.ToLower(name.Name)
	isHeader := (kind == "header" || kind == "headers") && len(args) == 2
	switch {
	case isHeader && proxyHeader.MatchString(args[0]):
		return []term{{unsupported: "a condition on the header " + args[0] + ", whose value a client could forge"}}, nil
	case isHeader:
		headers := []routetable.NameValue{{Name: args[0], Value: args[1]}}
		return []term{{rest: routetable.Match{Headers: headers}}}, nil
	case kind == "query" && len(args) == 2 && !strings.Contains(args[0], "="):
		query := []routetable.NameValue{{Name: args[0], Value: args[1]}}
		return []term{{rest: routetable.Match{Query: query}}}, nil
	}
	var terms []term
	for _, arg := range args { // Traefik 2 allows several alternatives
		t, ok := condition(kind, arg)
		if !ok {
			t.unsupported = fmt.Sprintf("%s(`%s`)", name.Name, arg)
		}
		terms = append(terms, t)
	}
	return terms, nil
}

// namedPattern matches a part of a host such as {name:[a-z]+}.
var namedPattern = regexp.MustCompile(`\{\w+:(.*?)\}`)

func condition(kind, arg string) (t term, isSupported bool) {
	switch kind {
	case "host":
		if arg != "*" {
			t.host = strings.TrimSuffix(strings.ToLower(arg), ".")
		}
		return t, true
	case "hostregexp":
		pattern := namedPattern.ReplaceAllString(arg, "$1") // the syntax of Traefik 2
		if slices.Contains([]string{".+", ".*"}, strings.Trim(pattern, "^$")) {
			return t, true
		}
		if !strings.Contains(pattern, "{") {
			t.hostPattern, _ = regexp.Compile("(?i)" + pattern) // without a pattern, the term matches every host
		}
	case "method":
		t.rest.Methods = []string{strings.ToUpper(arg)}
		return t, true
	case "path", "pathprefix":
		if fixed, _, isTemplate := strings.Cut(arg, "{"); isTemplate { // the syntax of Traefik 2
			t.path = path{pathPrefix, fixed}
			return t, false
		}
		t.path = path{map[string]pathKind{"path": exactPath, "pathprefix": pathPrefix}[kind], arg}
		return t, true
	case "pathregexp":
		t.path = path{pathPattern, arg}
		return t, true
	}
	return t, false
}

func product(left, right []term) (all []term) {
	for _, a := range left {
		for _, b := range right {
			if both, canMatch := intersect(a, b); canMatch {
				all = append(all, both)
			}
		}
	}
	return all
}

func intersect(a, b term) (both term, canMatch bool) {
	both = a
	switch {
	case b.host == "" || (a.host != "" && b.coversHost(a.host)):
	case a.host == "" || a.coversHost(b.host):
		both.host = b.host
	default:
		return both, false
	}
	if b.hostPattern != nil {
		both.hostPattern = b.hostPattern
	}
	if b.unsupported != "" {
		both.unsupported = b.unsupported
	}
	if len(b.rest.Methods) > 0 {
		both.rest.Methods = b.rest.Methods
	}
	both.rest.Headers = both.join(a.rest.Headers, b.rest.Headers, strings.EqualFold)
	both.rest.Query = both.join(a.rest.Query, b.rest.Query, func(x, y string) bool { return x == y })
	both.rest.Exclude = slices.Concat(a.rest.Exclude, b.rest.Exclude)
	switch {
	case b.path.includes(a.path):
	case a.path.includes(b.path):
		both.path = b.path
	case a.path.kind == pathPattern || b.path.kind == pathPattern:
		both.unsupported = "PathRegexp together with another condition on the path"
	default:
		return both, false
	}
	return both, len(a.rest.Methods) == 0 || slices.Equal(a.rest.Methods, both.rest.Methods)
}

// join combines conditions on values. A route can have only one condition for each name.
func (t *term) join(a, b []routetable.NameValue, isSameName func(x, y string) bool) []routetable.NameValue {
	all := slices.Clone(a)
	for _, condition := range b {
		i := slices.IndexFunc(all, func(known routetable.NameValue) bool {
			return isSameName(known.Name, condition.Name)
		})
		if i < 0 {
			all = append(all, condition)
		} else if all[i].Value != condition.Value {
			t.unsupported = "several conditions on " + condition.Name
		}
	}
	return all
}
