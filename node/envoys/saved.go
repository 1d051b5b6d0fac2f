package envoys

import (
	"encoding/json"
	"time"
)

// File is the file of the data directory from which a node learns its Envoys again after a restart. They may have lost
// their replica meanwhile, so that nobody reports them.
const File = "envoys.json"

// saveEvery bounds how much older the reports seem after a restart. Streams that open or end are saved at once.
const saveEvery = 10 * time.Second

// saved is the content of File: a hand-over to the node's next process.
type saved struct {
	handOver
	At time.Time `json:"at"`
}

// save returns the new content of File, or nil if the last content is still good enough.
func (r *registry) save(now time.Time) []byte {
	if len(r.streams) == 0 || now.Sub(r.savedAt) < saveEvery {
		return nil
	}
	r.savedAt = now
	data, _ := json.Marshal(saved{handOver: r.handOver(now, ""), At: now}) // strings and numbers always encode
	return data
}

// restore reads the content of File, and reports whether one of its Envoys is still known. It ignores a damaged file.
func (r *registry) restore(now time.Time, data []byte) bool {
	var s saved
	if json.Unmarshal(data, &s) != nil || r.inherit(now.Add(-max(0, now.Sub(s.At))), s.handOver) != nil {
		return false
	}
	r.expire(now)
	return len(r.streams) > 0
}
