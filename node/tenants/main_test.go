package tenants_test

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/programs"
)

// programDir holds the meshgw that all tests share. It is empty until a test needs the program.
var programDir string

func TestMain(m *testing.M) {
	m.Run()
	_ = os.RemoveAll(programDir)
}

var buildProgram = sync.OnceValue(func() (err error) {
	programs.ClearSettings()
	if programDir, err = os.MkdirTemp("", "meshgw"); err != nil {
		return err
	}
	return programs.Compile(programDir, false, programs.Meshgw)
})

// program is like programs.Build, but links meshgw only once.
func program(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes; make test-long runs it")
	}
	programs.DependOn(t, programs.Meshgw)
	if err := buildProgram(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(programDir, "meshgw")
}
