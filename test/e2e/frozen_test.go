package e2e

import (
	"strings"
	"sync"
	"testing"
)

func TestCommandsGiveUpOnAFrozenNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	if err := a.Freeze(); err != nil {
		t.Fatal(err)
	}
	var commands sync.WaitGroup
	for _, name := range []string{"status", "doctor", "routes get", "tenant list", "requests", "ban add 192.0.2.7", "drain"} {
		commands.Go(func() {
			out, err := w.try("meshgw", append(strings.Fields(name), "--admin", a.listen.Admin)...)
			wantIn(t, name, out, a.listen.Admin, "no response within 30s")
			if code := exitCode(err); code != 2 {
				t.Errorf("%s exited with %d, want 2", name, code)
			}
		})
	}
	commands.Wait()
}
