package saved

import (
	"bytes"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"
)

// lockedSuffix marks a file that is encrypted with a key that is no longer in the keyring.
const lockedSuffix = ".locked"

// maxLocked is how many locked copies one file can have. Each needs a start with yet another key. Further copies are
// set aside like damaged files, which does not delete them either.
const maxLocked = 10

// lockedNames returns the names that the locked copies of a file can have.
func lockedNames(name string) []string {
	names := []string{name + lockedSuffix}
	for n := 2; n <= maxLocked; n++ {
		names = append(names, name+"."+strconv.Itoa(n)+lockedSuffix)
	}
	return names
}

// isMissingKey reports whether Keyring.Unseal has failed because the key is missing, and not because the file
// is damaged.
func isMissingKey(err error) bool {
	_, ok := errors.AsType[interface {
		error
		MissingKey()
	}](err)
	return ok
}

// setAside moves a file that cannot be loaded out of the way of later writes. If only its key is missing, it gets a
// name under which unlock finds it. It never replaces an earlier copy.
func (f *File) setAside(name string, why error) {
	if isMissingKey(why) {
		names := lockedNames(name)
		free := slices.IndexFunc(names, func(locked string) bool { return !f.isPresent(locked) })
		if free >= 0 && f.node.Dir.Rename(name, names[free]) == nil {
			return
		}
	}
	f.setAsideDamaged(name, why)
}

// isPresent reports whether a file exists or may exist.
func (f *File) isPresent(name string) bool {
	data, err := f.node.Dir.Read(name)
	return data != nil || err != nil
}

// listLocked returns the locked copies of all files of the state.
func (f *File) listLocked() []string {
	names := lockedNames(f.content.Name)
	if f.parts != nil {
		names = append(names, lockedNames(pendingName(f.content.Name))...)
		folder := folderOf(f.content.Name)
		files, _ := f.node.List(folder) // openParts has reported the error
		for _, file := range files {
			if strings.HasSuffix(file, lockedSuffix) {
				names = append(names, path.Join(folder, file))
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !f.isPresent(name) })
}

// unlock merges the locked files whose keys are back, and removes them once their entries are saved. It reports whether
// the state may have changed. The caller holds f.mu.
func (f *File) unlock() (merged bool) {
	if f.node.Keys == nil {
		return false
	}
	var loaded, left []string
	var why error
	for _, name := range f.listLocked() {
		if err := f.mergeLocked(name); err != nil {
			left = append(left, name)
			why = err
		} else {
			loaded = append(loaded, name)
		}
	}
	if err := f.replaceLocked(loaded); err != nil {
		left = append(left, loaded...)
		why = err
	}
	if len(left) == 0 {
		f.locked.Store(nil)
	} else {
		f.locked.Store(&left)
		f.node.Log.Error().Err(why).Str("file", left[0]).Int("files", len(left)).
			Msg("could not load a file of the data directory; its entries are missing unless other nodes have them")
	}
	return len(loaded) > 0
}

// mergeLocked merges the entries of a locked file into the state.
func (f *File) mergeLocked(name string) error {
	file, err := f.node.Dir.Read(name)
	if err != nil {
		return err
	}
	snapshot, err := f.decode(file)
	switch {
	case err != nil:
		return err
	case f.parts != nil:
		_, err = f.content.Records.RestoreRecords(snapshot)
		return err
	}
	return f.content.Restore(snapshot)
}

// replaceLocked saves the state, and then removes the locked files that were merged into it.
func (f *File) replaceLocked(names []string) (err error) {
	switch {
	case len(names) == 0:
		return nil
	case f.parts != nil:
		err = f.saveParts()
	default:
		err = f.write(f.content.Snapshot(), nil)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		f.node.Dir.Remove(name)
	}
	f.node.Log.Info().
		Str("file", names[0]).
		Int("files", len(names)).
		Msg("the old gossip key is back, and the entries of the file are restored")
	return nil
}

// Locked returns the names of the files whose entries this node could not load because their gossip key is missing.
func (f *File) Locked() []string {
	names := f.locked.Load()
	if names == nil {
		return nil
	}
	isDeleted := func(name string) bool { return !f.node.Dir.Exists(name) } // by the operator
	return slices.DeleteFunc(slices.Clone(*names), isDeleted)
}

// IsLost reports whether an irreplaceable state has a locked file, and has received nothing else, from the disk or from
// other nodes.
func (f *File) IsLost() bool {
	return f.content.Irreplaceable && len(f.Locked()) > 0 && bytes.Equal(f.digest(), f.empty)
}
