package staticfiles

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxSmallFile = 32 << 10 // up to this size, the content is cached
	maxHashed    = 16 << 20 // hashing more would delay the first response noticeably
	sampleSize   = 64 << 10 // of a larger file, this much is hashed at each end
)

// version identifies the content of a file on this machine. Programs can set a file's modification
// time, but not its change time.
type version struct {
	device, inode     uint64
	size              int64
	modified, changed int64 // in ns since 1970
}

func versionOf(st *unix.Stat_t) version {
	return version{
		device: uint64(st.Dev), inode: st.Ino, size: st.Size, //nolint:unconvert // the type depends on the system
		modified: st.Mtim.Nano(), changed: st.Ctim.Nano(),
	}
}

// isSettled reports whether a write after now would give the file another change time. File systems have
// coarse clocks, so two writes in quick succession can have the same time.
func (v version) isSettled(now time.Time) bool {
	tick := 20 * time.Millisecond
	if v.changed%int64(time.Second) == 0 {
		tick = 2 * time.Second // the file system probably stores only seconds
	}
	return now.Sub(time.Unix(0, v.changed)).Abs() > tick
}

// file is one version of a regular file in a directory. It is immutable, except for whole.
type file struct {
	version
	name         string // in the directory
	path         string // see directory.pathOf
	etag         []byte
	lastModified []byte
	content      []byte // nil unless the file is small

	whole atomic.Pointer[sharedResponse] // the latest response with all of content
}

func (f *file) isSmall() bool { return f.size <= maxSmallFile }

// modifiedAt returns the time of Last-Modified.
func (f *file) modifiedAt() time.Time { return time.Unix(0, f.modified).Truncate(time.Second) }

// read computes the validators of f, and keeps the content of a small file. It returns the number of bytes read.
//
// The ETag is a hash of the content, so it is the same on all nodes. The ETag of a very large file is weak,
// because it only covers the size, the modification time and both ends.
func (f *file) read(from *os.File) (n int64, err error) {
	hash, weak := sha256.New(), ""
	switch {
	case f.isSmall():
		f.content, n = make([]byte, f.size), f.size
		_, err = io.ReadFull(from, f.content)
		hash.Write(f.content)
	case f.size <= maxHashed:
		n, err = io.CopyN(hash, from, f.size)
	default:
		weak = "W/"
		hash.Write(fmt.Appendf(nil, "%d %d ", f.size, f.modifiedAt().Unix()))
		ends := io.MultiReader(io.NewSectionReader(from, 0, sampleSize), io.NewSectionReader(from, f.size-sampleSize, sampleSize))
		n, err = io.CopyN(hash, ends, 2*sampleSize)
	}
	f.etag = fmt.Appendf(nil, `%s"%x"`, weak, hash.Sum(nil)[:16])
	f.lastModified = f.modifiedAt().UTC().AppendFormat(nil, http.TimeFormat)
	return n, err
}
