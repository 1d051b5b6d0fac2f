package datadir

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/renameio/v2"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/crdt"

	"github.com/meshgw/meshgw/test/disktest"
)

func openDir(t *testing.T, path string) *Dir {
	t.Helper()
	d, err := Open(path, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

func TestAnIdentityStaysAndItsIncarnationCounts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "made", "by", "us")
	first, err := openDir(t, path).BeginAs("a")
	if err != nil || first.ID == "" || first.Incarnation == 0 {
		t.Fatalf("%+v, %v", first, err)
	}
	again := &Dir{path: path}
	second, err := again.BeginAs("a")
	if err != nil || second.ID != first.ID || second.Incarnation <= first.Incarnation {
		t.Errorf("second start: %+v, %v", second, err)
	}
}

func TestARestoredDiskRepeatsNoIncarnation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDir(t, t.TempDir())
		start := func() Identity {
			time.Sleep(5 * time.Second)
			id, err := d.BeginAs("a")
			if err != nil {
				t.Fatal(err)
			}
			return id
		}
		snapshot := start()
		last := start()
		if err := d.WriteJSON(identityFile, snapshot); err != nil {
			t.Fatal(err)
		}
		if restored := start(); restored.ID != last.ID || restored.Incarnation <= last.Incarnation {
			t.Errorf("%+v follows %+v", restored, last)
		}
	})
}

func TestPeersAcceptEveryIncarnationOfTenYears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDir(t, t.TempDir())
		newMap := func() *crdt.Map {
			return crdt.NewMap(crdt.Bounds{Entries: 10, Key: 64, Value: 1}, func(string, []byte) error { return nil })
		}
		peer := newMap()
		latest := map[string]uint32{}
		for range 120 {
			time.Sleep(30 * 24 * time.Hour)
			id, err := d.BeginAs("a")
			if err != nil || id.Incarnation <= latest[id.ID] {
				t.Fatalf("%+v follows incarnation %d: %v", id, latest[id.ID], err)
			}
			latest[id.ID] = id.Incarnation
			own := newMap()
			own.Put(id.ID, uint64(id.Incarnation)<<32, []byte{1})
			if _, err := peer.Merge(own.Snapshot()); err != nil {
				t.Fatal(err)
			}
		}
		if len(latest) > 5 {
			t.Errorf("the node has had %d identities", len(latest))
		}
	})
}

func TestAFullDiskGivesAnIdentityForOneStart(t *testing.T) {
	path := t.TempDir()
	first, err := openDir(t, path).BeginAs("a")
	if err != nil {
		t.Fatal(err)
	}
	again := &Dir{path: disktest.CrampedPath(t, path, identityFile), log: zerolog.Nop()}
	if id, err := again.BeginAs("a"); err != nil || id.ID == "" || id.ID == first.ID || id.Node != "a" {
		t.Errorf("with a full disk: %+v, %v", id, err)
	}
	again.path = path
	if id, err := again.BeginAs("a"); err != nil || id.ID != first.ID || id.Incarnation <= first.Incarnation {
		t.Errorf("afterwards: %+v, %v", id, err)
	}
}

func TestADataDirBelongsToOneProcess(t *testing.T) {
	d := openDir(t, t.TempDir())
	if _, err := Open(d.path, zerolog.Nop()); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("in use by another meshgw process (pid %d)", os.Getpid())) {
		t.Errorf("got %v", err)
	}
	d.Close()
	openDir(t, d.path)
}

func TestAClosedDataDirIsFreeWhileAProcessStarts(t *testing.T) {
	d := openDir(t, t.TempDir())
	inherited, err := syscall.Dup(int(d.lock.Fd())) // as a fork has it until it runs its program
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	d.Close()
	openDir(t, d.path)
}

func TestADamagedIdentityIsSetAsideAndMadeAnew(t *testing.T) {
	d := openDir(t, t.TempDir())
	if err := os.WriteFile(filepath.Join(d.path, identityFile), []byte("{half"), 0o600); err != nil {
		t.Fatal(err)
	}
	id, err := d.BeginAs("a")
	if err != nil || id.ID == "" {
		t.Fatalf("%+v, %v", id, err)
	}
	if kept, err := os.ReadFile(filepath.Join(d.path, identityFile+".damaged")); err != nil || string(kept) != "{half" {
		t.Errorf("kept %q, %v", kept, err)
	}
}

func TestAWriteLeavesTheOldOrTheNew(t *testing.T) {
	d := openDir(t, t.TempDir())
	if err := d.Write("f", []byte("old")); err != nil {
		t.Fatal(err)
	}
	// A process that died in the middle of a write left this behind.
	left, err := renameio.TempFile(d.path, filepath.Join(d.path, "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer left.Close()
	d.Close()
	d = openDir(t, d.path)
	if _, err := os.Stat(left.Name()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary file is still there: %v", err)
	}
	if got, _ := d.Read("f"); string(got) != "old" {
		t.Errorf("got %q", got)
	}
	if err := d.Write("f", []byte("new")); err != nil {
		t.Fatal(err)
	}
	if got, _ := d.Read("f"); string(got) != "new" {
		t.Errorf("got %q", got)
	}
	if got, err := d.Read("absent"); got != nil || err != nil {
		t.Errorf("absent: %q, %v", got, err)
	}
}

func TestACopyUnderAnotherNameTakesAnIdentityOfItsOwn(t *testing.T) {
	path := t.TempDir()
	original, err := openDir(t, path).BeginAs("a")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		held, name string
		same       bool
	}{
		{`{"id":"` + original.ID + `","incarnation":1,"node":"a"}`, "a", true},
		{`{"id":"` + original.ID + `","incarnation":1,"node":"a"}`, "b", false},
		{`{"id":"` + original.ID + `","incarnation":1}`, "b", true}, // as the first release wrote it
	} {
		d := openDir(t, t.TempDir())
		if err := d.Write(identityFile, []byte(c.held)); err != nil {
			t.Fatal(err)
		}
		got, err := d.BeginAs(c.name)
		if err != nil || (got.ID == original.ID) != c.same || got.Node != c.name {
			t.Errorf("%s started as %s: %+v, %v", c.held, c.name, got, err)
		}
	}
}

func TestAPipeStaysAPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ready")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Replace(path, []byte("x")); !errors.Is(err, syscall.ENXIO) {
		t.Errorf("nobody reads, and the result is %v", err)
	}
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if err := Replace(path, []byte("x")); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(reader); string(got) != "x" || err != nil {
		t.Errorf("read %q, %v", got, err)
	}
	if err := Replace("/dev/null", []byte("x")); err != nil {
		t.Error(err)
	}
}

func TestAReplacedFileIsPrivateWhateverItWasBefore(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring.json")
	if err := errors.Join(os.WriteFile(path, nil, 0o644), Replace(path, []byte("key"))); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v", info, err)
	}
}
