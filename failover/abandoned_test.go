package failover_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/failover"
)

// answered sends a request of a client that gets its answer.
func answered(now time.Time, e *failover.Endpoint, client uint64) {
	e.Begin(now.Add(-5 * time.Millisecond))
	e.Answer(now, failover.Outcome{Latency: 5 * time.Millisecond, Answered: true, Client: client})
	e.End(now, failover.Outcome{Answered: true})
}

// left sends a request of a client that leaves after five seconds without an answer,
// while nobody else gets one.
func left(now time.Time, e *failover.Endpoint, client uint64) {
	e.Begin(now.Add(-5 * time.Second))
	leaves(now, e, client, e.ResponseCount())
}

func leaves(now time.Time, e *failover.Endpoint, client, before uint64) {
	e.End(now, failover.Outcome{Kind: failover.Abandoned, Latency: 5 * time.Second})
	e.RequestAbandoned(now, client, before)
}

func served(e *failover.Endpoint, clients int) (now time.Time) {
	now = start.Add(time.Minute)
	for client := range uint64(clients) {
		answered(now, e, client)
	}
	return now
}

func TestASilentEndpointIsReportedAfterFewClientsAndStaysInService(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := old(1)[0]
		clients := rapid.IntRange(1, 40).Draw(t, "clients")
		now := served(e, clients)
		gap := time.Duration(rapid.Int64Range(0, int64(30*time.Second)).Draw(t, "gap"))
		for n := uint64(0); ; n++ {
			now = now.Add(gap)
			left(now, e, n%uint64(clients))
			if _, reported := e.Abandonments(now); reported {
				break
			}
			if n == 10 {
				t.Fatal("not reported after 11 clients left")
			}
		}
		if got := e.State(now); got.Status != failover.Closed {
			t.Fatalf("%v", got)
		}
	})
}

// However often they leave, and however few others there are.
func TestFewImpatientClientsNeverGetAGoodEndpointReported(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := old(1)[0]
		now := served(e, 12)
		impatient := rapid.Uint64Range(1, 2).Draw(t, "impatient")
		for _, leaves := range rapid.SliceOfN(rapid.Bool(), 1, 300).Draw(t, "leaves") {
			now = now.Add(100 * time.Millisecond)
			if leaves {
				left(now, e, uint64(now.UnixMilli())%impatient)
			} else {
				answered(now, e, uint64(now.UnixMilli())%12)
			}
			if _, reported := e.Abandonments(now); reported {
				t.Fatal("reported")
			}
		}
	})
}

// However many leave, as long as one in three is answered.
func TestAnEndpointThatAnswersIsNotReportedForThoseWhoLeave(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := old(1)[0]
		now := served(e, 12)
		clients := rapid.SliceOfN(rapid.Uint64Range(0, 1000), 3, 300).Draw(t, "clients")
		for i, client := range clients {
			now = now.Add(time.Duration(client) * time.Millisecond)
			if i%3 == 0 {
				answered(now, e, client)
			} else {
				left(now, e, client)
			}
			if _, reported := e.Abandonments(now); reported {
				t.Fatal("reported")
			}
		}
	})
}

// Those who want a slow page may all leave at the same moment.
func TestAnEndpointThatAnsweredMeanwhileIsNotReported(t *testing.T) {
	e := old(1)[0]
	now := served(e, 12)
	before := e.ResponseCount()
	for range 50 {
		e.Begin(now)
	}
	for range 50 {
		now = now.Add(100 * time.Millisecond)
		answered(now, e, 1)
	}
	for client := range uint64(50) {
		leaves(now, e, client, before)
	}
	if _, reported := e.Abandonments(now); reported {
		t.Fatal("reported")
	}
}
