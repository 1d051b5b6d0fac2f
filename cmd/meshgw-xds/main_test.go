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

// These tests run meshgw-xds and the nodes as processes of their own, on loopback, with clients of grpc-go. The benchmarks
// report how long the same scenarios take.

// asProgram is set in processes that are to be meshgw-xds and not a test.
const asProgram = "MESHGW_XDS_AS_PROGRAM"

// bin is the directory of the program meshgw.
var bin string

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		os.Exit(run(context.Background(), os.Args[1:], os.Stdout, os.Stderr))
	}
	if os.Getenv(asGrpcurl) != "" {
		if err := listServices(os.Args[2]); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	programs.ClearSettings()
	os.Exit(func() int {
		var err error
		if bin, err = os.MkdirTemp("", "meshgw-xds-"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(bin)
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
func meshgw(tb testing.TB) string {
	tb.Helper()
	if testing.Short() {
		tb.Skip("starts real processes; make test-long runs it")
	}
	programs.DependOn(tb, programs.Meshgw)
	return filepath.Join(bin, "meshgw")
}
