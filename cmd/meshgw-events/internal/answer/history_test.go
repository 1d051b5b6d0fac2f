package answer_test

import (
	"testing"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/answer"
)

func TestALateResponseDoesNotEndAnOutageOfTheRoutes(t *testing.T) {
	t.Parallel()
	const limit = 8
	var h answer.History
	try := func(a *answer.Attempts, v answer.Verdict) (dead bool) {
		h.Start(a)
		return h.End(a, v, limit)
	}
	try(&answer.Attempts{Type: "created"}, answer.Taken)
	slow := &answer.Attempts{Type: "created", Keyed: true}
	h.Start(slow)
	try(&answer.Attempts{Type: "created"}, answer.Unrouted) // the gateway has lost its routes
	h.End(slow, answer.Taken, limit)

	next := &answer.Attempts{Type: "paid", Keyed: true, Prompt: true}
	for n := range 2 * limit {
		if try(next, answer.Unrouted) {
			t.Fatalf("attempt %d made a dead letter during the outage", n+1)
		}
	}
	try(&answer.Attempts{Type: "created"}, answer.Taken)
	if !try(next, answer.Unrouted) {
		t.Error("the event still waits, although other events have a route again")
	}
}
