package ondemand

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// asking is the state of this node's questions for the start of one upstream.
type asking struct {
	at   time.Time // when the latest question was asked
	open int       // questions without an answer yet
}

// mayAsk reports whether it is time to ask for the start of an upstream. If so, ask has to follow. While requests are
// held, the node asks as often as it gets answers, because only an answer ends the hold.
func (s *Starter) mayAsk(now time.Time, upstream string) bool {
	held := s.holds.of(upstream).active
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.asked[upstream]
	if now.Sub(a.at) < askInterval && (!held || a.open > 0) {
		return false
	}
	s.asked[upstream] = asking{at: now, open: a.open + 1}
	return true
}

// question is the request of StartService.
type question struct {
	Upstream string `json:"upstream"`
	Final    bool   `json:"final,omitempty"` // the node itself has to make the call
}

// answer is that of StartService.
type answer struct {
	Cause string `json:"cause,omitempty"` // why the last call failed
	Hold  bool   `json:"hold,omitempty"`  // an endpoint that passes its probe may not be the started service yet
}

// ask asks for the start: the first responsible node that answers.
func (s *Starter) ask(ctx context.Context, upstream string) {
	stopID := s.holds.of(upstream).id
	if a, err := s.askFirst(ctx, question{Upstream: upstream}); err == nil {
		s.cfg.Upstreams.SetCause(upstream, a.Cause)
		if !a.Hold {
			s.holds.end(upstream, stopID)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.asked[upstream]
	a.open--
	s.asked[upstream] = a
}

// responsible returns the nodes in the order in which they are asked for a start. The node that has stopped the upstream
// comes first, even if another has joined since, because only that node knows when the stop is over.
func (s *Starter) responsible(upstream string) []string {
	nodes := order(s.aliveNodes(), upstream)
	by := s.holds.of(upstream).by
	if by == "" {
		by = s.records.find(upstream).By
	}
	if i := slices.Index(nodes, by); i > 0 {
		nodes = slices.Insert(slices.Delete(nodes, i, i+1), 0, by)
	}
	return nodes
}

// askFirst asks the responsible nodes that come before this one, and then this one.
func (s *Starter) askFirst(ctx context.Context, q question) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, cutOffAfter)
	defer cancel()
	request, err := json.Marshal(q)
	if err != nil {
		return answer{}, err
	}
	for _, node := range s.responsible(q.Upstream) {
		if node == s.cfg.Self {
			break
		}
		var a answer
		if s.askNode(ctx, node, request, &a) {
			return a, nil
		}
	}
	return s.want(q.Upstream)
}

func (s *Starter) askNode(ctx context.Context, node string, request []byte, a *answer) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	data, err := s.cfg.Call(ctx, node, StartService, request)
	return err == nil && json.Unmarshal(data, a) == nil
}

// ServeStart answers another node that asks for the start of an upstream. If that node could not reach one that comes
// first, this node tries as well, so that there are no two calls only because two nodes don't reach each other.
func (s *Starter) ServeStart(request []byte) ([]byte, error) {
	var q question
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("decode the question for a start: %w", err)
	}
	var a answer
	var err error
	if q.Final {
		a, err = s.want(q.Upstream)
	} else {
		ctx, cancel := context.WithTimeout(context.Background(), recheckTimeout)
		defer cancel()
		a, err = s.askFirst(ctx, question{Upstream: q.Upstream, Final: true})
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// want notes that requests wait for an upstream. This node is responsible for it.
func (s *Starter) want(upstream string) (answer, error) {
	if s.find(upstream) == nil {
		return answer{}, fmt.Errorf("there is no upstream %q that is started on demand", upstream)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if st := s.stops[upstream]; st != nil && st.isStopping {
		st.isWanted = true
		return answer{Hold: true}, nil
	}
	st := s.starts[upstream]
	if st == nil {
		st = &start{}
		s.starts[upstream] = st
	}
	if now := time.Now(); st.want(now) {
		select {
		case s.calls <- upstream:
		default:
			st.called(now, errors.New("too many upstreams are being started"))
		}
	}
	// If the endpoints passed their probes all through the stop, the end of the call is the only sign of the start.
	r := s.records.find(upstream)
	isFirstCall := st.isCalling && st.failures == 0
	return answer{Cause: st.cause, Hold: isFirstCall && r.isStopped() && !r.Down}, nil
}

// find returns how an upstream is started, or nil. An upstream that has on_demand only in the table on trial is started
// too. It is not stopped before the trial is promoted, since the current table may rely on the same service.
func (s *Starter) find(upstream string) *routetable.CompiledOnDemand {
	return cmp.Or(ruleOf(s.cfg.Table(), upstream), ruleOf(s.cfg.OnTrial(), upstream))
}

// start makes the call that starts an upstream.
func (s *Starter) start(ctx context.Context, upstream string) {
	d := s.find(upstream)
	stopped := s.records.find(upstream)
	err := errors.New("it is not in the route table any more")
	if d != nil {
		s.cfg.Log.Info().Str("upstream", upstream).Msg("starting an upstream on demand")
		err = s.post(ctx, d.Start)
	}
	if err != nil {
		s.cfg.Log.Warn().
			Err(err).
			Str("upstream", upstream).
			Msg("could not start the upstream; trying again while requests wait")
	}
	s.cfg.Called(upstream, "start", err)
	if r := s.records.find(upstream); err == nil && r.isStopped() && r.ID == stopped.ID {
		r.Started = true
		s.records.write(upstream, r)
		s.holds.follow(upstream, r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.starts[upstream].called(time.Now(), err)
}
