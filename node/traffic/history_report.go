package traffic

import (
	"context"
	"encoding/json"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
)

// HistoryService is called by other nodes and answered by Reports.ServeHistory. It takes a
// historyQuery and returns the api.TrafficHistory of the node.
const HistoryService = "traffic-history"

type historyQuery struct {
	Route *string `json:"route,omitempty"` // nil = all requests
}

// ServeHistory answers calls of HistoryService.
func (r *Reports) ServeHistory(request []byte) ([]byte, error) {
	var q historyQuery
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	return json.Marshal(r.ownHistory(q.Route))
}

func (r *Reports) ownHistory(route *string) api.TrafficHistory {
	if route != nil {
		return r.history.Route(*route, r.cfg.Now())
	}
	return r.history.Total(r.cfg.Now())
}

// TrafficHistory returns the requests of the last hour, of this node, another one or all.
func (r *Reports) TrafficHistory(ctx context.Context, o api.TrafficHistoryOptions) (api.TrafficHistory, error) {
	query, err := json.Marshal(historyQuery{o.Route})
	if err != nil {
		return api.TrafficHistory{}, err
	}
	var results []calls.Result
	switch {
	case o.Mesh:
		results = r.cfg.CallAll(ctx, HistoryService, query)
	case o.Node != "" && o.Node != r.cfg.Node:
		result, err := r.cfg.Call(ctx, o.Node, HistoryService, query)
		if err != nil {
			return api.TrafficHistory{}, err
		}
		results = []calls.Result{result}
	default:
		own := r.ownHistory(o.Route)
		own.Unanswered = []api.Unanswered{}
		return own, nil
	}
	all, unanswered := calls.Values[api.TrafficHistory](results)
	sum := MergeHistories(r.cfg.Now(), all)
	sum.Unanswered = unanswered
	return sum, nil
}
