package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// Meshgw is the import path of the gateway.
const Meshgw = "github.com/meshgw/meshgw/cmd/meshgw"

// Build compiles the main package with that import path for one test, and returns the path of
// the program. With -short it skips the test instead.
func Build(tb testing.TB, program string) string {
	tb.Helper()
	if testing.Short() {
		tb.Skip("starts real processes; make test-long runs it")
	}
	ClearSettings()
	DependOn(tb, program)
	dir := tb.TempDir()
	if err := Compile(dir, false, program); err != nil {
		tb.Fatal(err)
	}
	return filepath.Join(dir, path.Base(program))
}

// Compile writes programs to dir. They are built without cgo, as in a release, unless race asks
// for the race detector. A test that runs one of the programs must also call [DependOn].
func Compile(dir string, race bool, programs ...string) error {
	root, err := repo.Root()
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "-C", root, "build", "-ldflags", "-s -w", "-o", dir+"/")
	if race {
		cmd.Args = append(cmd.Args, "-race")
	} else {
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	}
	cmd.Args = append(cmd.Args, programs...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", strings.Join(programs, " "), err, out)
	}
	return nil
}

// DependOn makes Go's test cache forget the results of the calling package when a source file of
// the program changes. The cache does not see what a subprocess reads, but it does record the
// files that a test looks at. It records nothing before the first test starts, so a call from
// TestMain would have no effect.
func DependOn(tb testing.TB, program string) {
	tb.Helper()
	once, _ := visited.LoadOrStore(program, sync.OnceValue(func() error { return visitSources(program) }))
	if err := once.(func() error)(); err != nil {
		tb.Fatal(err)
	}
}

var visited sync.Map

func visitSources(program string) error {
	// go.mod stands for the packages of other modules.
	const format = `{{with .Module}}{{if .Main}}{{.GoMod}}
{{$.Dir}}
{{range $.EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}{{end}}`
	root, err := repo.Root()
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "-C", root, "list", "-pgo=off", "-deps", "-f", format, program)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("list the sources of %s: %w", program, err)
	}
	for name := range strings.FieldsFuncSeq(string(out), func(r rune) bool { return r == '\n' }) {
		f, err := os.Open(name) // opening a directory records the size and time of each file in it
		if err != nil {
			return err
		}
		_ = f.Close()
	}
	return nil
}
