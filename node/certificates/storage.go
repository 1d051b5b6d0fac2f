package certificates

import (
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
