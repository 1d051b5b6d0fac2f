package traffic

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
)

// TraceService is called by other nodes: it takes a request ID and returns the records of
// this node as []api.RequestRecord.
const TraceService = "request"

const (
	maxIDLength     = 128
	maxRecordsPerID = 64 // a client may use one ID again and again
)

// trace returns the records of a request on this node or on all nodes. shows selects them by their route.
func (l RequestLister) trace(
	ctx context.Context, id string, mesh bool, shows func(route string) bool,
) (api.RequestTrace, error) {
	trace := api.RequestTrace{RequestID: id, Seen: []api.RequestRecord{}, Unanswered: []api.Unanswered{}}
	if id == "" || len(id) > maxIDLength {
		return trace, api.NewProblem(http.StatusBadRequest, "want a request id of 1 to %d characters", maxIDLength)
	}
	notFound := "this node does not remember request %q: ?mesh=1 searches all nodes"
	if mesh {
		notFound = "no node remembers request %q: it does not exist or is too old"
		var byNode [][]api.RequestRecord
		byNode, trace.Unanswered = calls.Values[[]api.RequestRecord](l.CallAll(ctx, TraceService, []byte(id)))
		trace.Seen = append(trace.Seen, slices.Concat(byNode...)...)
	} else {
		trace.Seen = append(trace.Seen, l.requestSeen(id)...)
	}
	trace.Seen = slices.DeleteFunc(trace.Seen, func(r api.RequestRecord) bool { return !shows(r.Route) })
	if len(trace.Seen) == 0 && len(trace.Unanswered) == 0 {
		return trace, api.NewProblem(http.StatusNotFound, notFound, id)
	}
	trace.Sort()
	return trace, nil
}

// ServeTrace answers a call of TraceService.
func (l RequestLister) ServeTrace(request []byte) ([]byte, error) {
	if len(request) > maxIDLength {
		return nil, fmt.Errorf("request id of %d bytes", len(request))
	}
	return json.Marshal(l.requestSeen(string(request)))
}

// requestSeen returns the records of a request on this node.
func (l RequestLister) requestSeen(id string) []api.RequestRecord {
	all := []api.RequestRecord{}
	records := l.Ring.Find(id)
	for i := max(0, len(records)-maxRecordsPerID); i < len(records); i++ {
		all = append(all, Describe(l.Node, &records[i]))
	}
	return all
}
