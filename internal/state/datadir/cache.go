package datadir

import (
	"os"
	"path/filepath"
)

// OpenFile opens a file that is too large for Read. A later Write or Remove does not change what the result reads.
func (d *Dir) OpenFile(name string) (*os.File, error) { return os.Open(filepath.Join(d.path, name)) }

// WriteCache is like Write, for a file that the node can derive again. A failure does not count as unsaved data.
func (d *Dir) WriteCache(name string, data []byte) error { return d.write(name, data) }
