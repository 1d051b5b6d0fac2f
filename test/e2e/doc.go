// Package e2e tests meshgw as its users run it, with real meshgw processes, real upstreams and the real
// serf command on the loopback interface.
//
// With -short, as in make test, only the tests whose names begin with TestSmoke run, unless -run
// selects others. They cover the gateway's main functions and need only Go. make ci runs all tests,
// including the tests with the build tag root, which need root and some Debian packages.
//
// Tests that spend most of their time waiting run in parallel. Tests that measure time or need the
// whole machine run alone.
package e2e
