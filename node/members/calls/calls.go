// Package calls sends a request to all nodes of a mesh concurrently, and decodes their responses.
package calls

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Result is the response of one node to a call of all nodes.
type Result struct {
	Node string
	Data []byte
	Err  error // why there is no response

	Sent, Received time.Time // wall clock of this node
}

// Timeout is how long All waits: enough for a busy node far away.
const Timeout = 3 * time.Second

const maxParallel = 32

// Caller calls a service of every node that has not left, this one included, and returns the
// results by node name.
type Caller func(ctx context.Context, service string, request []byte) []Result

// All calls the nodes in parallel and returns the results in their order. now is the wall clock.
func All(
	ctx context.Context,
	nodes []string,
	now func() time.Time,
	call func(ctx context.Context, node string) ([]byte, error),
) []Result {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	all := make([]Result, len(nodes))
	var wg sync.WaitGroup
	slots := make(chan struct{}, maxParallel)
	for i, node := range nodes {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			r := Result{Node: node, Sent: now()}
			r.Data, r.Err = call(ctx, node)
			r.Received = now()
			all[i] = r
		})
	}
	wg.Wait()
	return all
}

// Answer is the decoded response of one node.
type Answer[T any] struct {
	Result
	Value T
}

// Decode decodes the JSON responses to a call of all nodes. unanswered names the nodes without a
// valid response; it is never nil.
func Decode[T any](results []Result) (answers []Answer[T], unanswered []api.Unanswered) {
	unanswered = []api.Unanswered{}
	for _, r := range results {
		a := Answer[T]{Result: r}
		if r.Err == nil {
			r.Err = json.Unmarshal(r.Data, &a.Value)
		}
		if r.Err != nil {
			unanswered = append(
				unanswered,
				api.Unanswered{Node: r.Node, Reason: failureText(r.Err), Code: failureCode(r.Err)},
			)
			continue
		}
		answers = append(answers, a)
	}
	return answers, unanswered
}

// Values does the same as Decode, but returns only what the nodes sent. Neither result is nil.
func Values[T any](results []Result) ([]T, []api.Unanswered) {
	answers, unanswered := Decode[T](results)
	values := make([]T, len(answers))
	for i, a := range answers {
		values[i] = a.Value
	}
	return values, unanswered
}
