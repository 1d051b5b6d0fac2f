package certificates

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// stateFile is the first of the files that hold the records. Package saved names the other files after it.
const stateFile = "certificates.snapshot"

func newFile(store *issuance.Store) *saved.File {
	file := saved.NewFile(saved.Content{
		Name:     stateFile,
		Snapshot: store.Snapshot,
		Merge:    store.Restore,
		Records:  store,
		SameKey:  keyring.SameKey,
	})
	store.Watch(file.Changed)
	return file
}

// UnusedFile returns the saved account and certificates of a node that does not use ACME, or nil if dir has none.
func UnusedFile(dir *datadir.Dir) *saved.File {
	if !dir.Exists(stateFile) {
		return nil
	}
	_, file := NewEmptyStore()
	return file
}

// NewEmptyStore returns a store that accepts the records of all authorities, and its file, which is not open.
func NewEmptyStore() (*issuance.Store, *saved.File) {
	store := issuance.NewStore("", func() {})
	return store, newFile(store)
}

// JoinFiles moves the account and all certificates of a stopped node into one file, and returns the file's path. Release
// 0.5.0 reads only that file. keys are the node's gossip keys, with the primary key first.
func JoinFiles(dataDir string, keys [][]byte) (path string, err error) {
	info, err := os.Stat(dataDir)
	if err != nil {
		return "", fmt.Errorf("open the data directory: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dataDir, "identity.json")); errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%s is not the data directory of a node", dataDir)
	}
	dir, err := datadir.Open(dataDir, zerolog.Nop())
	if err != nil {
		return "", err
	}
	defer dir.Close()
	_, file := NewEmptyStore()
	err = file.Join(saved.Node{
		Dir:  ownedDir{Dir: dir, path: dataDir, info: info},
		Keys: &fileKeys{keys: keys},
		List: dir.List,
	})
	if err != nil {
		return "", fmt.Errorf("join the certificate files in %s: %w", dataDir, err)
	}
	dir.Remove("certificates") // the folder stays if it has damaged files
	return filepath.Join(dataDir, stateFile), nil
}

// ownedDir gives the files that root writes to the owner of the directory. The node could not read them otherwise.
type ownedDir struct {
	*datadir.Dir

	path string
	info fs.FileInfo
}

// Write implements saved.Dir.
func (d ownedDir) Write(name string, data []byte) error {
	if err := d.Dir.Write(name, data); err != nil {
		return err
	}
	owner, ok := d.info.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 {
		return nil
	}
	return os.Lchown(filepath.Join(d.path, name), int(owner.Uid), int(owner.Gid))
}

// fileKeys is the Keyring of a node that does not run. It encrypts only if it has read an encrypted file, because the
// node may not use the keyring at all.
type fileKeys struct {
	keys   [][]byte
	isUsed bool
}

// PrimaryKey implements Keyring. The keys do not change, so they need no names.
func (*fileKeys) PrimaryKey() string { return "" }

// Seal implements Keyring.
func (k *fileKeys) Seal(data []byte) []byte {
	if !k.isUsed {
		return data
	}
	return keyring.Seal(k.keys[0], data)
}

// Unseal implements Keyring.
func (k *fileKeys) Unseal(file []byte) ([]byte, error) {
	data, err := keyring.Open(k.keys, file)
	k.isUsed = k.isUsed || (err == nil && len(data) != len(file))
	return data, err
}
