package calls

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// In a large mesh a node does not call all others itself: that takes longer than Timeout. It calls one of every
// relayedNodes, in the same region as the others, which calls these.

// RelayService is the name of the service that ServeRelay implements.
const RelayService = "relay"

const (
	// relayAbove is the number of nodes above which calls are relayed.
	relayAbove = 64

	// relayedNodes is the most nodes that one relay calls, so that the results fit into one answer.
	relayedNodes = 32
	relayTimeout = Timeout + time.Second
)

// Node is a node that can be called.
type Node struct {
	Name, Region string
	Alive        bool // others can't be reached by relays either
}

// Call calls a service of a node.
type Call func(ctx context.Context, node, service string, request []byte) ([]byte, error)

type relayRequest struct {
	Service string
	Request []byte
	Nodes   []string
}

// relayedResult is a Result without wall clocks, since those of nodes differ.
type relayedResult struct {
	Data []byte `json:",omitempty"`
	Err  string `json:",omitempty"`
	Late bool   `json:",omitempty"` // Err is that of the timeout
	Code string `json:",omitempty"` // the failureCode of Err
	// Sent and Received are counted backwards from the time at which the relay answered the caller.
	Sent, Received time.Duration
}

// Everywhere calls a service of all nodes and returns the results in their order. now is the wall clock; random returns
// a number below n.
func Everywhere(
	ctx context.Context,
	nodes []Node,
	now func() time.Time,
	random func(n int) int,
	service string,
	request []byte,
	call Call,
) []Result {
	direct := func(ctx context.Context, names []string) []Result {
		return All(ctx, names, now, func(ctx context.Context, node string) ([]byte, error) {
			return call(ctx, node, service, request)
		})
	}
	if len(nodes) <= relayAbove {
		return direct(ctx, namesOf(nodes))
	}
	places := map[string]int{}
	for i, n := range nodes {
		places[n.Name] = i
	}
	all := make([]Result, len(nodes))
	var wg sync.WaitGroup
	for _, group := range groupsOf(nodes) {
		wg.Go(func() {
			if len(group) == 1 {
				all[places[group[0]]] = direct(ctx, group)[0]
				return
			}
			relay := group[random(len(group))]
			results, err := throughRelay(ctx, relay, group, now, service, request, call)
			if err != nil {
				// The relay has just failed, or the answers are too large for it.
				results = direct(ctx, group)
			}
			for _, r := range results {
				all[places[r.Node]] = r
			}
		})
	}
	wg.Wait()
	return all
}

func namesOf(nodes []Node) []string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	return names
}

// groupsOf returns the nodes that one relay each calls, by name. Those that are not alive are in groups of their own.
func groupsOf(nodes []Node) (groups [][]string) {
	type kind struct {
		region string
		alive  bool
	}
	byKind := map[kind][]string{}
	for _, n := range nodes {
		k := kind{n.Region, n.Alive}
		byKind[k] = append(byKind[k], n.Name)
	}
	for k, names := range byKind {
		size := relayedNodes
		if !k.alive {
			size = 1
		}
		groups = slices.AppendSeq(groups, slices.Chunk(names, size))
	}
	return groups
}

func throughRelay(
	ctx context.Context,
	relay string,
	nodes []string,
	now func() time.Time,
	service string,
	request []byte,
	call Call,
) ([]Result, error) {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	question, err := json.Marshal(relayRequest{service, request, nodes})
	if err != nil {
		return nil, fmt.Errorf("encode a call for a relay: %w", err)
	}
	data, err := call(ctx, relay, RelayService, question)
	if err != nil {
		return nil, err
	}
	var relayed []relayedResult
	if err := json.Unmarshal(data, &relayed); err != nil || len(relayed) != len(nodes) {
		return nil, fmt.Errorf("answer of the relay %s: %w", relay, errors.Join(err, errors.New("malformed")))
	}
	received := now()
	results := make([]Result, len(nodes))
	for i, r := range relayed {
		results[i] = Result{
			Node:     nodes[i],
			Data:     r.Data,
			Sent:     received.Add(-r.Sent),
			Received: received.Add(-r.Received),
		}
		switch {
		case r.Late:
			results[i].Err = context.DeadlineExceeded
		case r.Err != "":
			results[i].Err = cmp.Or[error](
				gossip.ParseNoService(r.Err, service),
				relayedError{text: r.Err, code: r.Code},
			)
		}
	}
	return results, nil
}

// ServeRelay calls a service of some nodes for another node.
func ServeRelay(question []byte, now func() time.Time, call Call) ([]byte, error) {
	var q relayRequest
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, fmt.Errorf("decode a call to relay: %w", err)
	}
	if q.Service == RelayService || len(q.Nodes) > relayedNodes {
		return nil, errors.New("a relay calls other services of a few nodes")
	}
	results := All(context.Background(), q.Nodes, now, func(ctx context.Context, node string) ([]byte, error) {
		return call(ctx, node, q.Service, q.Request)
	})
	answered := now()
	relayed := make([]relayedResult, len(results))
	for i, r := range results {
		relayed[i] = relayedResult{Data: r.Data, Sent: answered.Sub(r.Sent), Received: answered.Sub(r.Received)}
		if r.Err != nil {
			relayed[i].Err = failureText(r.Err)
			relayed[i].Code = failureCode(r.Err)
			relayed[i].Late = errors.Is(r.Err, context.DeadlineExceeded)
		}
	}
	return json.Marshal(relayed)
}
