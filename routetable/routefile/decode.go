package routefile

import (
	"cmp"
	"encoding"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/internal/sched/yield"
	"github.com/meshgw/meshgw/routetable"
)

// decoder fills Go values from a tree and collects all errors.
type decoder struct {
	problems routetable.Problems
	fields   map[reflect.Type][]field

	sawHidden bool // a value may have been hidden by routetable.Hide
}

// field describes a field of a struct.
type field struct {
	name     string // key in a route file
	required bool
	nonZero  bool   // an optional number that must not be 0, because 0 means that it is absent
	or       string // the key that can take the place of a required key
	typ      reflect.Type
	isNested bool // the value may be a list or a mapping
}

// path is the field path of a value. It is only converted to a string for an error.
type path struct {
	above *path
	key   string // key in a mapping; empty for a list element
	index int
}

func (p *path) String() string {
	switch {
	case p == nil:
		return ""
	case p.key == "":
		return p.above.String() + "[" + strconv.Itoa(p.index) + "]"
	case p.above == nil:
		return p.key
	}
	return p.above.String() + "." + p.key
}

func decodeList[T any](d *decoder, name string, objects map[string][]*node, into *[]T) {
	if len(objects[name]) == 0 {
		return
	}
	*into = make([]T, len(objects[name]))
	for i, n := range objects[name] {
		if len(d.problems) > maxProblems {
			return // no more errors are shown, and the result is not used
		}
		yield.ToRequests()
		d.value(n, &path{&path{key: name}, "", i}, reflect.ValueOf(into).Elem().Index(i))
	}
}

func (d *decoder) report(n *node, at *path, format string, args ...any) {
	if len(d.problems) <= maxProblems {
		d.problems = append(d.problems, n.problem(at.String(), format, args...))
	}
}

// value decodes n into v.
func (d *decoder) value(n *node, at *path, v reflect.Value) {
	d.sawHidden = d.sawHidden || routetable.HasHidden([]byte(n.text))
	if v.Kind() == reflect.Pointer {
		if n.shape == null {
			d.report(
				n,
				at,
				"expected %s, got nothing%s",
				expected(v.Type().Elem()),
				d.emptyBlockHint(at, v.Type().Elem()),
			)
			return
		}
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	if rate, ok := reflect.TypeAssert[*routetable.Rate](v.Addr()); ok {
		var written writtenRate
		d.text(n, at, &written)
		*rate = written.rate
		return
	}
	if u, ok := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); ok {
		d.text(n, at, u)
		return
	}
	want := scalar
	switch v.Kind() {
	case reflect.Struct, reflect.Map:
		want = mapping
	case reflect.Slice:
		want = list
	}
	if n.shape != want {
		hint := cmp.Or(
			d.bareKeyHint(n, v.Type()),
			noKeysHint(n, at),
			d.switchHint(n, at, v.Type()),
			inlineObjectHint(n, at, v.Type()),
		)
		d.report(n, at, "expected %s, got %s%s", expected(v.Type()), n.shape, hint)
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		d.structure(n, at, v)
	case reflect.Map:
		d.stringMap(n, at, v)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), len(n.items), len(n.items)))
		for i, item := range n.items {
			d.value(item, &path{at, "", i}, v.Index(i))
		}
	default:
		d.scalar(n, at, v)
	}
}

func (d *decoder) text(n *node, at *path, u encoding.TextUnmarshaler) {
	if n.shape != scalar {
		d.report(n, at, "expected a value, got %s", n.shape)
	} else if err := u.UnmarshalText([]byte(n.text)); err != nil {
		d.report(n, at, "%v, got %q", err, n.text)
	}
}

func (d *decoder) structure(n *node, at *path, v reflect.Value) {
	fields := d.fieldsOf(v.Type())
	for i, k := range n.keys {
		under := &path{above: at, key: k.text}
		f := indexOfField(fields, k.text)
		if f < 0 {
			if len(d.problems) <= maxProblems {
				d.report(k, under, "unknown key %q%s", k.text, d.unknownKeyHint(n, i, v.Type()))
			}
			continue
		}
		mistakes := len(d.problems)
		d.value(n.items[i], under, v.Field(f))
		if fields[f].nonZero && v.Field(f).IsZero() && len(d.problems) == mistakes {
			d.report(
				n.items[i],
				under,
				"expected a number above 0, got %q: remove the key to use the default",
				n.items[i].text,
			)
		}
	}
	for _, f := range fields {
		if !f.required || n.get(f.name) != nil {
			continue
		}
		hasAlternative := slices.ContainsFunc(strings.Split(f.or, ","), func(key string) bool {
			return key != "" && n.get(key) != nil
		})
		if !hasAlternative && !at.inDefaults() {
			d.report(n, at, "%s is missing", f.name)
		}
	}
}

// fieldsOf returns the fields of a struct type in order. The result is cached.
func (d *decoder) fieldsOf(t reflect.Type) []field {
	if fields, known := d.fields[t]; known {
		return fields
	}
	nestedKinds := []reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map, reflect.Struct}
	var fields []field
	for f := range t.Fields() {
		fields = append(fields, field{
			name:     fieldName(f),
			required: required(f),
			nonZero:  isNumber(f.Type) && !required(f),
			or:       f.Tag.Get("or"),
			typ:      f.Type,
			isNested: slices.Contains(nestedKinds, f.Type.Kind()),
		})
	}
	if d.fields == nil {
		d.fields = map[reflect.Type][]field{}
	}
	d.fields[t] = fields
	return fields
}

func indexOfField(fields []field, name string) int {
	for i := range fields {
		if fields[i].name == name {
			return i
		}
	}
	return -1
}

func (p *path) inDefaults() bool { return strings.HasPrefix(p.String(), "defaults.") }

// takesPlaceholders reports whether placeholders are allowed here: in header values, in the URLs of rewrites and
// redirects, in response_location, and in error pages.
func (p *path) takesPlaceholders() bool {
	at := p.String()
	return strings.Contains(at, "_headers.set.") ||
		strings.Contains(at, "_headers.add.") ||
		strings.Contains(at, "_headers.set_if_absent.") ||
		p.isHeaderByStatus() ||
		strings.Contains(at, ".response_location[") ||
		p.isPageBody() ||
		p.isURLTemplate()
}

func (p *path) isHeaderByStatus() bool {
	_, rest, _ := strings.Cut(p.String(), "_headers.by_status[")
	_, key, _ := strings.Cut(rest, "].")
	return strings.HasPrefix(key, "set.") || strings.HasPrefix(key, "add.")
}

func (p *path) isURLTemplate() bool {
	keys := strings.Split(p.String(), ".")
	return len(keys) > 1 && slices.Contains([]string{"rewrite", "redirect"}, keys[len(keys)-2]) &&
		slices.Contains([]string{"path_format", "query", "host"}, keys[len(keys)-1])
}

func (p *path) isPageBody() bool {
	at := p.String()
	return strings.Contains(at, "error_pages[") && strings.HasSuffix(at, "].body")
}

// fieldName returns the key of a field in a route file.
func fieldName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// required reports whether the key must be present.
func required(f reflect.StructField) bool {
	return !strings.Contains(f.Tag.Get("json"), ",omit")
}

// isNumber reports whether t is a number or a duration, but not a pointer to one.
func isNumber(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Int, reflect.Int64, reflect.Float64:
		return true
	}
	return false
}

func (d *decoder) stringMap(n *node, at *path, v reflect.Value) {
	m := reflect.MakeMap(v.Type())
	for i, k := range n.keys {
		value := reflect.New(v.Type().Elem()).Elem()
		d.value(n.items[i], &path{above: at, key: k.text}, value)
		m.SetMapIndex(reflect.ValueOf(strings.Clone(k.text)), value)
	}
	v.Set(m)
}

func (d *decoder) scalar(n *node, at *path, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		// Copied, because the table is in memory for longer than the text of the file.
		v.SetString(strings.Clone(storedText(n, at)))
		if n.page != nil && at.isPageBody() {
			v.SetString(*n.page)
		}
		if at.isLimitName() && new(writtenRate).UnmarshalText([]byte(n.text)) == nil {
			d.report(n, at, "expected the name of a limit, got %q%s", n.text, limitCure)
		}
		if n.placeholders && !at.takesPlaceholders() {
			d.report(
				n,
				at,
				"placeholders such as ${request.id} work only in request_headers, response_headers and error pages, "+
					"in response_location, and in the path_format, query and host of a rewrite or redirect; write $${ for the text ${",
			)
		}
		return
	case reflect.Bool:
		if x, ok := parseBool(n.text); ok {
			v.SetBool(x)
			return
		}
	case reflect.Int, reflect.Int64:
		digits := strings.TrimSuffix(n.text, ".0") // as tools write whole numbers that they have computed
		if x, err := strconv.ParseInt(digits, 10, 64); err == nil {
			v.SetInt(x)
			return
		}
	case reflect.Float64:
		if x, err := strconv.ParseFloat(n.text, 64); err == nil && !math.IsNaN(x) && !math.IsInf(x, 0) {
			v.SetFloat(x)
			return
		}
	}
	d.report(n, at, "expected %s, got %q%s", expected(v.Type()), n.text, inlineObjectHint(n, at, v.Type()))
}

// parseBool accepts the booleans of YAML 1.2. Ansible and Python write True.
func parseBool(text string) (value, ok bool) {
	switch text {
	case "true", "True", "TRUE":
		return true, true
	case "false", "False", "FALSE":
		return false, true
	}
	return false, false
}

// namedKeys lists the keys of a block for an error message. It is empty if t is not a block, or has too many keys.
func namedKeys(t reflect.Type) string {
	const maxNamed = 10 // a longer list would hide the error
	if t.Kind() != reflect.Struct || t == reflect.TypeFor[routetable.Rate]() || t.NumField() > maxNamed {
		return ""
	}
	var keys []string
	for f := range t.Fields() {
		keys = append(keys, fieldName(f))
	}
	return strings.Join(keys, ", ")
}

// expected describes the type of a field in error messages.
func expected(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[routetable.Duration]():
		return "a duration"
	case reflect.TypeFor[routetable.Bytes]():
		return "a size"
	case reflect.TypeFor[routetable.Rate]():
		return "a rate"
	}
	switch t.Kind() {
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int64:
		return "a whole number"
	case reflect.Float64:
		return "a number"
	case reflect.Slice:
		if keys := namedKeys(t.Elem()); keys != "" {
			return "a list of mappings with " + keys
		}
		return "a list"
	case reflect.Struct:
		if keys := namedKeys(t); keys != "" {
			return "a mapping with " + keys
		}
		return "a mapping"
	case reflect.Map:
		return "a mapping"
	}
	return "a value"
}

// IsUnknownKey reports whether the text of a mistake, as a node has sent it, is about a key that the node does not know.
func IsUnknownKey(mistake string) bool { return strings.HasPrefix(mistake, "unknown key ") }
