package quota

import "time"

// startsFromRecords reports whether l is a long quota whose requests may not wait for the home. A node can't assume that
// an unknown key of such a limit is unused, because the client would get a request after each pause and each restart.
func (l *Limit) startsFromRecords() bool { return l.Hold == 0 && !l.Local && l.durable() }

// startFromRecords creates the entry of a key that this node does not know, with what the key's records leave unused.
// The entry has no tokens until then, so a concurrent request can't get ahead of the records.
func (e *Engine) startFromRecords(now time.Duration, ask *Ask) {
	if e.table.find(ask.Key) != nil {
		return
	}
	e.loopMu.Lock()
	unused := max(0, e.homes.mostUnused(now, ask.Key, ask.Limit))
	e.loopMu.Unlock()

	var room [1]lockedAsk
	members := e.membership.Load()
	en := e.table.lockEntries(now, []Ask{*ask}, members, room[:0])[0].entry
	defer en.mu.Unlock()
	if en.admitted == 0 && !en.answered {
		en.poolLevel = float32(unused / en.limit.Burst)
		en.bucket.tokens = min(unused, initialTokens(en.limit, members.known))
	}
}
