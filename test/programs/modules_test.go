package programs

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// All programs are in one module, so nothing but this test keeps a Kubernetes or broker client
// out of meshgw. If a program needs a new module, add the module to its list in testdata.
func TestEachProgramLinksOnlyTheExpectedModules(t *testing.T) {
	for _, main := range repo.Glob(t, "cmd/*/main.go") {
		program := filepath.Dir(main)
		t.Run(filepath.Base(program), func(t *testing.T) {
			t.Parallel()
			list := "testdata/" + filepath.Base(program) + ".modules"
			text, err := os.ReadFile(list)
			if err != nil {
				t.Fatal(err)
			}
			expected, linked := strings.Fields(string(text)), linkedModules(t, program)
			for _, module := range linked {
				if !slices.Contains(expected, module) {
					t.Errorf("the program links %s, which is not in %s", module, list)
				}
			}
			for _, module := range expected {
				if !slices.Contains(linked, module) {
					t.Errorf("the program no longer links %s: remove it from %s", module, list)
				}
			}
		})
	}
}

// linkedModules returns the other modules that the Linux build of a program contains.
func linkedModules(t *testing.T, program string) []string {
	t.Helper()
	const format = `{{with .Module}}{{if .Main}}dir {{$.Dir}}{{else}}module {{.Path}}{{end}}{{end}}`
	cmd := exec.CommandContext(t.Context(), "go", "list", "-pgo=off", "-deps", "-f", format, program)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOOS=linux", "CGO_ENABLED=0"), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	modules := map[string]bool{}
	for line := range strings.Lines(string(out)) {
		switch kind, value, _ := strings.Cut(strings.TrimSpace(line), " "); kind {
		case "module":
			modules[value] = true
		case "dir": // reading the directory makes Go's test cache depend on its files
			if _, err := os.ReadDir(value); err != nil {
				t.Fatal(err)
			}
		}
	}
	return slices.Sorted(maps.Keys(modules))
}
