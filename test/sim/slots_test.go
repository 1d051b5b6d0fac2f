package sim

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"
)

// A slotHolder is a greedy tenant of a concurrency limit, together with the service that sees its requests.
type slotHolder struct {
	tr            *traffic
	path, promise string
	versions      *limitVersions

	mu   sync.Mutex     // guards open
	open []*heldRequest // oldest first
}

// A heldRequest is a request that the service has received and not answered.
type heldRequest struct {
	path  string
	node  int
	since time.Time
}

func (h *heldRequest) String() string {
	return fmt.Sprintf("GET %s at n%d was admitted", h.path, h.node+1)
}

// ask sends a request that keeps its slot for some time, or until its node or the scenario ends.
func (h *slotHolder) ask(node int, hold time.Duration) {
	headers := []string{"X-User: greedy", fmt.Sprint("X-Node: ", node), fmt.Sprint("X-Hold: ", hold)}
	h.tr.goroutines.Go(func() {
		x := h.tr.send(request{node: node, path: h.path, headers: headers, timeout: hold + 30*time.Second})
		if x.status == http.StatusTooManyRequests {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.judges(node)
		}
	})
}

// serve is the service. It holds the requests of all tenants for as long as they say.
func (h *slotHolder) serve(_ http.ResponseWriter, req *http.Request) {
	if req.Header.Get("X-User") == "greedy" {
		node, _ := strconv.Atoi(req.Header.Get("X-Node"))
		held := &heldRequest{path: req.URL.Path, node: node, since: time.Now()}
		h.admit(held)
		defer h.forget(held)
	}
	hold, _ := time.ParseDuration(req.Header.Get("X-Hold"))
	select {
	case <-req.Context().Done():
	case <-h.tr.done:
	case <-time.After(hold):
	}
}

func (h *slotHolder) forget(held *heldRequest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = slices.DeleteFunc(h.open, func(other *heldRequest) bool { return other == held })
}

// judges reports whether the table covers a decision at a node, which depends on the time since the oldest open request
// was admitted. h.mu is locked.
func (h *slotHolder) judges(node int) bool {
	now := time.Now()
	from := now
	if len(h.open) > 0 {
		from = h.open[0].since
	}
	return h.tr.judges(h.promise, now, h.tr.greedyBound(node, from, now).excuse)
}

// admit checks an admitted request. Requests may finish that were admitted under a larger limit or during a fault, so it
// checks all open requests, and those of the last few seconds, each by the bound of their period.
func (h *slotHolder) admit(held *heldRequest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = slices.DeleteFunc(h.open, func(other *heldRequest) bool {
		return !h.tr.model.always(other.since, held.since, func(t *truth) bool { return t.nodes[other.node] != nodeCrashed })
	})
	h.open = append(h.open, held)
	if h.judges(held.node) {
		h.judgePeriod(held, h.open[0].since)
		h.judgePeriod(held, held.since.Add(-5*time.Second))
	}
}

// drainedDuringAChange reports whether the node of an open request was stopping while another node was not serving either.
// A new home may then not know of the request.
func (h *slotHolder) drainedDuringAChange(open *heldRequest, until time.Time) bool {
	return !h.tr.model.always(open.since, until, func(t *truth) bool {
		others := slices.Delete(slices.Clone(t.nodes), open.node, open.node+1)
		isChanging := func(s nodeState) bool { return s != nodeServing && s != nodeStopped }
		return t.nodes[open.node] != nodeStopping || !slices.ContainsFunc(others, isChanging)
	})
}

// judgePeriod checks the open requests that were admitted since a time. The table does not cover the slots of which a side
// has not heard. h.mu is locked.
func (h *slotHolder) judgePeriod(held *heldRequest, from time.Time) {
	bound := h.tr.greedyBound(held.node, from, held.since)
	byNode := make([]int, bound.nodes)
	count := 0
	for _, other := range h.open {
		isCutOff := func(e outageEvent) bool {
			return !e.after.nodesConnected(held.node, other.node) || e.after.nodes[other.node] == nodePaused
		}
		mayBeUnheard := slices.ContainsFunc(bound.events, isCutOff) || h.drainedDuringAChange(other, held.since)
		if !other.since.Before(from) && !slices.Contains(bound.apart, other.node) && !mayBeUnheard {
			byNode[other.node]++
			count++
		}
	}
	_, size := h.versions.since(from.Add(-spreadTime)) // a request may have waited for its slot
	if most := float64(size) + bound.excess(float64(size), 1); bound.excuse == "" && float64(count) > most {
		h.tr.broken(h.promise, held, "%d requests are in progress, and a limit of %d allows %.0f: %s", count, size, most, listByNode(byNode))
	}
}
