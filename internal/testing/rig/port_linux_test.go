package rig_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/meshgw/meshgw/internal/testing/rig"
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
