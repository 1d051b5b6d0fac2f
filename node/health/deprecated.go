package health

import "time"

// Heartbeat replicates a heartbeat of this node to all nodes.
//
// Deprecated: heartbeats are datagrams. See State.Partners.
func (h *State) Heartbeat(now time.Time) {
	key := heartbeatsPrefix + h.self
	h.Put(key, max(uint64(h.incarnation)<<32, h.Version(key)), []byte{})
	h.refresh(now, key)
}
