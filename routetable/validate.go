package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/text/printable"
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
// and of protected routes whose guards a request can bypass.
func ValidateFirst(spec *Spec, limit int) Problems {
	v := newValidator()
	v.maxReported = limit
	all := v.all(spec, spec.Objects())
	if all.Err() != nil {
		return all
	}
	table := new(Table).Recompile(spec.sorted(nil), crdt.Stamp{}, "")
	return slices.Concat(all, table.Unused(spec), table.Bypassed(spec, func(ID) bool { return true }))
}

func (v *validator) all(part *Spec, all Objects) Problems {
	v.step = all.step
	validateAll[Upstream](v, "upstreams", part.Upstreams, v.upstream)
	validateAll[Route](v, "routes", part.Routes, v.route)
	validateAll[Limit](v, "limits", part.Limits, v.limit)
	validateAll[Tenant](v, "tenants", part.Tenants, v.tenant)
	validateAll[Access](v, "access", part.Access, v.access)
	validateAll[Listener](v, "listeners", part.Listeners, v.listener)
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
	case *Trial:
		v.trial(o)
	}
	return v.problems
}

// validator collects problems. path and object are the current position. It has more than 40
// methods because each part of a route file that has rules has one.
type validator struct {
	check.Reporter // reports errors at the current position, like errorf

	step func() // is called before each object of a list

	problems Problems
	path     string   // such as routes[0]
	object   string   // such as route/orders
	ignored  []string // the names of the warnings that the object silences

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
		v.step()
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
	if v.report(Warning, field, format, args) {
		v.problems[len(v.problems)-1].Name = string(name)
	}
}

// report adds a problem. It returns false if the limit for this severity is reached.
func (v *validator) report(s Severity, field, format string, args []any) bool {
	if v.maxReported > 0 && v.reported[s] > v.maxReported {
		return false
	}
	v.reported[s]++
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
	return true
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
