package routetable

import (
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// userinfo matches the user:password@ of a URL, with the two slashes before it.
var userinfo = regexp.MustCompile(`//[^/?#\s"<>]+@`)

// eachUserinfo calls replace with the user:password of each URL in o, and the field that has it. The
// result replaces it. Every string of o is searched, so that no field that takes a URL can be forgotten.
func eachUserinfo(o Object, replace func(field, value string) string) {
	w := userinfoWalk{replace: replace, path: make([]pathStep, 0, 8)}
	w.visit(reflect.ValueOf(o))
}

// userinfoWalk visits the strings of an object. It builds the name of a field only if the field has a URL with userinfo.
type userinfoWalk struct {
	replace func(field, value string) string
	path    []pathStep
}

// pathStep is a field of the struct type in, a key of a map, or else an index of a list.
type pathStep struct {
	in    reflect.Type
	key   string
	index int
}

func (w *userinfoWalk) visit(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer && !v.IsNil():
		w.visit(v.Elem())
	case kind == reflect.Struct:
		for i := range v.NumField() {
			w.visitAt(pathStep{in: v.Type(), index: i}, v.Field(i))
		}
	case kind == reflect.Slice:
		for i := range v.Len() {
			w.visitAt(pathStep{index: i}, v.Index(i))
		}
	case kind == reflect.Map:
		for key, value := range v.Seq2() {
			changed := reflect.New(value.Type()).Elem() // the elements of a map cannot be set in place
			changed.Set(value)
			w.visitAt(pathStep{key: key.String()}, changed)
			if !reflect.DeepEqual(changed.Interface(), value.Interface()) {
				v.SetMapIndex(key, changed)
			}
		}
	case kind == reflect.String && v.CanSet() && strings.Contains(v.String(), "@"):
		v.SetString(userinfo.ReplaceAllStringFunc(v.String(), func(found string) string {
			return "//" + w.replace(w.field(), found[len("//"):len(found)-len("@")]) + "@"
		}))
	}
}

func (w *userinfoWalk) visitAt(step pathStep, v reflect.Value) {
	w.path = append(w.path, step)
	w.visit(v)
	w.path = w.path[:len(w.path)-1]
}

// field returns the name of the current field, such as auth[0].forward.url.
func (w *userinfoWalk) field() string {
	var b strings.Builder
	for _, step := range w.path {
		switch {
		case step.in != nil:
			name, _, _ := strings.Cut(step.in.Field(step.index).Tag.Get("json"), ",")
			b.WriteString("." + name)
		case step.key != "":
			b.WriteString("." + step.key)
		default:
			b.WriteString("[" + strconv.Itoa(step.index) + "]")
		}
	}
	return strings.TrimPrefix(b.String(), ".")
}
