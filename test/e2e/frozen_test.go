package e2e

import (
	"sync"
	"testing"
)

func TestStatusAndTheDoctorGiveUpOnAFrozenNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	if err := a.Freeze(); err != nil {
		t.Fatal(err)
	}
	var commands sync.WaitGroup
	for _, name := range []string{"status", "doctor"} {
		commands.Go(func() {
			out, err := w.try("meshgw", name, "--admin", a.listen.Admin)
			wantIn(t, name, out, a.listen.Admin, "no response within 30s")
			if code := exitCode(err); code != 2 {
				t.Errorf("%s exited with %d, want 2", name, code)
			}
		})
	}
	commands.Wait()
}
