package envoys

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/calls"
)

// handOverService takes the streams of a node that stops. The request is a handOver.
const handOverService = "envoys-hand-over"

type handOver struct {
	Node    string       `json:"node"`
	Streams []streamAges `json:"streams"`

	// Offers has the ages of listed and used for each endpoint that a drain would have to wait for.
	Offers map[uint64][2]time.Duration `json:"offers"`
}

// HandOver gives the Envoys that this node knows to the first of the other nodes that accepts them. Nobody asks a node
// that has left, but its Envoys keep serving their old routes until they reach another replica. self is this node's name.
// A node without Envoys sends nothing.
func (e *Envoys) HandOver(ctx context.Context, self string, others []string) error {
	e.mu.Lock()
	e.isStopping = true
	e.mu.Unlock()
	var failures error
	for _, node := range others {
		e.mu.Lock()
		h := e.registry.handOver(time.Now(), self)
		e.mu.Unlock()
		if len(h.Streams) == 0 || ctx.Err() != nil {
			break
		}
		request, _ := json.Marshal(h) // strings and numbers always encode
		calling, cancel := context.WithTimeout(ctx, calls.Timeout)
		_, err := e.cfg.Call(calling, node, handOverService, request)
		cancel()
		if err == nil {
			return nil
		}
		failures = errors.Join(failures, fmt.Errorf("%s: %w", node, err))
	}
	return failures
}

func (e *Envoys) takeOver(request []byte) ([]byte, error) {
	var h handOver
	if err := json.Unmarshal(request, &h); err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isStopping {
		return nil, errors.New("the node is stopping too")
	}
	if err := e.registry.inherit(time.Now(), h); err != nil {
		return nil, err
	}
	loop.Wake(e.reported)
	return nil, nil
}

func (r *registry) handOver(now time.Time, self string) handOver {
	h := handOver{Node: self, Streams: r.knowledge(now, "").Streams, Offers: map[uint64][2]time.Duration{}}
	for key, o := range r.offers {
		h.Offers[key] = [2]time.Duration{now.Sub(o.listed), now.Sub(o.used)}
	}
	return h
}

// inherit records what another node knew. However long the call has taken, no acknowledgement seems later than it was,
// and no use of an endpoint seems earlier.
func (r *registry) inherit(now time.Time, h handOver) error {
	r.expire(now)
	if len(r.offers)+len(h.Offers) > maxEndpoints {
		return fmt.Errorf("a node keeps at most %d endpoints that Envoys call", maxEndpoints)
	}
	if len(r.streams)-r.ownStreams()+len(h.Streams) > maxInherited {
		return fmt.Errorf("a node keeps at most %d Envoys of other nodes", maxInherited)
	}
	for key, ages := range h.Offers {
		own := r.offers[key]
		r.offers[key] = offer{
			listed: now.Add(-min(ages[0], now.Sub(own.listed))),
			used:   now.Add(-min(ages[1], now.Sub(own.used))),
		}
	}
	r.savedAt = time.Time{}
	sent := now.Add(-calls.Timeout)
	for _, s := range h.Streams {
		reported := sent.Add(-s.Reported)
		if r.streams[s.Stream].reported.After(reported) {
			continue
		}
		r.streams[s.Stream] = stream{
			EnvoyStream: api.EnvoyStream{
				Stream:   s.Stream,
				ID:       s.ID,
				Address:  s.Address,
				Rejected: s.Rejected,
				Ended:    s.Ended,
				Closed:   s.Closed,
			},
			origin:       cmp.Or(s.Origin, h.Node),
			opened:       sent.Add(-s.Opened),
			reported:     reported,
			acknowledged: sent.Add(-s.Acknowledged),
			caughtUp:     now.Add(-s.CaughtUp),
		}
	}
	return nil
}

// ownStreams counts the streams that were reported to this node.
func (r *registry) ownStreams() (count int) {
	for _, s := range r.streams {
		if s.origin == "" {
			count++
		}
	}
	return count
}
