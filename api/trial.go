package api

import (
	"context"
	"net/url"
	"time"
)

// TrialOptions are the query parameters of POST /v1/routes that begin a trial.
type TrialOptions struct {
	Steps  string        // trial: shares of the clients, such as 5% or 5,25
	For    time.Duration // for: length of a step; 0 = the share grows only by hand
	By     string        // by: what a client is known by: client_ip, tenant, request or header:NAME; empty = client_ip
	Expect string        // expect: failed, refused or slow: a difference that ends no trial; empty = none
}

// Trials lists the running trial and the trials that ended in the last hour.
type Trials struct {
	Running *Trial  `json:"running"` // The running trial, or null.
	Ended   []Trial `json:"ended"`   // The trials that have ended, newest first.

	Busy bool `json:"busy,omitempty"` // Whether a trial is running that the caller, a team, may not see.
}

// Trial is a canary rollout: a change of the route table that a share of the clients gets first.
type Trial struct {
	ID        string    `json:"id"`                // The trial's ID, as NUMBER@NODE.
	At        time.Time `json:"at"`                // When the trial began, by the clock of the node where it began.
	By        string    `json:"by,omitempty"`      // The caller that started the trial.
	Team      string    `json:"team,omitempty"`    // The team for which the trial was started.
	Message   string    `json:"message,omitempty"` // The reason that the user gave for the change.
	Share     float64   `json:"share"`             // The share of the clients that get the new route table, from 0 to 1.
	Steps     []float64 `json:"steps"`             // The share of each step, from 0 to 1.
	ForMillis int64     `json:"for_ms,omitempty"`  // The length of a step in milliseconds. It is absent if the share grows only on request.
	Key       string    `json:"key"`               // How clients are identified: `client_ip`, `tenant`, `header:NAME` or `request`.
	Usual     bool      `json:"usual,omitempty"`   // Whether the trial began because the route table has a `trial` block.
	Changes   []Change  `json:"changes"`           // The changed objects, without diffs.

	Nodes     []TrialNode  `json:"nodes"`             // All live nodes, ordered by name. The list is empty after the trial has ended.
	Candidate TrialFigures `json:"candidate"`         // The results of the new route table in the current step.
	Current   TrialFigures `json:"current"`           // The results of the old route table in the current step.
	End       *TrialEnd    `json:"end,omitempty"`     // How the trial ended. It is absent while the trial is running.
	Preview   string       `json:"preview,omitempty"` // The value of the request header `x-meshgw-preview` that selects the new route table. It is returned only once, in the response to the call that starts the trial.
}

// TrialNode says whether a node serves the route table that is on trial.
type TrialNode struct {
	Node   string `json:"node"`             // The name of the node.
	Holds  bool   `json:"holds"`            // Whether the node serves the new route table to its share of the clients.
	Reason string `json:"reason,omitempty"` // Why the node serves only the old route table.
}

// TrialFigures are the results of one route table during a trial. They count only the requests that the two route
// tables serve differently.
type TrialFigures struct {
	Requests      uint64  `json:"requests"`   // The number of requests.
	Failed        uint64  `json:"failed"`     // The requests with a 5xx status or an incomplete response.
	Refused       uint64  `json:"refused"`    // The requests with a 4xx status.
	TypicalMillis float64 `json:"typical_ms"` // The geometric mean of the times to the response headers, in milliseconds.
}

// Values of TrialEnd.Kind.
const (
	TrialApplied    = "applied"    // the change is in the table now
	TrialTakenBack  = "taken_back" // by itself, because the new table did worse
	TrialStopped    = "stopped"    // by a user
	TrialOvertaken  = "overtaken"  // by another edit, or by a trial that began at the same time
	TrialUndecided  = "undecided"  // too few clients to compare
	TrialUnservable = "unservable" // nodes cannot serve the new table
)

// TrialEnd says how a trial ended.
type TrialEnd struct {
	Kind        string         `json:"kind"`               // One of `applied`, `taken_back` (rolled back automatically), `stopped` (by a user), `overtaken` (by another edit), `undecided` (too few clients to compare) and `unservable` (nodes cannot serve the change).
	Reason      string         `json:"reason"`             // Why the trial ended.
	Node        string         `json:"node"`               // The node that made the decision.
	At          time.Time      `json:"at"`                 // When the trial ended.
	AfterMillis int64          `json:"after_ms"`           // The duration of the trial in milliseconds.
	Version     string         `json:"version,omitempty"`  // The version that contains the change, as VERSION@NODE.
	Examples    []TrialExample `json:"examples,omitempty"` // Requests that did worse with the new route table.
}

// TrialExample is a request that did worse with the new route table, with the number of similar requests.
type TrialExample struct {
	Route     string `json:"route"`           // The route that served the request.
	Error     string `json:"error,omitempty"` // The gateway's error code. If the error came from the service, this is the HTTP status instead.
	RequestID string `json:"request_id"`      // The ID to pass to `meshgw trace`.
	Count     uint64 `json:"count"`           // The number of similar requests.
}

// GrowRequest is the body of POST /v1/routes/trial/grow.
type GrowRequest struct {
	Share string `json:"share,omitempty"` // The new share, such as `25%`. If it is absent, the next step begins.
}

// Trials returns the running trial and those that have ended.
func (c *Client) Trials(ctx context.Context) (Trials, error) {
	return get[Trials](ctx, c, "/v1/routes/trial", nil)
}

// GrowTrial raises the share of the clients; empty = to the next step.
func (c *Client) GrowTrial(ctx context.Context, share string) (Trial, error) {
	return post[Trial](ctx, c, "/v1/routes/trial/grow", GrowRequest{Share: share})
}

// PromoteTrial applies the change for all clients.
func (c *Client) PromoteTrial(ctx context.Context) (Applied, error) {
	return post[Applied](ctx, c, "/v1/routes/trial/promote", struct{}{})
}

// StopTrial ends the trial. All clients get the old table again.
func (c *Client) StopTrial(ctx context.Context) (Trial, error) {
	return post[Trial](ctx, c, "/v1/routes/trial/stop", struct{}{})
}

// addTo adds the parameters to the query of an apply. o may be nil.
func (o *TrialOptions) addTo(query url.Values) {
	if o == nil {
		return
	}
	query.Set("trial", o.Steps)
	if o.For > 0 {
		query.Set("for", o.For.String())
	}
	for name, value := range map[string]string{"by": o.By, "expect": o.Expect} {
		if value != "" {
			query.Set(name, value)
		}
	}
}
