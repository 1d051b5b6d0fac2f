package saved

import (
	"bytes"
	"errors"
)

// lockedSuffix marks a file that is encrypted with a key that is no longer in the keyring.
const lockedSuffix = ".locked"

// isMissingKey reports whether Keyring.Unseal has failed because the key is missing, and not because the file
// is damaged.
func isMissingKey(err error) bool {
	_, ok := errors.AsType[interface {
		error
		MissingKey()
	}](err)
	return ok
}

// keepLocked keeps a file that cannot be decrypted, so that unlock can read it when its key is back.
func (f *File) keepLocked(why error) {
	name := f.content.Name
	earlier, err := f.node.Dir.Read(name + lockedSuffix)
	if err != nil || earlier != nil || f.node.Dir.Rename(name, name+lockedSuffix) != nil {
		f.node.Dir.SetAside(name, why)
	}
}

// unlock merges and removes the file that keepLocked has kept, if its key is back. It reports whether the state
// may have changed. The caller holds f.mu.
func (f *File) unlock() (merged bool) {
	if !f.content.Irreplaceable || f.node.Keys == nil {
		return false
	}
	name := f.content.Name + lockedSuffix
	data, err := f.node.Dir.Read(name)
	f.locked.Store(data != nil)
	if err != nil || data == nil {
		return false
	}
	if data, err = f.decode(data); err == nil {
		merged, err = true, f.content.Restore(data)
	}
	if err == nil {
		err = f.write(f.content.Snapshot(), nil)
	}
	if err != nil {
		f.node.Log.Error().Err(err).Str("file", name).Msg("could not load a file of the data directory; its entries are missing unless other nodes have them")
		return merged
	}
	f.node.Dir.Remove(name)
	f.locked.Store(false)
	f.node.Log.Info().Str("file", name).Msg("the old gossip key is back, and the entries of the file are restored")
	return true
}

// Locked returns the name of a file whose entries this node could not load because its gossip key is missing.
// It returns "" if there is no such file.
func (f *File) Locked() string {
	name := f.content.Name + lockedSuffix
	if !f.locked.Load() || !f.node.Dir.Exists(name) { // the operator may have deleted it
		return ""
	}
	return name
}

// IsEmpty reports whether the state has received nothing, from its file or from other nodes.
func (f *File) IsEmpty() bool { return bytes.Equal(f.digest(), f.empty) }
