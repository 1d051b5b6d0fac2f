// Package needs skips the tests that a laptop cannot run, and says why.
//
// make test must pass on macOS, for an ordinary user, and with 127.0.0.1 as the only IPv4 loopback address. CI also runs
// the tests as root on Linux. It sets REQUIRE_ALL_TESTS there, which turns these skips into failures.
package needs

import (
	"errors"
	"net"
	"os"
	"runtime"
	"testing"
)

// Linux skips the test on other systems.
func Linux(tb testing.TB) {
	tb.Helper()
	if runtime.GOOS != "linux" {
		skip(tb, "Linux")
	}
}

// LoopbackAddresses skips the test unless it can use all of 127.0.0.0/8, as on Linux.
func LoopbackAddresses(tb testing.TB) {
	tb.Helper()
	socket, err := net.ListenPacket("udp", "127.0.0.2:0")
	if err != nil {
		skip(tb, "loopback addresses other than 127.0.0.1: "+err.Error())
		return
	}
	_ = socket.Close()
}

// Privileges skips the test if err says that the system has not permitted an operation.
func Privileges(tb testing.TB, err error) {
	tb.Helper()
	if errors.Is(err, os.ErrPermission) {
		skip(tb, "the privileges of root: "+err.Error())
	}
}

func skip(tb testing.TB, what string) {
	tb.Helper()
	if os.Getenv("REQUIRE_ALL_TESTS") != "" {
		tb.Fatal("REQUIRE_ALL_TESTS is set, but this machine cannot run the test, which needs " + what)
	}
	tb.Skip("needs " + what)
}
