package trial

import (
	"cmp"
	"time"
)

// NodeState is the state of a trial at one node. Each node writes its own, and copies the share and
// end that it received, so that both survive the node that decided.
type NodeState struct {
	Node    string `json:"node"`              // its name
	Holds   bool   `json:"holds"`             // it has the candidate and serves it
	Problem string `json:"problem,omitempty"` // why it does not
	Share   Share  `json:"share"`             // the largest share that it knows of
	End     *End   `json:"end,omitempty"`     // nil = the trial goes on

	// What clients have met in the current step. Only the home knows it.
	Candidate Figures `json:"candidate,omitzero"`
	Current   Figures `json:"current,omitzero"`
}

// End is how a trial ended. It is final.
type End struct {
	Kind   EndKind `json:"kind"`
	Reason string  `json:"reason"` // a sentence without a full stop
	// Node is the node that decided.
	Node  string        `json:"node"`
	At    time.Time     `json:"at"`    // by the clock of Node; for display only
	After time.Duration `json:"after"` // since the trial began, as that node measured it
	Share Share         `json:"share"` // at the end

	// Version is the version of the table that contains the change, if the change was applied.
	Version string `json:"version,omitempty"`

	// What clients met in the last step. Empty if nothing was compared.
	Candidate Figures `json:"candidate,omitzero"`
	Current   Figures `json:"current,omitzero"`
	// Examples are requests that did worse.
	Examples []Example `json:"examples,omitempty"`
}

// EndKind says how a trial ended.
type EndKind string

// The ways in which a trial ends.
const (
	Applied    EndKind = "applied"    // the change is in the table now
	TakenBack  EndKind = "taken_back" // by itself, because the candidate did worse
	Stopped    EndKind = "stopped"    // by a user
	Overtaken  EndKind = "overtaken"  // by another edit, or by a trial that began at the same time
	Undecided  EndKind = "undecided"  // too few clients to compare
	Unservable EndKind = "unservable" // nodes cannot serve the candidate
)

// EndKinds returns all ways in which a trial ends.
func EndKinds() []EndKind {
	return []EndKind{Applied, TakenBack, Stopped, Overtaken, Undecided, Unservable}
}

// wins orders ends that nodes have decided at the same time, so that all name the same one. That a
// change was applied cannot be undone by another end, so it comes first.
func (e *End) wins(o *End) bool {
	applied := func(e *End) int {
		if e.Kind == Applied {
			return 0
		}
		return 1
	}
	order := cmp.Or(
		cmp.Compare(applied(e), applied(o)),
		cmp.Compare(e.Node, o.Node),
		cmp.Compare(e.Kind, o.Kind),
		e.At.Compare(o.At),
	)
	return order < 0
}

// Figures are what clients met with one of the tables.
type Figures struct {
	Requests uint64        `json:"requests"`
	Failed   uint64        `json:"failed"`
	Refused  uint64        `json:"refused"`
	Typical  time.Duration `json:"typical"` // geometric mean of the times to the head of the response
}

// Example is a request that did worse, of the most frequent ones.
type Example struct {
	Outcome   Outcome `json:"outcome"`
	Route     string  `json:"route"`
	Error     string  `json:"error,omitempty"` // code of the gateway's error, or the status
	RequestID string  `json:"request_id"`
	// Count is the number of similar requests.
	Count uint64 `json:"count"`
}
