package enroll

import "testing"

func TestANameInUseIsRefusedWithTheTextOfReleasedNodes(t *testing.T) {
	if want := "a running node already has the name "; nameInUse != want {
		t.Errorf("got %q, want %q, which other releases send and expect", nameInUse, want)
	}
}
