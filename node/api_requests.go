package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/traffic"
)

// requestService is called by other nodes: it takes a request ID and returns the records of
// this node as []api.RequestRecord.
const requestService = "request"

const (
	maxIDLength     = 128
	maxRecordsPerID = 64 // a client may use one ID again and again
)

// Request returns the records of a request on this node or on all nodes.
func (n *Node) Request(ctx context.Context, id string, mesh bool) (api.RequestTrace, error) {
	trace := api.RequestTrace{RequestID: id, Seen: []api.RequestRecord{}, Unanswered: []api.Unanswered{}}
	if id == "" || len(id) > maxIDLength {
		return trace, api.NewProblem(http.StatusBadRequest, "want a request id of 1 to %d characters", maxIDLength)
	}
	notFound := "this node does not remember request %q: ?mesh=1 searches all nodes"
	if mesh {
		notFound = "no node remembers request %q: it does not exist or is too old"
		var byNode [][]api.RequestRecord
		byNode, trace.Unanswered = calls.Values[[]api.RequestRecord](n.calls.callAll(ctx, requestService, []byte(id)))
		trace.Seen = append(trace.Seen, slices.Concat(byNode...)...)
	} else {
		trace.Seen = append(trace.Seen, n.requestSeen(id)...)
	}
	if len(trace.Seen) == 0 && len(trace.Unanswered) == 0 {
		return trace, api.NewProblem(http.StatusNotFound, notFound, id)
	}
	trace.Sort()
	return trace, nil
}

func (n *Node) serveRequest(request []byte) ([]byte, error) {
	if len(request) > maxIDLength {
		return nil, fmt.Errorf("request id of %d bytes", len(request))
	}
	return json.Marshal(n.requestSeen(string(request)))
}

// requestSeen returns the records of a request on this node.
func (n *Node) requestSeen(id string) []api.RequestRecord {
	all := []api.RequestRecord{}
	records := n.observability.requests.Find(id)
	for i := max(0, len(records)-maxRecordsPerID); i < len(records); i++ {
		all = append(all, traffic.Describe(n.self.Config.Node, &records[i]))
	}
	return all
}

// Requests implements admin.RequestLister.
func (n *Node) Requests(ctx context.Context, f api.RequestFilter, mesh bool) (api.RequestList, error) {
	return n.requestLister().List(ctx, f, mesh)
}

func (n *Node) requestLister() traffic.RequestLister {
	return traffic.RequestLister{
		Node:    n.self.Config.Node,
		Started: n.self.Started,
		Now:     n.self.Now,
		Ring:    n.observability.requests,
		CallAll: n.calls.callAll,
	}
}

func inMilliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
