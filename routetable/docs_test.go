package routetable_test

import (
	"bytes"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

// keysBegin and keysEnd enclose the generated part of docs/reference.md.
const (
	keysBegin = "<!-- made from the code by go test ./routetable -run Reference -update -->\n"
	keysEnd   = "<!-- end of what is made from the code -->\n"
)

func TestTheReferenceHasEveryKeyOfARouteFile(t *testing.T) {
	t.Parallel()
	const path = "../docs/reference.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, begins := bytes.Cut(page, []byte(keysBegin))
	_, tail, ends := bytes.Cut(rest, []byte(keysEnd))
	if !begins || !ends {
		t.Fatal("no place for the keys")
	}
	keys := keyTables(specComments(t))
	want := bytes.Join([][]byte{head, []byte(keysBegin), []byte(keys), []byte(keysEnd), tail}, nil)
	if *update {
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
		page = want
	}
	if !bytes.Equal(page, want) {
		t.Errorf("%s lacks keys: go test ./routetable -run Reference -update", path)
	}
}

// keyTables returns a table of all keys for each type of a route file.
func keyTables(comments map[string]string) string {
	var b strings.Builder
	seen := map[reflect.Type]bool{}
	queue := []reflect.Type{
		reflect.TypeFor[routetable.Upstream](), reflect.TypeFor[routetable.Route](),
		reflect.TypeFor[routetable.Limit](), reflect.TypeFor[routetable.Tenant](), reflect.TypeFor[routetable.Access](), reflect.TypeFor[routetable.Listener](), reflect.TypeFor[routetable.Trial](),
	}
	for len(queue) > 0 {
		typ := queue[0]
		queue = queue[1:]
		if seen[typ] {
			continue
		}
		seen[typ] = true
		about := strings.TrimPrefix(comments[typ.Name()], typ.Name()+" ")
		fmt.Fprintf(&b, "\n### %s\n\n%s %s\n\n| key | value | |\n| --- | --- | --- |\n", typ.Name(), typ.Name(), about)
		for f := range typ.Fields() {
			name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
			kind, inner := valueOf(f.Type)
			note := comments[typ.Name()+"."+f.Name]
			if options == "" {
				note = strings.TrimSuffix("required; "+note, "; ")
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", name, kind, note)
			if inner != nil {
				queue = append(queue, inner)
			}
		}
	}
	b.WriteByte('\n')
	return b.String()
}

// valueOf describes the value of a key. inner is the type of its elements if that has a
// table of its own.
func valueOf(t reflect.Type) (text string, inner reflect.Type) {
	switch t {
	case reflect.TypeFor[routetable.Duration](), reflect.TypeFor[routetable.FeatureDuration]():
		return "duration", nil
	case reflect.TypeFor[routetable.Bytes](), reflect.TypeFor[routetable.FeatureBytes]():
		return "size", nil
	case reflect.TypeFor[routetable.Rate]():
		return "rate", nil
	case reflect.TypeFor[routetable.Share]():
		return "share", nil
	}
	switch t.Kind() {
	case reflect.Pointer:
		return valueOf(t.Elem())
	case reflect.Slice:
		text, inner = valueOf(t.Elem())
		return "list of " + text, inner
	case reflect.Map:
		text, inner = valueOf(t.Elem())
		return "mapping of names to " + text, inner
	case reflect.Struct:
		if t.Name() == "" {
			return "`{}`", nil
		}
		return "[" + t.Name() + "](#" + strings.ToLower(t.Name()) + ")", t
	case reflect.String:
		return "text", nil
	case reflect.Bool:
		return "true or false", nil
	case reflect.Float64:
		return "number", nil
	}
	return "whole number", nil
}
