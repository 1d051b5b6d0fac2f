package rig_test

import (
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/rig"
)

func TestAClosedListenerFreesItsAddressWhileItsSocketIsInherited(t *testing.T) {
	addr := fmt.Sprint("127.0.0.1:", rig.FreePort(t))
	for range 2 {
		l, err := rig.Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := l.(interface{ File() (*os.File, error) }).File()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = inherited.Close() })
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Only the first process that a program starts can cause this fault, so the test runs itself as a new program many times.
func TestAFreePortIsFreeWhileTheFirstProcessStarts(t *testing.T) {
	const asChild = "MESHGW_TEST_FREE_PORTS"
	if os.Getenv(asChild) != "" {
		listenWhileAProcessStarts(t)
		return
	}
	for range 50 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", "^"+t.Name()+"$")
		cmd.Env = []string{asChild + "=1", "GORACE=atexit_sleep_ms=0"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
	}
}

func listenWhileAProcessStarts(t *testing.T) {
	t.Helper()
	var users sync.WaitGroup
	defer users.Wait()
	for user := range 16 {
		users.Go(func() {
			for round := range 20 {
				if user == 0 && round == 10 {
					if err := exec.CommandContext(t.Context(), "/bin/sh", "-c", ":").Run(); err != nil {
						t.Error(err)
					}
				}
				l, err := rig.Listen(fmt.Sprint("127.0.0.1:", rig.FreePort(t)))
				if err != nil {
					t.Error(err)
					return
				}
				_ = l.Close()
			}
		})
	}
}
