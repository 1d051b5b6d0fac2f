package observe

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable/trial"
)

func TestARequestThatWasAbandonedCountsAsFailedInATrial(t *testing.T) {
	for took, want := range map[time.Duration]trial.Figures{
		100 * time.Millisecond: {},
		3 * time.Second:        {Requests: 1, Failed: 1},
	} {
		counter := new(trial.Counter)
		x := &exchange.Exchange{Scratch: new(exchange.Scratch)}
		x.Trial = &live.Trial{TrialTable: &live.TrialTable{Counter: counter}}
		x.Result.Status = exchange.StatusClientClosed
		countTrial(x, exchange.ErrClientClosed, took)
		counts := counter.Counts()
		got := counts.Candidate()
		got.Typical = 0
		if got != want {
			t.Errorf("after %v: got %+v, want %+v", took, got, want)
		}
	}
}
