package saved_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// dir is a data directory in memory.
type dir struct {
	files map[string][]byte
	full  bool
}

func newDir() *dir { return &dir{files: map[string][]byte{}} }

func (d *dir) Read(name string) ([]byte, error) { return d.files[name], nil }
func (d *dir) Exists(name string) bool          { return d.files[name] != nil }
func (d *dir) Remove(name string)               { delete(d.files, name) }
func (d *dir) SetAside(name string, _ error)    { _ = d.Rename(name, name+".damaged") }

func (d *dir) Write(name string, data []byte) error {
	if d.full {
		return syscall.ENOSPC
	}
	d.files[name] = data
	return nil
}

func (d *dir) Rename(from, to string) error {
	d.files[to] = d.files[from]
	delete(d.files, from)
	return nil
}

func (*dir) List(string) ([]string, error) { return nil, nil }

func (d *dir) SetAsideUnrecovered(name string, why error) { d.SetAside(name, why) }

// keyring "encrypts" by putting its first key before the data.
type keyring struct{ keys []string }

type missingKeyError struct{ error }

func (missingKeyError) MissingKey() {}

func (k *keyring) PrimaryKey() string      { return k.keys[0] }
func (k *keyring) Seal(data []byte) []byte { return append([]byte(k.keys[0]), data...) }

func (k *keyring) Unseal(file []byte) ([]byte, error) {
	for _, key := range k.keys {
		if data, ok := bytes.CutPrefix(file, []byte(key)); ok {
			return data, nil
		}
	}
	return nil, missingKeyError{errors.New("unknown key")}
}

func open(t *testing.T, d *dir, keys saved.Keyring, now func() time.Time) *saved.Map {
	t.Helper()
	values := owned.NewMap(owned.Bounds{Entries: 100, Key: 10, Content: 100, Bytes: 10_000}, func(string, []byte) error { return nil })
	m := saved.NewMap(saved.MapConfig{File: "file", Values: values, Now: now, Changed: func() {}})
	must(t, m.File.Open(saved.Node{Dir: d, Keys: keys, Log: zerolog.Nop()}))
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func value(content string) owned.Value { return owned.Value{Content: []byte(content)} }

func content(m *saved.Map, key string) string {
	v, _, _ := m.Values().Find(key)
	return string(v.Content)
}

func pull(t *testing.T, to, from *saved.Map) {
	t.Helper()
	delta, err := from.Delta(to.Digest())
	must(t, err)
	must(t, to.Merge(delta))
}

func TestAChangeIsOnDiskOrChangesNothing(t *testing.T) {
	t.Parallel()
	d := newDir()
	m := open(t, d, nil, time.Now)
	must(t, m.Put("a", value("1")))
	m.Changes(1 << 20)
	d.full = true
	for _, err := range []error{m.Put("a", value("2")), m.Put("b", value("2")), m.Remove("a", "")} {
		if p := saved.Problem("entry", err); p.Status != http.StatusInsufficientStorage || !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("on a full disk: %v", err)
		}
	}
	if sent, _ := m.Changes(1 << 20); sent != nil {
		t.Error("a rejected change goes to the other nodes")
	}
	for _, m := range []*saved.Map{m, open(t, d, nil, time.Now)} {
		if content(m, "a") != "1" || content(m, "b") != "" {
			t.Errorf("a is %q and b is %q", content(m, "a"), content(m, "b"))
		}
	}
}

func TestOnlyOneOfManyProgramsCreatesAnEntry(t *testing.T) {
	t.Parallel()
	d := newDir()
	m := open(t, d, nil, time.Now)
	var all sync.WaitGroup
	var created atomic.Int32
	for i := range 50 {
		all.Go(func() {
			if m.Put("shared", owned.Value{Source: fmt.Sprint("program", i), Content: fmt.Append(nil, i)}) == nil {
				created.Add(1)
			}
			if err := m.Put(fmt.Sprint(i), value("x")); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if count, _ := open(t, d, nil, time.Now).Values().Size(); created.Load() != 1 || count != 51 {
		t.Errorf("%d programs created it, and the file has %d of 51 entries", created.Load(), count)
	}
}

func TestTheLastChangeWinsAtANodeThatIsBehind(t *testing.T) {
	t.Parallel()
	clock := time.Unix(1_800_000_000, 0)
	now := func() time.Time { clock = clock.Add(time.Second); return clock }
	mesh, behind := open(t, newDir(), nil, now), open(t, newDir(), nil, now)
	must(t, errors.Join(mesh.Put("put", value("old")), mesh.Put("removed", value("old"))))
	pull(t, behind, mesh)
	since := now()
	behind.File.Connect(saved.Mesh{BehindSince: func() time.Time { return since }})
	must(t, errors.Join(mesh.Put("put", value("missed")), mesh.Put("removed", value("missed"))))
	must(t, errors.Join(behind.Put("put", value("old")), behind.Remove("removed", "")))
	before := behind.Digest()
	must(t, behind.Put("put", value("old")))
	if !bytes.Equal(behind.Digest(), before) {
		t.Error("a controller that repeats its state causes a write each time")
	}
	pull(t, mesh, behind)
	if content(mesh, "put") != "old" || content(mesh, "removed") != "" {
		t.Errorf("put is %q and removed is %q", content(mesh, "put"), content(mesh, "removed"))
	}
}

func TestEntriesReturnWithTheirGossipKey(t *testing.T) {
	t.Parallel()
	d := newDir()
	must(t, open(t, d, &keyring{[]string{"old:"}}, time.Now).Put("a", value("1")))
	keys := &keyring{[]string{"new:"}}
	must(t, open(t, d, keys, time.Now).Put("b", value("2")))
	m := open(t, d, keys, time.Now)
	if !slices.Equal(m.File.Locked(), []string{"file.locked"}) || content(m, "a") != "" {
		t.Fatalf("without the old key, Locked is %q", m.File.Locked())
	}
	keys.keys = append(keys.keys, "old:")
	must(t, m.File.Reseal())
	again := open(t, d, &keyring{[]string{"new:"}}, time.Now)
	if len(m.File.Locked()) > 0 || len(d.files) != 1 || content(again, "a") != "1" || content(again, "b") != "2" {
		t.Errorf("a is %q, b is %q, and there are %d files", content(again, "a"), content(again, "b"), len(d.files))
	}
}

func TestStartsWithSeveralWrongKeysLoseNoEntry(t *testing.T) {
	t.Parallel()
	d := newDir()
	all := []string{"a:", "b:", "c:"}
	for _, key := range all {
		must(t, open(t, d, &keyring{[]string{key}}, time.Now).Put(key, value("1")))
	}
	for _, key := range all {
		if m := open(t, d, &keyring{[]string{key}}, time.Now); content(m, key) != "1" || len(m.File.Locked()) != 2 {
			t.Errorf("with the key %s, its entry is %q and the locked files are %q", key, content(m, key), m.File.Locked())
		}
	}
	m := open(t, d, &keyring{all}, time.Now)
	if got := content(m, "a:") + content(m, "b:") + content(m, "c:"); got != "111" || len(d.files) != 1 {
		t.Errorf("with all keys, the entries are %q, in %d files", got, len(d.files))
	}
}

func TestAFileWithoutContentIsDamaged(t *testing.T) {
	t.Parallel()
	for _, keys := range []saved.Keyring{nil, &keyring{[]string{"key"}}} {
		d := newDir()
		d.files["file"] = []byte{}
		open(t, d, keys, time.Now)
		if d.Exists("file") || !d.Exists("file.damaged") {
			t.Errorf("with the keyring %v, the directory has %v", keys, d.files)
		}
	}
}

func TestAnEmptyStateIsNotDamaged(t *testing.T) {
	t.Parallel()
	d := newDir()
	for range 2 {
		f := saved.NewFile(saved.Content{Name: "file", Snapshot: func() []byte { return []byte{} }, Restore: func(data []byte) error {
			if len(data) > 0 {
				t.Errorf("the state got %q", data)
			}
			return nil
		}})
		must(t, f.Open(saved.Node{Dir: d, Log: zerolog.Nop()}))
		must(t, f.Save())
	}
	if d.Exists("file.damaged") {
		t.Error("the file was set aside")
	}
}

func TestAwaitReturnsWhenTheChangeArrivesOrTimeRunsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writer, reader := open(t, newDir(), nil, time.Now), open(t, newDir(), nil, time.Now)
		hasArrived := func() bool { return content(reader, "key") == "new" }
		must(t, writer.Put("key", value("new")))
		if err := reader.Await(hasArrived); !errors.Is(err, saved.ErrNotArrived) {
			t.Errorf("before the change arrives: got %v, want ErrNotArrived", err)
		}

		result := make(chan error, 1)
		go func() { result <- reader.Await(hasArrived) }()
		synctest.Wait()
		pull(t, reader, writer)
		must(t, <-result)
	})
}
