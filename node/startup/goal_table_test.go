package startup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/routes"
)

func TestWhatANodeKnowsOfTheMeshsTable(t *testing.T) {
	t.Parallel()
	refused := gossip.FetchResult{Addr: "10.0.0.1:7946", Err: gossip.ErrKey}
	silent := gossip.FetchResult{Addr: "10.0.0.2:7946", Err: errors.New("connection refused"), Silent: true}
	has, self := gossip.FetchResult{Addr: "10.0.0.3:7946", Name: "c"}, gossip.FetchResult{Addr: "10.0.0.4:7946", Self: true}
	for name, tt := range map[string]struct {
		version uint64 // of the table here
		asked   []gossip.FetchResult
		waited  time.Duration
		file    bool
		peers   bool   // no seed, only peers of earlier runs
		brings  string // what awaited says
		want    string // part of the reason; empty: it is known
	}{
		"a table is here":                            {version: 1, asked: []gossip.FetchResult{refused, silent}},
		"all say that there is none":                 {asked: []gossip.FetchResult{has, self}},
		"one of them is about to bring one":          {asked: []gossip.FetchResult{has}, brings: "c is about to apply its route file", want: "about to"},
		"who has a file takes it in turn":            {asked: []gossip.FetchResult{has}, file: true, brings: "c is about to apply its route file"},
		"a seed is silent, others have none":         {asked: []gossip.FetchResult{has, silent}, waited: time.Hour, want: "10.0.0.2:7946: connection refused"},
		"a seed is silent and there is a file":       {asked: []gossip.FetchResult{has, silent}, file: true, want: "refused"},
		"it stays silent and there is a file":        {asked: []gossip.FetchResult{has, silent}, waited: routes.StartTimeout, file: true},
		"a mesh that does not let us in":             {asked: []gossip.FetchResult{silent, refused}, waited: time.Hour, file: true, want: gossip.ErrKey.Error()},
		"only itself so far":                         {asked: []gossip.FetchResult{self}, want: "no other node"},
		"only itself":                                {asked: []gossip.FetchResult{self}, waited: routes.StartTimeout},
		"peers of earlier runs that are gone":        {asked: []gossip.FetchResult{silent}, waited: routes.StartTimeout, peers: true},
		"peers of earlier runs that may come yet":    {asked: []gossip.FetchResult{silent}, peers: true, want: "refused"},
		"a seed that is gone is waited for for ever": {asked: []gossip.FetchResult{silent}, waited: 24 * time.Hour, want: "refused"},
		"several seeds fail":                         {asked: []gossip.FetchResult{silent, refused}, waited: time.Hour, want: gossip.ErrKey.Error() + "; 10.0.0.2:7946: connection refused"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := tableGoal{
				version: func() uint64 { return tt.version }, expectedTable: func([]string) string { return tt.brings },
				hasSeeds: !tt.peers, hasRouteFile: tt.file,
			}
			got := a.whyUnknown(tt.asked, tt.waited)
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestANodeThatFindsOnlyItselfWaitsNoLongerThanTheTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fetch := func(context.Context, time.Duration) []gossip.FetchResult {
			return []gossip.FetchResult{{Self: true}}
		}
		d := tableGoal{
			version: func() uint64 { return 0 }, changed: func() <-chan struct{} { return nil },
			hasSeeds: true, known: make(chan struct{}), late: make(chan struct{}),
		}
		began := time.Now()
		fetchUntil(t.Context(), fetch, &d)
		if took := time.Since(began); took != routes.StartTimeout {
			t.Errorf("known after %v, want %v", took, routes.StartTimeout)
		}
	})
}

func TestANodeDoesNotWaitForItsNextQuestionOnceNobodyMayBringATable(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const reportAfter = 3*time.Second + time.Millisecond // it asks only once a second by then
		began := time.Now()
		fetch := func(context.Context, time.Duration) []gossip.FetchResult {
			return []gossip.FetchResult{{Name: "b"}}
		}
		d := tableGoal{
			version: func() uint64 { return 0 }, changed: func() <-chan struct{} { return nil },
			expectedTable: func([]string) string {
				if time.Since(began) < reportAfter {
					return "b has not reported yet"
				}
				return ""
			},
			hasSeeds: true, known: make(chan struct{}), late: make(chan struct{}),
		}
		fetchUntil(t.Context(), fetch, &d)
		if late := time.Since(began) - reportAfter; late < 0 || late > 100*time.Millisecond {
			t.Errorf("known %v after the report, want within 100ms", late)
		}
	})
}
