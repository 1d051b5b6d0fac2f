package backup

import (
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"time"
)

const (
	// A download ends if the client takes less than stallBytes in stallTimeout, because the next backup waits for it.
	stallBytes   = 64 << 10
	stallTimeout = time.Minute

	// collectAbove is the size of a backup whose snapshots are worth a garbage collection.
	collectAbove = 16 << 20
)

// download is the response with a backup.
type download struct {
	taken *Taken
	last  *LastSave
}

// ServeHTTP implements http.Handler.
func (d download) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", mediaType)
	w.Header().Set("Content-Length", strconv.Itoa(d.taken.Size()))
	w.Header().Set("Cache-Control", "no-store")
	if d.taken.Write(stallWriter{w}) == nil { // the client notices an incomplete response
		d.last.record()
	}
}

// Release implements admincalls.Releaser.
func (d download) Release() {
	d.taken.Close()
	if d.taken.Size() > collectAbove {
		runtime.GC() // otherwise the snapshots of consecutive backups would add up
	}
}

type stallWriter struct{ http.ResponseWriter }

// Write implements io.Writer.
func (w stallWriter) Write(data []byte) (written int, err error) {
	for some := range slices.Chunk(data, stallBytes) {
		// If the writer has no deadlines, it is not a connection.
		_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(stallTimeout))
		n, err := w.ResponseWriter.Write(some)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
