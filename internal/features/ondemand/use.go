package ondemand

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/filter"
	"github.com/meshgw/meshgw/routetable"
)

// stoppable returns the upstreams that are stopped when nobody uses them.
func (s *Starter) stoppable() (all []*routetable.Service) {
	for _, service := range s.cfg.Table().Services() {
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
	st.answered(now, idle, nil, true) // another node asks
	return false
}

// useQuestion is the request of UseService.
type useQuestion struct {
	Upstream string `json:"upstream"`
	IdleMS   int64  `json:"idle_ms"`
}

// ServeUse answers another node that wants to stop an upstream.
func (s *Starter) ServeUse(request []byte) ([]byte, error) {
	var q useQuestion
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("decode the question for use: %w", err)
	}
	used, rests := s.cfg.Upstreams.Rest(q.Upstream, time.Duration(q.IdleMS)*time.Millisecond)
	return json.Marshal(use{UsedMS: used.Milliseconds(), Rests: rests})
}

// stop asks all nodes whether they use an upstream, and stops it if none does.
func (s *Starter) stop(ctx context.Context, upstream string, d *routetable.OnDemandRule) {
	request, err := json.Marshal(useQuestion{upstream, d.Idle.Milliseconds()})
	if err != nil {
		return
	}
	answers, all, missing := s.cfg.CallAll(ctx, UseService, request), []use(nil), false
	for _, n := range s.cfg.Nodes() {
		var u use
		if data, ok := answers[n.Name]; ok && json.Unmarshal(data, &u) == nil {
			all = append(all, u)
		} else {
			missing = missing || n.Alive || !s.isLost(n.Name)
		}
	}
	s.mu.Lock()
	st := s.stops[upstream]
	call := st.answered(time.Now(), d.Idle, all, missing)
	s.mu.Unlock()
	if !call || ctx.Err() != nil {
		return
	}
	s.cfg.Log.Info().Str("upstream", upstream).Dur("for_ms", d.Idle).Msg("stopping an upstream that nobody uses")
	err = s.post(ctx, d.Stop)
	s.cfg.Called(upstream, "stop", err)
	if err != nil {
		s.cfg.Log.Warn().Err(err).Str("upstream", upstream).Msg("could not stop the upstream; trying again later")
		s.mu.Lock()
		defer s.mu.Unlock()
		st.failed(time.Now(), d.Idle)
	}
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
	var nodes []filter.Node
	if matters {
		nodes = s.cfg.Nodes()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range nodes {
		if _, known := s.failedAt[n.Name]; n.Alive {
			delete(s.failedAt, n.Name)
		} else if !known {
			s.failedAt[n.Name] = now
		}
	}
	for name := range s.failedAt {
		if !slices.ContainsFunc(nodes, func(n filter.Node) bool { return n.Name == name }) {
			delete(s.failedAt, name)
		}
	}
}
