package startup

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// slowStates are states that arrive at a given time.
type slowStates struct{ arrival time.Time }

func (s slowStates) missing() string {
	if time.Now().Before(s.arrival) {
		return "secrets"
	}
	return ""
}

func TestANodeIsReadyOnlyWhenEverythingIsInPlace(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		secrets, listener time.Duration // when they are in place
		restarted         bool
		ready             time.Duration
		reason            string
	}{
		"late secrets":                    {secrets: time.Minute, ready: time.Minute, reason: "secrets"},
		"a restarted node uses its disk":  {secrets: time.Hour, restarted: true, ready: statesTimeout, reason: "secrets"},
		"a port that is busy for a while": {listener: time.Hour, restarted: true, ready: time.Hour, reason: "in use"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				began, settled := time.Now(), make(chan struct{})
				close(settled)
				s := Startup{
					settled: settled, missing: slowStates{began.Add(tt.secrets)}.missing, restarted: tt.restarted, isServed: func() bool { return true },
					apply: func() string {
						if time.Since(began) < tt.listener {
							return "address in use"
						}
						return ""
					},
					fetch: func(context.Context) []gossip.FetchResult { return nil },
					discovery: &tableGoal{
						version: func() uint64 { return 1 }, changed: func() <-chan struct{} { return nil }, known: make(chan struct{}),
					},
					checkLost: func() error { return nil },
					done:      make(chan struct{}), delayed: make(chan struct{}),

					awaitPeers: func(context.Context) {},
				}
				go s.Run(t.Context())
				time.Sleep(tt.ready - time.Millisecond)
				if isClosed(s.done) || !strings.Contains(s.waitsFor(), tt.reason) {
					t.Errorf("too early: ready is %v, and the reason is %q", isClosed(s.done), s.waitsFor())
				}
				time.Sleep(time.Second)
				if !isClosed(s.done) {
					t.Errorf("not ready: %s", s.waitsFor())
				}
			})
		})
	}
}
