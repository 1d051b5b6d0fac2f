package datadir

import (
	"path/filepath"
	"slices"
	"strings"
)

// Begin is BeginAs for a node whose name is not known.
//
// Deprecated: use BeginAs.
//
//go:fix inline
func (d *Dir) Begin() (Identity, error) { return d.BeginAs("") }

// RequireRecovery makes SetAside act like SetAsideUnrecovered for the files whose names begin with prefix. It must be
// called before these files are read.
//
// Deprecated: call SetAsideUnrecovered for such files.
func (d *Dir) RequireRecovery(prefix string) { d.mustRecover = append(d.mustRecover, prefix) }

func (d *Dir) requiresRecovery(name string) bool {
	return slices.ContainsFunc(d.mustRecover, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Unrecovered returns the path of a damaged file whose entries still have to be recovered, or "".
//
// Deprecated: use UnrecoveredFiles.
func (d *Dir) Unrecovered() string {
	if names := d.UnrecoveredFiles(); len(names) > 0 {
		return filepath.Join(d.path, names[0])
	}
	return ""
}

// MarkRecovered calls MarkFileRecovered for all unrecovered files.
//
// Deprecated: use MarkFileRecovered.
func (d *Dir) MarkRecovered() error {
	for _, name := range d.UnrecoveredFiles() {
		if err := d.MarkFileRecovered(name); err != nil {
			return err
		}
	}
	return nil
}
