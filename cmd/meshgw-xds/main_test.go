package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// These tests run meshgw-xds and the nodes as processes of their own, on loopback, with clients of grpc-go. With MESHGW_FULL=1 they
// hold it to the figures of docs/grpc-clients.md, which takes minutes.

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
	os.Exit(func() int {
		var err error
		if bin, err = os.MkdirTemp("", "meshgw-xds-"); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(bin)
		build := exec.Command("go", "-C", "../..", "build", "-ldflags", "-s -w", "-o", bin+"/", "./cmd/meshgw")
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "build: %v\n%s", err, out)
			return 1
		}
		return m.Run()
	}())
}
