package ondemand

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/routetable"
)

// stoppable returns the upstreams that are stopped when nobody uses them.
func (s *Starter) stoppable() (all []*routetable.CompiledUpstream) {
	for _, service := range s.cfg.Table().CompiledUpstreams() {
		if d := service.OnDemand; d != nil && d.Stop != "" {
			all = append(all, service)
		}
	}
	return all
}

// mayStop reports whether this node is responsible for an upstream, and it is time to find out if anybody uses it.
func (s *Starter) mayStop(now time.Time, upstream string, idle time.Duration) bool {
	s.mu.Lock()
	st := s.stops[upstream]
	if st == nil {
		st = &stop{}
		s.stops[upstream] = st
	}
	due := st.isDue(now, idle)
	s.mu.Unlock()
	if !due || order(s.aliveNodes(), upstream)[0] == s.cfg.Self {
		return due
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st.endRound(now.Add(min(idle, askUseAgain))) // another node asks
	return false
}

// useQuestion is the request of UseService.
type useQuestion struct {
	Upstream string `json:"upstream"`
	IdleMS   int64  `json:"idle_ms"`        // a node that has been idle for so long holds its requests; see never
	Stop     uint64 `json:"stop,omitempty"` // the ID of the stop
	By       string `json:"by,omitempty"`   // the node that asks
}

// never is the idle time of a question that only asks for the last use.
const never = 100 * 365 * 24 * time.Hour

// ServeUse answers another node that wants to stop an upstream.
func (s *Starter) ServeUse(request []byte) ([]byte, error) {
	var q useQuestion
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("decode the question for use: %w", err)
	}
	idle := time.Duration(q.IdleMS) * time.Millisecond
	if idle == never {
		used, _ := s.cfg.Upstreams.Rest(q.Upstream, never)
		return json.Marshal(use{UsedMS: used.Milliseconds()})
	}
	used, rests := s.holds.beginIfIdle(q.Upstream, idle, q.Stop, q.By)
	return json.Marshal(use{UsedMS: used.Milliseconds(), Rests: rests})
}

// askUse asks all nodes about their use of an upstream. complete is false if a node that may use it gave no answer.
func (s *Starter) askUse(ctx context.Context, q useQuestion) (all []use, complete bool) {
	request, err := json.Marshal(q)
	if err != nil {
		return nil, false
	}
	answers := s.cfg.CallAll(ctx, UseService, request)
	complete = true
	for _, n := range s.cfg.Nodes() {
		var u use
		if data, ok := answers[n.Name]; ok && json.Unmarshal(data, &u) == nil {
			all = append(all, u)
		} else if n.Alive || !s.isLost(n.Name) {
			complete = false
		}
	}
	return all, complete
}

// isLost reports whether a node has failed so long ago that it does not use anything any more.
func (s *Starter) isLost(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, known := s.failedAt[node]
	return known && time.Since(since) > mayReturn
}

// noteFailed notes which nodes have failed, and since when. Unless that matters it forgets them, since there may be
// thousands to look at.
func (s *Starter) noteFailed(now time.Time, matters bool) {
	var nodes []feature.Node
	if matters {
		nodes = s.cfg.Nodes()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range nodes {
		_, known := s.failedAt[n.Name]
		if n.Alive {
			delete(s.failedAt, n.Name)
		} else if !known {
			s.failedAt[n.Name] = now
		}
	}
	for name := range s.failedAt {
		if !slices.ContainsFunc(nodes, func(n feature.Node) bool { return n.Name == name }) {
			delete(s.failedAt, name)
		}
	}
}
