package dataplane_test

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

var update = flag.Bool("update", false, "rewrite the parts of the docs that are made from the code")

func TestTheReferenceHasEveryErrorCode(t *testing.T) {
	comments := map[string]string{} // by constant
	file, err := parser.ParseFile(token.NewFileSet(), "protocol/problem/problem.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, decl := range file.Decls {
		constants, ok := decl.(*ast.GenDecl)
		if !ok || constants.Tok != token.CONST {
			continue
		}
		for _, spec := range constants.Specs {
			if value, ok := spec.(*ast.ValueSpec); ok && value.Comment != nil {
				names = append(names, value.Names[0].Name)
				comments[value.Names[0].Name] = strings.TrimSpace(value.Comment.Text())
			}
		}
	}
	var b strings.Builder
	b.WriteString("| Code | Status | gRPC status | Meaning |\n| --- | --- | --- | --- |\n")
	for c := problem.NoRoute; c.String() != ""; c++ {
		if int(c) > len(names) {
			t.Fatalf("%v has no comment that describes it", c)
		}
		fmt.Fprintf(&b, "| `%v` | %d | %v | %s |\n", c, c.Status(), c.GRPCStatus(), comments[names[c-1]])
	}
	if err := docpage.Check(repo.Path(t, "docs/reference/errors.md"), "errors", b.String(), *update); err != nil {
		t.Error(err)
	}
}
