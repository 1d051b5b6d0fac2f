package crdt

import (
	"maps"
	"math"
)

// Expiry describes a tracked Map whose versions are points in time, and whose values all end.
type Expiry struct {
	// End returns the time at which a value ends, in the unit of the versions. The value has passed the check.
	End func(version uint64, value []byte) uint64

	// Slack is how long a writer is remembered after its last value has ended. It must exceed the usual
	// difference between clocks.
	Slack uint64
}

// NewExpiringMap returns a tracked Map that forgets a writer once all values of that writer have ended, so that
// its messages do not grow with each start of a node. The caller has to call ForgetEnded after each Merge.
//
// A single number, the horizon, replaces the forgotten writers. It is the latest end of their values, and replicas
// send it with their seen writes. A value that ends at the horizon or earlier is rejected, so a deleted value
// cannot come back from a replica that was suspended.
func NewExpiringMap(bounds Bounds, check func(key string, value []byte) error, expiry Expiry) *Map {
	m := NewTrackedMap(bounds, check)
	m.expiry = expiry
	return m
}

// ForgetEnded advances the horizon of an expiring Map, and forgets the writers and values behind it. It returns
// the keys of those values.
//
// A value is dropped only if it has also ended by now, and dropping it does not delete it elsewhere. A replica
// with a wrong clock therefore cannot end the values of other replicas.
func (m *Map) ForgetEnded(now uint64) (dropped []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	past := func(time uint64) uint64 { return time - min(time, m.expiry.Slack) }
	m.advanceHorizon(past(min(now, m.newest)))
	before := m.cutoff
	m.cutoff = min(m.horizon, past(now))
	if m.cutoff > before {
		for key, e := range m.entries {
			if m.hasEnded(e) {
				m.remove(key, e)
				m.seen.remove(e.id)
				dropped = append(dropped, key)
			}
		}
	}
	writers := len(m.seen)
	maps.DeleteFunc(m.seen, func(_ uint64, log writerLog) bool { return log.end() <= m.horizon })
	if len(m.seen) < writers {
		m.shortDigest = nil
	}
	return dropped
}

// advanceHorizon moves the horizon to the latest end of a writer up to limit. The horizon stays before the end of
// every value that this replica has.
func (m *Map) advanceHorizon(limit uint64) {
	if m.seen.latestEnd(limit) > m.horizon { // this saves reading all values
		m.horizon = max(m.horizon, m.seen.latestEnd(min(limit, m.firstEnd()-1)))
	}
}

// firstEnd returns the earliest end of a value.
func (m *Map) firstEnd() uint64 {
	first := uint64(math.MaxUint64)
	for _, e := range m.entries {
		if end := m.endOf(e); end != 0 {
			first = min(first, end)
		}
	}
	return first
}

// endOf returns when the value of e ends. It returns zero for a tombstone, and if the values of m do not end.
func (m *Map) endOf(e entry) uint64 {
	if m.expiry.End == nil || e.deleted {
		return 0
	}
	return m.expiry.End(e.version, e.value)
}

func (m *Map) hasEnded(e entry) bool {
	end := m.endOf(e)
	return end != 0 && end <= m.cutoff
}

// skipEnded leaves the values that have ended out of a message.
func (m *Map) skipEnded(in *incoming) {
	if m.cutoff == 0 {
		return
	}
	for key, e := range in.entries {
		if m.hasEnded(e) {
			in.skip(key, e.id, nil)
			delete(in.entries, key)
		}
	}
}
