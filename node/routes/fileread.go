package routes

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/routefile"
)

var errBeingWritten = errors.New(
	"a program is still writing the file. The node reads it when that program closes it, or on `meshgw reload`",
)

// fileReader reads a route file and its includes. It is not safe for concurrent use.
type fileReader struct {
	path    string // empty if there is none
	content []byte // instead of a file on disk, if the node was started with --upstream

	paths     []string // the file and its includes, as last read
	size      int64    // the total size of these files
	unmatched []string // the include patterns without a file, as last read
	writers   *writers // nil until the files are watched
}

// readFiles is the content of a route file and its includes.
type readFiles struct {
	path    string
	sources []routefile.Source
	paths   []string // the names of sources
	nothing []string // patterns without a matching file
	sum     string
}

func (r readFiles) decode() (*routefile.File, error) {
	return routefile.Decode(files.Lookup, r.sources...)
}

// describe returns the decoded files for package filesync.
func (r readFiles) describe(file *routefile.File) filesync.File {
	return filesync.File{
		Path:         r.path,
		SHA256:       r.sum,
		Files:        r.paths,
		Unmatched:    r.nothing,
		Objects:      filesync.ObjectsOf(file),
		DeclaresNone: r.declaresNone,
	}
}

func (r readFiles) declaresNone(name, kind string) bool {
	i := slices.Index(r.paths, name)
	if i < 0 {
		return false
	}
	return routefile.DeclaresNone(files.Lookup, kind, r.sources[i]) ||
		(r.sources[i].HasIncluded() && routefile.DeclaresNone(files.Lookup, kind, r.sources...))
}

// readFinished is like read, but fails if a file is being written. A part of a file can be valid, and lack a guard.
func (f *fileReader) readFinished() (readFiles, error) {
	if path := f.writers.unfinished(f.watchedPaths()); path != "" {
		return readFiles{}, fmt.Errorf("%s: %w", path, errBeingWritten)
	}
	known := f.watchedPaths()
	before := files.Look(known...)
	read, err := f.read()
	f.unmatched = read.nothing
	// This also finds a new file that a pattern includes, and a write that began during the read.
	if path := f.writers.unfinished(f.watchedPaths()); path != "" {
		return readFiles{}, fmt.Errorf("%s: %w", path, errBeingWritten)
	}
	if f.writers != nil && !files.Look(known...).Equal(before) { // a write has also ended during the read
		return readFiles{}, fmt.Errorf("%s: %w", f.path, errBeingWritten)
	}
	return read, err
}

// read reads the file and its includes.
func (f *fileReader) read() (r readFiles, err error) {
	r.path = f.path
	disk := routefile.FileReader{
		Glob: func(pattern string) ([]string, error) {
			paths, err := filepath.Glob(pattern)
			if len(paths) == 0 {
				r.nothing = append(r.nothing, pattern)
			}
			return paths, err
		},
		Open: func(path string) (io.ReadCloser, error) {
			if f.content != nil {
				return io.NopCloser(bytes.NewReader(f.content)), nil
			}
			return files.Open(path)
		},
	}
	file, err := disk.File(f.path)
	if err != nil {
		return r, fmt.Errorf("read route file: %w", err)
	}
	r.sources, err = disk.Include(files.Lookup, file)
	sum := sha256.New()
	size := int64(0)
	for i, s := range r.sources {
		size += int64(len(s.Data))
		r.paths = append(r.paths, s.Name)
		if i > 0 { // the first file is hashed without a separator, as in older versions
			sum.Write(fmt.Appendf(nil, "\x00%s\x00%d\x00", s.Name, len(s.Data)))
		}
		sum.Write(s.Data)
	}
	f.paths = slices.Clone(r.paths)
	for _, path := range routefile.FilesIn(r.sources) { // a new password is a change of the file
		value, _ := files.Lookup("file:" + path) // Decode reports the error
		size += int64(len(value))
		f.paths = append(f.paths, path)
		sum.Write(fmt.Appendf(nil, "\x00%s\x00%d\x00%s", path, len(value), value))
	}
	r.sum = hex.EncodeToString(sum.Sum(nil))
	f.size = size
	return r, err
}

// watchedPaths returns the route file, and the files and unmatched patterns that it referred to when it was last read.
func (f *fileReader) watchedPaths() []string {
	return slices.Concat([]string{f.path}, f.paths, f.unmatched)
}

// hasShrunk reports whether the file and its includes are smaller than when they were last read.
func (f *fileReader) hasShrunk() bool {
	var size int64
	for _, path := range f.paths {
		if info, err := os.Stat(path); err == nil {
			size += info.Size()
		}
	}
	return size < f.size
}
