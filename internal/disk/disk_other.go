//go:build !linux

package disk

import "os"

// Sync is f.Sync.
func Sync(f *os.File) error { return f.Sync() }

// Rename is os.Rename.
func Rename(from, to string) error { return os.Rename(from, to) }
