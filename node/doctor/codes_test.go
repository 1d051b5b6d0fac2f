package doctor_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/test/repo"
)

// inspectSources visits the syntax of the package and of the findings of the parts, without tests.
func inspectSources(t *testing.T, visit func(at token.Position, n ast.Node)) {
	t.Helper()
	files := token.NewFileSet()
	for _, path := range repo.Glob(t, "node/doctor/*.go", "node/*/findings.go", "node/*/*/findings.go", "api/doctor.go") {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			visit(files.Position(n.Pos()), n)
		}
	}
}

// findingLiterals returns the literals of api.Finding that n is, or that it lists without their type.
func findingLiterals(n ast.Node) (all []*ast.CompositeLit) {
	literal, ok := n.(*ast.CompositeLit)
	if !ok || literal.Type == nil {
		return nil
	}
	switch types.ExprString(literal.Type) {
	case "api.Finding":
		return []*ast.CompositeLit{literal}
	case "[]api.Finding":
		for _, element := range literal.Elts {
			if inner, ok := element.(*ast.CompositeLit); ok {
				all = append(all, inner)
			}
		}
	}
	return all
}

func codeOf(literal *ast.CompositeLit) ast.Expr {
	for _, element := range literal.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == "Code" {
			return field.Value
		}
	}
	return nil
}

// documentedCodes returns the codes in the manual's table.
func documentedCodes(t *testing.T) (codes []string) {
	t.Helper()
	page := repo.Read(t, "docs/reference/doctor.md")
	_, table, _ := strings.Cut(string(page), "| Check | Codes |")
	table, _, _ = strings.Cut(table, "\n\n")
	for row := range strings.Lines(table) {
		_, cell, _ := strings.Cut(row, " | ")
		for _, match := range documentedCode.FindAllStringSubmatch(cell, -1) {
			codes = append(codes, match[1])
		}
	}
	return codes
}

var documentedCode = regexp.MustCompile("`([a-z0-9_]+)`")

func TestEveryFindingHasADocumentedCode(t *testing.T) {
	documented := documentedCodes(t)
	check := func(at token.Position, code ast.Expr) {
		if code == nil {
			t.Errorf("%v: the finding has no code", at)
		}
		if text, ok := code.(*ast.BasicLit); ok && !slices.Contains(documented, strings.Trim(text.Value, `"`)) {
			t.Errorf("%v: docs/reference/doctor.md lacks the code %s", at, text.Value)
		}
	}
	inspectSources(t, func(at token.Position, n ast.Node) {
		for _, literal := range findingLiterals(n) {
			check(at, codeOf(literal))
		}
		if call, ok := n.(*ast.CallExpr); ok && takesCode(call) {
			check(at, call.Args[0])
		}
	})
}

// takesCode reports whether call makes findings with the code in its first argument.
func takesCode(call *ast.CallExpr) bool {
	name := types.ExprString(call.Fun)
	return strings.HasSuffix(name, ".findings") || name == "doctor.Each"
}

// A code that no check asks for would be taken for that of a later release, and would be only a note.
func TestEveryFindingOfAPartBelongsToACheck(t *testing.T) {
	var made, shown []string
	inspectSources(t, func(at token.Position, n ast.Node) {
		call, isCall := n.(*ast.CallExpr)
		switch {
		case isCall && types.ExprString(call.Fun) == "r.reported":
			for _, code := range call.Args {
				if _, isLiteral := code.(*ast.BasicLit); isLiteral {
					shown = append(shown, types.ExprString(code))
				}
			}
		case isCall && types.ExprString(call.Fun) == "doctor.Each":
			made = append(made, types.ExprString(call.Args[0]))
		case filepath.Base(at.Filename) == "findings.go":
			for _, literal := range findingLiterals(n) {
				made = append(made, types.ExprString(codeOf(literal)))
			}
		}
	})
	slices.Sort(made)
	slices.Sort(shown)
	if made = slices.Compact(made); len(made) == 0 || !slices.Equal(made, shown) {
		t.Errorf("the parts have the codes\n%v\nand the checks show\n%v", made, shown)
	}
}

func TestAFindingOfALaterReleaseIsANote(t *testing.T) {
	r := well()
	for i := range 2 {
		r.Answers[i].Findings = []api.Finding{{Code: "new_in_a_later_release", What: doctor.Reporters + ": news"}}
	}
	d := diagnose(r)
	if notes := d.Checks[2].Notes; !d.OK || len(notes) != 1 || notes[0].What != "eu-1, eu-2: news" {
		t.Errorf("got %+v", d.Checks[2])
	}
}

func TestNoDocumentedCodeHasBeenRenamed(t *testing.T) {
	texts := map[string]bool{}
	inspectSources(t, func(_ token.Position, n ast.Node) {
		if literal, ok := n.(*ast.BasicLit); ok {
			texts[literal.Value] = true
		}
	})
	for _, code := range documentedCodes(t) {
		if !texts[strconv.Quote(code)] {
			t.Errorf("no finding has the code %s", code)
		}
	}
}

func TestTheAdviceFollowsTheCodeAndNotTheReason(t *testing.T) {
	for code, want := range map[string]string{
		api.PendingOnTrial:     "meshgw routes trial show",
		api.PendingNotDeleted:  "meshgw routes diff r.yaml --prune # on eu-2",
		api.PendingFileInvalid: "meshgw routes validate r.yaml # on eu-2",
	} {
		r := well()
		r.Answers[1].Routes.Pending = []api.Pending{{Kind: "file", Name: "r.yaml", Reason: `unknown key "trial "`, Code: code}}
		if found := doctor.Diagnose(r).Checks[0].Findings; len(found) != 1 || found[0].Next != want {
			t.Errorf("%s: got %+v, want the advice %q", code, found, want)
		}
	}
}
