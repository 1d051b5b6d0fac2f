package status

import (
	"encoding/json"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members"
)

// upstreamSummary is the response to a Serf query if the whole upstream does not fit. It has
// the number of healthy endpoints, and as many of the others as fit.
type upstreamSummary struct {
	Name      string            `json:"name"`
	Total     int               `json:"total"`
	Healthy   int               `json:"healthy"`
	Endpoints []endpointSummary `json:"endpoints"` // only unhealthy ones
	LeftOut   int               `json:"left_out,omitempty"`
}

type endpointSummary struct {
	URL    string    `json:"url"`
	State  string    `json:"state"`
	Since  time.Time `json:"since,omitzero"`
	Reason string    `json:"reason,omitempty"`
}

// maxReasonBytes limits the reason of an endpoint.
const maxReasonBytes = 60

// summaryOf returns u, or a summary if u is too large for a response.
func summaryOf(u api.Upstream) any {
	if data, err := json.Marshal(u); err == nil && len(data) <= maxQueryAnswer {
		return u
	}
	short := upstreamSummary{Name: u.Name, Total: len(u.Endpoints), Endpoints: []endpointSummary{}}
	for _, e := range u.Endpoints {
		if e.Healthy {
			short.Healthy++
			continue
		}
		next := short
		next.Endpoints = append(next.Endpoints, endpointSummary{
			URL:    e.URL,
			State:  e.State,
			Since:  e.Since.Truncate(time.Second),
			Reason: e.Reason[:min(len(e.Reason), maxReasonBytes)],
		})
		const room = maxQueryAnswer - len(`,"left_out":1000000`) - len(`0000000`)
		if data, err := json.Marshal(next); err == nil && len(data) <= room && short.LeftOut == 0 {
			short = next
		} else {
			short.LeftOut++
		}
	}
	return short
}

// maxQueryAnswer leaves room for Serf's own fields in a response of 1024 bytes.
const maxQueryAnswer = 900

func queryAnswer(v any) []byte {
	data, err := json.Marshal(v)
	if err != nil || len(data) > maxQueryAnswer {
		return []byte(`{"error":"answer too large, see GET /v1/status"}`)
	}
	return data
}

func (rep *Reporter) versionAnswer() any {
	table := rep.Routes.Table()
	return struct {
		Version uint64    `json:"version"`
		Digest  string    `json:"digest"`
		Since   time.Time `json:"since,omitzero"`
		Pending int       `json:"pending"`
	}{table.Version(), table.Digest(), rep.Routes.AppliedAt(), len(rep.Routes.Pending())}
}

func (rep *Reporter) healthAnswer(upstream string) any {
	for _, u := range rep.upstreams() {
		if u.Name == upstream {
			for i := range u.Endpoints {
				u.Endpoints[i].Verdicts = nil // other nodes answer for themselves
			}
			return summaryOf(u)
		}
	}
	return struct {
		Error string `json:"error"`
	}{"no upstream " + upstream}
}

// AnswerVersion answers the Serf query for the version of the route table.
func (rep *Reporter) AnswerVersion() []byte { return queryAnswer(rep.versionAnswer()) }

// AnswerLoad answers the Serf query for the node's load.
func (rep *Reporter) AnswerLoad() []byte { return queryAnswer(members.DescribeLoad(rep.Report.Load())) }

// AnswerHealth answers the Serf query for the health of an upstream.
func (rep *Reporter) AnswerHealth(upstream string) []byte {
	return queryAnswer(rep.healthAnswer(upstream))
}
