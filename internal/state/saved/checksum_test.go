package saved_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// savedFile returns the file of a map with three entries.
func savedFile(t *testing.T) []byte {
	t.Helper()
	d := newDir()
	m := open(t, d, nil, time.Now)
	for _, key := range []string{"a", "b", "c"} {
		must(t, m.Put(key, value("value of "+key)))
	}
	return d.files["file"]
}

// isRejected reports whether a file is set aside, and none of its entries is loaded.
func isRejected(t *testing.T, file []byte) bool {
	t.Helper()
	d := newDir()
	d.files["file"] = file
	entries, _ := open(t, d, nil, time.Now).Values().Size()
	return entries == 0 && d.Exists("file.damaged")
}

func TestAFileWithAnyBitChangedIsSetAside(t *testing.T) {
	t.Parallel()
	file := savedFile(t)
	if isRejected(t, file) {
		t.Fatal("the unchanged file is set aside")
	}
	for bit := range 8 * len(file) {
		changed := bytes.Clone(file)
		changed[bit/8] ^= 1 << (bit % 8)
		if !isRejected(t, changed) {
			t.Errorf("the file is loaded although bit %d of byte %d has changed", bit%8, bit/8)
		}
	}
}

func TestAFileThatIsCutOffAnywhereIsSetAside(t *testing.T) {
	t.Parallel()
	file := savedFile(t)
	for size := range len(file) {
		if !isRejected(t, file[:size]) {
			t.Errorf("the first %d of %d bytes are loaded", size, len(file))
		}
	}
}

func TestEntriesThatAReleaseWithoutChecksumsHasAppendedAreLoaded(t *testing.T) {
	t.Parallel()
	file := savedFile(t)
	other := open(t, newDir(), nil, time.Now)
	must(t, other.Put("d", value("appended")))
	d := newDir()
	d.files["file"] = slices.Concat(file, other.Snapshot())
	m := open(t, d, nil, time.Now)
	if content(m, "a") != "value of a" || content(m, "d") != "appended" {
		t.Errorf("a is %q and d is %q", content(m, "a"), content(m, "d"))
	}
}

func TestTheFilesOfAReleaseWithoutChecksumsGetOneAtTheNextStart(t *testing.T) {
	t.Parallel()
	older := open(t, newDir(), nil, time.Now)
	must(t, older.Put("a", value("value of a")))
	for name, partRecords := range map[string]int{"whole": 0, "in parts": 10} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDir()
			d.files["file"] = older.Snapshot()
			bounds := owned.Bounds{Entries: 100, Key: 10, Content: 100, Bytes: 10_000}
			values := owned.NewMap(bounds, func(string, []byte) error { return nil })
			m := saved.NewMap(saved.MapConfig{File: "file", Values: values, Changed: func() {}, PartRecords: partRecords})
			must(t, m.File.Open(saved.Node{Dir: d, List: func(string) ([]string, error) { return nil, nil }}))
			must(t, m.File.Save())
			if isRejected(t, d.files["file"]) {
				t.Fatal("the unchanged file is set aside")
			}
			if !isRejected(t, bytes.Replace(d.files["file"], []byte("of a"), []byte("of c"), 1)) {
				t.Error("the file is loaded although a bit has changed")
			}
		})
	}
}
