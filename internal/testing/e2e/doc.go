// Package e2e tests the program as its users meet it: real meshgw processes,
// real upstreams, the real serf CLI, on loopback.
//
// With -short, as in make test, only the tests named TestSmoke... run, unless -run selects
// others. They cover the gateway's main job and need nothing but Go. make ci runs all tests,
// including those with the build tag root, which need root and Debian's packages.
//
// Tests that wait for most of their time run beside each other (t.Parallel); those
// that measure, or want all of the machine, run alone.
package e2e
