package saved

// Name returns the name of the file in the data directory.
func (f *File) Name() string { return f.content.Name }

// Snapshot returns the whole state from memory, without encryption. It needs Content.Snapshot.
func (f *File) Snapshot() []byte { return f.content.Snapshot() }

// Load merges a snapshot into the state, as Open does with the content of a file. It needs no directory.
func (f *File) Load(snapshot []byte) (err error) {
	switch {
	case f.parts != nil:
		_, err = f.content.Records.RestoreRecords(snapshot)
	case len(snapshot) > 0:
		err = f.content.Restore(snapshot)
	}
	return err
}

// WriteSnapshot writes the file of a state from a snapshot, while no node uses the directory. A state that is saved in
// parts splits the file when it is next saved.
func WriteSnapshot(node Node, name string, snapshot []byte) error {
	f := NewFile(Content{Name: name, Snapshot: func() []byte { return snapshot }})
	f.node = node
	return f.Save()
}
