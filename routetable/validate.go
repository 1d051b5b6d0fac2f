package routetable

import (
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/sched/yield"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/textfile"
	"github.com/meshgw/meshgw/routetable/check"
)

// MaxName is the maximum length of an object's name in bytes.
const MaxName = 128

// Limits that keep the cost of a table bounded, wherever it comes from.
const (
	maxRespond = 64 << 10
	maxWeight  = 1_000_000
	// maxCount is the largest rate or burst.
	maxCount = 1 << 40

	maxPrecedence = 1_000_000
)

// Validate returns all problems of spec: first those of each object, then those between
// objects. It knows no lines and columns; routefile.File.Validate adds them.
func Validate(spec *Spec) Problems { return ValidatePart(spec, spec.Objects()) }

// ValidatePart validates the objects of part, and the references between all objects.
func ValidatePart(part *Spec, all Objects) Problems { return newValidator().all(part, all) }

// ValidateFirst does the same as Validate, but stops collecting after limit+1 errors and
// limit+1 warnings. Use it to show problems to a user. It also warns of routes that can never respond,
// and returns the errors of Table.OpenGuards and NginxCatchAlls.
func ValidateFirst(spec *Spec, limit int) Problems {
	spec = spec.withTeamKeys()
	v := newValidator()
	v.maxReported = limit
	all := append(v.all(spec, spec.Objects()), NginxCatchAlls(spec)...)
	if all.Err() != nil {
		return all
	}
	table := new(Table).Recompile(spec.sorted(nil), crdt.Stamp{}, "")
	errs := table.OpenGuards(spec, everyObject, all)
	return append(append(all, table.Unused(spec)...).withoutRepeated(errs), errs...)
}

func (v *validator) all(part *Spec, all Objects) Problems {
	validateAll[Upstream](v, "upstreams", part.Upstreams, v.upstream)
	validateAll[Route](v, "routes", part.Routes, v.route)
	validateAll[Limit](v, "limits", part.Limits, v.limit)
	validateAll[Tenant](v, "tenants", part.Tenants, v.tenant)
	validateAll[Access](v, "access", part.Access, v.access)
	validateAll[Listener](v, "listeners", part.Listeners, v.listener)
	validateAll[Team](v, "teams", part.Teams, v.team)
	if part.Trial != nil {
		v.enter(settingTrial, part.Trial)
		v.trial(part.Trial)
	}
	v.table(all)
	v.ports(all.Listeners, len(part.Listeners))
	return v.problems
}

// ValidateCrossObject returns the problems between objects; see Problem.CrossObject.
func ValidateCrossObject(all Objects) Problems {
	v := newValidator()
	v.table(all)
	v.ports(all.Listeners, 0)
	return v.problems
}

// table checks the references between objects.
func (v *validator) table(all Objects) {
	all = v.teams(all)
	v.references(all)
	v.identities(all.Tenants)
	v.routeTimeouts(all)
	v.queues(all)
	v.claimLimits(all)
	v.claimHashes(all)
	v.costLimits(all)
	v.ownRateNames(all)
	v.outsideRoutes(all)
}

// ValidateObject returns the problems of one object alone.
func ValidateObject(o Object) Problems {
	v := newValidator()
	v.enter("", o)
	v.objectName(o.ID().Name)
	v.warningNames()
	switch o := o.(type) {
	case *Upstream:
		v.upstream(o)
	case *Route:
		v.route(o)
	case *Limit:
		v.limit(o)
	case *Tenant:
		v.tenant(o)
	case *Access:
		v.access(o)
	case *Listener:
		v.listener(o)
	case *Team:
		v.team(o)
	case *Trial:
		v.trial(o)
	}
	return v.problems
}

// validator collects problems. path and object are the current position. It has more than 40
// methods because each part of a route file that has rules has one.
type validator struct {
	check.Reporter // reports errors at the current position, like errorf

	problems Problems
	path     string   // such as routes[0]
	object   string   // such as route/orders
	ignored  []string // the names of the warnings that the object silences

	isProtected  bool // the current object is a route with a guard
	hasSubdomain bool // the current route can use ${request.subdomain}

	maxReported int    // maximum number of problems per severity; 0 = all
	reported    [2]int // number of problems by severity
}

func newValidator() *validator {
	v := new(validator)
	v.Reporter = v.errorf
	return v
}

func validateAll[T any, P object[T]](v *validator, list string, objects []T, check func(P)) {
	first := make(map[string]int, len(objects))
	for i := range objects {
		yield.ToRequests()
		o := P(&objects[i])
		id := o.ID()
		v.at(list, i, o)
		v.objectName(id.Name)
		if j, dup := first[id.Name]; dup {
			v.errorf("name", "duplicate %s %q: already defined at %s[%d]", id.Kind, id.Name, list, j)
		} else {
			first[id.Name] = i
		}
		v.warningNames()
		check(o)
	}
}

func (v *validator) at(list string, i int, o Object) {
	v.enter(check.Element(list, i), o)
}

// enter makes o the current object. path is its place in the Spec.
func (v *validator) enter(path string, o Object) {
	v.path = path
	v.object = o.ID().String()
	v.ignored = ignoredBy(o)
	route, isRoute := o.(*Route)
	v.isProtected = isRoute && route.isProtected()
}

func (v *validator) errorf(field, format string, args ...any) {
	v.report(Error, field, format, args)
}

// crossErrorf reports an error in the relation between objects.
func (v *validator) crossErrorf(field, format string, args ...any) {
	if v.report(Error, field, format, args) {
		v.problems[len(v.problems)-1].crossObject = true
	}
}

// warnf reports a warning, unless the current object silences it.
func (v *validator) warnf(name warning, field, format string, args ...any) {
	if slices.Contains(v.ignored, string(name)) {
		return
	}
	opensGuard := v.opensGuard(name, field)
	if opensGuard {
		v.add(Warning, field, format, args) // it may become an error, so other warnings must not crowd it out
	} else if !v.report(Warning, field, format, args) {
		return
	}
	p := &v.problems[len(v.problems)-1]
	p.Name = string(name)
	p.opensGuard = opensGuard
}

// report adds a problem. It returns false if the limit for this severity is reached.
func (v *validator) report(s Severity, field, format string, args []any) bool {
	if v.maxReported > 0 && v.reported[s] > v.maxReported {
		return false
	}
	v.reported[s]++
	v.add(s, field, format, args)
	return true
}

func (v *validator) add(s Severity, field, format string, args []any) {
	path := v.path
	if path != "" && field != "" {
		path += "."
	}
	v.problems = append(v.problems, Problem{
		Severity: s,
		Path:     path + field,
		Object:   v.object,
		Message:  printable.Message(format, args...),
	})
}

func (v *validator) objectName(name string) {
	if !IsName(name) {
		v.errorf(
			"name",
			"expected a name of up to %d letters, digits, dots, dashes and underscores, got %q",
			MaxName,
			name,
		)
	}
}

// keyword checks a field that is empty or one of two or more keywords.
func (v *validator) keyword(field, value string, keywords ...string) {
	if value != "" && !slices.Contains(keywords, value) {
		last := len(keywords) - 1
		v.errorf(field, "expected %s or %s, got %q", strings.Join(keywords[:last], ", "), keywords[last], value)
	}
}

// choice is one of several fields that exclude each other.
type choice struct {
	name  string
	isSet bool
}

// oneOf reports an error unless exactly one of several fields is set.
func (v *validator) oneOf(field string, choices ...choice) {
	if v.atMostOne(field, choices...) == 0 {
		v.errorf(field, "expected one of %s, got none", namesOf(choices, ", "))
	}
}

// atMostOne reports an error if several fields are set. It returns how many are.
func (v *validator) atMostOne(field string, choices ...choice) (count int) {
	for _, c := range choices {
		if c.isSet {
			count++
		}
	}
	if count > 1 {
		set := slices.DeleteFunc(slices.Clone(choices), func(c choice) bool { return !c.isSet })
		v.errorf(field, "expected only one of %s, got %s", namesOf(choices, ", "), namesOf(set, " and "))
	}
	return count
}

func namesOf(choices []choice, separator string) string {
	names := make([]string, len(choices))
	for i, c := range choices {
		names[i] = c.name
	}
	return strings.Join(names, separator)
}

// placeholders checks the placeholders in a text, and reports whether they are valid.
func (v *validator) placeholders(field, text string, allowed []string) bool {
	parts, _, err := parseTemplate(text, allowed)
	switch {
	case err != nil:
		v.errorf(field, "%v", err)
	case !v.hasSubdomain && slices.Contains(parts, Part{Variable: RequestSubdomain}):
		v.errorf(field, `${request.subdomain} needs a route with hosts that all begin with "*.", such as *.example.com`)
	default:
		return true
	}
	return false
}

// Severity says whether a Problem prevents the change.
type Severity uint8

// The severities.
const (
	Error Severity = iota
	Warning
)

// String returns the severity's name in lower case.
func (s Severity) String() string {
	if s == Warning {
		return "warning"
	}
	return "error"
}

// MarshalText writes what String returns.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Problem is an error or a warning about a Spec, with its position if the Spec was read
// from a file.
type Problem struct {
	Severity Severity `json:"severity"`
	File     string   `json:"file,omitempty"`
	Line     int      `json:"line,omitempty"`   // from 1; 0 = unknown
	Column   int      `json:"column,omitempty"` // from 1, in characters
	Path     string   `json:"field,omitempty"`  // such as routes[0].match[1].path
	Object   string   `json:"object,omitempty"` // such as route/orders
	Source   string   `json:"source,omitempty"` // the line with the error, or the part around the column if it is long
	Message  string   `json:"detail"`
	Name     string   `json:"name,omitempty"` // the name by which ignore_warnings silences a warning

	skipped     int  // characters that were cut off the start of Source
	crossObject bool // see CrossObject
	opensGuard  bool // Table.OpenGuards turns this warning into an error
}

// Quote sets the source line to show. skipped is the number of characters that are cut off
// its start.
func (p *Problem) Quote(source string, skipped int) {
	p.Source = source
	p.skipped = skipped
}

// CrossObject reports whether the error is in the relation of several objects, such as a
// reference to a missing one. Each object alone may be valid.
func (p *Problem) CrossObject() bool { return p.crossObject }

// Error returns the problem on one line: FILE:LINE:COLUMN: FIELD: MESSAGE. Long parts are
// cut.
func (p *Problem) Error() string {
	const maxMessage = 1000 // bytes of the message, which may list all possible values
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		b.WriteByte(':')
	}
	if p.Line > 0 {
		fmt.Fprintf(&b, "%d:%d:", p.Line, p.Column)
	}
	if b.Len() > 0 {
		b.WriteByte(' ')
	}
	if p.Severity == Warning {
		b.WriteString("warning: ")
	}
	if p.Path != "" {
		b.WriteString(printable.Short(p.Path))
		if p.Object != "" {
			fmt.Fprintf(&b, " (%s)", printable.Short(p.Object))
		}
		b.WriteString(": ")
	}
	message := p.Message
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	b.WriteString(message)
	if p.Name != "" {
		fmt.Fprintf(&b, " [%s]", p.Name)
	}
	return printable.Line(b.String())
}

// Show returns the same as Error, followed by the source line with a caret under the
// column.
func (p *Problem) Show() string {
	if p.Source == "" {
		return p.Error()
	}
	return p.Error() + "\n" + printable.Caret(p.Source, p.Line, p.Column-p.skipped)
}

// Problems is a list of problems, in the order of the objects.
type Problems []Problem

// Errors returns the problems that prevent the change.
func (ps Problems) Errors() Problems { return ps.bySeverity(Error) }

// Warnings returns the problems that do not prevent the change.
func (ps Problems) Warnings() Problems { return ps.bySeverity(Warning) }

func (ps Problems) bySeverity(s Severity) Problems {
	// This avoids a copy in the usual case. The list may be very long.
	if !slices.ContainsFunc(ps, func(p Problem) bool { return p.Severity != s }) {
		return slices.Clip(ps)
	}
	var out Problems
	for _, p := range ps {
		if p.Severity == s {
			out = append(out, p)
		}
	}
	return out
}

// Err returns the errors as a Problems, or nil if there are only warnings.
func (ps Problems) Err() error {
	if errs := ps.Errors(); len(errs) > 0 {
		return errs
	}
	return nil
}

// First returns at most limit problems, errors before warnings. If there are more, it
// appends a problem that says so.
func (ps Problems) First(limit int) Problems {
	if len(ps) <= limit {
		return ps
	}
	errs := len(ps.Errors())
	remaining := map[Severity]int{Error: limit, Warning: max(0, limit-errs)}
	out := make(Problems, 0, limit+1)
	for _, p := range ps {
		remaining[p.Severity]--
		if remaining[p.Severity] >= 0 {
			out = append(out, p)
		}
	}
	rest := Problem{
		Severity: Warning,
		Message:  fmt.Sprintf("more than %d problems: only the first ones are shown", limit),
	}
	if errs > limit {
		rest.Severity = Error
	}
	return append(out, rest)
}

// Brief returns the first problem on one line, with the number of further ones.
func (ps Problems) Brief() string {
	switch len(ps) {
	case 0:
		return ""
	case 1:
		return ps[0].Error()
	}
	return fmt.Sprintf("%s (and %d more)", ps[0].Error(), len(ps)-1)
}

// Error returns all problems, each with its source line. Warnings with the same text are
// shown once, followed by the names of the other objects.
func (ps Problems) Error() string {
	const maxObjects = 10
	alike := map[string][]string{} // objects by the text of the warning
	for _, p := range ps {
		if p.Severity == Warning {
			alike[p.Message] = append(alike[p.Message], p.Object)
		}
	}
	var shown []string
	for i := range ps {
		p := &ps[i]
		objects, isWarning := alike[p.Message]
		switch {
		case p.Severity != Warning:
			shown = append(shown, p.Show())
		case isWarning:
			shown = append(shown, p.Show())
			if len(objects) > 1 {
				named := objects[1:]
				more := ""
				if len(named) > maxObjects {
					named = named[:maxObjects]
					more = ", ..."
				}
				line := fmt.Sprintf("  the same for %d more: %s%s", len(objects)-1, strings.Join(named, ", "), more)
				shown = append(shown, printable.Line(line))
			}
			delete(alike, p.Message)
		}
	}
	return strings.Join(shown, "\n")
}

// DidYouMean returns the end of an error message that suggests the known word most similar
// to word, or "" if none is similar or there are too many to compare.
func DidYouMean(word string, known map[string]struct{}) string {
	if len(known) > check.MaxList || len(word) > MaxName {
		return ""
	}
	return textfile.DidYouMean(word, known)
}
