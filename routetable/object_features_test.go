package routetable_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// specFiles are the files of this package whose comments become the schema and the reference.
var specFiles = []string{
	"auth.go", "bymodel.go", "limit.go", "listener.go", "object.go", "rewrite.go", "route.go", "team.go", "tenant.go",
	"upstream.go",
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
