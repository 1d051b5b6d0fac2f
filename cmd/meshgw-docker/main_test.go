package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/test/programs"
)

// asProgram is set in processes that are to be meshgw-docker and not a test.
const asProgram = "MESHGW_DOCKER_AS_PROGRAM"

// bin is the directory of the program meshgw.
var bin string

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr))
	}
	programs.ClearSettings()
	os.Exit(func() int {
		var err error
		if bin, err = os.MkdirTemp("", "meshgw-docker-"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(bin)
		os.Setenv("DOCKER_HOST", "unix://"+filepath.Join(bin, "no-engine")) // no test may reach this machine's Docker
		flag.Parse()
		if !testing.Short() {
			if err := programs.Compile(bin, false, programs.Meshgw); err != nil {
				fmt.Fprintln(os.Stderr, err)
				return 1
			}
		}
		return m.Run()
	}())
}

// meshgw returns the path of the gateway. With -short it skips the test instead.
func meshgw(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes; make test-long runs it")
	}
	programs.DependOn(t, programs.Meshgw)
	return filepath.Join(bin, "meshgw")
}
