package routetable_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/repo"
)

// specFiles are the files of this package whose comments become the schema and the reference.
var specFiles = []string{
	"auth.go", "limit.go", "listener.go", "object.go", "rewrite.go", "route.go", "tenant.go", "upstream.go",
}

// specComments returns the comments of all types of a route file, including those of features.
func specComments(t *testing.T) map[string]string {
	t.Helper()
	files := repo.Glob(t, "routetable/*spec/*.go")
	all := map[string]string{}
	for _, file := range slices.Concat(specFiles, files) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for name, comment := range commentsOf(t, file) {
			if _, taken := all[name]; taken {
				t.Errorf("%s: the schema and the reference already have a type %s", file, name)
			}
			all[name] = comment
		}
	}
	return all
}

func TestOtherProgramsCanNameEveryTypeOfARouteFile(t *testing.T) {
	t.Parallel()
	aliases, seen := commentsOf(t, "object_features.go"), map[reflect.Type]bool{}
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		if seen[typ] {
			return
		}
		seen[typ] = true
		if _, has := aliases[typ.Name()]; !has && strings.HasSuffix(typ.PkgPath(), "spec") {
			t.Errorf("object_features.go has no alias %s for %v", typ.Name(), typ)
		}
		switch typ.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Map:
			visit(typ.Elem())
		case reflect.Struct:
			for f := range typ.Fields() {
				visit(f.Type)
			}
		}
	}
	visit(reflect.TypeFor[routetable.Spec]())
}
