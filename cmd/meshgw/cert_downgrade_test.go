package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

func TestCertDowngradeJoinsTheFilesWithTheKeyringOfTheDataDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	keyring, err := json.Marshal([][]byte{[]byte("0123456789abcdef0123456789abcdef")}) // the key of the sample
	err = errors.Join(
		err,
		os.CopyFS(dir, os.DirFS(repo.Path(t, "node/certificates/testdata/parts"))),
		os.WriteFile(filepath.Join(dir, "identity.json"), nil, 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	downgrade := func() (code int, printed string) {
		var out bytes.Buffer
		code = run(t.Context(), []string{"cert", "downgrade", "--data-dir", dir}, &out, &out)
		return code, out.String()
	}

	if code, out := downgrade(); code != exitFailed || !strings.Contains(out, "--keyring") {
		t.Fatalf("without a keyring, the command exited with %d: %s", code, out)
	}
	if err := os.WriteFile(filepath.Join(dir, "keyring.json"), keyring, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out := downgrade(); code != exitOK || out != filepath.Join(dir, "certificates.snapshot")+"\n" {
		t.Fatalf("the command exited with %d: %s", code, out)
	}
	if _, err := os.Stat(filepath.Join(dir, "certificates")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the folder with the other files remains: %v", err)
	}
}
