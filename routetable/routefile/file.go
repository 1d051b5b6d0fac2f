package routefile

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/internal/sched/yield"
	"github.com/meshgw/meshgw/routetable"
)

// Source is the text of a route file in YAML or JSON.
type Source struct {
	Name string // for error messages; included files are relative to its directory
	Data []byte

	// AllowsLargeYAML lets YAML have as many values as JSON, which can take a gigabyte to parse. Commands set it so that
	// they can read every export, but nodes do not.
	AllowsLargeYAML bool

	includesFollowed bool // the included files are among the sources, too; see FileReader
	hasIncluded      bool // a path or pattern in include matches a file

	unmatched routetable.Problems // a warning for each pattern in include that matches no file
}

// HasIncluded reports whether FileReader.Include has found a file that s includes.
func (s Source) HasIncluded() bool { return s.hasIncluded }

// File is the content of one or more route files, with the position of every value.
type File struct {
	Spec    *routetable.Spec
	objects map[string][]*node // by list, such as upstreams; in the same order as in Spec
	outline outline
	size    size // of the objects, with their defaults

	// inheritsEnabled has the circuit_breaker blocks that an upstream has written itself, but without the key enabled.
	inheritsEnabled map[*node]bool

	lacksHidden bool
}

// MayHaveHidden returns false if the file has no value for routetable.Spec.Reveal to restore.
func (f *File) MayHaveHidden() bool { return !f.lacksHidden }

// Decode reads one or more route files into one File. It is strict: unknown keys, values of
// the wrong type, duplicate keys and duplicate objects are errors. The error is a
// routetable.Problems with all of them, each with file, line and column.
//
// The top-level key "defaults" has default values for each kind of object (upstream, route,
// limit, tenant, access). They apply to the objects of the same file. Mappings are merged
// key by key; other values of the object replace the default. A route inherits only what its action can use.
//
// Short forms, such as a single value for a list or a URL for an upstream, become their long forms.
//
// Top-level keys that begin with "x-" are ignored. They may hold values that aliases refer to.
//
// ${NAME} and ${NAME:-default} are replaced by env. env may be nil where the sender of a
// file must not read environment variables. $${ is an escaped ${.
//
// A file without any content is an error: to delete all routes, it must have an empty list.
//
// Decode checks only the syntax and the types; File.Validate checks the rest. But if there
// is an error, Decode also returns validation errors of other objects, so that the user
// sees them all at once. It returns at most 1000 errors.
func Decode(env func(name string) (value string, set bool), files ...Source) (*File, error) {
	f := &File{Spec: new(routetable.Spec), objects: map[string][]*node{}}
	var problems routetable.Problems
	hasContent := false
	var built size
	for _, file := range files {
		root, ps := parse(file, env, &built)
		if built.isTooLarge() {
			return f, ps.Err()
		}
		problems = append(problems, ps...)
		if root == nil || root.shape == null {
			continue
		}
		hasContent = true
		f.outline.add(file, root)
		problems = append(problems, f.collect(root)...)
		if f.size.isTooLarge() {
			const format = "%s in all, once each object has its defaults"
			return f, routetable.Problems{cmp.Or(root.key("defaults"), root).problem("", format, f.size.excess())}.Err()
		}
		problems = append(problems, checkInclude(root, file.includesFollowed)...)
	}
	// An editor may be writing the file at this moment. To apply it would delete all its objects.
	if !hasContent && len(problems) == 0 && len(files) > 0 {
		problems = append(problems, routetable.Problem{
			File:    files[0].Name,
			Line:    1,
			Column:  1,
			Message: "the file is empty. To delete all routes, write routes: []",
		})
	}
	if problem, many := f.tooMany(); many {
		return f, append(problems, problem).Err()
	}
	var d decoder
	decodeList(&d, "upstreams", f.objects, &f.Spec.Upstreams)
	decodeList(&d, "routes", f.objects, &f.Spec.Routes)
	decodeList(&d, "limits", f.objects, &f.Spec.Limits)
	decodeList(&d, "tenants", f.objects, &f.Spec.Tenants)
	decodeList(&d, "access", f.objects, &f.Spec.Access)
	decodeList(&d, "listeners", f.objects, &f.Spec.Listeners)
	decodeList(&d, "teams", f.objects, &f.Spec.Teams)
	for _, n := range f.objects[trialKey] { // one at most
		d.value(n, &path{key: trialKey}, reflect.ValueOf(&f.Spec.Trial).Elem())
	}
	f.addOwners(&d)
	f.dropUnusedKeyLists()
	f.addSchemes(&d)
	f.addBursts(&d)
	f.lacksHidden = !d.sawHidden
	problems = append(problems, d.problems...)
	problems = append(problems, f.duplicates()...)
	if n := len(problems); n > 0 && n < maxProblems {
		problems = append(problems, f.unrelatedProblems(problems)...)
	}
	return f, sortedByPosition(withoutDuplicates(problems), files).First(maxProblems).Err()
}

// tooMany returns an error if the files have more objects than a table can hold.
func (f *File) tooMany() (p routetable.Problem, many bool) {
	remaining := maxObjects
	for _, list := range objectLists() {
		if objects := f.objects[list]; len(objects) > remaining {
			return objects[remaining].problem(list, "more than %d objects in all", maxObjects), true
		}
		remaining -= len(f.objects[list])
	}
	return p, false
}

// objectLists returns the keys of the lists, in the order of routetable.Kinds. trialKey has a mapping
// instead of a list.
func objectLists() []string {
	return []string{"upstreams", "routes", "limits", "tenants", "access", "listeners", "teams", trialKey}
}

const trialKey = "trial"

// unrelatedProblems returns validation errors of single objects that are not a consequence of
// problems.
func (f *File) unrelatedProblems(problems routetable.Problems) (more routetable.Problems) {
	type place struct {
		file         string
		line, column int
	}
	places := map[place]bool{}
	paths := map[string][]string{} // field paths by object, or by list
	for _, p := range problems {
		places[place{p.File, p.Line, p.Column}] = true
		if p.Path != "" {
			paths[objectPath(p.Path)] = append(paths[objectPath(p.Path)], p.Path)
		}
	}
	for _, p := range routetable.Validate(f.Spec).Errors() {
		if len(more) > maxProblems {
			break
		}
		p = f.Locate(routetable.Problems{p})[0]
		object := objectPath(p.Path)
		list, _, _ := strings.Cut(object, "[")
		follows := len(paths[list]) > 0 || slices.ContainsFunc(paths[object], func(o string) bool {
			return strings.HasPrefix(o, p.Path) || strings.HasPrefix(p.Path, o)
		})
		if !p.CrossObject() && !follows && !places[place{p.File, p.Line, p.Column}] {
			more = append(more, p)
		}
	}
	return more
}

// objectPath returns the part of a field path that selects the object, such as routes[0].
func objectPath(path string) string {
	if end := strings.IndexByte(path, ']'); end >= 0 {
		return path[:end+1]
	}
	return path
}

// collect adds the objects of a file to the lists of f.
func (f *File) collect(root *node) routetable.Problems {
	var d decoder
	if root.shape != mapping {
		const format = "expected a mapping with upstreams, routes, limits, tenants and access, got %s"
		return routetable.Problems{root.problem("", format, root.shape)}
	}
	if p, is := foreignFile(root); is {
		return routetable.Problems{p}
	}
	lists := map[string]string{
		"upstreams": routetable.KindUpstream,
		"routes":    routetable.KindRoute,
		"limits":    routetable.KindLimit,
		"tenants":   routetable.KindTenant,
		"access":    routetable.KindAccess,
		"listeners": routetable.KindListener,
		"teams":     routetable.KindTeam,
		trialKey:    routetable.KindSetting,
	}
	defaults := d.defaults(root.get("defaults"))
	earlierRoutes := len(f.objects["routes"])
	for i, k := range root.keys {
		value := root.items[i]
		kind := lists[k.text]
		switch {
		case k.text == "defaults", k.text == "include":
		case strings.HasPrefix(k.text, extension):
		case strings.HasPrefix(k.text, "//"), strings.HasPrefix(k.text, "/*"):
			d.report(k, nil, "%s", wrongComment)
		case k.text == ownersKey:
			f.collectOwners(&d, value)
		case k.text == "name":
			d.report(k, nil, "unknown key %q: if an object begins here, put a dash before it", k.text)
		case kind == "":
			meant := routetable.DidYouMean(k.text, map[string]struct{}{
				"upstreams": {},
				"routes":    {},
				"limits":    {},
				"tenants":   {},
				"access":    {},
				"listeners": {},
				"teams":     {},
				trialKey:    {},
				"defaults":  {},
				"include":   {},
				ownersKey:   {},
			})
			d.report(k, nil, "unknown key %q%s", k.text, cmp.Or(settingHint(k.text), meant, d.topLevelHint(k.text)))
		case value.shape == null:
		case k.text == trialKey:
			d.trial(f, k, value)
		case value.shape == mapping:
			d.report(value, &path{key: k.text}, "expected a list, got a mapping: begin each object with - name: NAME")
		case value.shape != list:
			d.report(value, &path{key: k.text}, "expected a list, got %s", value.shape)
		default:
			f.objects[k.text] = append(f.objects[k.text], f.complete(&d, kind, value.items, defaults[kind])...)
		}
	}
	f.addImpliedUpstreams(f.objects["routes"][earlierRoutes:], defaults[routetable.KindUpstream])
	return d.problems
}

// complete returns objects of a kind in their long form and with their defaults. It stops once f is too large.
func (f *File) complete(d *decoder, kind string, objects []*node, defaults *node) (all []*node) {
	typ := reflect.TypeOf(routetable.NewObject(kind))
	for _, object := range objects[:min(len(objects), maxObjects+1)] { // tooMany reports the last one
		yield.ToRequests()
		own := d.longShape(object, typ)
		merged := withDefaults(own, defaults)
		f.size.add(merged)
		if f.size.isTooLarge() {
			break
		}
		if kind == routetable.KindRoute && merged != own {
			merged = d.withoutUnusableDefaults(merged, own)
		}
		f.noteBreaker(own, merged)
		all = append(all, merged)
	}
	return all
}

// addImpliedUpstreams adds the upstreams that routes define by a URL, and changes these routes to refer to them.
func (f *File) addImpliedUpstreams(routes []*node, defaults *node) {
	for i := range routes {
		if route, upstream := splitOffUpstream(routes[i]); upstream != nil && !f.size.isTooLarge() {
			routes[i] = route
			upstream = withDefaults(upstream, defaults)
			f.size.add(upstream)
			f.objects["upstreams"] = append(f.objects["upstreams"], upstream)
		}
	}
}

// trial adds the trial of a file to f. All files together can have one.
func (d *decoder) trial(f *File, key, value *node) {
	if other := f.objects[trialKey]; len(other) > 0 {
		d.report(
			key,
			nil,
			"duplicate trial: already defined at %s%d:%d",
			other[0].file.prefix(),
			other[0].line,
			other[0].column,
		)
		return
	}
	f.objects[trialKey] = []*node{value}
}

// extension begins the top-level keys that a file may have for itself, as in other formats: for
// values with anchors.
const extension = "x-"

const wrongComment = "expected a key, got a comment: comments begin with #"

// duplicates returns an error for each object whose name is used twice, with both
// positions.
func (f *File) duplicates() routetable.Problems {
	var problems routetable.Problems
	for _, list := range objectLists() {
		first := make(map[string]*node, len(f.objects[list]))
		for i, object := range f.objects[list] {
			name := object.get("name")
			if name == nil || name.shape != scalar {
				continue
			}
			if other := first[name.text]; other != nil && len(problems) <= maxProblems {
				problems = append(problems, duplicate(&path{&path{&path{key: list}, "", i}, "name", 0}, object, other))
			} else {
				first[name.text] = object
			}
		}
	}
	return problems
}

// duplicate returns the error for an object that has the same name as an earlier object.
func duplicate(at *path, object, earlier *node) routetable.Problem {
	name := object.get("name")
	other := earlier.get("name")
	reason := ""
	if object.isImplied || earlier.isImplied {
		reason = ". A URL in a route's upstream defines an upstream with the name of that route"
	}
	return name.problem(
		at.String(),
		"duplicate name %q: already defined at %s%d:%d%s",
		name.text,
		other.file.prefix(),
		other.line,
		other.column,
		reason,
	)
}

// withoutDuplicates removes duplicates. An error in a default value is found again in each object that
// uses it.
func withoutDuplicates(problems routetable.Problems) routetable.Problems {
	type place struct {
		file, message string
		line, column  int
	}
	seen := map[place]bool{}
	var out routetable.Problems
	for _, p := range problems {
		at := place{p.File, p.Message, p.Line, p.Column}
		if !seen[at] {
			out = append(out, p)
		}
		seen[at] = true
	}
	return out
}

// sortedByPosition sorts problems by file, line and column.
func sortedByPosition(problems routetable.Problems, files []Source) routetable.Problems {
	place := make(map[string]int, len(files))
	for i, f := range files {
		place[f.Name] = i
	}
	slices.SortStableFunc(problems, func(a, b routetable.Problem) int {
		return cmp.Or(
			cmp.Compare(place[a.File], place[b.File]),
			cmp.Compare(a.Line, b.Line),
			cmp.Compare(a.Column, b.Column),
		)
	})
	return problems
}

// Validate validates the Spec and adds the positions, as Locate does. The result includes Warnings.
func (f *File) Validate() routetable.Problems {
	return f.Locate(append(routetable.ValidateFirst(f.Spec, maxProblems), f.Warnings()...))
}

// Locate adds file, line, column and source line to problems of f.Spec. The position of a
// missing field is that of its object. It returns at most 1000 problems.
func (f *File) Locate(problems routetable.Problems) routetable.Problems {
	problems = problems.First(maxProblems)
	out := make(routetable.Problems, len(problems))
	for i, p := range problems {
		if n := f.find(p.Path); n != nil && p.File == "" {
			p.File = n.file.name
			p.Line = int(n.line)
			p.Column = int(n.column)
			p.Path = f.writtenPath(p.Path)
			p.Quote(n.file.excerpt(p.Line, p.Column))
		}
		out[i] = p
	}
	return out
}

// find returns the node of a field path such as routes[0].match[1].path, or the nearest
// parent that exists.
func (f *File) find(path string) *node {
	if rest, ok := strings.CutPrefix(path, trialKey); ok && len(f.objects[trialKey]) > 0 {
		return f.objects[trialKey][0].find(rest)
	}
	head, rest, _ := strings.Cut(path, "]")
	kind, index, ok := strings.Cut(head, "[")
	i, err := strconv.Atoi(index)
	if !ok || err != nil || i >= len(f.objects[kind]) {
		return nil
	}
	return f.objects[kind][i].find(rest)
}

// find returns the node of a path below n, or the nearest parent that exists.
func (n *node) find(rest string) *node {
	for rest != "" {
		var next *node
		if rest[0] == '[' {
			index, after, _ := strings.Cut(rest[1:], "]")
			if i, err := strconv.Atoi(index); err == nil && i < len(n.items) {
				next = n.items[i]
				rest = after
			}
		} else {
			rest = strings.TrimPrefix(rest, ".")
			next, rest = n.longestKey(rest)
		}
		if next == nil {
			return n
		}
		n = next
	}
	return n
}

// longestKey returns the value of the longest key that rest begins with, and the remaining
// path. Keys such as header names may contain dots.
func (n *node) longestKey(rest string) (value *node, after string) {
	best := -1
	for i, k := range n.keys {
		tail, ok := strings.CutPrefix(rest, k.text)
		endsAtBoundary := tail == "" || tail[0] == '.' || tail[0] == '['
		if ok && len(k.text) > best && endsAtBoundary {
			value = n.items[i]
			after = tail
			best = len(k.text)
		}
	}
	return value, after
}
