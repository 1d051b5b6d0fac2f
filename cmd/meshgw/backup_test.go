package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/meshgw/meshgw/node/backup"
	"github.com/meshgw/meshgw/test/repo"
)

func sampleBackup(t *testing.T) string {
	t.Helper()
	return repo.Path(t, "node/testdata/backups/0.8.0.backup")
}

func sampleKeyring(t *testing.T) string {
	t.Helper()
	return repo.Path(t, "node/testdata/backups/keyring.json")
}

// runBackup runs a subcommand of "meshgw backup", and returns its exit code and all that it has printed.
func runBackup(t *testing.T, args ...string) (code int, printed string) {
	t.Helper()
	var out bytes.Buffer
	code = run(t.Context(), append([]string{"backup"}, args...), &out, &out)
	return code, out.String()
}

func readSampleBackup(t *testing.T) []byte {
	t.Helper()
	file, err := os.ReadFile(sampleBackup(t))
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func writeBackupFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// withNewChecksum returns a changed backup with the checksum of its new content.
func withNewChecksum(file []byte) []byte {
	content := file[:len(file)-sha256.Size]
	sum := sha256.Sum256(content)
	return slices.Concat(content, sum[:])
}

func wantNoRestore(t *testing.T, path, keyring, reason string) {
	t.Helper()
	dir := path + ".data"
	code, out := runBackup(t, "restore", path, "--data-dir", dir, "--keyring", keyring)
	if code != exitFailed || !strings.Contains(out, reason) {
		t.Fatalf("restore exited with %d, want %q in: %s", code, reason, out)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Fatal("a refused restore has created the data directory")
	}
}

func TestInspectAndRestoreRefuseABackupThatIsCutOrChanged(t *testing.T) {
	t.Parallel()
	whole := readSampleBackup(t)
	if code, out := runBackup(t, "inspect", sampleBackup(t)); code != exitOK {
		t.Fatalf("the whole backup is refused: %s", out)
	}
	path := filepath.Join(t.TempDir(), "copy")
	for at := range whole {
		isNearAnEnd := at < 20 || at > len(whole)-35
		if !isNearAnEnd && at%41 != 0 {
			continue
		}
		changed := bytes.Clone(whole)
		changed[at] ^= 1 << (at % 8)
		for _, damaged := range [][]byte{whole[:at], changed, slices.Insert(bytes.Clone(whole), at, '0')} {
			writeBackupFile(t, path, damaged)
			if code, out := runBackup(t, "inspect", path); code != exitFailed {
				t.Fatalf("byte %d: inspect exited with %d: %s", at, code, out)
			}
			wantNoRestore(t, path, sampleKeyring(t), path)
		}
	}
}

func TestInspectKeepsItsNoteAboutTheChecksumOutOfStandardOutput(t *testing.T) {
	t.Parallel()
	const note = "Only the checksum was verified"
	var stdout, stderr bytes.Buffer
	if code := run(t.Context(), []string{"backup", "inspect", sampleBackup(t)}, &stdout, &stderr); code != exitOK {
		t.Fatalf("inspect exited with %d: %s", code, &stderr)
	}
	if out := stdout.String(); !strings.HasPrefix(out, "The backup is whole.\nSaved: ") || strings.Contains(out, note) {
		t.Errorf("standard output has an additional line:\n%s", out)
	}
	if !strings.Contains(stderr.String(), note) {
		t.Errorf("standard error lacks the note: %s", &stderr)
	}
}

func TestRestoreNamesWhyItRefusesABackup(t *testing.T) {
	t.Parallel()
	whole := readSampleBackup(t)
	forged := bytes.Clone(whole)
	forged[len(forged)-100] ^= 1
	for reason, file := range map[string][]byte{
		"use a newer meshgw": bytes.Replace(whole, []byte("backup 1\n"), []byte("backup 2\n"), 1),
		"converted as text":  bytes.ReplaceAll(whole, []byte("\n"), []byte("\r\n")),
		"is not a backup":    []byte("routes: []\n"),
		"content is invalid": withNewChecksum(forged),
	} {
		wantNoRestore(t, writeBackupFile(t, filepath.Join(t.TempDir(), "copy"), file), sampleKeyring(t), reason)
	}
	dir := t.TempDir()
	otherKey := writeBackupFile(t, filepath.Join(dir, "other.json"), []byte(`["AAAAAAAAAAAAAAAAAAAAAA=="]`))
	wantNoRestore(t, writeBackupFile(t, filepath.Join(dir, "copy"), whole), otherKey, "encrypted with the gossip key")
}

func TestRestoreNeedsAnEmptyDirectoryAndKeepsItsOwner(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	owner := os.Geteuid()
	if owner == 0 && os.Chown(dir, 1234, 1234) == nil {
		owner = 1234
	}
	restore := []string{"restore", sampleBackup(t), "--data-dir", dir, "--keyring", sampleKeyring(t)}
	if code, out := runBackup(t, restore...); code != exitOK {
		t.Fatal(out)
	}
	for _, name := range []string{"lock", "keyring.json", "mesh.snapshot", "routes.snapshot", "tenants.snapshot"} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		if uid := info.Sys().(*syscall.Stat_t).Uid; int(uid) != owner || info.Mode().Perm() != 0o600 {
			t.Errorf("%s has the owner %d and the mode %v", name, uid, info.Mode())
		}
	}
	if code, out := runBackup(t, restore...); code != exitFailed || !strings.Contains(out, "is not empty") {
		t.Errorf("a second restore exited with %d: %s", code, out)
	}
}

func TestSaveReplacesAnOlderBackupOnlyWithAWholeBackup(t *testing.T) {
	t.Parallel()
	older := readSampleBackup(t)
	edit := func(from, to string) []byte {
		return withNewChecksum(bytes.Replace(older, []byte(from), []byte(to), 1))
	}
	newer := edit(`"node":"`, `"node":"new-`)
	for name, c := range map[string]struct {
		response, want []byte
		code           int
	}{
		"a whole backup":             {newer, newer, exitOK},
		"a response that is cut off": {newer[:len(newer)/2], older, exitFailed},
		"a node that lost its data":  {edit(`"mesh":`, `"none":`), older, exitFailed},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(c.response) }))
		dir := t.TempDir()
		path := writeBackupFile(t, filepath.Join(dir, "mesh.backup"), older)
		code, out := runBackup(t, "save", path, "--admin", node.URL)
		node.Close()
		got, _ := os.ReadFile(path)
		files, _ := os.ReadDir(dir)
		if code != c.code || !bytes.Equal(got, c.want) || len(files) != 1 {
			t.Errorf("%s: save exited with %d, and left the files %v: %s", name, code, files, out)
		}
	}
}

func TestSaveKeepsAnOlderBackupWhoseDataTheNewBackupLacks(t *testing.T) {
	t.Parallel()
	sample := readSampleBackup(t)
	withHeader := func(mesh, states string) []byte {
		b, err := backup.Parse(sample)
		if err != nil {
			t.Fatal(err)
		}
		const format = `{"created":"2027-01-02T03:04:05Z","mesh":%q,"key":%q,"states":[%s]}`
		parts := bytes.SplitN(sample, []byte("\n"), 3)
		parts[1] = fmt.Appendf(nil, format, mesh, b.Key, states)
		return withNewChecksum(bytes.Join(parts, []byte("\n")))
	}
	older := withHeader("a", `{"name":"tenants","count":100}`)
	for name, c := range map[string]struct {
		newer   []byte
		warning string
	}{
		"more tenants":        {withHeader("a", `{"name":"tenants","count":200}`), ""},
		"a few tenants fewer": {withHeader("a", `{"name":"tenants","count":90}`), ""},
		"no count":            {withHeader("a", `{"name":"tenants"}`), ""},
		"many tenants fewer":  {withHeader("a", `{"name":"tenants","count":89}`), "tenants has fallen from 100 to 89"},
		"a missing state":     {withHeader("a", ""), "lacks the state tenants"},
		"another mesh":        {withHeader("b", `{"name":"tenants","count":100}`), "is of another mesh"},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(c.newer) }))
		path := writeBackupFile(t, filepath.Join(t.TempDir(), "mesh.backup"), older)
		code, out := runBackup(t, "save", path, "--admin", node.URL)
		node.Close()
		saved, _ := os.ReadFile(path)
		if code != exitOK || !bytes.Equal(saved, c.newer) || !strings.Contains(out, c.warning) {
			t.Errorf("%s: save exited with %d: %s", name, code, out)
		}
		kept, _ := os.ReadFile(path + ".20270102T030405Z")
		if isKept := bytes.Equal(kept, older); isKept != (c.warning != "") {
			t.Errorf("%s: the older backup is kept: %t", name, isKept)
		}
	}
}
