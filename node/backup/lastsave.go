package backup

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
)

const lastSaveFile = "last-backup.json"

// lastSaveContent is the content of lastSaveFile.
type lastSaveContent struct {
	Saved time.Time `json:"saved"`
}

// LastSave remembers when a node has last handed out a backup, also across restarts. It is safe for concurrent use.
type LastSave struct {
	dir *datadir.Dir
	now func() time.Time
	log zerolog.Logger

	writeMu sync.Mutex // held while the file is written, which a scrape must not wait for
	seconds atomic.Int64
}

// OpenLastSave reads the time of the last backup from a data directory.
func OpenLastSave(dir *datadir.Dir, now func() time.Time, log zerolog.Logger) *LastSave {
	l := &LastSave{dir: dir, now: now, log: log}
	// Without the file, the backup seems to be older than it is.
	if content, _ := datadir.ReadJSON[lastSaveContent](dir, lastSaveFile); !content.Saved.IsZero() {
		l.seconds.Store(content.Saved.Unix())
	}
	return l
}

// Unix returns the time of the last backup in seconds since 1970, or zero if there has been none.
func (l *LastSave) Unix() int64 { return l.seconds.Load() }

// record notes that a backup has just been handed out.
func (l *LastSave) record() {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	now := l.now().UTC()
	l.seconds.Store(now.Unix())
	if err := l.dir.WriteJSON(lastSaveFile, lastSaveContent{Saved: now}); err != nil {
		l.log.Warn().Err(err).Msg("could not save the time of the last backup")
	}
}
