package crdt

import "iter"

// An Entry is one key in a message of Delta or Changes.
type Entry struct {
	Key     string
	Version uint64
	Gone    bool   // the key is deleted
	Value   []byte // shares memory with the message
}

// Entries yields the entries of a message in order. At the first malformed one it yields
// an error and stops.
func Entries(data []byte) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for r, err := range records(data) {
			if !yield(Entry{Key: r.key, Version: r.version, Gone: r.deleted, Value: r.value}, err) {
				return
			}
		}
	}
}

// Append appends e to a message.
func (e Entry) Append(b []byte) []byte {
	return appendRecord(b, record{key: e.Key, version: e.Version, deleted: e.Gone, value: e.Value})
}
