package doctor_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/test/repo"
)

// The commands of commands.go are typed at a real mesh by a test of test/e2e: this
// one sees to it that findings have no others.
func TestFindingsHaveOnlyCommandsThatAreTried(t *testing.T) {
	found := 0
	for _, name := range repo.Glob(t, "node/doctor/*.go") {
		if strings.HasSuffix(name, "_test.go") || filepath.Base(name) == "commands.go" {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if pair, ok := n.(*ast.KeyValueExpr); ok {
				if key, ok := pair.Key.(*ast.Ident); ok && key.Name == "Next" {
					found++
				}
			}
			if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING {
				for _, program := range []string{"meshgw ", "serf ", "ip ", "ss ", "curl ", "ping ", "kill "} {
					if strings.HasPrefix(text.Value[1:], program) {
						t.Errorf("%s has the command %s: it belongs into commands.go", name, text.Value)
					}
				}
			}
			return true
		})
	}
	if found < 15 {
		t.Errorf("found %d findings", found)
	}
}

// Ids of requests are chosen by clients.
func TestWhatClientsChoseIsOneWordOfACommand(t *testing.T) {
	for id, want := range map[string]string{
		"0190a5f0-41c2": "meshgw trace 0190a5f0-41c2",
		"a b":           "meshgw trace 'a b'",
		"$(reboot)":     "meshgw trace '$(reboot)'",
		"a'; reboot'":   `meshgw trace 'a'\''; reboot'\'''`,
		"--help":        "meshgw trace '--help'",
	} {
		r := well()
		r.Answers[0].Errors = []doctor.Failure{{Route: "r", Error: "500", Count: 5, Last: now, RequestID: id}}
		if got := diagnose(r).Checks[4].Findings[0].Next; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
