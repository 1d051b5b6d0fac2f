package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFilesThatOtherUsersCanReadAreExposed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	isRoot := os.Geteuid() == 0
	for mode, exposed := range map[os.FileMode]bool{0o600: false, 0o400: false, 0o640: !isRoot, 0o644: true, 0o604: true} {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		if advice := Exposed(path); (advice != "") != exposed || (exposed && !strings.Contains(advice, "0600")) {
			t.Errorf("mode %o: got %q", mode, advice)
		}
	}
	for _, none := range []string{"", filepath.Join(t.TempDir(), "none"), "/dev/null"} {
		if advice := Exposed(none); advice != "" {
			t.Errorf("%q: got %q", none, advice)
		}
	}
}
