package certificates

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// The samples in testdata were written by real nodes with this CA and this gossip key.
const (
	sampleCA    = "https://ca.example/directory"
	sampleKey   = "0123456789abcdef0123456789abcdef"
	sampleNames = 70
)

// disk is a data directory in memory. After a number of changes it takes no more, as if the node had crashed.
type disk struct {
	saved.Dir

	files   map[string][]byte
	left    int // changes until the crash; negative if there is none
	written int // bytes
}

func newDisk() *disk { return &disk{files: map[string][]byte{}, left: -1} }

func (d *disk) Read(name string) ([]byte, error) { return d.files[name], nil }
func (d *disk) SetAside(name string, _ error)    { delete(d.files, name) }

func (d *disk) SetAsideUnrecovered(name string, why error) { d.SetAside(name, why) }

func (d *disk) Write(name string, data []byte) error {
	if d.left == 0 {
		return errors.New("crashed")
	}
	d.left--
	d.files[name] = data
	d.written += len(data)
	return nil
}

func (d *disk) Remove(name string) {
	if d.left != 0 {
		d.left--
		delete(d.files, name)
	}
}

func (d *disk) Exists(name string) bool { return d.files[name] != nil }

func (d *disk) Rename(from, to string) error {
	d.files[to] = d.files[from]
	delete(d.files, from)
	return nil
}

func (d *disk) list(folder string) (names []string, _ error) {
	for name := range d.files {
		if path.Dir(name) == folder {
			names = append(names, path.Base(name))
		}
	}
	return names, nil
}

func (d *disk) open(t *testing.T, keys saved.Keyring) (*issuance.Store, *saved.File) {
	t.Helper()
	store := issuance.NewStore(sampleCA, func() {})
	file := newFile(store)
	if err := file.Open(saved.Node{Dir: d, Keys: keys, List: d.list}); err != nil {
		t.Fatal(err)
	}
	return store, file
}

// gossipKeys encrypts with its first key, as a node does.
type gossipKeys [][]byte

func keysOf(letters ...string) (keys gossipKeys) {
	for _, letter := range letters {
		keys = append(keys, bytes.Repeat([]byte(letter), 32))
	}
	return keys
}

func (k *gossipKeys) PrimaryKey() string                 { return string((*k)[0]) }
func (k *gossipKeys) Seal(data []byte) []byte            { return keyring.Seal((*k)[0], data) }
func (k *gossipKeys) Unseal(file []byte) ([]byte, error) { return keyring.Open(*k, file) }

func storedCertificate(until time.Time) issuance.Certificate {
	return issuance.Certificate{Chain: strings.Repeat("x", 300), Key: "key", Life: issuance.Life{Until: until}}
}

// diskWithOneFile returns a disk on which all records are in certificates.snapshot.
func diskWithOneFile(names int, keys saved.Keyring) (*disk, *issuance.Store) {
	store := issuance.NewStore(sampleCA, func() {})
	store.SetAccount(time.Now(), "account")
	for i := range names {
		store.Succeed("a", fmt.Sprintf("n%d.example", i), storedCertificate(time.Now().Add(time.Hour)))
	}
	d := newDisk()
	d.files[stateFile] = keys.Seal(store.Snapshot())
	return d, store
}

func mustSave(t *testing.T, file *saved.File) {
	t.Helper()
	if err := file.Save(); err != nil {
		t.Fatal(err)
	}
}

func TestOneChangeWritesTheSameBytesInALargeStore(t *testing.T) {
	t.Parallel()
	cost := func(names int) int {
		keys := keysOf("a")
		d, _ := diskWithOneFile(names, &keys)
		store, file := d.open(t, &keys)
		mustSave(t, file)
		d.written = 0
		store.Succeed("b", "n7.example", storedCertificate(time.Now()))
		mustSave(t, file)
		return d.written
	}
	if few, many := cost(200), cost(4000); few == 0 || many > few*3/2 {
		t.Errorf("a renewal writes %d bytes among 200 names, and %d among 4,000", few, many)
	}
}

func TestAllPartsReturnWithTheirGossipKey(t *testing.T) {
	t.Parallel()
	const names = 400
	right := keysOf("a")
	d, _ := diskWithOneFile(names, &right)
	store, file := d.open(t, &right)
	store.DateAccount()
	mustSave(t, file)
	parts := len(d.files)

	keys := keysOf("b")
	store, file = d.open(t, &keys)
	store.SetAccount(time.Now(), "interim")
	for i := range 200 {
		store.Succeed("a", fmt.Sprintf("new%d.example", i), storedCertificate(time.Now().Add(time.Hour)))
	}
	mustSave(t, file)
	if locked := file.Locked(); len(locked) != parts {
		t.Errorf("got the locked files %q, want %d", locked, parts)
	}
	if restarted, _ := d.open(t, &right); len(restarted.Certificates()) != names {
		t.Errorf("after a start with the right key there are %d certificates, want %d", len(restarted.Certificates()), names)
	}

	_, file = d.open(t, &keys)
	keys = keysOf("b", "a")
	if err := file.Reseal(); err != nil {
		t.Fatal(err)
	}
	keys = keysOf("b")
	store, file = d.open(t, &keys)
	if got := len(store.Certificates()); got != names+200 || len(file.Locked()) > 0 {
		t.Errorf("after a reload with both keys there are %d certificates, and the locked files %q", got, file.Locked())
	}
	if got := store.Account(); got != "account" {
		t.Errorf("with both keys, the account is %q", got)
	}
}

func TestACrashDuringTheMigrationLosesNothing(t *testing.T) {
	t.Parallel()
	keys := keysOf("a")
	for crash, isDone := 0, false; !isDone; crash++ {
		d, want := diskWithOneFile(300, &keys)
		d.left = crash
		_, file := d.open(t, &keys)
		isDone = file.Save() == nil
		d.left = -1
		for range 2 { // the first start finishes the migration
			got, file := d.open(t, &keys)
			if !bytes.Equal(got.Snapshot(), want.Snapshot()) {
				t.Fatalf("after a crash at write %d, %d of 300 certificates are left", crash, len(got.Certificates()))
			}
			mustSave(t, file)
		}
		if len(d.files) != 5 {
			t.Errorf("after a crash at write %d, 601 records are in %d files, want 5", crash, len(d.files))
		}
	}
}

func TestACrashDuringAnImportKeepsAllOfItOrNothing(t *testing.T) {
	t.Parallel()
	keys := keysOf("a")
	imported := map[string]issuance.Certificate{}
	for i := range 200 {
		imported[fmt.Sprintf("new%d.example", i)] = storedCertificate(time.Now())
	}
	for crash := range 8 {
		d, _ := diskWithOneFile(100, &keys)
		store, file := d.open(t, &keys)
		mustSave(t, file)
		d.left = crash
		_, err := file.Commit("import", func() ([]byte, error) {
			change, _, err := store.PrepareImport(time.Now(), imported, isBetter)
			return change, err
		})
		want := 300
		if err != nil {
			want = 100
		}
		restarted, _ := d.open(t, &keys)
		if got := len(restarted.Certificates()); got != want || len(store.Certificates()) != want {
			t.Errorf("after a crash at write %d and the error %v, there are %d certificates, want %d", crash, err, got, want)
		}
	}
}

func TestAKeyRotationEncryptsEveryFileAgain(t *testing.T) {
	t.Parallel()
	for _, last := range []string{"a", "b"} { // the operator may give up an interrupted rotation
		keys := keysOf("a")
		d, want := diskWithOneFile(300, &keys)
		_, file := d.open(t, &keys)
		mustSave(t, file)
		keys = keysOf("b", "a")
		d.left = 2
		if file.Reseal() == nil {
			t.Error("an interrupted rotation reports no error")
		}
		d.left = -1
		keys = keysOf(last)
		if err := file.Reseal(); err != nil {
			t.Fatal(err)
		}
		if got, _ := d.open(t, &keys); !bytes.Equal(got.Snapshot(), want.Snapshot()) {
			t.Errorf("with key %s alone, %d of 300 certificates are left", last, len(got.Certificates()))
		}
	}
}

func TestAStartRewritesTheFilesOnlyIfOneHasAnOldKey(t *testing.T) {
	t.Parallel()
	keys := keysOf("a")
	d, want := diskWithOneFile(300, &keys)
	_, file := d.open(t, &keys)
	mustSave(t, file)
	d.written = 0
	_, file = d.open(t, &keys)
	mustSave(t, file)
	if d.written > 0 {
		t.Errorf("a start without changes wrote %d bytes", d.written)
	}

	keys = keysOf("b", "a")
	d.left = 2
	if file.Reseal() == nil {
		t.Fatal("an interrupted rotation reports no error")
	}
	d.left = -1
	_, file = d.open(t, &keys)
	if err := file.Reseal(); err != nil {
		t.Fatal(err)
	}
	keys = keysOf("b")
	if got, _ := d.open(t, &keys); !bytes.Equal(got.Snapshot(), want.Snapshot()) {
		t.Errorf("after a crash during the rotation, %d of 300 certificates have the new key", len(got.Certificates()))
	}
}

func TestADamagedFileCostsOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	keys := keysOf("a")
	d, _ := diskWithOneFile(300, &keys)
	_, file := d.open(t, &keys)
	mustSave(t, file)
	d.files["certificates/1.snapshot"] = d.files["certificates/1.snapshot"][:100]
	if got, _ := d.open(t, &keys); len(got.Certificates()) != 300-128 || got.Account() == "" {
		t.Errorf("%d of 300 certificates are left", len(got.Certificates()))
	}
}

func TestDroppedRecordsLeaveTheDiskAndMakeRoom(t *testing.T) {
	t.Parallel()
	keys := keysOf("a")
	d, _ := diskWithOneFile(300, &keys)
	store, file := d.open(t, &keys)
	mustSave(t, file)
	files := len(d.files)
	store.Clean(time.Now().Add(30*day), nil)
	mustSave(t, file)
	for i := range 300 {
		store.Succeed("a", fmt.Sprintf("new%d.example", i), storedCertificate(time.Now()))
	}
	mustSave(t, file)
	if got, _ := d.open(t, &keys); len(got.Certificates()) != 300 || len(d.files) != files {
		t.Errorf("got %d certificates in %d files, want 300 in %d", len(got.Certificates()), len(d.files), files)
	}
}

func TestTheStoredSamplesOpen(t *testing.T) {
	t.Parallel()
	keys := gossipKeys{[]byte(sampleKey)}
	for _, sample := range []string{"one-file", "parts"} {
		data := t.TempDir()
		if err := os.CopyFS(data, os.DirFS(filepath.Join("testdata", sample))); err != nil {
			t.Fatal(err)
		}
		dir, err := datadir.Open(data, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		store := issuance.NewStore(sampleCA, func() {})
		file := newFile(store)
		if err := errors.Join(file.Open(saved.Node{Dir: dir, Keys: &keys, List: dir.List}), file.Save()); err != nil {
			t.Fatal(err)
		}
		if len(store.Certificates()) != sampleNames || store.Account() == "" || !dir.Exists("certificates/1.snapshot") {
			t.Errorf("%s: got %d certificates, want %d and the account in two files", sample, len(store.Certificates()), sampleNames)
		}
		dir.Close()
	}
}
