package routes

import (
	"context"
	"path/filepath"
	"time"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/loop"
)

const (
	lookInterval = 200 * time.Millisecond // between two looks at the files, which also finds changes on network file systems
	// readInterval is the time after which the files are read even if they seem unchanged.
	readInterval = 5 * time.Second

	// quietTime and shrunkQuietTime are how long files must be unchanged before they are read; see
	// waitQuiet.
	quietTime       = 100 * time.Millisecond
	shrunkQuietTime = time.Second
	// maxShrunkWait is for a file that is written again and again.
	maxShrunkWait = time.Minute
)

// fileWatch finds out whether files may have changed.
type fileWatch struct {
	paths []string
	seen  files.Seen
	next  time.Time // when to read them in any case
}

// watchFiles begins to watch files, which are then read. In their directories others may appear that
// are included.
func watchFiles(paths []string) *fileWatch {
	w := &fileWatch{next: time.Now().Add(readInterval)}
	for _, path := range paths {
		w.paths = append(w.paths, path, filepath.Dir(path))
	}
	w.seen = files.Look(w.paths...)
	return w
}

func (w *fileWatch) isDue() bool {
	return !time.Now().Before(w.next) || !files.Look(w.paths...).Equal(w.seen)
}

// waitQuiet waits until nothing has changed for a moment, so that an editor or a copy can finish
// writing. It waits longer while shrunk returns true: if the file is incomplete, what it lacks would
// be deleted from the mesh.
func (w *fileWatch) waitQuiet(ctx context.Context, shrunk func() bool) {
	for begun := time.Now(); ctx.Err() == nil; {
		quiet := quietTime
		most := readInterval
		if shrunk() {
			quiet = shrunkQuietTime
			most = maxShrunkWait
		}
		before := files.Look(w.paths...)
		if time.Since(begun) >= most {
			return
		}
		loop.Pause(ctx, quiet)
		if files.Look(w.paths...).Equal(before) {
			return
		}
	}
}
