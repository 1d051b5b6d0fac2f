// Package proxy tests the whole data plane through its public interface, with real requests.
//
// harness_test.go starts a gateway on loopback, and virtual_test.go starts one on a network in virtual time.
// Tests that need unexported names are in package dataplane.
package proxy
