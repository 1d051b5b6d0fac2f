package failover

import (
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// Heartbeats records whether the nodes that check the same endpoints as this node, its partners, still run their checks.
// It says nothing about reachability: a node that answers pings can stop checking. If a partner is silent, another checker
// takes over. Nodes that are not checkers go by the checkers' reports. Heartbeats is safe for concurrent use.
type Heartbeats struct {
	mu       sync.Mutex // guards partners and what they point to
	partners map[string]*partner
}

type partner struct {
	sentAt time.Time
	// heardAt is when the node was last heard, or when it became a partner.
	heardAt time.Time
}

const (
	// minHeartbeatTimeout is the shortest time without a heartbeat after which a node counts as silent.
	minHeartbeatTimeout = 2 * time.Second

	// heartbeatsPerTimeout is how many are sent in that time, because some may be lost.
	heartbeatsPerTimeout = 4
)

// heartbeatTimeout returns the time without a heartbeat after which a node counts as silent for an endpoint that is
// checked in this interval.
func heartbeatTimeout(interval time.Duration) time.Duration {
	return max(2*interval, minHeartbeatTimeout)
}

// Due replaces the partners, and returns those to which a heartbeat has to be sent now. partners has the shortest
// interval of the checks that are shared with each.
func (h *Heartbeats) Due(now time.Time, partners map[string]time.Duration) (due []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	next := make(map[string]*partner, len(partners))
	for name, interval := range partners {
		p := h.partners[name]
		if p == nil {
			p = &partner{heardAt: now}
		}
		if now.Sub(p.sentAt) >= heartbeatTimeout(interval)/heartbeatsPerTimeout {
			p.sentAt = now
			due = append(due, name)
		}
		next[name] = p
	}
	h.partners = next
	return due
}

// Heard notes a heartbeat of a node.
func (h *Heartbeats) Heard(now time.Time, node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.partners[node]; p != nil {
		p.heardAt = now
	}
}

// silent reports whether a partner has sent no heartbeat for too long.
func (h *Heartbeats) silent(now time.Time, node string, interval time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.partners[node]
	return p != nil && now.Sub(p.heardAt) > heartbeatTimeout(interval)
}

// The fields of a heartbeat, a protobuf message. Others are skipped.
const (
	fieldSender = 1
	fieldLoads  = 2
)

// AppendHeartbeat appends the datagram by which a node sends a heartbeat.
func AppendHeartbeat(b []byte, node string) []byte {
	return protofields.Message{fieldSender: &node}.Append(b, maxText)
}

// AppendToldLoads appends the datagram by which a node tells loads to a reporter. It is a heartbeat, too.
func AppendToldLoads(b []byte, node string, loads Loads) []byte {
	b = AppendHeartbeat(b, node)
	b = protowire.AppendTag(b, fieldLoads, protowire.BytesType)
	return protowire.AppendBytes(b, AppendLoads(nil, loads))
}

// DecodeHeartbeat returns the node that has sent a heartbeat, and the loads that it tells. The error is ErrMalformed.
func DecodeHeartbeat(b []byte) (node string, loads Loads, err error) {
	for f, err := range protofields.All(b) {
		switch {
		case err != nil:
		case f.Num == fieldSender:
			err = protofields.Message{fieldSender: &node}.Set(f, maxText)
		case f.Num == fieldLoads:
			loads, err = DecodeLoads(f.Bytes)
		}
		if err != nil {
			return "", Loads{}, err
		}
	}
	if node == "" {
		return "", Loads{}, ErrMalformed
	}
	return node, loads, nil
}
