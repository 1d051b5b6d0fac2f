package traffic

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/settings"
)

// RequestService is called by other nodes and answered by RequestLister.Serve. It takes an api.RequestFilter as JSON, and returns an
// api.RequestList.
const RequestService = "requests"

// RequestLister searches the records of a node.
type RequestLister struct {
	Node    settings.Identity
	Started time.Time
	Now     func() time.Time // wall clock
	Ring    *telemetry.Ring
	CallAll calls.Caller
}

// List returns the newest matching requests of this node or of all nodes. Errors are *api.Problem.
func (l RequestLister) List(ctx context.Context, f api.RequestFilter, mesh bool) (api.RequestList, error) {
	q, err := compile(f)
	if err != nil {
		return api.RequestList{}, err
	}
	if !mesh {
		return l.search(q), nil
	}
	request, err := json.Marshal(f)
	if err != nil {
		return api.RequestList{}, fmt.Errorf("encode filter: %w", err)
	}
	lists, unanswered := calls.Values[api.RequestList](l.CallAll(ctx, RequestService, request))
	all := api.RequestList{Requests: []api.ListedRequest{}, Nodes: []api.RequestHorizon{}, Unanswered: unanswered}
	for _, list := range lists {
		all.Requests = append(all.Requests, list.Requests...)
		all.Nodes = append(all.Nodes, list.Nodes...)
		all.More = all.More || list.More
	}
	slices.SortStableFunc(all.Requests, func(a, b api.ListedRequest) int { return endOf(&b).Compare(endOf(&a)) })
	cutOff(&all, q.Limit)
	return all, nil
}

func endOf(r *api.ListedRequest) time.Time {
	return r.Time.Add(time.Duration(r.DurationMS * float64(time.Millisecond)))
}

func cutOff(list *api.RequestList, limit int) {
	if len(list.Requests) > limit {
		list.Requests = list.Requests[:limit]
		list.More = true
	}
}

// Serve answers calls of RequestService.
func (l RequestLister) Serve(request []byte) ([]byte, error) {
	var f api.RequestFilter
	if err := json.Unmarshal(request, &f); err != nil {
		return nil, err
	}
	q, err := compile(f)
	if err != nil {
		return nil, err
	}
	return json.Marshal(l.search(q))
}

func (l RequestLister) search(q *requestMatcher) api.RequestList {
	now := l.Now()
	since := time.Unix(0, 0)
	if q.Since > 0 {
		since = now.Add(-q.Since)
	}
	list := api.RequestList{Requests: []api.ListedRequest{}, Unanswered: []api.Unanswered{}}
	if !q.wantsRegion(l.Node.Region) {
		list.Nodes = []api.RequestHorizon{}
		return list
	}
	for _, r := range l.Ring.Search(since, q.Limit+1, q.matches) {
		list.Requests = append(list.Requests,
			api.ListedRequest{RequestID: string(r.RequestID), RequestRecord: Describe(l.Node, &r)})
	}
	cutOff(&list, q.Limit)
	h := l.Ring.Horizon()
	list.Nodes = []api.RequestHorizon{{
		Node:            l.Node.Name,
		AllSeconds:      l.covered(now, h.All),
		RejectedSeconds: l.covered(now, h.Notable),
		FailedSeconds:   l.covered(now, h.Failed),
	}}
	return list
}

// covered returns the seconds since a horizon, which is zero if the records go back to the node's start.
func (l RequestLister) covered(now, horizon time.Time) float64 {
	if horizon.IsZero() {
		horizon = l.Started
	}
	return max(0, now.Sub(horizon)).Round(time.Millisecond).Seconds()
}

// Describe converts the record of a node for the admin API.
func Describe(node settings.Identity, r *telemetry.Record) api.RequestRecord {
	s := api.RequestRecord{
		Node:          node.Name,
		Region:        node.Region,
		Time:          r.Start,
		TraceID:       string(r.TraceID),
		ClientIP:      r.Client.String(),
		Protocol:      r.Protocol,
		Listener:      r.Listener,
		Method:        string(r.Method),
		Host:          string(r.Host),
		Path:          string(r.Path),
		Via:           string(r.FromNode),
		ViaRegion:     string(r.FromRegion),
		Route:         string(r.Route),
		RoutesVersion: r.Version,
		OnTrial:       r.OnTrial,
		Tenant:        r.Tenant,
		KeyName:       r.KeyName,
		KeyExpired:    r.KeyExpired,
		Priority:      r.Priority,
		Limit:         r.Limit,
		Upstream:      r.Upstream,
		Cache:         r.Cache,
		Attempts:      []api.RequestAttempt{},
		Status:        r.Status,
		Failed:        r.Failed,
		Error:         r.Error,
		Detail:        r.Detail,
		GRPCStatus:    r.GRPCStatus,
		BytesIn:       r.In,
		BytesOut:      r.Out,
		DurationMS:    inMilliseconds(r.Took),
		LimitWaitMS:   inMilliseconds(r.LimitWait),
	}
	for _, a := range r.Attempts {
		s.Attempts = append(s.Attempts, api.RequestAttempt{
			Endpoint:   a.Endpoint,
			Region:     a.Region,
			Outcome:    a.Outcome,
			Status:     a.Status,
			AfterMS:    inMilliseconds(a.After),
			DurationMS: inMilliseconds(a.Took),
		})
	}
	return s
}
