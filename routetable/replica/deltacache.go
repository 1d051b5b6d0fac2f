package replica

import (
	"sync"
	"weak"
)

// deltaCache caches the last delta of a state. After a change many peers lack the same data and
// request it at the same time. The garbage collector may free the delta.
type deltaCache struct {
	mu    sync.Mutex // guards the fields below; held while a delta is encoded
	key   string     // header and digest that the delta is for
	delta weak.Pointer[[]byte]
}

// get returns the delta for a key. It calls encode if the delta is not cached.
func (r *deltaCache) get(key string, encode func() []byte) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	if delta := r.delta.Value(); delta != nil && r.key == key {
		return *delta
	}
	delta := encode()
	r.key = key
	r.delta = weak.Make(&delta)
	return delta
}
