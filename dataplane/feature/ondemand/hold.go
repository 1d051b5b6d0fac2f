package ondemand

import (
	"sync"
	"time"
)

// holds decides for which upstreams this node holds requests. Questions, answers and records can arrive in any
// order, so each refers to a stop by its ID, and news about an earlier stop is ignored.
type holds struct {
	upstreams Upstreams

	mu     sync.Mutex // guards latest, and keeps the calls of upstreams in order
	latest map[string]hold
}

// hold is the latest stop of an upstream that this node knows of.
type hold struct {
	id     uint64
	by     string // the node that makes the stop; may be empty
	active bool
}

func (h *holds) of(upstream string) hold {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.latest[upstream]
}

// beginIfIdle holds the requests for an upstream if it was not used for idle. It returns how long ago it was used.
func (h *holds) beginIfIdle(
	upstream string,
	idle time.Duration,
	id uint64,
	by string,
) (used time.Duration, rests bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if used, rests = h.upstreams.Rest(upstream, idle); !rests {
		return used, false
	}
	h.latest[upstream] = hold{id: max(id, h.latest[upstream].id+1), by: by, active: true}
	h.upstreams.Hold(upstream)
	return h.upstreams.Rest(upstream, idle) // a request may have passed just before the hold
}

// follow applies the record of an upstream.
func (h *holds) follow(upstream string, r record) {
	if r.Started {
		h.end(upstream, r.ID)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.ID > h.latest[upstream].id {
		h.latest[upstream] = hold{id: r.ID, by: r.By, active: true}
		h.upstreams.Hold(upstream)
	}
}

// end lets requests go on because the stop with the given ID is over, unless a later stop has begun.
func (h *holds) end(upstream string, id uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := h.latest[upstream]; id > last.id || (id == last.id && last.active) {
		h.latest[upstream] = hold{id: id}
		h.upstreams.Release(upstream)
	}
}

// forget drops an upstream that is no longer started on demand.
func (h *holds) forget(upstream string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.latest, upstream)
	h.upstreams.Release(upstream)
}
